import { isLoopback } from '../../core/model/addresses/addresses';
import { isMasterAccordingToPeers } from '../../core/model/cluster-facts';
import { hasAllKeysOf } from '../../core/model/copies/compare-replies';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import type { WrongAnnouncedAddress } from '../../core/model/observed/evidence/cluster';
import { deniesUsAccess } from '../../core/model/poll-results/refusals';
import { classifyAddress } from '../../core/model/rules/address-kind';
import { formatSlots } from '../../core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  hostOf,
  keyCountOf,
  masterOf,
  observedRole,
  replicationOf,
  topologyStructure,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { isWithinPath } from '../../core/model/util/is-within-path';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { planPromotions } from '../../topologies/failover/plan-failover';
import { findFailingOverSentinel } from '../../topologies/nodes/shard-roles';
import { type ClusterMember, respondingClusterNodesIn } from '../cluster-views';
import { manualCommandStep, manualStartOrUnpauseSteps } from './manual-steps';
import {
  createRepairPlan,
  distinctByTextKey,
  type RepairOf,
  type RepairPlanResult,
  refuseRepair,
} from './repair-plan';
import { promoteStep, type RepairStep } from './repair-step';
import { FULL_SYNC_TIMEOUT_MS, type StepCondition, waitAfterLastStep } from './step-condition';

/** A responding cluster node, with what it reports about itself and the others. */
export interface AddressedClusterMember extends ClusterMember {
  readonly ref: NodeRef;
  /** Whether a host is the machine that it runs on, where its ports may be published. */
  readonly runsOnHost?: (host: string) => boolean;
}

/** The responding cluster nodes, sorted by name. */
export function sortedClusterMembersIn(snapshot: TopologySnapshot): AddressedClusterMember[] {
  const isOnHost = (host: string): boolean => classifyAddress(host, snapshot) === 'host';
  return respondingClusterNodesIn(snapshot)
    .map((member) => ({ ...member, ref: clusterNodeRef(member.node, member.ownEntry), runsOnHost: isOnHost }))
    .sort((a, b) => a.node.name.localeCompare(b.node.name, 'en', { numeric: true }));
}

/** The responding cluster masters, sorted by name. */
export const respondingClusterMasters = (snapshot: TopologySnapshot): AddressedClusterMember[] =>
  sortedClusterMembersIn(snapshot).filter(({ node }) => observedRole(node) === 'master');

/** Builds the `describeUnmet` of a condition that every responding cluster node has to meet. */
export const requireOfEveryMember =
  (findUnmet: (member: AddressedClusterMember) => string | undefined): StepCondition['describeUnmet'] =>
  (snapshot) =>
    sortedClusterMembersIn(snapshot).values().map(findUnmet).find(Boolean);

/** Prefers the container's address and falls back to the one the node announces. */
function clusterNodeRef(node: NodeSnapshot, self: ClusterPeer): NodeRef {
  const ref = toNodeRef(node);
  return {
    ...ref,
    ip: ref.ip || (node.container && self.ip) || (node.container?.networkName === 'host' ? '127.0.0.1' : ''),
    port: node.port || self.port,
  };
}

/**
 * Time for all nodes to forget the missing ones. Gossip from a node that still knows them can bring them back, except
 * on nodes that forgot them less than 60 s ago.
 */
const FORGET_TIMEOUT_MS = 20_000;

/** Makes every responding node forget those that are gone. */
export function planForgetNodes(
  repair: RepairOf<'forgetNodes'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const nodes = sortedClusterMembersIn(snapshot);
  const goneIds = new Set(repair.clusterIds);
  const respondingNode = nodes.find((n) => goneIds.has(n.ownEntry.id));
  if (respondingNode)
    return refuseRepair(text('{0} is responding, so it is not gone', respondingNode.node.name));
  const orphanedReplica = nodes.find(
    (n) => n.ownEntry.masterId !== undefined && goneIds.has(n.ownEntry.masterId),
  );
  if (orphanedReplica)
    return refuseRepair(
      text('{0} is still a replica of a missing node', orphanedReplica.node.name),
      text('Let {0} take over first.', orphanedReplica.node.name),
      [manualCommandStep(orphanedReplica.node, 'CLUSTER', 'FAILOVER', 'TAKEOVER')],
    );
  const listingMembers = nodes.flatMap((member) => {
    const gonePeers = member.view.peers.filter((p) => goneIds.has(p.id));
    return gonePeers.length > 0 ? [{ n: member, known: gonePeers }] : [];
  });
  if (listingMembers.length === 0)
    return refuseRepair(text('The cluster has already forgotten these nodes.'));
  const steps = listingMembers.map(
    ({ n, known }): RepairStep => ({
      kind: 'command',
      what: text('{0} forgets {1}', n.node.name, known.map((p) => p.id.slice(0, 8)).join(', ')),
      node: n.ref,
      commands: known.map((p) => ['CLUSTER', 'FORGET', p.id]),
      // From 7.2 on, nodes tell each other whom they have forgotten.
      ignoredErrorPrefixes: ['ERR Unknown node'],
    }),
  );
  const forgottenCondition: StepCondition = {
    what: text('No node lists the missing nodes any longer'),
    timeoutMs: FORGET_TIMEOUT_MS,
    describeUnmet: requireOfEveryMember(({ node, view }) =>
      view.peers.some((p) => goneIds.has(p.id)) ? `${node.name} still lists one` : undefined,
    ),
  };
  // Slots that only the missing nodes owned are unserved afterwards, as they were before.
  const slots = listingMembers.map(({ known }) => known.flatMap((p) => p.slots)).find((s) => s.length > 0);
  const loss =
    slots &&
    text(
      'Slots {0} belonged to the missing nodes. The keys in these slots are lost, and the slots must be reassigned afterwards',
      formatSlots(slots),
    );
  return createRepairPlan(repair, waitAfterLastStep(steps, forgottenCondition), loss ? [loss] : []);
}

/** Time for a handshake and a round of gossip, or for a node marked as failed to be accepted again after a ping. */
const MEET_TIMEOUT_MS = 30_000;

const NEW_ID_TIMEOUT_MS = 20_000;

/**
 * Of several nodes with the same cluster id, one keeps it. Each of the others forgets the cluster along with its own
 * data and rejoins as a replica, so only replicas and nodes without keys may give up the id.
 */
export function planSeparateDuplicateNodeIds(
  repair: RepairOf<'separateTwins'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const nodes = sortedClusterMembersIn(snapshot);
  const duplicates = nodes.filter((n) => repair.nodes.includes(n.node.id));
  const [first] = duplicates;
  if (!first || new Set(duplicates.map((n) => n.ownEntry.id)).size === duplicates.length)
    return refuseRepair(text('Every node already has a unique id.'));
  const folders = duplicates.flatMap(({ node }) => dataFolderOf(node) ?? []);
  if (new Set(folders).size < folders.length) return refuseRepair(text('Give each node its own volume.'));
  const { id } = first.ownEntry;
  const [nodeKeepingId = first, secondWithKeys] = duplicates.filter(
    ({ node }) => observedRole(node) === 'master' && keyCountOf(node) > 0,
  );
  if (secondWithKeys)
    return refuseRepair(
      text('{0} and {1} both have keys', nodeKeepingId.node.name, secondWithKeys.node.name),
      text(
        'Decide which node keeps the node id. To let {0} keep it, delete all keys on {1}, then use {2} again.',
        nodeKeepingId.node.name,
        secondWithKeys.node.name,
        userActionTitle('repair'),
      ),
      [
        { kind: 'saveCopy', node: secondWithKeys.node.id },
        manualCommandStep(secondWithKeys.node, 'FLUSHALL'),
      ],
    );
  const resetNodes = duplicates.filter((n) => n !== nodeKeepingId);
  const master = masterOf(nodeKeepingId.node, snapshot) ?? nodeKeepingId.node;
  const overwrites = resetNodes
    .filter(({ node }) => !hasAllKeysOf(master, node))
    .map(({ node }) => ({ node: node.id, sourceNodeId: master.id, needsConsent: false }));
  const loss = text(
    'All data of {0} is replaced by that of its new master',
    joinNames(resetNodes.map((c) => c.node)),
  );
  const steps = resetNodes.flatMap((duplicate) => rejoinSteps(duplicate, nodeKeepingId, id));
  return { ...createRepairPlan(repair, steps, [loss]), overwrites };
}

/** Where a node's data is stored outside its container; undefined if it is not. */
function dataFolderOf({ evidence }: NodeSnapshot): string | undefined {
  const dir = evidence?.config?.dir ?? '';
  const mount = evidence?.container?.mounts.find(({ destination }) => isWithinPath(dir, destination));
  return mount && mount.source + dir.slice(mount.destination.length);
}

function rejoinSteps(
  duplicate: AddressedClusterMember,
  nodeKeepingId: AddressedClusterMember,
  id: string,
): RepairStep[] {
  const { name } = duplicate.node;
  const currentStateOf = (snapshot: TopologySnapshot) =>
    sortedClusterMembersIn(snapshot).find((n) => n.node.id === duplicate.node.id);
  return [
    {
      kind: 'command',
      what: text('{0} forgets the cluster and gets a new node id', name),
      node: duplicate.ref,
      commands: [['CLUSTER', 'RESET', 'HARD']],
      until: {
        what: text('{0} has its own node id', name),
        timeoutMs: NEW_ID_TIMEOUT_MS,
        describeUnmet: (snapshot) =>
          currentStateOf(snapshot)?.ownEntry.id === id ? `${name}: still ${id}` : undefined,
      },
    },
    {
      kind: 'command',
      what: text('{0} meets {1}', nodeKeepingId.node.name, name),
      node: nodeKeepingId.ref,
      commands: [['CLUSTER', 'MEET', duplicate.ref.ip, String(duplicate.ref.port)]],
      until: {
        what: text('{0} knows {1}', name, nodeKeepingId.node.name),
        timeoutMs: MEET_TIMEOUT_MS,
        describeUnmet: (snapshot) =>
          currentStateOf(snapshot)?.view.peers.some((p) => p.id === id && p.linkConnected)
            ? undefined
            : `${name} does not know ${id.slice(0, 8)} yet`,
      },
    },
    {
      kind: 'command',
      what: text('{0} becomes a replica of {1}', name, nodeKeepingId.node.name),
      node: duplicate.ref,
      commands: [['CLUSTER', 'REPLICATE', nodeKeepingId.ownEntry.masterId ?? id]],
      until: {
        what: text('{0} has caught up with {1}', name, nodeKeepingId.node.name),
        timeoutMs: FULL_SYNC_TIMEOUT_MS,
        describeUnmet: (snapshot) => {
          const member = currentStateOf(snapshot);
          const replication = member && replicationOf(member.node);
          if (replication?.role === 'replica' && replication.linkStatus === 'up') return undefined;
          return `${name}: ${replication?.role === 'replica' ? `link ${replication.linkStatus}` : 'not a replica'}`;
        },
      },
    },
  ];
}

/** The address that a node announces, if clients or the other nodes do not find it there. */
export function findWrongAnnouncement(
  { node, ownEntry: { ip, port } }: Pick<AddressedClusterMember, 'node' | 'ownEntry'>,
  { nodes }: TopologySnapshot,
): WrongAnnouncedAddress | undefined {
  const { wrongAnnouncedAddress: misannounced, config } = node.evidence ?? {};
  // Otherwise it has changed since this evidence was collected.
  if (misannounced?.ip === ip && misannounced.port === port) return misannounced;
  // With a published port, a loopback address works for clients on the host, but not on the cluster bus.
  if (!isLoopback(ip) || config?.announceIp !== ip || !hostOf(node)) return undefined;
  const otherNode = nodes.find(
    ({ container }) => container?.id && container?.ip && container?.ip !== hostOf(node),
  );
  return otherNode && { ip, port, replyOrError: `for ${otherNode.name}, this is its own container` };
}

/**
 * In each shard without a master, promotes the replica with the most data: by a vote if enough masters are left,
 * otherwise without one (see topologies/failover/plan-failover.ts, which also states what is given up).
 */
export function planTakeOver(repair: RepairOf<'takeOver'>, snapshot: TopologySnapshot): RepairPlanResult {
  const failingOverName = findFailingOverSentinel(snapshot);
  if (failingOverName !== undefined)
    return refuseRepair(text('{0} is already failing over', failingOverName));
  const chosenPromotions = topologyStructure(snapshot).shards.flatMap((shard) => {
    const isRequested = shard.replicas.some((r) => repair.replicas.includes(r.id));
    const hasMaster =
      shard.master || shard.replicas.some((r) => isMasterAccordingToPeers(masterOf(r, snapshot), snapshot));
    const [bestPromotion] = isRequested && !hasMaster ? planPromotions(snapshot, shard, undefined) : [];
    return bestPromotion ? [bestPromotion] : [];
  });
  if (chosenPromotions.length === 0)
    return refuseRepair(
      text('None of the unavailable masters has a replica that is responding and has the master’s data'),
      text('Start the nodes if they are stopped.'),
      manualStartOrUnpauseSteps(snapshot.nodes),
    );
  const servingMaster = chosenPromotions
    .map(({ to }) => servingMasterOf(to, snapshot))
    .find((node) => node !== undefined);
  if (servingMaster)
    return refuseRepair(
      text('{0} is still running and may be serving clients, so it is not replaced', servingMaster.name),
      text('If a replica should take over anyway, stop {0} first.', servingMaster.name),
      servingMaster.container ? [{ kind: 'lab', command: 'stop', args: [servingMaster.name] }] : [],
    );
  const takeOverPlan = createRepairPlan(
    repair,
    chosenPromotions.map((promotion) => promoteStep('takeOver', promotion)),
    distinctByTextKey(chosenPromotions.flatMap(({ losses }) => losses)),
  );
  const masterToKill = chosenPromotions.find(({ masterToKill }) => masterToKill)?.masterToKill?.name;
  if (masterToKill === undefined) return takeOverPlan;
  return {
    kind: 'choose',
    question: text(
      'A replica can take over only if {0} is killed, but clients may still be connected to {0}.',
      masterToKill,
    ),
    strategies: [
      {
        name: 'kill-master',
        label: text('Kill {0} and promote a replica', masterToKill),
        plan: takeOverPlan,
      },
    ],
  };
}

/** Masters ping their replicas this often by default (`repl-ping-replica-period`). */
const REPLICA_PING_INTERVAL_SECONDS = 10;

/** A replica's master if it shows signs of life, although it does not answer our queries. */
function servingMasterOf({ id }: NodeRef, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const replica = snapshot.nodes.find((n) => n.id === id);
  const master = replica && masterOf(replica, snapshot);
  if (replica?.pollResult.kind !== 'data' || master?.pollResult.kind !== 'unreachable') return undefined;
  const { reason } = master.pollResult;
  if (reason === 'cutOff' || master.container?.isMachineUnreachable) return undefined;
  const { replication } = replica.pollResult;
  const secondsSinceMasterContact = replication.role === 'replica' ? replication.lastIoSeconds : undefined;
  const isReplying = deniesUsAccess(master) || !['timeout', 'refused', 'route'].includes(reason);
  return isReplying ||
    (secondsSinceMasterContact !== undefined && secondsSinceMasterContact <= REPLICA_PING_INTERVAL_SECONDS)
    ? master
    : undefined;
}
