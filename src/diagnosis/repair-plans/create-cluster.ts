import type { Repair } from '../../core/model/rules/remedy';
import {
  countSlots,
  eachSlot,
  formatSlots,
  mergeSlotRanges,
  SLOT_COUNT,
  type SlotRange,
  toSlotRanges,
} from '../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { keyCountOf, runIdOf } from '../../core/model/topology';
import { findNodeByRef } from '../../topologies/failover/failover-plan';
import { splitSlotsEvenly } from '../../topologies/server-config/cluster-config';
import { CONNECT_NETWORKS_ADVICE } from '../links/route-checks';
import { mostCommonNetwork, networksOf, nodesShareNoNetwork } from '../networks';
import { type AddressedClusterMember, requireOfEveryMember, sortedClusterMembersIn } from './cluster';
import { refuseUnlessAllRespond } from './manual-steps';
import { claimSameSlot, clusterMeetSteps } from './meet';
import {
  createRepairPlan,
  type ManualStep,
  type RepairPlanResult,
  type RepairRefusal,
  refuseForUnknownAddress,
  refuseRepair,
} from './repair-plan';
import type { RepairStep } from './repair-step';
import { clusterReplicateStep, masterPasswordSteps } from './replication';
import { addSlotsCommands } from './slot-ownership-steps';
import { distributeUnownedSlots } from './slots';
import type { StepCondition } from './step-condition';

/** With fewer masters, no majority is left to replace one that fails. */
const MIN_MASTERS = 3;

/**
 * Whether cluster nodes form no cluster yet: none has a slot, or a creation gave them their slots and failed before they
 * met, or each has started without its nodes.conf and claimed the slots of its keys.
 */
export function isClusterUnformed(nodes: readonly AddressedClusterMember[]): boolean {
  if (nodes.length === 0 || nodes.some(({ ownEntry: self }) => self.masterId)) return false;
  const isAlone = ({ view, ownEntry: self }: AddressedClusterMember) =>
    view.slotsAssigned < SLOT_COUNT && view.peers.every((p) => p === self || p.flags.includes('handshake'));
  if (nodes.some(hasKeys))
    return nodes.length > 1 && nodes.every((one) => isAlone(one) && (hasSlots(one) || !hasKeys(one)));
  if (nodes.every(({ view }) => view.slotsAssigned === 0)) return true;
  if (!nodes.every(isAlone)) return false;
  const slots = nodes.flatMap(({ ownEntry: self }) => self.slots);
  return countSlots(slots) === SLOT_COUNT && countSlots(mergeSlotRanges(slots, [])) === SLOT_COUNT;
}

/**
 * Whether a command creates a cluster of so many nodes without replicas, which is also the default of `--cluster create`.
 * False if it may do something else.
 */
export function commandCreatesOnlyMasters(command: string, nodeCount: number): boolean {
  const createArgs = /--cluster\s+create\s([^;&|]*)/.exec(command)?.[1];
  if (createArgs === undefined || command.includes('add-node')) return false;
  const replicasOption = /--cluster-replicas\s+(\S+)/.exec(createArgs)?.[1];
  const addressCount = createArgs.split(/\s+/).filter((word) => /:\d+["']?$/.test(word)).length;
  // A variable or a loop may stand for any number of addresses, and for the option too.
  const hasShellExpansion = /[$`{]/.test(createArgs);
  if (replicasOption === undefined) return !hasShellExpansion && addressCount === nodeCount;
  return /^["']?0["']?$/.test(replicasOption) && (hasShellExpansion || addressCount === nodeCount);
}

/** Does what `redis-cli --cluster create` would. The nodes meet first, so none gets slots unless they reach each other. */
export function planCreateCluster(repair: Repair, snapshot: TopologySnapshot): RepairPlanResult {
  const nodes = sortedClusterMembersIn(snapshot);
  const refusal = findCreationRefusal(nodes, snapshot);
  if (refusal) return refusal;
  if (nodes.some(hasKeys)) return planCreationKeepingKeys(repair, nodes);
  const planWithMasters = (masters: readonly AddressedClusterMember[]) =>
    createRepairPlan(repair, creationSteps(nodes, masters));
  const masters = chooseMasters(nodes);
  if (masters.length === nodes.length || nodes.some(hasSlots)) return planWithMasters(masters);
  return {
    kind: 'choose',
    question: text('How many of these nodes should be masters?'),
    defaultStrategy: nodes.some(({ node }) => node.evidence?.isMeantAsMaster)
      ? 'masters-only'
      : 'with-replicas',
    strategies: [
      {
        name: 'with-replicas',
        label: text('{0} masters and {1} replicas', masters.length, nodes.length - masters.length),
        plan: planWithMasters(masters),
      },
      {
        name: 'masters-only',
        label: text('{0} masters without replicas', nodes.length),
        plan: planWithMasters(nodes),
      },
    ],
  };
}

/** Of nodes that claim the same slots, the one with the most keys keeps them, and the others become its replicas. */
function planCreationKeepingKeys(repair: Repair, nodes: readonly AddressedClusterMember[]): RepairPlanResult {
  const masters: AddressedClusterMember[] = [];
  const masterByReplica = new Map<AddressedClusterMember, AddressedClusterMember>();
  for (const member of nodes.filter(hasSlots).sort((a, b) => keyCountOf(b.node) - keyCountOf(a.node))) {
    const original = masters.find((master) => claimSameSlot(master, member));
    if (original) masterByReplica.set(member, original);
    else masters.push(member);
  }
  masters.push(...nodes.filter((one) => !hasSlots(one)).slice(0, Math.max(0, MIN_MASTERS - masters.length)));
  return {
    ...createRepairPlan(repair, [
      ...[...masterByReplica].map(flushCopyStep),
      ...creationSteps(nodes, masters, masterByReplica),
    ]),
    overwrites: [...masterByReplica].map(([copy, { node }]) => ({
      node: copy.node.id,
      sourceNodeId: node.id,
      needsConsent: true,
    })),
  };
}

/** If the two met as they are, chance would decide which of them deletes its keys. */
const flushCopyStep = ([copy, original]: readonly [
  AddressedClusterMember,
  AddressedClusterMember,
]): RepairStep => ({
  kind: 'command',
  what: text('{0} deletes its copy of the data of {1}', copy.node.name, original.node.name),
  node: copy.ref,
  // Without ASYNC, Redis 8 serves other clients before the next command.
  commands: [
    ['FLUSHALL', 'ASYNC'],
    ['CLUSTER', 'FLUSHSLOTS'],
  ],
  whyMustNotRun: (snapshot) => {
    const currentOriginal = findNodeByRef(snapshot, original.ref);
    return currentOriginal && runIdOf(currentOriginal) === runIdOf(original.node)
      ? undefined
      : text('{0} has stopped or restarted after its data was compared', original.node.name);
  },
});

function findCreationRefusal(
  nodes: readonly AddressedClusterMember[],
  snapshot: TopologySnapshot,
): RepairRefusal | undefined {
  const refusal = refuseUnlessAllRespond(snapshot.nodes);
  if (refusal) return refusal;
  if (!isClusterUnformed(nodes)) return refuseRepair(text('Some of these nodes already have keys or slots.'));
  for (const { node, ref } of nodes) {
    if (ref.ip === '') return refuseForUnknownAddress(node.name);
    const isolatedNode = nodes.find((other) => nodesShareNoNetwork(node, other.node));
    if (isolatedNode)
      return refuseRepair(
        text('{0} shares no network with {1}', node.name, isolatedNode.node.name),
        CONNECT_NETWORKS_ADVICE,
        joinSteps(nodes),
      );
  }
  return undefined;
}

/** Connects the nodes that are not on the network of most others. */
function joinSteps(nodes: readonly AddressedClusterMember[]): ManualStep[] {
  const snapshots = nodes.map(({ node }) => node);
  const network = mostCommonNetwork(snapshots);
  if (network === undefined) return [];
  return snapshots
    .filter((node) => networksOf(node)?.includes(network) === false)
    .map(({ id }) => ({ kind: 'docker', node: id, args: ['network', 'connect', network] }));
}

const hasKeys = ({ node }: AddressedClusterMember): boolean => keyCountOf(node) > 0;

const hasSlots = ({ ownEntry: self }: AddressedClusterMember): boolean => self.slots.length > 0;

function chooseMasters(nodes: readonly AddressedClusterMember[]): readonly AddressedClusterMember[] {
  if (nodes.some(hasSlots)) return nodes.filter(hasSlots);
  const notNamedAsReplica = nodes.filter(({ node }) => !/replica|slave/i.test(node.name));
  if (notNamedAsReplica.length >= MIN_MASTERS && notNamedAsReplica.length < nodes.length)
    return notNamedAsReplica;
  return nodes.length >= 2 * MIN_MASTERS ? nodes.slice(0, Math.floor(nodes.length / 2)) : nodes;
}

/** The slots that each master gets in addition to its own. */
function additionalSlotsOf(masters: readonly AddressedClusterMember[]): SlotRange[][] {
  if (!masters.some(hasSlots)) return splitSlotsEvenly(masters.length).map((range) => [range]);
  const takenSlots = new Set(eachSlot(masters.flatMap(({ ownEntry: self }) => self.slots)));
  const freeSlots = [...eachSlot([[0, SLOT_COUNT - 1]])].filter((slot) => !takenSlots.has(slot));
  const byFirstSlot = masters.toSorted(
    (a, b) => (a.ownEntry.slots[0]?.[0] ?? 0) - (b.ownEntry.slots[0]?.[0] ?? 0),
  );
  const owners = distributeUnownedSlots(
    freeSlots,
    byFirstSlot.map(({ ownEntry: self }) => ({ id: self.id, slotCount: countSlots(self.slots) })),
  );
  return masters.map(({ ownEntry: self }) =>
    toSlotRanges(freeSlots.filter((slot) => owners.get(slot) === self.id)),
  );
}

/** @param masterByReplica the replicas whose master is already decided */
function creationSteps(
  nodes: readonly AddressedClusterMember[],
  masters: readonly AddressedClusterMember[],
  masterByReplica: ReadonlyMap<AddressedClusterMember, AddressedClusterMember> = new Map(),
): RepairStep[] {
  const replicas = nodes.filter((node) => !masters.includes(node));
  const ranges = additionalSlotsOf(masters);
  const pairs = new Map(masterByReplica);
  const replicaCountOf = (master: AddressedClusterMember): number =>
    [...pairs.values()].filter((one) => one === master).length;
  const masterWithFewestReplicas = () =>
    masters.reduce((least, one) => (replicaCountOf(one) < replicaCountOf(least) ? one : least));
  for (const replica of replicas.filter((one) => !masterByReplica.has(one)))
    pairs.set(replica, masterWithFewestReplicas());
  return [
    ...(replicas.length > 0 ? nodes.flatMap(({ node }) => masterPasswordSteps(node, node)) : []),
    ...clusterMeetSteps(nodes, []),
    ...masters.flatMap((master, i): RepairStep | [] => {
      const slots = ranges[i] ?? [];
      if (slots.length === 0) return [];
      return {
        kind: 'command',
        what: text('{0} gets slots {1}', master.node.name, formatSlots(slots)),
        node: master.ref,
        commands: addSlotsCommands(master, slots),
        ...(i === ranges.findLastIndex((masterSlots) => masterSlots.length > 0) && {
          until: CLUSTER_IS_UP_CONDITION,
        }),
      };
    }),
    ...masters.flatMap((master) =>
      replicas
        .filter((replica) => pairs.get(replica) === master)
        .map((replica) => clusterReplicateStep(replica, master)),
    ),
  ];
}

const CLUSTER_IS_UP_CONDITION: StepCondition = {
  what: text('All nodes report that the cluster is up'),
  timeoutMs: 30_000,
  describeUnmet: requireOfEveryMember(({ node, view }) =>
    view.state !== 'ok' || view.slotsAssigned < SLOT_COUNT
      ? `${node.name}: cluster_state:${view.state}, cluster_slots_assigned:${view.slotsAssigned}`
      : undefined,
  ),
};
