import { unresolvedNames } from '../../../core/logs/log-causes';
import { isMerelyUnasked } from '../../../core/model/health/node-health';
import { machinesOf } from '../../../core/model/machines';
import type { NodeRef } from '../../../core/model/node-ref';
import type { Repair } from '../../../core/model/rules/remedy';
import { majorityOf } from '../../../core/model/sizes';
import { countSlots } from '../../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { isReadOnly } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { keysOf, masterOf, observedRole, replicationOf, votingMasters } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { vitalMachines } from '../../../topologies/create/placement';
import {
  nodeRef,
  REWRITE,
  replicaOfCommand,
  type SwitchPlan,
} from '../../../topologies/failover/failover-plan';
import { failingOver, planFailover, shardFor, successorIn } from '../../../topologies/failover/plan-failover';
import { checkLink } from '../../links/check-link';
import { notResponding } from './by-hand';
import { type Clustered, clusteredIn, clusterMasters } from './cluster';
import { planJoinNetwork } from './containers';
import { nameInsteadOf } from './lasting-addresses';
import {
  masterPlace,
  noRepair,
  onceEach,
  type Planned,
  plan,
  type RepairOf,
  unknownAddress,
} from './repair-plan';
import {
  type CommandStep,
  configStep,
  NO_FILE,
  PASSWORD,
  promoteStep,
  type RepairStep,
  type Settings,
} from './repair-step';
import { SYNCED_MS } from './step-condition';

/** Gives a master without replicas an idle node, or a replica of a master that has at least two. */
export function planAttachReplica(repair: RepairOf<'attachReplica'>, snapshot: TopologySnapshot): Planned {
  const master = clusterMasters(snapshot).find((m) => m.node.id === repair.master);
  if (snapshot.nodes.some((node) => node.id === repair.master && isMerelyUnasked(node, snapshot)))
    return noRepair(
      text(
        'Restart this master’s former replica, or run “CLUSTER REPLICATE” on another node to add a new replica.',
      ),
    );
  if (!master) return notResponding(text('The master is not responding.'), [repair.master], snapshot);
  const spare = idle(snapshot, master) ?? surplus(snapshot);
  if (spare) return plan(repair, [replicate(spare, master)]);
  const { id, name, pod } = master.node;
  const why = text('No spare node is available, and no master has two replicas');
  if (isReadOnly(snapshot))
    return noRepair(
      why,
      text('Start another server, and check again: the findings then say how to make it a replica.'),
      pod?.isStateful && !pod.operator ? [{ kind: 'addPod', node: id }] : [],
    );
  return noRepair(
    why,
    text('Use {0} to create a new node.', userAction('addReplica')),
    snapshot.origin === 'created' ? [{ kind: 'lab', command: 'add', args: ['replica', '--of', name] }] : [],
  );
}

/** Moves replicas from the masters with the most to those with the fewest until no master has two more than another. */
export function planSpreadReplicas(repair: Repair, snapshot: TopologySnapshot): Planned {
  const families = servingMasters(snapshot).map((m) => ({ m, replicas: replicasOf(snapshot, m) }));
  const steps: RepairStep[] = [];
  for (;;) {
    families.sort((a, b) => b.replicas.length - a.replicas.length);
    const most = families[0];
    const least = families.at(-1);
    if (!most || !least || most.replicas.length - least.replicas.length < 2) break;
    const moved = most.replicas.pop();
    if (!moved) break;
    least.replicas.push(moved);
    steps.push(replicate(moved, least.m));
  }
  return steps.length === 0
    ? noRepair(text('The replicas that respond are already distributed evenly.'))
    : plan(repair, steps);
}

interface Handover {
  readonly from: NodeSnapshot;
  readonly to: NodeSnapshot;
}

/**
 * The failovers that take one master off a machine, and make no other machine vital. Where the successor's machine has no room,
 * it passes on a master of its own first.
 */
function relieve(
  machine: string,
  masters: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
  visited: string[],
): Handover[] | undefined {
  const machineOf = ({ container }: NodeSnapshot): string => container?.machine ?? '';
  const unmoved = masters.filter((one) => machineOf(one) === machine && observedRole(one) === 'master');
  const handovers = unmoved.flatMap((from) => {
    const shard = shardFor(snapshot, from.id);
    return machinesOf(snapshot.nodes).flatMap((other) => {
      const to =
        shard && other !== machine && successorIn(shard, snapshot, (one) => machineOf(one) === other);
      return to ? [{ from, to: to.node }] : [];
    });
  });
  const hasRoom = ({ from, to }: Handover): boolean => {
    const after = masters.map((one) => (one === from ? to : one));
    return !vitalMachines(after, majorityOf(masters.length)).includes(machineOf(to));
  };
  const direct = handovers.find(hasRoom);
  if (direct) return [direct];
  for (const handover of handovers) {
    const next = machineOf(handover.to);
    if (visited.includes(next)) continue;
    visited.push(next);
    const first = relieve(next, masters, snapshot, visited);
    if (first) return [...first, handover];
  }
  return undefined;
}

/** Fails over masters until a majority of them would survive the failure of any machine. */
export function planSpreadMasters(repair: RepairOf<'spreadMasters'>, snapshot: TopologySnapshot): Planned {
  let masters = votingMasters(snapshot);
  const needed = majorityOf(masters.length);
  const moves: SwitchPlan[] = [];
  for (;;) {
    const [crowded] = vitalMachines(masters, needed);
    if (crowded === undefined) break;
    const chain = relieve(crowded, masters, snapshot, [crowded]);
    if (!chain)
      return noRepair(
        text('Failovers alone cannot spread the masters over more machines'),
        text('Use at least 3 machines, and add shards or replicas on them.'),
      );
    for (const { from, to } of chain) {
      const move = planFailover(snapshot, to.id);
      if (move.kind === 'cannot') return noRepair(move.why);
      moves.push(move);
      masters = masters.map((one) => (one === from ? to : one));
    }
  }
  if (moves.length === 0) return noRepair(text('The masters are already on different machines.'));
  return plan(
    repair,
    moves.map((move) => promoteStep('failOver', move)),
    onceEach(moves.flatMap(({ cost }) => cost)),
  );
}

const servingMasters = (snapshot: TopologySnapshot) =>
  clusterMasters(snapshot).filter((m) => countSlots(m.self.slots) > 0);

const replicasOf = (snapshot: TopologySnapshot, m: Clustered) =>
  clusteredIn(snapshot).filter((n) => observedRole(n.node) === 'replica' && n.self.masterId === m.self.id);

/** A master without slots, keys and replicas, which can become a replica itself. */
function idle(snapshot: TopologySnapshot, but: Clustered): Clustered | undefined {
  return clusterMasters(snapshot).find(
    (m) =>
      m.self.id !== but.self.id &&
      countSlots(m.self.slots) === 0 &&
      keysOf(m.node) === 0 &&
      replicasOf(snapshot, m).length === 0,
  );
}

/** A replica of the master that has the most, if it has at least two. */
function surplus(snapshot: TopologySnapshot): Clustered | undefined {
  const [most] = servingMasters(snapshot)
    .map((m) => replicasOf(snapshot, m))
    .sort((a, b) => b.length - a.length);
  return most && most.length >= 2 ? most.at(-1) : undefined;
}

export function replicate(replica: Clustered, master: Clustered): RepairStep {
  return {
    kind: 'command',
    what: text('{0} becomes a replica of {1}', replica.node.name, master.node.name),
    node: replica.place,
    commands: [['CLUSTER', 'REPLICATE', master.self.id]],
    until: {
      what: text('{0} has caught up with {1}', replica.node.name, master.node.name),
      withinMs: SYNCED_MS,
      lacks: (now) => {
        const n = clusteredIn(now).find((c) => c.self.id === replica.self.id);
        const facts = n && replicationOf(n.node);
        const link = facts?.role === 'replica' ? facts.link : 'not a replica';
        const follows = n?.self.masterId === master.self.id;
        if (!follows || link !== 'up') return `${replica.node.name}: link ${link}`;
        const unaware = clusteredIn(now).find(
          (c) => c.view.peers.find((p) => p.id === replica.self.id)?.masterId !== master.self.id,
        );
        return unaware && `${unaware.node.name} does not know it yet`;
      },
    },
  };
}

/** Points replicas to another master. */
export function planRepoint(repair: RepairOf<'repoint'>, snapshot: TopologySnapshot): Planned {
  if (snapshot.shape === 'cluster')
    return noRepair(
      text(
        'In a cluster, a replica identifies its master by node id, so it cannot be pointed at an address.',
      ),
    );
  const busy = failingOver(snapshot);
  if (busy !== undefined)
    return noRepair(text('{0} is failing over: wait until the failover has finished', busy));
  const master = snapshot.nodes.find((n) => n.id === repair.master);
  if (!master || observedRole(master) !== 'master')
    return notResponding(text('The master is not responding.'), [repair.master], snapshot);
  const at = masterPlace(snapshot, master);
  if (at.ip === '') return unknownAddress(at.name);
  const replicas = snapshot.nodes.filter((n) => repair.replicas.includes(n.id) && n.answer.kind === 'data');
  if (replicas.length === 0)
    return notResponding(text('None of these nodes is responding'), repair.replicas, snapshot);
  return plan(
    repair,
    replicas.flatMap((n) => {
      const target =
        byOwnName(n, master) ??
        byNameToSave(n, master, at, snapshot) ??
        (cannotLookUp(n, at.ip) ? nodeRef(master) : at);
      const login = masterPasswordSteps(n, master);
      const dialed = { host: target.ip, port: target.port };
      const obstacle = checkLink({ kind: 'replication', from: n, to: master, dialed }, snapshot);
      const { until, ...follow } = followStep(n, target);
      // Waiting for the link would be in vain if it needs another repair, which the next round makes.
      const isBlocked =
        obstacle && 'kind' in obstacle.remedy && !(obstacle.aspect === 'noPassword' && login.length > 0);
      return [
        ...(obstacle?.aspect === 'network' ? joinSteps(n, master, target.ip, snapshot) : []),
        ...login,
        isBlocked ? follow : { ...follow, until },
      ];
    }),
  );
}

/**
 * Connects a replica to the network on which its master has an address. That comes first, because a replica that has
 * dialed an unreachable master tries again only after `repl-timeout`.
 */
function joinSteps(
  replica: NodeSnapshot,
  master: NodeSnapshot,
  ip: string,
  snapshot: TopologySnapshot,
): RepairStep[] {
  const network = master.evidence?.container?.networks.find(({ address }) => address === ip)?.name;
  if (network === undefined) return [];
  const planned = planJoinNetwork({ kind: 'joinNetwork', nodes: [replica.id], network }, snapshot);
  return planned.kind === 'repair' ? planned.steps.map(({ until, ...step }) => step) : [];
}

/** Whether a replica has just failed to resolve this name, with or without the usual domain. */
function cannotLookUp({ pod, evidence }: NodeSnapshot, host: string): boolean {
  const failed = unresolvedNames(evidence?.log ?? []);
  return pod !== undefined && (failed.has(host) || failed.has(`${host}.cluster.local`));
}

/** The master under the name that a replica already has for it, which outlasts an address. */
function byOwnName({ answer }: NodeSnapshot, master: NodeSnapshot): NodeRef | undefined {
  if (answer.kind !== 'data' || answer.replication.role !== 'replica') return undefined;
  const { masterHost, masterPort } = answer.replication;
  const isOnlyPortWrong =
    masterPort !== master.port && master.evidence?.container?.names?.includes(masterHost);
  return isOnlyPortWrong ? { ...nodeRef(master), ip: masterHost } : undefined;
}

/** A replica saves what it is told into its owner's file, where an assigned address must not end up. Compose's get a patch. */
function byNameToSave(
  replica: NodeSnapshot,
  master: NodeSnapshot,
  at: NodeRef,
  { origin, shape }: TopologySnapshot,
): NodeRef | undefined {
  const hasOwnersFile =
    origin === 'discovered' && replica.evidence?.configFile && !replica.container?.service;
  const name = hasOwnersFile && shape === 'replication' && nameInsteadOf(at.ip, replica, master);
  return name ? { ...at, ip: name } : undefined;
}

export const followStep = (node: NodeSnapshot, master: NodeRef): CommandStep => ({
  kind: 'command',
  what: text('{0} follows {1}', node.name, master.name),
  node: nodeRef(node),
  commands: [replicaOfCommand(master), REWRITE],
  follows: master.id,
  forgives: NO_FILE,
  until: {
    what: text('{0} is connected to {1}', node.name, master.name),
    withinMs: SYNCED_MS,
    lacks: (now) => {
      const there = now.nodes.find(({ id }) => id === node.id);
      const facts = there && replicationOf(there);
      const right = there && masterOf(there, now)?.id === master.id;
      if (facts?.role === 'replica' && right && facts.link === 'up') return undefined;
      return `${node.name}: ${facts?.role === 'replica' ? `link ${facts.link}` : 'not a replica'}`;
    },
  },
});

/** Gives a node the password that its future master requires, unless it is known to have one. */
export function masterPasswordSteps(node: NodeSnapshot, master: NodeSnapshot): CommandStep[] {
  const { unnamed = 'open' } = master.evidence?.config?.access ?? {};
  if (unnamed === 'open' || node.evidence?.config?.masterLogin) return [];
  return [
    configStep(nodeRef(node), text('{0} gets the master’s password', node.name), { masterauth: PASSWORD }),
  ];
}

type Setting = RepairOf<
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
const REPLICA_BUFFER = 'replica 536870912 268435456 120';

/** Changes settings at run time and saves them to the configuration file, if there is one. */
export function planServerSettings(repair: Setting, snapshot: TopologySnapshot): Planned {
  const ids = 'nodes' in repair ? repair.nodes : [repair.node];
  const nodes = snapshot.nodes.filter((n) => ids.includes(n.id) && n.answer.kind === 'data');
  if (nodes.length === 0) return notResponding(text('None of these nodes is responding'), ids, snapshot);
  const steps = nodes.map((n) => {
    const what =
      snapshot.origin === 'created'
        ? text('The configuration of {0} is changed and saved', n.name)
        : text('The configuration of {0} is changed', n.name);
    return configStep(nodeRef(n), what, settingOf(repair, n));
  });
  return plan(repair, steps, COSTS[repair.kind]);
}

function settingOf(repair: Setting, node: NodeSnapshot): Settings {
  switch (repair.kind) {
    case 'setConfig':
      return repair.settings;
    case 'allowPartialCoverage':
      return { 'cluster-require-full-coverage': 'no' };
    case 'setMasterPassword':
      // The password belongs to the default user, so a configured user name must be removed.
      return { ...(node.evidence?.config?.masterLogin?.user && { masteruser: '' }), masterauth: PASSWORD };
    case 'allowPromotion':
      return { 'replica-priority': '100' };
    case 'makeReadOnly':
      return { 'replica-read-only': 'yes' };
    case 'enlargeBacklog':
      return { 'repl-backlog-size': String(repair.bytes) };
    case 'enlargeReplicaBuffer':
      return { 'client-output-buffer-limit': REPLICA_BUFFER };
    case 'enablePersistence':
      return { appendonly: 'yes' };
  }
}

const COSTS: Partial<Record<Setting['kind'], readonly Text[]>> = {
  allowPartialCoverage: [text('Commands for unassigned slots still fail; the others work.')],
  makeReadOnly: [text('Data written directly to the replica stays until its next full synchronization.')],
};
