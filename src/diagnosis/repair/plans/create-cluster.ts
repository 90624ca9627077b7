import { areApart, commonNetwork, networksOf } from '../../../core/model/rules/networks';
import type { Repair } from '../../../core/model/rules/remedy';
import {
  countSlots,
  eachSlot,
  formatSlots,
  rangesOf,
  SLOT_COUNT,
  type SlotRange,
  uniteSlots,
} from '../../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { keysOf, runIdOf } from '../../../core/model/topology';
import { allotSlots } from '../../../topologies/create/cluster-config';
import { nodeByRef } from '../../../topologies/failover/failover-plan';
import { CONNECT_NETWORKS } from '../../links/route';
import { unlessAllRespond } from './by-hand';
import { type Clustered, clusteredIn, onEveryNode } from './cluster';
import { claimSameSlot, meetSteps } from './meet';
import { type ManualStep, type NoRepair, noRepair, type Planned, plan, unknownAddress } from './repair-plan';
import type { RepairStep } from './repair-step';
import { masterPasswordSteps, replicate } from './replication';
import { addSlots } from './settle-slots';
import { shareOut } from './slots';
import type { Condition } from './step-condition';

/** With fewer masters, no majority is left to replace one that fails. */
const MIN_MASTERS = 3;

/**
 * Whether cluster nodes form no cluster yet: none has a slot, or a creation gave them their slots and failed before they
 * met, or each has started without its nodes.conf and claimed the slots of its keys.
 */
export function isNeverCreated(nodes: readonly Clustered[]): boolean {
  if (nodes.length === 0 || nodes.some(({ self }) => self.masterId)) return false;
  const isAlone = ({ view, self }: Clustered) =>
    view.slotsAssigned < SLOT_COUNT && view.peers.every((p) => p === self || p.flags.includes('handshake'));
  if (nodes.some(hasKeys))
    return nodes.length > 1 && nodes.every((one) => isAlone(one) && (hasSlots(one) || !hasKeys(one)));
  if (nodes.every(({ view }) => view.slotsAssigned === 0)) return true;
  if (!nodes.every(isAlone)) return false;
  const slots = nodes.flatMap(({ self }) => self.slots);
  return countSlots(slots) === SLOT_COUNT && countSlots(uniteSlots(slots, [])) === SLOT_COUNT;
}

/**
 * Whether a command creates a cluster of so many nodes without replicas, which is also the default of `--cluster create`.
 * False if it may do something else.
 */
export function createsOnlyMasters(command: string, nodeCount: number): boolean {
  const creation = /--cluster\s+create\s([^;&|]*)/.exec(command)?.[1];
  if (creation === undefined || command.includes('add-node')) return false;
  const replicas = /--cluster-replicas\s+(\S+)/.exec(creation)?.[1];
  const addresses = creation.split(/\s+/).filter((word) => /:\d+["']?$/.test(word)).length;
  // A variable or a loop may stand for any number of addresses, and for the option too.
  const isExpanded = /[$`{]/.test(creation);
  if (replicas === undefined) return !isExpanded && addresses === nodeCount;
  return /^["']?0["']?$/.test(replicas) && (isExpanded || addresses === nodeCount);
}

/** Does what `redis-cli --cluster create` would. The nodes meet first, so none gets slots unless they reach each other. */
export function planCreateCluster(repair: Repair, snapshot: TopologySnapshot): Planned {
  const nodes = clusteredIn(snapshot);
  const refusal = refusalOf(nodes, snapshot);
  if (refusal) return refusal;
  if (nodes.some(hasKeys)) return planAroundKeys(repair, nodes);
  const withMasters = (masters: readonly Clustered[]) => plan(repair, creationSteps(nodes, masters));
  const masters = mastersAmong(nodes);
  if (masters.length === nodes.length || nodes.some(hasSlots)) return withMasters(masters);
  return {
    kind: 'choose',
    question: text('How many of these nodes should be masters?'),
    preferred: nodes.some(({ node }) => node.evidence?.isMeantAsMaster) ? 'masters-only' : 'with-replicas',
    ways: [
      {
        name: 'with-replicas',
        label: text('{0} masters and {1} replicas', masters.length, nodes.length - masters.length),
        plan: withMasters(masters),
      },
      {
        name: 'masters-only',
        label: text('{0} masters without replicas', nodes.length),
        plan: withMasters(nodes),
      },
    ],
  };
}

/** Of nodes that claim the same slots, the one with the most keys keeps them, and the others become its replicas. */
function planAroundKeys(repair: Repair, nodes: readonly Clustered[]): Planned {
  const masters: Clustered[] = [];
  const copies = new Map<Clustered, Clustered>();
  for (const one of nodes.filter(hasSlots).sort((a, b) => keysOf(b.node) - keysOf(a.node))) {
    const original = masters.find((master) => claimSameSlot(master, one));
    if (original) copies.set(one, original);
    else masters.push(one);
  }
  masters.push(...nodes.filter((one) => !hasSlots(one)).slice(0, Math.max(0, MIN_MASTERS - masters.length)));
  return {
    ...plan(repair, [...[...copies].map(emptying), ...creationSteps(nodes, masters, copies)]),
    overwrites: [...copies].map(([copy, { node }]) => ({
      node: copy.node.id,
      by: node.id,
      needsConsent: true,
    })),
  };
}

/** If the two met as they are, chance would decide which of them deletes its keys. */
const emptying = ([copy, original]: readonly [Clustered, Clustered]): RepairStep => ({
  kind: 'command',
  what: text('{0} deletes its copy of the data of {1}', copy.node.name, original.node.name),
  node: copy.place,
  // Without ASYNC, Redis 8 serves other clients before the next command.
  commands: [
    ['FLUSHALL', 'ASYNC'],
    ['CLUSTER', 'FLUSHSLOTS'],
  ],
  unless: (now) => {
    const present = nodeByRef(now, original.place);
    return present && runIdOf(present) === runIdOf(original.node)
      ? undefined
      : text('{0} has stopped or restarted after its data was compared', original.node.name);
  },
});

function refusalOf(nodes: readonly Clustered[], snapshot: TopologySnapshot): NoRepair | undefined {
  const silence = unlessAllRespond(snapshot.nodes);
  if (silence) return silence;
  if (!isNeverCreated(nodes)) return noRepair(text('Some of these nodes already have keys or slots.'));
  for (const { node, place } of nodes) {
    if (place.ip === '') return unknownAddress(node.name);
    const apart = nodes.find((other) => areApart(node, other.node));
    if (apart)
      return noRepair(
        text('{0} shares no network with {1}', node.name, apart.node.name),
        CONNECT_NETWORKS,
        joinSteps(nodes),
      );
  }
  return undefined;
}

/** Connects the nodes that are not on the network of most others. */
function joinSteps(nodes: readonly Clustered[]): ManualStep[] {
  const all = nodes.map(({ node }) => node);
  const network = commonNetwork(all);
  if (network === undefined) return [];
  return all
    .filter((node) => networksOf(node)?.includes(network) === false)
    .map(({ id }) => ({ kind: 'docker', node: id, args: ['network', 'connect', network] }));
}

const hasKeys = ({ node }: Clustered): boolean => keysOf(node) > 0;

const hasSlots = ({ self }: Clustered): boolean => self.slots.length > 0;

function mastersAmong(nodes: readonly Clustered[]): readonly Clustered[] {
  if (nodes.some(hasSlots)) return nodes.filter(hasSlots);
  const byName = nodes.filter(({ node }) => !/replica|slave/i.test(node.name));
  if (byName.length >= MIN_MASTERS && byName.length < nodes.length) return byName;
  return nodes.length >= 2 * MIN_MASTERS ? nodes.slice(0, Math.floor(nodes.length / 2)) : nodes;
}

/** The slots that each master gets in addition to its own. */
function newSlots(masters: readonly Clustered[]): SlotRange[][] {
  if (!masters.some(hasSlots)) return allotSlots(masters.length).map((range) => [range]);
  const taken = new Set(eachSlot(masters.flatMap(({ self }) => self.slots)));
  const free = [...eachSlot([[0, SLOT_COUNT - 1]])].filter((slot) => !taken.has(slot));
  const byFirstSlot = masters.toSorted((a, b) => (a.self.slots[0]?.[0] ?? 0) - (b.self.slots[0]?.[0] ?? 0));
  const owners = shareOut(
    free,
    byFirstSlot.map(({ self }) => ({ id: self.id, has: countSlots(self.slots) })),
  );
  return masters.map(({ self }) => rangesOf(free.filter((slot) => owners.get(slot) === self.id)));
}

/** @param copies replicas whose master is decided */
function creationSteps(
  nodes: readonly Clustered[],
  masters: readonly Clustered[],
  copies: ReadonlyMap<Clustered, Clustered> = new Map(),
): RepairStep[] {
  const replicas = nodes.filter((node) => !masters.includes(node));
  const ranges = newSlots(masters);
  const pairs = new Map(copies);
  const load = (master: Clustered): number => [...pairs.values()].filter((one) => one === master).length;
  const leastLoaded = () => masters.reduce((least, one) => (load(one) < load(least) ? one : least));
  for (const replica of replicas.filter((one) => !copies.has(one))) pairs.set(replica, leastLoaded());
  return [
    ...(replicas.length > 0 ? nodes.flatMap(({ node }) => masterPasswordSteps(node, node)) : []),
    ...meetSteps(nodes, []),
    ...masters.flatMap((master, i): RepairStep | [] => {
      const slots = ranges[i] ?? [];
      if (slots.length === 0) return [];
      return {
        kind: 'command',
        what: text('{0} gets slots {1}', master.node.name, formatSlots(slots)),
        node: master.place,
        commands: addSlots(master, slots),
        ...(i === ranges.findLastIndex((some) => some.length > 0) && { until: CLUSTER_IS_UP }),
      };
    }),
    ...masters.flatMap((master) =>
      replicas
        .filter((replica) => pairs.get(replica) === master)
        .map((replica) => replicate(replica, master)),
    ),
  ];
}

const CLUSTER_IS_UP: Condition = {
  what: text('All nodes report that the cluster is up'),
  withinMs: 30_000,
  lacks: onEveryNode(({ node, view }) =>
    view.state !== 'ok' || view.slotsAssigned < SLOT_COUNT
      ? `${node.name}: cluster_state:${view.state}, cluster_slots_assigned:${view.slotsAssigned}`
      : undefined,
  ),
};
