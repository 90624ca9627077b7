import { ownSlots } from './cluster-facts';
import { hidesFindings, offersSolution, openStep } from './exercise-steps';
import { openSlots } from './slots/slot-owners';
import type { ContainerState, NodeSnapshot, TopologySnapshot } from './snapshot';
import { isReadOnly } from './sources';
import type { Shape } from './spec';
import { isLocked, observedRole, usesTls } from './topology';

/** What the container's state allows. Becomes the tree's context value and the dashboard's buttons. */
export type Capability = 'startable' | 'stoppable' | 'pausable' | 'unpausable' | 'reachable' | 'logs';

const BY_STATE: Readonly<Record<ContainerState, readonly Capability[]>> = {
  running: ['stoppable', 'pausable', 'reachable', 'logs'],
  paused: ['unpausable', 'logs'],
  restarting: ['stoppable', 'logs'],
  created: ['startable', 'logs'],
  exited: ['startable', 'logs'],
  dead: [],
  removing: [],
};

export function capabilities({ pod, container }: NodeSnapshot): readonly Capability[] {
  if (pod) return ['logs'];
  return container ? BY_STATE[container.state] : [];
}

/** Whether all that is missing is a start: no node runs, and each can. */
export const isStopped = ({ nodes }: Pick<TopologySnapshot, 'nodes'>): boolean =>
  nodes.length > 0 && nodes.every((node) => capabilities(node).includes('startable'));

/** The nodes that starting a whole topology starts: those that are stopped, and those that have to be rebuilt. */
export const startableNodes = ({ nodes, missing }: TopologySnapshot): NodeSnapshot[] => [
  ...nodes.filter((node) => missing?.holder || missing?.network || capabilities(node).includes('startable')),
  ...(missing?.nodes ?? []),
];

/** What can be done to a node because it was discovered, not created here. Part of its row's context value. */
export type FoundCapability =
  /** The user can ask to ignore its container. */
  | 'ignorable'
  /** It requires a password that we could not find. */
  | 'locked';

export function discoveredCapabilities(
  node: NodeSnapshot,
  { origin }: Pick<TopologySnapshot, 'origin'>,
): readonly FoundCapability[] {
  if (origin !== 'discovered' || !node.container) return [];
  return isLocked(node) ? ['ignorable', 'locked'] : ['ignorable'];
}

/** The role shown for a node, which has one even when it does not answer. */
export type ShownRole = 'master' | 'replica' | 'sentinel';

/** The role to show for a node outside the structure of its topology. */
export const shownRole = (node: NodeSnapshot): ShownRole =>
  node.intended === 'sentinel' ? 'sentinel' : (observedRole(node) ?? 'replica');

/** What can be done to a node now, as the words that its menus' `when` clauses match. */
export function nodeCapabilities(
  role: ShownRole,
  node: NodeSnapshot,
  topology: TopologySnapshot,
): readonly string[] {
  // On a master, failover hands over its role; on a replica, it makes that replica take over.
  const present = node.container !== undefined;
  const switchable = role !== 'sentinel' && topology.state === 'complete' && present;
  const drainable = role === 'master' && switchable && ownSlots(node).length > 0;
  const found = discoveredCapabilities(node, topology);
  const all = [
    // Nothing can be done to a node that has no container here.
    ...(present ? ['node'] : []),
    ...(present || isReadOnly(topology) ? ['inspectable'] : []),
    role,
    ...capabilities(node),
    ...found,
    ...(capabilities(node).includes('pausable') && !found.includes('locked') ? ['drillable'] : []),
    ...(canPartition(node, topology) ? ['partitionable'] : []),
    ...(switchable ? ['switchable'] : []),
    ...(drainable ? ['drainable'] : []),
    ...(role === 'master' && canRemoveNodes(topology) ? ['replicable'] : []),
    ...(canRemoveNodes(topology) ? ['leavable'] : []),
  ];
  return unlessPartitioned(all, topology);
}

/** What conditions.ts refuses until a partition is healed. */
const REFUSED_IN_PARTITION: ReadonlySet<string> = new Set([
  'startable',
  'stoppable',
  'drillable',
  'switchable',
  'drainable',
  'replicable',
  'leavable',
  'startableAll',
  'stoppableAll',
  'movable',
  'announceable',
  'shardable',
  'watchable',
  'unwatched',
]);

const unlessPartitioned = <T extends string>(
  all: readonly T[],
  { partition }: TopologySnapshot,
): readonly T[] => (partition ? all.filter((one) => !REFUSED_IN_PARTITION.has(one)) : all);

/** Whether a node can in principle be partitioned from the others. The rest is up to the plan. */
export const canPartition = (node: NodeSnapshot, topology: TopologySnapshot): boolean =>
  topology.origin === 'created' &&
  topology.state === 'complete' &&
  !topology.partition &&
  topology.nodes.length > 1 &&
  node.container?.state === 'running';

/** How a topology can grow: by a shard, a replica, another sentinel, or its first sentinels. */
export type Growth = 'shard' | 'replica' | 'sentinel' | 'sentinels';

const GROWTH: Readonly<Record<Shape, readonly Growth[]>> = {
  cluster: ['shard', 'replica'],
  sentinel: ['replica', 'sentinel'],
  replication: ['replica', 'sentinels'],
};

/**
 * What can in principle be added to a topology created here. Whether it is possible right now, and if not why, is up to
 * the plan.
 */
export const possibleAdditions = ({ origin, state, shape }: TopologySnapshot): readonly Growth[] =>
  origin === 'created' && state === 'complete' ? GROWTH[shape] : [];

/** Whether nodes can in principle be removed. Whether it is possible right now, and if not why, is up to the plan. */
export const canRemoveNodes = ({ origin, state }: TopologySnapshot): boolean =>
  origin === 'created' && state === 'complete';

/** What a topology's state allows. Part of its row's context value. */
export type TopologyCapability =
  | 'showable'
  | 'verifiable'
  /** Its master can hand over to a replica. */
  | 'switchable'
  /** Its slots can be moved. */
  | 'movable'
  /** It has open slots: a migration is running or was interrupted. */
  | 'unfinished'
  /** Its nodes can announce other addresses to clients. */
  | 'announceable'
  /** It was created with a password. */
  | 'secret'
  /** It has TLS, so there is a certificate authority for clients to trust. */
  | 'certified'
  /** What programs send to it can be checked for Cluster. */
  | 'recordable'
  /** Its servers are watched by address or in Kubernetes. */
  | 'addressed'
  /** The user can stop watching it. */
  | 'dismissible'
  /** The user can say which other servers belong to it. */
  | 'joinable'
  /** Some of its nodes are partitioned from the others, or were until they stopped. */
  | 'healable'
  | 'startableAll'
  | 'exercise'
  /** Its open step can be done for the learner. */
  | 'exerciseStep'
  | 'exerciseDone'
  | 'stoppableAll'
  | GrowthCapability
  | 'finishable'
  | 'removable';

/** What can be done to a topology now. While it is being created, only the creation's own Cancel button can stop it. */
export function topologyCapabilities(topology: TopologySnapshot): readonly TopologyCapability[] {
  if (topology.state === 'creating') return ['showable'];
  if (isReadOnly(topology)) return ['showable', 'addressed', 'dismissible'];
  const able = new Set(topology.nodes.flatMap(capabilities));
  const found: TopologyCapability[] = ['showable'];
  // Removing a discovered topology is up to whoever created it.
  if (topology.origin === 'created') found.push('removable');
  else found.push('joinable');
  if (topology.state === 'incomplete') found.push('finishable');
  if (topology.state === 'complete' && able.has('reachable')) found.push('verifiable', 'switchable');
  if (topology.origin === 'created' && topology.shape !== 'cluster' && found.includes('verifiable'))
    found.push('recordable');
  if (topology.spec && topology.spec.auth !== 'none') found.push('secret');
  if (usesTls(topology) && topology.nodes.length > 0) found.push('certified');
  if (topology.state === 'complete' && topology.shape === 'cluster' && able.has('reachable')) {
    if (!hidesFindings(topology)) found.push('movable');
    // No single address leads to the ports of several machines.
    const machines = new Set(topology.nodes.map(({ container }) => container?.machine));
    if (machines.size === 1) found.push('announceable');
  }
  if (openSlots(topology).length > 0 && !hidesFindings(topology)) found.push('unfinished');
  if (able.has('reachable')) found.push(...growthCapabilities(topology));
  if (startableNodes(topology).length > 0) found.push('startableAll');
  if (topology.partition ?? topology.unhealed) found.push('healable');
  if (topology.exercise) found.push('exercise');
  if (offersSolution(topology)) found.push('exerciseStep');
  if (topology.exercise && openStep(topology) === undefined) found.push('exerciseDone');
  if (able.has('stoppable')) found.push('stoppableAll');
  return unlessPartitioned(found, topology);
}

/** The context value's words for {@link Growth}. */
type GrowthCapability = 'shardable' | 'replicable' | 'watchable' | 'unwatched';

const WORDS: Readonly<Record<Growth, GrowthCapability>> = {
  shard: 'shardable',
  replica: 'replicable',
  sentinel: 'watchable',
  sentinels: 'unwatched',
};

/** What can be added to a topology, as the words that menus' `when` clauses match. */
export const growthCapabilities = (topology: TopologySnapshot): readonly GrowthCapability[] =>
  possibleAdditions(topology).map((growth) => WORDS[growth]);
