import { isUnpolledWithoutProblem } from '../../core/model/health/node-health';
import { swarmMachinesOf } from '../../core/model/machines';
import type { NodeRef } from '../../core/model/node-ref';
import type { Repair } from '../../core/model/rules/remedy';
import { majorityOf } from '../../core/model/sizes';
import { countSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import {
  keyCountOf,
  masterOf,
  observedRole,
  replicationOf,
  slotOwningMasters,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { singlePointOfFailureMachines } from '../../topologies/create/placement';
import { type RoleSwitchPlan, replicaOfCommand, toNodeRef } from '../../topologies/failover/failover-plan';
import { findBestSuccessor, planFailover } from '../../topologies/failover/plan-failover';
import { CONFIG_REWRITE_COMMAND } from '../../topologies/nodes/commands';
import { findFailingOverSentinel, shardOfNode } from '../../topologies/nodes/shard-roles';
import { findLinkMismatch } from '../links/check-link';
import { findUnresolvedHostnames } from '../logs/log-causes';
import { type AddressedClusterMember, respondingClusterMasters, sortedClusterMembersIn } from './cluster';
import { planJoinNetwork } from './containers';
import { containerNameInsteadOf } from './lasting-addresses';
import { refuseAsNotResponding } from './manual-steps';
import {
  createRepairPlan,
  distinctByTextKey,
  type RepairOf,
  type RepairPlanResult,
  reachableMasterRef,
  refuseForUnknownAddress,
  refuseRepair,
} from './repair-plan';
import {
  type CommandStep,
  type ConfigValues,
  configSetStep,
  NO_CONFIG_FILE_ERRORS,
  PASSWORD_PLACEHOLDER,
  promoteStep,
  type RepairStep,
} from './repair-step';
import { FULL_SYNC_TIMEOUT_MS } from './step-condition';

/** Gives a master without replicas an idle node, or a replica of a master that has at least two. */
export function planAttachReplica(
  repair: RepairOf<'attachReplica'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const master = respondingClusterMasters(snapshot).find((m) => m.node.id === repair.master);
  if (snapshot.nodes.some((node) => node.id === repair.master && isUnpolledWithoutProblem(node, snapshot)))
    return refuseRepair(
      text(
        'Restart this master’s former replica, or run “CLUSTER REPLICATE” on another node to add a new replica.',
      ),
    );
  if (!master) return refuseAsNotResponding(text('The master is not responding.'), [repair.master], snapshot);
  const spareNode = findIdleMaster(snapshot, master) ?? findSurplusReplica(snapshot);
  if (spareNode) return createRepairPlan(repair, [clusterReplicateStep(spareNode, master)]);
  const { id, name, pod } = master.node;
  const why = text('No spare node is available, and no master has two replicas');
  if (isReadOnly(snapshot))
    return refuseRepair(
      why,
      text('Start another server, and check again: the findings then say how to make it a replica.'),
      pod?.isStateful && !pod.operator ? [{ kind: 'addPod', node: id }] : [],
    );
  return refuseRepair(
    why,
    text('Use {0} to create a new node.', userActionTitle('addReplica')),
    snapshot.origin === 'created' ? [{ kind: 'lab', command: 'add', args: ['replica', '--of', name] }] : [],
  );
}

/** Moves replicas from the masters with the most to those with the fewest until no master has two more than another. */
export function planSpreadReplicas(repair: Repair, snapshot: TopologySnapshot): RepairPlanResult {
  const shards = servingMasters(snapshot).map((master) => ({
    m: master,
    replicas: clusterReplicasOf(snapshot, master),
  }));
  const steps: RepairStep[] = [];
  for (;;) {
    shards.sort((a, b) => b.replicas.length - a.replicas.length);
    const fullest = shards[0];
    const emptiest = shards.at(-1);
    if (!fullest || !emptiest || fullest.replicas.length - emptiest.replicas.length < 2) break;
    const movedReplica = fullest.replicas.pop();
    if (!movedReplica) break;
    emptiest.replicas.push(movedReplica);
    steps.push(clusterReplicateStep(movedReplica, emptiest.m));
  }
  return steps.length === 0
    ? refuseRepair(text('The replicas that respond are already distributed evenly.'))
    : createRepairPlan(repair, steps);
}

interface MasterHandover {
  readonly from: NodeSnapshot;
  readonly to: NodeSnapshot;
}

/**
 * Finds the failovers that take one master off a machine without making another machine vital. If the successor's
 * machine has no room, one of that machine's masters fails over first.
 */
function findHandoversOffMachine(
  machine: string,
  masters: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
  visitedMachines: string[],
): MasterHandover[] | undefined {
  const machineOf = ({ container }: NodeSnapshot): string => container?.machine ?? '';
  const mastersOnMachine = masters.filter(
    (one) => machineOf(one) === machine && observedRole(one) === 'master',
  );
  const handovers = mastersOnMachine.flatMap((from) => {
    const shard = shardOfNode(snapshot, from.id);
    return swarmMachinesOf(snapshot.nodes).flatMap((otherMachine) => {
      const to =
        shard &&
        otherMachine !== machine &&
        findBestSuccessor(shard, snapshot, (one) => machineOf(one) === otherMachine);
      return to ? [{ from, to: to.node }] : [];
    });
  });
  const targetMachineHasRoom = ({ from, to }: MasterHandover): boolean => {
    const mastersAfter = masters.map((one) => (one === from ? to : one));
    return !singlePointOfFailureMachines(mastersAfter, majorityOf(masters.length)).includes(machineOf(to));
  };
  const directHandover = handovers.find(targetMachineHasRoom);
  if (directHandover) return [directHandover];
  for (const handover of handovers) {
    const nextMachine = machineOf(handover.to);
    if (visitedMachines.includes(nextMachine)) continue;
    visitedMachines.push(nextMachine);
    const earlierHandovers = findHandoversOffMachine(nextMachine, masters, snapshot, visitedMachines);
    if (earlierHandovers) return [...earlierHandovers, handover];
  }
  return undefined;
}

/** Fails over masters until a majority of them would survive the failure of any machine. */
export function planSpreadMasters(
  repair: RepairOf<'spreadMasters'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  let masters = slotOwningMasters(snapshot);
  const majority = majorityOf(masters.length);
  const failovers: RoleSwitchPlan[] = [];
  for (;;) {
    const [crowdedMachine] = singlePointOfFailureMachines(masters, majority);
    if (crowdedMachine === undefined) break;
    const handovers = findHandoversOffMachine(crowdedMachine, masters, snapshot, [crowdedMachine]);
    if (!handovers)
      return refuseRepair(
        text('Failovers alone cannot spread the masters over more machines'),
        text('Use at least 3 machines, and add shards or replicas on them.'),
      );
    for (const { from, to } of handovers) {
      const failover = planFailover(snapshot, to.id);
      if (failover.kind === 'cannot') return refuseRepair(failover.why);
      failovers.push(failover);
      masters = masters.map((one) => (one === from ? to : one));
    }
  }
  if (failovers.length === 0) return refuseRepair(text('The masters are already on different machines.'));
  return createRepairPlan(
    repair,
    failovers.map((failover) => promoteStep('failOver', failover)),
    distinctByTextKey(failovers.flatMap(({ consequences }) => consequences)),
  );
}

const servingMasters = (snapshot: TopologySnapshot) =>
  respondingClusterMasters(snapshot).filter((m) => countSlots(m.ownEntry.slots) > 0);

const clusterReplicasOf = (snapshot: TopologySnapshot, master: AddressedClusterMember) =>
  sortedClusterMembersIn(snapshot).filter(
    (n) => observedRole(n.node) === 'replica' && n.ownEntry.masterId === master.ownEntry.id,
  );

/** A master without slots, keys and replicas, which can become a replica itself. */
function findIdleMaster(
  snapshot: TopologySnapshot,
  excluded: AddressedClusterMember,
): AddressedClusterMember | undefined {
  return respondingClusterMasters(snapshot).find(
    (master) =>
      master.ownEntry.id !== excluded.ownEntry.id &&
      countSlots(master.ownEntry.slots) === 0 &&
      keyCountOf(master.node) === 0 &&
      clusterReplicasOf(snapshot, master).length === 0,
  );
}

/** A replica of the master that has the most, if it has at least two. */
function findSurplusReplica(snapshot: TopologySnapshot): AddressedClusterMember | undefined {
  const [largestGroup] = servingMasters(snapshot)
    .map((m) => clusterReplicasOf(snapshot, m))
    .sort((a, b) => b.length - a.length);
  return largestGroup && largestGroup.length >= 2 ? largestGroup.at(-1) : undefined;
}

export function clusterReplicateStep(
  replica: AddressedClusterMember,
  master: AddressedClusterMember,
): RepairStep {
  return {
    kind: 'command',
    what: text('{0} becomes a replica of {1}', replica.node.name, master.node.name),
    node: replica.ref,
    commands: [['CLUSTER', 'REPLICATE', master.ownEntry.id]],
    until: {
      what: text('{0} has caught up with {1}', replica.node.name, master.node.name),
      timeoutMs: FULL_SYNC_TIMEOUT_MS,
      describeUnmet: (latest) => {
        const currentReplica = sortedClusterMembersIn(latest).find(
          (c) => c.ownEntry.id === replica.ownEntry.id,
        );
        const replication = currentReplica && replicationOf(currentReplica.node);
        const link = replication?.role === 'replica' ? replication.linkStatus : 'not a replica';
        const followsMaster = currentReplica?.ownEntry.masterId === master.ownEntry.id;
        if (!followsMaster || link !== 'up') return `${replica.node.name}: link ${link}`;
        const unawareNode = sortedClusterMembersIn(latest).find(
          (c) => c.view.peers.find((p) => p.id === replica.ownEntry.id)?.masterId !== master.ownEntry.id,
        );
        return unawareNode && `${unawareNode.node.name} does not know it yet`;
      },
    },
  };
}

/** Points replicas to another master. */
export function planRepointReplicas(
  repair: RepairOf<'repoint'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  if (snapshot.shape === 'cluster')
    return refuseRepair(
      text(
        'In a cluster, a replica identifies its master by node id, so it cannot be pointed at an address.',
      ),
    );
  const failingOverName = findFailingOverSentinel(snapshot);
  if (failingOverName !== undefined)
    return refuseRepair(text('{0} is failing over: wait until the failover has finished', failingOverName));
  const master = snapshot.nodes.find((n) => n.id === repair.master);
  if (!master || observedRole(master) !== 'master')
    return refuseAsNotResponding(text('The master is not responding.'), [repair.master], snapshot);
  const masterRef = reachableMasterRef(snapshot, master);
  if (masterRef.ip === '') return refuseForUnknownAddress(masterRef.name);
  const replicas = snapshot.nodes.filter(
    (n) => repair.replicas.includes(n.id) && n.pollResult.kind === 'data',
  );
  if (replicas.length === 0)
    return refuseAsNotResponding(text('None of these nodes is responding'), repair.replicas, snapshot);
  return createRepairPlan(
    repair,
    replicas.flatMap((replica) => {
      const target =
        masterRefByConfiguredHostname(replica, master) ??
        masterRefByContainerName(replica, master, masterRef, snapshot) ??
        (failedToResolveHost(replica, masterRef.ip) ? toNodeRef(master) : masterRef);
      const passwordSteps = masterPasswordSteps(replica, master);
      const dialedAddress = { host: target.ip, port: target.port };
      const obstacle = findLinkMismatch(
        { kind: 'replication', from: replica, to: master, dialedAddress },
        snapshot,
      );
      const { until, ...stepWithoutWait } = replicaOfStep(replica, target);
      // Waiting for the link would be in vain if it needs another repair, which the next round makes.
      const isBlocked =
        obstacle &&
        'kind' in obstacle.remedy &&
        !(obstacle.aspect === 'noPassword' && passwordSteps.length > 0);
      return [
        ...(obstacle?.aspect === 'network' ? joinNetworkSteps(replica, master, target.ip, snapshot) : []),
        ...passwordSteps,
        isBlocked ? stepWithoutWait : { ...stepWithoutWait, until },
      ];
    }),
  );
}

/**
 * Connects a replica to the network on which its master has an address. That comes first, because a replica that has
 * dialed an unreachable master tries again only after `repl-timeout`.
 */
function joinNetworkSteps(
  replica: NodeSnapshot,
  master: NodeSnapshot,
  ip: string,
  snapshot: TopologySnapshot,
): RepairStep[] {
  const network = master.evidence?.container?.networks.find(({ address }) => address === ip)?.name;
  if (network === undefined) return [];
  const planResult = planJoinNetwork({ kind: 'joinNetwork', nodes: [replica.id], network }, snapshot);
  return planResult.kind === 'repair' ? planResult.steps.map(({ until, ...step }) => step) : [];
}

/** Whether a replica has just failed to resolve this name, with or without the usual domain. */
function failedToResolveHost({ pod, evidence }: NodeSnapshot, host: string): boolean {
  const failedNames = findUnresolvedHostnames(evidence?.log ?? []);
  return pod !== undefined && (failedNames.has(host) || failedNames.has(`${host}.cluster.local`));
}

/** The master under the name that a replica already has for it, which outlasts an address. */
function masterRefByConfiguredHostname(
  { pollResult }: NodeSnapshot,
  master: NodeSnapshot,
): NodeRef | undefined {
  if (pollResult.kind !== 'data' || pollResult.replication.role !== 'replica') return undefined;
  const { masterHost, masterPort } = pollResult.replication;
  const isOnlyPortWrong =
    masterPort !== master.port && master.evidence?.container?.hostNames?.includes(masterHost);
  return isOnlyPortWrong ? { ...toNodeRef(master), ip: masterHost } : undefined;
}

/**
 * The master under a name, if the replica saves its master's address into its owner's file, where an assigned IP
 * address must not end up. Replicas from Compose get a patch instead.
 */
function masterRefByContainerName(
  replica: NodeSnapshot,
  master: NodeSnapshot,
  masterRef: NodeRef,
  { origin, shape }: TopologySnapshot,
): NodeRef | undefined {
  const savesToUserConfigFile =
    origin === 'discovered' && replica.evidence?.configFile && !replica.container?.composeService;
  const name =
    savesToUserConfigFile && shape === 'replication' && containerNameInsteadOf(masterRef.ip, replica, master);
  return name ? { ...masterRef, ip: name } : undefined;
}

export const replicaOfStep = (node: NodeSnapshot, master: NodeRef): CommandStep => ({
  kind: 'command',
  what: text('{0} follows {1}', node.name, master.name),
  node: toNodeRef(node),
  commands: [replicaOfCommand(master), CONFIG_REWRITE_COMMAND],
  newMasterId: master.id,
  ignoredErrorPrefixes: NO_CONFIG_FILE_ERRORS,
  until: {
    what: text('{0} is connected to {1}', node.name, master.name),
    timeoutMs: FULL_SYNC_TIMEOUT_MS,
    describeUnmet: (latest) => {
      const currentNode = latest.nodes.find(({ id }) => id === node.id);
      const replication = currentNode && replicationOf(currentNode);
      const followsMaster = currentNode && masterOf(currentNode, latest)?.id === master.id;
      if (replication?.role === 'replica' && followsMaster && replication.linkStatus === 'up')
        return undefined;
      return `${node.name}: ${replication?.role === 'replica' ? `link ${replication.linkStatus}` : 'not a replica'}`;
    },
  },
});

/** Gives a node the password that its future master requires, unless it is known to have one. */
export function masterPasswordSteps(node: NodeSnapshot, master: NodeSnapshot): CommandStep[] {
  const { defaultUserAccess: unnamed = 'open' } = master.evidence?.config?.authRules ?? {};
  if (unnamed === 'open' || node.evidence?.config?.masterLogin) return [];
  return [
    configSetStep(toNodeRef(node), text('{0} gets the master’s password', node.name), {
      masterauth: PASSWORD_PLACEHOLDER,
    }),
  ];
}

type ServerSettingRepair = RepairOf<
  | 'setConfig'
  | 'allowPartialCoverage'
  | 'setMasterPassword'
  | 'allowPromotion'
  | 'makeReadOnly'
  | 'enlargeBacklog'
  | 'enlargeReplicaBuffer'
  | 'enablePersistence'
>;

/** Twice the default limits, which lets a full sync of a larger dataset succeed. */
const REPLICA_BUFFER_LIMITS = 'replica 536870912 268435456 120';

/** Changes settings at run time and saves them to the configuration file, if there is one. */
export function planServerSettings(
  repair: ServerSettingRepair,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const ids = 'nodes' in repair ? repair.nodes : [repair.node];
  const nodes = snapshot.nodes.filter((n) => ids.includes(n.id) && n.pollResult.kind === 'data');
  if (nodes.length === 0)
    return refuseAsNotResponding(text('None of these nodes is responding'), ids, snapshot);
  const steps = nodes.map((node) => {
    const what =
      snapshot.origin === 'created'
        ? text('The configuration of {0} is changed and saved', node.name)
        : text('The configuration of {0} is changed', node.name);
    return configSetStep(toNodeRef(node), what, settingsFor(repair, node));
  });
  return createRepairPlan(repair, steps, SIDE_EFFECTS_BY_REPAIR_KIND[repair.kind]);
}

function settingsFor(repair: ServerSettingRepair, node: NodeSnapshot): ConfigValues {
  switch (repair.kind) {
    case 'setConfig':
      return repair.settings;
    case 'allowPartialCoverage':
      return { 'cluster-require-full-coverage': 'no' };
    case 'setMasterPassword':
      // The password belongs to the default user, so a configured user name must be removed.
      return {
        ...(node.evidence?.config?.masterLogin?.user && { masteruser: '' }),
        masterauth: PASSWORD_PLACEHOLDER,
      };
    case 'allowPromotion':
      return { 'replica-priority': '100' };
    case 'makeReadOnly':
      return { 'replica-read-only': 'yes' };
    case 'enlargeBacklog':
      return { 'repl-backlog-size': String(repair.bytes) };
    case 'enlargeReplicaBuffer':
      return { 'client-output-buffer-limit': REPLICA_BUFFER_LIMITS };
    case 'enablePersistence':
      return { appendonly: 'yes' };
  }
}

const SIDE_EFFECTS_BY_REPAIR_KIND: Partial<Record<ServerSettingRepair['kind'], readonly Text[]>> = {
  allowPartialCoverage: [text('Commands for unassigned slots still fail; the others work.')],
  makeReadOnly: [text('Data written directly to the replica stays until its next full synchronization.')],
};
