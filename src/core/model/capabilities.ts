import { claimedSlotsOf } from './cluster-facts';
import { type GuardedTopologyAction, lastingRefusalsOf } from './conditions';
import { containerCapabilities } from './container-capabilities';
import { openSlots } from './slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from './snapshot';
import { isReadOnly } from './sources';
import type { TopologyShape } from './spec';
import { observedRole, refusesOurPassword, usesTls } from './topology';

/** The nodes that starting a whole topology starts: those that are stopped, and those that have to be rebuilt. */
export const startableNodes = ({ nodes, missingParts: missing }: TopologySnapshot): NodeSnapshot[] => [
  ...nodes.filter(
    (node) =>
      missing?.isNetworkHolderMissing ||
      missing?.isNetworkMissing ||
      containerCapabilities(node).includes('startable'),
  ),
  ...(missing?.nodes ?? []),
];

/** What can be done to a node because it was discovered, not created here. Part of its row's context value. */
export type DiscoveredCapability =
  /** The user can ask to ignore its container. */
  | 'ignorable'
  /** It requires a password that we could not find. */
  | 'locked';

export function discoveredCapabilities(
  node: NodeSnapshot,
  { origin }: Pick<TopologySnapshot, 'origin'>,
): readonly DiscoveredCapability[] {
  if (origin !== 'discovered' || !node.container) return [];
  return refusesOurPassword(node) ? ['ignorable', 'locked'] : ['ignorable'];
}

/** The role shown for a node, which has one even when it does not answer. */
export type DisplayRole = 'master' | 'replica' | 'sentinel';

/** The role to show for a node outside the structure of its topology. */
export const displayRoleOf = (node: NodeSnapshot): DisplayRole =>
  node.intendedRole === 'sentinel' ? 'sentinel' : (observedRole(node) ?? 'replica');

/** The node's current capabilities, as the context values that its menus' `when` clauses match. */
export function nodeCapabilities(
  role: DisplayRole,
  node: NodeSnapshot,
  topology: TopologySnapshot,
): readonly string[] {
  // On a master, failover hands over its role; on a replica, it makes that replica take over.
  const hasContainer = node.container !== undefined;
  const canFailOver = role !== 'sentinel' && topology.state === 'complete' && hasContainer;
  const canDrainSlots = role === 'master' && canFailOver && claimedSlotsOf(node).length > 0;
  const discovered = discoveredCapabilities(node, topology);
  const isRunning = containerCapabilities(node).includes('pausable');
  const isMasterOfOurs = role === 'master' && canRemoveNodes(topology);
  const candidates = [
    // Nothing can be done to a node that has no container here.
    ...(hasContainer ? ['node'] : []),
    ...(hasContainer || isReadOnly(topology) ? ['inspectable'] : []),
    role,
    ...containerCapabilities(node),
    ...discovered,
    ...(isRunning ? ['killable'] : []),
    ...(isRunning && !discovered.includes('locked') ? ['drillable'] : []),
    ...(topology.partition ? ['healable'] : []),
    ...(canPartition(node, topology) ? ['partitionable'] : []),
    ...(canFailOver ? ['canFailOver'] : []),
    ...(canDrainSlots ? ['drainable'] : []),
    ...(isMasterOfOurs ? ['canAddReplica'] : []),
    ...(isMasterOfOurs && topology.shape === 'cluster' ? ['canRemoveShard'] : []),
    ...(canRemoveNodes(topology) ? ['leavable'] : []),
  ];
  return withoutRefused(candidates, topology);
}

/** The action by which conditions.ts guards the commands of a capability. The others are possible in any state. */
const ACTION_BY_CAPABILITY: Readonly<Partial<Record<string, GuardedTopologyAction>>> = {
  startable: 'start',
  startableAll: 'start',
  stoppable: 'change',
  stoppableAll: 'change',
  announceable: 'change',
  pausable: 'pause',
  killable: 'kill',
  partitionable: 'partition',
  drillable: 'drill',
  canFailOver: 'failOver',
  drainable: 'moveSlots',
  movable: 'moveSlots',
  canAddShard: 'addNodes',
  canAddReplica: 'addNodes',
  canAddSentinel: 'addNodes',
  canAddSentinels: 'addNodes',
  leavable: 'removeNode',
  canRemoveShard: 'removeNode',
  changeable: 'apply',
  diagnosable: 'repair',
  checkable: 'verify',
  sampleable: 'sendTraffic',
  savable: 'backUp',
  restorable: 'restore',
  exportable: 'export',
};

function withoutRefused<T extends string>(
  candidates: readonly T[],
  topology: TopologySnapshot,
): readonly T[] {
  const refusedActions = lastingRefusalsOf(topology);
  return candidates.filter((capability) => {
    const action = ACTION_BY_CAPABILITY[capability];
    return action === undefined || !refusedActions.has(action);
  });
}

/** Whether a node can in principle be partitioned from the others. The rest is up to the plan. */
export const canPartition = (node: NodeSnapshot, topology: TopologySnapshot): boolean =>
  topology.origin === 'created' &&
  topology.state === 'complete' &&
  !topology.partition &&
  topology.nodes.length > 1 &&
  node.container?.state === 'running';

/** How a topology can grow: by a shard, a replica, another sentinel, or its first sentinels. */
export type NodeAdditionKind = 'shard' | 'replica' | 'sentinel' | 'sentinels';

const ADDITIONS_BY_SHAPE: Readonly<Record<TopologyShape, readonly NodeAdditionKind[]>> = {
  cluster: ['shard', 'replica'],
  sentinel: ['replica', 'sentinel'],
  replication: ['replica', 'sentinels'],
};

/**
 * What can in principle be added to a topology created here. Whether it is possible right now, and if not why, is up to
 * the plan.
 */
export const possibleNodeAdditions = ({
  origin,
  state,
  shape,
}: TopologySnapshot): readonly NodeAdditionKind[] =>
  origin === 'created' && state === 'complete' ? ADDITIONS_BY_SHAPE[shape] : [];

/** Whether nodes can in principle be removed. Whether it is possible right now, and if not why, is up to the plan. */
export const canRemoveNodes = ({ origin, state }: TopologySnapshot): boolean =>
  origin === 'created' && state === 'complete';

/** What a topology's state allows. Part of its row's context value. */
export type TopologyCapability =
  | 'showable'
  /** Its findings may be shown and repaired. */
  | 'diagnosable'
  /** It is complete, and a node runs. */
  | 'running'
  /** Verify may run, which it may not while manual mode hides the findings. */
  | 'checkable'
  | 'drillable'
  /** It can take sample traffic. */
  | 'sampleable'
  /** Its data can be backed up. */
  | 'savable'
  /** A backup can be compared with it or restored into it, and files can be imported. */
  | 'restorable'
  /** It can be exported as a Compose project or a shell script. */
  | 'exportable'
  /** Its settings and version can be changed. */
  | 'changeable'
  | 'canRemoveShard'
  | 'canFailOver'
  /** Its slots can be moved. */
  | 'movable'
  /** It has open slots: a migration is running or was interrupted. */
  | 'unfinished'
  /** Its nodes can announce other addresses to clients. */
  | 'announceable'
  /** It was created with a password. */
  | 'secret'
  | 'hasTls'
  | 'canCheckForCluster'
  /** Its servers are watched by address or in Kubernetes. */
  | 'addressed'
  /** The user can stop watching it. */
  | 'dismissible'
  /** The user can say which other servers belong to it. */
  | 'joinable'
  /** Some of its nodes are partitioned from the others, or were until they stopped. */
  | 'healable'
  | 'startableAll'
  | 'stoppableAll'
  | AdditionCapability
  | 'finishable'
  | 'removable';

const CAPABILITIES_WHILE_RUNNING: readonly TopologyCapability[] = [
  'running',
  'checkable',
  'canFailOver',
  'drillable',
  'sampleable',
  'savable',
  'restorable',
  'exportable',
];

/** What can be done to a topology now. While it is being created, only the creation's own Cancel button can stop it. */
export function topologyCapabilities(topology: TopologySnapshot): readonly TopologyCapability[] {
  if (topology.state === 'creating') return ['showable'];
  if (isReadOnly(topology)) return ['showable', 'diagnosable', 'addressed', 'dismissible'];
  const containerCapabilitySet = new Set(topology.nodes.flatMap(containerCapabilities));
  const capabilities: TopologyCapability[] = ['showable', 'diagnosable'];
  // Removing a discovered topology is up to whoever created it.
  if (topology.origin === 'created') capabilities.push('removable');
  else capabilities.push('joinable');
  if (topology.state === 'incomplete') capabilities.push('finishable');
  if (topology.state === 'complete' && containerCapabilitySet.has('reachable'))
    capabilities.push(...CAPABILITIES_WHILE_RUNNING);
  if (topology.origin === 'created' && topology.shape !== 'cluster' && capabilities.includes('running'))
    capabilities.push('canCheckForCluster');
  if (topology.spec && topology.spec.auth !== 'none') capabilities.push('secret');
  if (usesTls(topology) && topology.nodes.length > 0) capabilities.push('hasTls');
  if (
    topology.state === 'complete' &&
    topology.shape === 'cluster' &&
    containerCapabilitySet.has('reachable')
  ) {
    if (!topology.manualMode?.findingsObstacle) capabilities.push('movable');
    // No single address leads to the ports of several machines.
    const machines = new Set(topology.nodes.map(({ container }) => container?.machine));
    if (machines.size === 1) capabilities.push('announceable');
  }
  if (openSlots(topology).length > 0 && !topology.manualMode?.findingsObstacle)
    capabilities.push('unfinished');
  if (containerCapabilitySet.has('reachable')) capabilities.push(...additionCapabilities(topology));
  if (canRemoveNodes(topology) && containerCapabilitySet.has('reachable')) {
    capabilities.push('changeable');
    if (topology.shape === 'cluster') capabilities.push('canRemoveShard');
  }
  if (startableNodes(topology).length > 0) capabilities.push('startableAll');
  if (topology.partition ?? topology.unhealedPartition) capabilities.push('healable');
  if (containerCapabilitySet.has('stoppable')) capabilities.push('stoppableAll');
  return withoutRefused(capabilities, topology);
}

/** The context values for each {@link NodeAdditionKind}. */
type AdditionCapability = 'canAddShard' | 'canAddReplica' | 'canAddSentinel' | 'canAddSentinels';

const CAPABILITY_BY_ADDITION: Readonly<Record<NodeAdditionKind, AdditionCapability>> = {
  shard: 'canAddShard',
  replica: 'canAddReplica',
  sentinel: 'canAddSentinel',
  sentinels: 'canAddSentinels',
};

/** The possible additions to a topology, as the context values that menus' `when` clauses match. */
export const additionCapabilities = (topology: TopologySnapshot): readonly AdditionCapability[] =>
  withoutRefused(
    possibleNodeAdditions(topology).map((addition) => CAPABILITY_BY_ADDITION[addition]),
    topology,
  );
