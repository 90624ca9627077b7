/**
 * Which state a topology is in, and what may be done there: one table for the editor, the command line, the library, the
 * API and the tools. It refuses only what cannot work, and says what helps. What depends on details is left to the plans,
 * which are checked again under the lock.
 */

import { areAllNodesStopped } from './container-capabilities';
import { Failure, type FailureRemedy } from './failure';
import { describeMissingParts } from './health/describe-missing';
import { isStoppedExitStatus } from './health/node-health';
import { type ActionObstacle, awaitsManualSetup, hidesFindings } from './manual-mode';
import { isLoadingData } from './poll-results/poll-results';
import { SLOT_COUNT } from './slot-ranges';
import { openSlots } from './slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from './snapshot';
import { nodeCount } from './spec';
import { joinTexts, type Text, text } from './text';
import { observedRole, topologyStructure } from './topology';
import { userActionTitle } from './user-actions';
import { memoizeByObject } from './util/collections';

/** What an entry point is about to do with a topology. */
export type GuardedTopologyAction =
  /** Shows the state itself, or is possible in any. */
  | 'inspect'
  | 'explain'
  | 'verify'
  | 'readLogs'
  | 'connect'
  | 'runCli'
  | 'bringUp'
  | 'start'
  | 'kill'
  | 'pause'
  | 'partition'
  /** Any other operation that locks the topology, or starts nodes. */
  | 'change'
  /** Waiting until clients can use the topology, when nothing else is going to start or connect its nodes. */
  | 'wait'
  | 'repair'
  | 'failOver'
  | 'drill'
  | 'moveSlots'
  | 'addNodes'
  | 'removeNode'
  | 'apply'
  | 'sendTraffic'
  | 'backUp'
  | 'restore'
  | 'export';

interface TopologyCondition {
  /** Returns the message that a topology is in this state, or false if it is not. */
  readonly describe: (topology: TopologySnapshot) => Text | ActionObstacle | false | undefined;
  /** Advice on how to leave this state, unless `describe` returns it with the message. */
  readonly next?: Text;
  readonly remedy?: FailureRemedy;
  /** The actions that cannot work in this state. */
  readonly refusedActions?: readonly GuardedTopologyAction[];
  /** The actions that are tried after a warning, because they may fail, or their result would mislead. */
  readonly actionsWithWarning?: readonly GuardedTopologyAction[];
  /** Set if a repair may leave this state as it is. Its result then says so, after the outcome. */
  readonly mayRemainAfterRepair?: true;
  /** Whether menus still offer the refused actions, as in a state that ends by itself: entries must not come and go. */
  readonly isIgnoredByMenus?: (topology: TopologySnapshot) => boolean;
}

const ACTIONS_NEEDING_SERVER: readonly GuardedTopologyAction[] = [
  'runCli',
  'pause',
  'partition',
  'wait',
  'failOver',
  'drill',
  'moveSlots',
  'addNodes',
  'apply',
  'sendTraffic',
  'backUp',
  'restore',
  'export',
];

const ACTIONS_NEEDING_FINISHED_TOPOLOGY: readonly GuardedTopologyAction[] = [
  'partition',
  'moveSlots',
  'addNodes',
  'removeNode',
  'apply',
];

const ACTIONS_USING_DATA: readonly GuardedTopologyAction[] = [
  'failOver',
  'drill',
  'sendTraffic',
  'backUp',
  'restore',
  'export',
];

const OPEN_SLOT_RESTRICTIONS: Pick<
  TopologyCondition,
  'refusedActions' | 'actionsWithWarning' | 'isIgnoredByMenus'
> = {
  // A running move opens and closes slots all the time, and a missing entry would give away a hidden finding.
  isIgnoredByMenus: (topology) => topology.runningOperations !== undefined || hidesFindings(topology),
  refusedActions: ['moveSlots', 'restore', 'partition'],
  actionsWithWarning: ['apply', 'failOver', 'drill', 'addNodes', 'removeNode'],
};

const hasNoContainers = ({ origin, state, nodes }: TopologySnapshot): boolean =>
  origin === 'created' && state !== 'creating' && nodes.length === 0;

const isUnfinished = ({ state, nodes }: TopologySnapshot): boolean =>
  (state === 'incomplete' || state === 'partial') && nodes.length > 0;

const hasFewerNodesThanSpec = ({ spec, nodes, missingParts: missing }: TopologySnapshot): boolean =>
  spec !== undefined && nodes.length + (missing?.nodes.length ?? 0) < nodeCount(spec);

/** Whether some of the responding nodes do not know of the others. Waiting does not change that. */
function hasUnconnectedNodes({ shape, nodes }: TopologySnapshot): boolean {
  if (shape !== 'cluster' && nodes.filter((node) => observedRole(node) === 'master').length > 1) return true;
  return nodes.some(({ pollResult }) => {
    if (pollResult.kind === 'sentinel') return pollResult.masterViews.length === 0;
    const view = pollResult.kind === 'data' ? pollResult.cluster : undefined;
    return view !== undefined && (view.peers.length === 1 || view.slotsAssigned < SLOT_COUNT);
  });
}

const hasExitedUnexpectedly = ({ container }: NodeSnapshot): boolean =>
  container?.state === 'exited' && !isStoppedExitStatus(container.status);

const START_ADVICE = {
  next: text('Use {0}.', userActionTitle('startAll')),
  remedy: 'startTopology',
} as const;

const FINISH_ADVICE = {
  next: text('Finish creating the topology first, or remove it, which deletes its data.'),
  remedy: 'finishTopology',
} as const;

const describeUnfinished = ({ name }: TopologySnapshot): Text =>
  text('{0} exists, but its creation was not finished', name);

/** A master that is loading has no role yet, so it counts among the replicas of its shard. */
export const loadingMasters = (topology: TopologySnapshot): NodeSnapshot[] =>
  topologyStructure(topology)
    .shards.flatMap(({ master, replicas }) => (master ? [] : replicas))
    .filter(isLoadingData);

const describeLoading = (node: NodeSnapshot | undefined): Text | undefined =>
  node && text('{0} is loading its data', node.name);

const FINDINGS_HIDDEN_CONDITION = {
  describe: ({ manualMode: manual }: TopologySnapshot) => manual?.findingsObstacle,
  remedy: 'openDashboard',
} as const;

/** A topology can be in several of these states. The first that applies is the one to deal with first. */
const CONDITIONS: readonly TopologyCondition[] = [
  // The checks of a verification are named after the faults that they find.
  { ...FINDINGS_HIDDEN_CONDITION, refusedActions: ['repair', 'verify'], actionsWithWarning: ['explain'] },
  {
    describe: ({ origin, name }) =>
      origin === 'discovered' && text('{0} was created elsewhere, so it cannot be changed here', name),
    next: text('Change it with the tool that created it.'),
    refusedActions: ['partition', 'addNodes', 'removeNode', 'apply'],
  },
  {
    // Each side may have a master with writes of its own, and only healing keeps both.
    describe: ({ name, partition }) => partition && text('{0} is partitioned', name),
    next: text('Use {0} first.', userActionTitle('heal')),
    refusedActions: [
      ...ACTIONS_NEEDING_FINISHED_TOPOLOGY,
      'change',
      'bringUp',
      'start',
      'pause',
      'wait',
      'repair',
      'failOver',
      'drill',
      'backUp',
      'restore',
      'export',
    ],
    actionsWithWarning: ['explain', 'verify'],
  },
  {
    describe: (topology) =>
      hasNoContainers(topology) && !topology.missingParts && describeUnfinished(topology),
    ...FINISH_ADVICE,
    refusedActions: [...ACTIONS_NEEDING_SERVER, 'connect', 'kill', 'removeNode', 'start'],
    actionsWithWarning: ['readLogs', 'explain', 'verify'],
    mayRemainAfterRepair: true,
  },
  {
    describe: (topology) =>
      hasNoContainers(topology) && text('{0} has no containers; only its volumes are left', topology.name),
    ...START_ADVICE,
    refusedActions: [...ACTIONS_NEEDING_SERVER, 'connect', 'kill', 'removeNode'],
    actionsWithWarning: ['readLogs', 'explain', 'verify'],
  },
  {
    describe: (topology) =>
      isUnfinished(topology) && hasFewerNodesThanSpec(topology) && describeUnfinished(topology),
    ...FINISH_ADVICE,
    refusedActions: ['export'],
  },
  {
    describe: (topology) =>
      isUnfinished(topology) && hasUnconnectedNodes(topology) && describeUnfinished(topology),
    ...FINISH_ADVICE,
    refusedActions: ['wait'],
  },
  {
    describe: (topology) => isUnfinished(topology) && describeUnfinished(topology),
    ...FINISH_ADVICE,
    refusedActions: ACTIONS_NEEDING_FINISHED_TOPOLOGY,
    actionsWithWarning: [...ACTIONS_USING_DATA, 'explain', 'verify', 'connect', 'runCli', 'start', 'pause'],
    mayRemainAfterRepair: true,
  },
  {
    describe: (topology) =>
      areAllNodesStopped(topology) &&
      topology.nodes.every(({ container }) => container?.publishedPort === undefined) &&
      text('The topology {0} is stopped', topology.name),
    ...START_ADVICE,
    refusedActions: ['connect'],
  },
  {
    // Starting such a node would mostly make it exit again.
    describe({ nodes }) {
      const names = nodes.filter(hasExitedUnexpectedly).map(({ name }) => name);
      return names.length > 0 && text('{0} exited unexpectedly', names.join(', '));
    },
    next: text('{0} shows the cause.', userActionTitle('showStatus')),
    remedy: 'openDashboard',
    mayRemainAfterRepair: true,
  },
  {
    describe: (topology) =>
      areAllNodesStopped(topology) && text('The topology {0} is stopped', topology.name),
    ...START_ADVICE,
    refusedActions: ACTIONS_NEEDING_SERVER,
    actionsWithWarning: ['connect', 'kill', 'removeNode', 'verify'],
    mayRemainAfterRepair: true,
  },
  {
    describe: (topology) =>
      awaitsManualSetup(topology) && hasUnconnectedNodes(topology) && topology.manualMode?.setupObstacle,
    refusedActions: ['wait'],
    actionsWithWarning: [
      ...ACTIONS_USING_DATA,
      ...ACTIONS_NEEDING_FINISHED_TOPOLOGY,
      'explain',
      'verify',
      'connect',
    ],
    mayRemainAfterRepair: true,
  },
  {
    describe: ({ manualMode: manual }) => manual?.trafficObstacle,
    refusedActions: ['sendTraffic'],
  },
  {
    describe({ nodes }) {
      const stopped = nodes.filter((node) => areAllNodesStopped({ nodes: [node] })).map(({ name }) => name);
      if (stopped.length === 1) return text('The node {0} is stopped', stopped.join());
      return stopped.length > 1 && text('These nodes are stopped: {0}', stopped.join(', '));
    },
    ...START_ADVICE,
    refusedActions: ['export', 'partition'],
    actionsWithWarning: ['addNodes', 'apply', 'drill'],
    mayRemainAfterRepair: true,
  },
  // These two conditions are for callers that cannot wait for the loading to end.
  {
    describe: (topology) => describeLoading(loadingMasters(topology)[0]),
    next: text('Wait until it is ready.'),
    remedy: 'retry',
    isIgnoredByMenus: () => true,
    refusedActions: ['moveSlots', 'backUp'],
  },
  {
    describe: ({ nodes }) => describeLoading(nodes.find(isLoadingData)),
    next: text('Wait until it is ready.'),
    remedy: 'retry',
    isIgnoredByMenus: () => true,
    refusedActions: ['export'],
  },
  {
    describe({ joiningNodes: joining = [] }) {
      const names = joining.filter(({ state }) => state === 'abandoned').map(({ name }) => name);
      return names.length > 0 && text('Adding {0} was interrupted', names.join(', '));
    },
    next: text('Finish or undo that with {0}.', userActionTitle('repair')),
    remedy: 'openDashboard',
    refusedActions: ['partition', 'addNodes', 'removeNode', 'apply'],
  },
  {
    describe: ({ name, missingParts: missing }) => missing && describeMissingParts(name, missing),
    ...START_ADVICE,
    actionsWithWarning: [...ACTIONS_USING_DATA, ...ACTIONS_NEEDING_FINISHED_TOPOLOGY],
  },
  {
    ...FINDINGS_HIDDEN_CONDITION,
    describe: (topology) => openSlots(topology).length > 0 && FINDINGS_HIDDEN_CONDITION.describe(topology),
    ...OPEN_SLOT_RESTRICTIONS,
  },
  {
    describe: (topology) =>
      openSlots(topology).length > 0 && text('Slots of {0} are being migrated', topology.name),
    next: text('If the migration was interrupted, finish it with {0}.', userActionTitle('repair')),
    remedy: 'finishMigration',
    ...OPEN_SLOT_RESTRICTIONS,
  },
  {
    describe: ({ unfinishedRestore }) =>
      unfinishedRestore && text('The restore or import of "{0}" has not finished', unfinishedRestore.source),
    next: text('The data may be incomplete. Use {0} to see what to do.', userActionTitle('showStatus')),
    remedy: 'openDashboard',
    actionsWithWarning: ['bringUp', 'explain', 'verify', 'connect', 'backUp'],
  },
];

/** An interrupted change may have stopped a node itself, and is continued by applying it again. */
const continuesInterruptedChange = (
  { unfinishedChange, nodes, partition }: TopologySnapshot,
  action: GuardedTopologyAction,
): boolean => action === 'apply' && Boolean(unfinishedChange) && nodes.length > 0 && !partition;

/** The actions that are refused until the user does something about it, and that menus therefore do not offer. */
export const lastingRefusalsOf = memoizeByObject(
  (topology: TopologySnapshot): ReadonlySet<GuardedTopologyAction> =>
    new Set(
      CONDITIONS.flatMap(({ describe, refusedActions, isIgnoredByMenus }) =>
        refusedActions && !isIgnoredByMenus?.(topology) && describe(topology) ? refusedActions : [],
      ).filter((action) => !continuesInterruptedChange(topology, action)),
    ),
);

function findFailureForAction(
  effect: 'refusedActions' | 'actionsWithWarning',
  topology: TopologySnapshot,
  action: GuardedTopologyAction,
): Failure | undefined {
  if (continuesInterruptedChange(topology, action)) return undefined;
  return findConditionFailure(topology, (condition) => condition[effect]?.includes(action));
}

function findConditionFailure(
  topology: TopologySnapshot,
  isRelevant: (condition: TopologyCondition) => unknown,
): Failure | undefined {
  for (const { describe, next, remedy } of CONDITIONS.filter(isRelevant)) {
    const description = describe(topology);
    if (!description) continue;
    const obstacle = 'what' in description ? description : { what: description, next };
    const remedies = remedy ? [remedy] : [];
    return new Failure(obstacle.what, { next: obstacle.next, remedies, remedyTargetId: topology.id });
  }
  return undefined;
}

/** Describes a state that a repair does not end, and the command that does. */
export const conditionLeftByRepair = (topology: TopologySnapshot): Failure | undefined =>
  findConditionFailure(topology, ({ mayRemainAfterRepair }) => mayRemainAfterRepair);

/** Why an action cannot work in a topology's state, and what helps; undefined if it may be tried. */
export const findActionRefusal = (
  topology: TopologySnapshot,
  action: GuardedTopologyAction,
): Failure | undefined => findFailureForAction('refusedActions', topology, action);

/** @throws Failure with {@link findActionRefusal} */
export function assertActionPossible(topology: TopologySnapshot, action: GuardedTopologyAction): void {
  const refusal = findActionRefusal(topology, action);
  if (refusal) throw refusal;
}

/** @throws Failure if the findings are hidden, as their absence would read as “all is well” */
export function assertFindingsShown(topology: TopologySnapshot): void {
  if (topology.manualMode?.findingsObstacle) assertActionPossible(topology, 'repair');
}

/** A warning about a topology's state before an action, with advice. */
export const findActionWarning = (
  topology: TopologySnapshot,
  action: GuardedTopologyAction,
): Failure | undefined => findFailureForAction('actionsWithWarning', topology, action);

/** {@link findActionWarning} as one text, for places that can offer no remedy. */
export function findActionWarningText(
  topology: TopologySnapshot,
  action: GuardedTopologyAction,
): Text | undefined {
  const { what, next } = findActionWarning(topology, action) ?? {};
  return what && next && joinTexts([what, next], '. ');
}
