import type { ContainerAction } from '../../core/activity/activity-event';
import type { Application } from '../../core/application';
import type { ContainerCapability } from '../../core/model/container-capabilities';
import { addChangesToFailure, rethrowWithChanges } from '../../core/model/failure';
import { nodeRestartEffects, nodeStartEffects, topologyStopEffects } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { OperationEffects, TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { NodeInTopology } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { awaitAllThenThrow } from '../nodes/wait';
import type { OperationOptions, OperationOutcome } from '../operations/operation-run';
import { prepareEndOfPartition } from '../partition/restarted-masters';
import { runOperation } from '../run-operation';
import { resumeLeftoverSentinelPauses } from '../start-stop/leftover-promotion-blocks';
import {
  killNodes,
  pauseNodes,
  restartNodes,
  type StopNodesOptions,
  startNodes,
  stopNodes,
  topologiesToRebuild,
  unpauseNodes,
} from '../start-stop/lifecycle';
import {
  confirmNodesKilled,
  confirmNodesPaused,
  confirmNodesStarted,
  confirmNodesStopped,
  confirmNodesUnpaused,
  type NodeStateCheck,
} from '../verify/node-states';

export interface SelectedNode extends NodeInTopology {
  /** Its container runs, but its server has not answered, so a start only waits for it. */
  readonly isAlreadyRunning?: boolean;
}

/** An action on the containers of nodes, and how the activity describes it. */
interface NodeAction {
  /** The capability that every chosen node must have. */
  readonly requiredCapability: ContainerCapability;
  readonly run: (
    scope: OperationScope<EngineMonitor>,
    nodeIds: string[],
    options: StopNodesOptions,
  ) => Promise<readonly Remark[]>;
  readonly verifyNodeStates: NodeStateCheck;
  readonly describeProgress: (subject: Text) => Text;
  readonly describeSuccess: (subject: Text) => Text;
  readonly effects?: (topology: TopologySnapshot, nodeIds: readonly string[]) => OperationEffects | undefined;
  readonly expectedEngineActions: readonly ContainerAction[];
  /** Whether the topology is locked while the action runs. */
  readonly isExclusive: (monitor: EngineMonitor, nodeIds: readonly string[]) => boolean | 'ifNeeded';
}

export const NODE_ACTIONS = {
  /**
   * Not exclusive, so that a node killed during an operation can be started again; the exception is a start that would
   * first have to change other nodes, or to create what was removed.
   */
  start: {
    requiredCapability: 'startable',
    run: (scope, nodeIds) => startNodes(scope, nodeIds),
    verifyNodeStates: confirmNodesStarted,
    describeProgress: (subject) => text('Starting {0}', subject),
    describeSuccess: (subject) => text('Started {0}', subject),
    effects: nodeStartEffects,
    expectedEngineActions: ['start'],
    isExclusive: (monitor, nodeIds) => topologiesToRebuild(monitor, nodeIds).length > 0 || 'ifNeeded',
  },
  /** Graceful: servers may save first. */
  stop: {
    requiredCapability: 'stoppable',
    run: stopNodes,
    verifyNodeStates: confirmNodesStopped,
    describeProgress: (subject) => text('Stopping {0}', subject),
    describeSuccess: (subject) => text('Stopped {0}', subject),
    effects: topologyStopEffects,
    expectedEngineActions: ['end'],
    isExclusive: () => true,
  },
  restart: {
    requiredCapability: 'stoppable',
    run: restartNodes,
    verifyNodeStates: confirmNodesStarted,
    describeProgress: (subject) => text('Restarting {0}', subject),
    describeSuccess: (subject) => text('Restarted {0}', subject),
    effects: nodeRestartEffects,
    expectedEngineActions: ['end', 'start'],
    isExclusive: () => true,
  },
  /**
   * Freezes nodes: connections stay open, but nothing answers. This is fault injection, so it is possible at any time.
   */
  pause: {
    requiredCapability: 'pausable',
    run: (scope, nodeIds) =>
      pauseNodes(scope, nodeIds, {
        // In manual mode, the user is meant to see what a master does when it wakes up.
        idsWithoutWritePause: nodeIds.filter((id) => scope.monitor.store.findNode(id)?.topology.manualMode),
      }),
    verifyNodeStates: confirmNodesPaused,
    describeProgress: (subject) => text('Pausing {0}', subject),
    describeSuccess: (subject) => text('Paused {0}', subject),
    expectedEngineActions: ['pause'],
    isExclusive: () => false,
  },
  unpause: {
    requiredCapability: 'unpausable',
    run: unpauseNodes,
    verifyNodeStates: confirmNodesUnpaused,
    describeProgress: (subject) => text('Unpausing {0}', subject),
    describeSuccess: (subject) => text('Unpaused {0}', subject),
    expectedEngineActions: ['unpause'],
    isExclusive: () => 'ifNeeded',
  },
  /** SIGKILL without warning, like a crash. Like pausing, it needs a running container and is possible at any time. */
  kill: {
    requiredCapability: 'pausable',
    run: killNodes,
    verifyNodeStates: confirmNodesKilled,
    describeProgress: (subject) => text('Killing {0}', subject),
    describeSuccess: (subject) => text('Killed {0}', subject),
    expectedEngineActions: ['end'],
    isExclusive: () => false,
  },
} as const satisfies Record<string, NodeAction>;

export type NodeActionName = keyof typeof NODE_ACTIONS;

/** How an action is described while it runs and afterwards, and the names of the nodes that it changes. */
export function describeNodeAction(
  name: NodeActionName,
  selectedNodes: readonly SelectedNode[],
  describeNodeNames: (names: readonly string[]) => Text,
): { progressTitle: Text; done: Text; changed: string[] } {
  const namesOf = (subset: readonly SelectedNode[]): string[] => subset.map(({ node }) => node.name);
  const changedNames = namesOf(selectedNodes.filter(({ isAlreadyRunning }) => !isAlreadyRunning));
  if (changedNames.length === 0 && selectedNodes.length > 0) {
    const progressTitle = text('Waiting for {0} to respond', describeNodeNames(namesOf(selectedNodes)));
    return { progressTitle, done: text('None of these nodes had to be started'), changed: changedNames };
  }
  const { describeProgress, describeSuccess: done }: NodeAction = NODE_ACTIONS[name];
  return {
    progressTitle: describeProgress(describeNodeNames(changedNames)),
    done: done(describeNodeNames(changedNames)),
    changed: changedNames,
  };
}

/**
 * Runs an action on nodes, which may belong to several topologies. Each topology's activity records its own nodes.
 * @returns side effects that the user should know about
 * @throws Failure, Cancelled
 */
export async function runNodeAction(
  app: Application,
  name: NodeActionName,
  selectedNodes: readonly SelectedNode[],
  operation: OperationContext,
  options: StopNodesOptions = {},
): Promise<readonly Remark[]> {
  const { run, verifyNodeStates: confirm, expectedEngineActions }: NodeAction = NODE_ACTIONS[name];
  const startsNodes = expectedEngineActions.includes('start');
  const nodeIds = selectedNodes.map(({ node }) => node.id);
  const topologies = [...new Map(selectedNodes.map(({ topology }) => [topology.id, topology])).values()];
  const topologyOperations = topologies.map((topology) => ({
    topology,
    options: operationOptionsFor(app.monitor, name, selectedNodes, topology),
  }));

  // Sentinels that we have left paused must not wake up before an old master is a replica, so a start goes first.
  const remarksBefore =
    name === 'unpause' || name === 'restart'
      ? await resumeSentinelsOf(app, topologies, operation, nodeIds)
      : [];
  const partitionFinishers = startsNodes
    ? await awaitAllThenThrow(topologies.map((topology) => prepareEndOfPartition(app, topology)))
    : [];

  let remarks: readonly Remark[];
  try {
    const onActionSucceeded = await app.featureHooks.beforeNodeAction(app.monitor, name, selectedNodes);
    remarks = await runInTopologies(app, topologyOperations, operation, async (context) => {
      const scope = { monitor: app.monitor, operation: context };
      return [...(await run(scope, nodeIds, options)), ...(await confirm(scope, nodeIds))];
    });
    onActionSucceeded();
  } catch (error) {
    throw addChangesToFailure(error, messagesOf(remarksBefore));
  }

  const rethrowWithDoneChanges = rethrowWithChanges(() => [
    describeNodeAction(name, selectedNodes, nameList).done,
    ...messagesOf(remarks),
  ]);
  const remarksAfter = startsNodes
    ? await resumeSentinelsOf(app, topologies, operation).catch(rethrowWithDoneChanges)
    : [];
  for (const finishPartition of partitionFinishers)
    await finishPartition?.(operation).catch(rethrowWithDoneChanges);
  return [...remarksBefore, ...remarks, ...remarksAfter];
}

const messagesOf = (remarks: readonly Remark[]): Text[] => remarks.map(({ what }) => what);

/** The part of an action that concerns one topology. */
interface TopologyOperation {
  readonly topology: TopologySnapshot;
  readonly options: OperationOptions<readonly Remark[]>;
}

/** Runs `action` once, inside one operation for each topology. The last topology's is the outermost. */
function runInTopologies(
  app: Application,
  topologyOperations: readonly TopologyOperation[],
  operation: OperationContext,
  action: (operation: OperationContext) => Promise<readonly Remark[]>,
): Promise<readonly Remark[]> {
  const outermost = topologyOperations.at(-1);
  if (!outermost) return action(operation);
  return runOperation(app, outermost.topology, outermost.options, operation, (context) =>
    runInTopologies(app, topologyOperations.slice(0, -1), context, action),
  );
}

function operationOptionsFor(
  monitor: EngineMonitor,
  name: NodeActionName,
  selectedNodes: readonly SelectedNode[],
  topology: TopologySnapshot,
): TopologyOperation['options'] {
  const { effects, expectedEngineActions, isExclusive }: NodeAction = NODE_ACTIONS[name];
  const allIds = selectedNodes.map(({ node }) => node.id);
  const topologyNodes = selectedNodes.filter((one) => one.topology.id === topology.id);
  const topologyNodeIds = topologyNodes.map(({ node }) => node.id);
  const { progressTitle, done } = describeNodeAction(name, topologyNodes, (names) =>
    names.length === 1 ? text('{0}', names.join()) : text('{0} nodes', names.length),
  );
  const describeOutcome = (remarks: readonly Remark[]): OperationOutcome => {
    const topologyRemarks = remarks.filter((remark) => topologyNodeIds.includes(remark.node));
    return {
      severity: topologyRemarks.length > 0 ? 'warning' : 'info',
      what: joinTexts([done, ...messagesOf(topologyRemarks)], '. ') ?? done,
    };
  };
  // A master finishes moving its open slots before it stops.
  const mayMoveSlots = (name === 'stop' || name === 'restart') && openSlots(topology).length > 0;
  const actionsShownAsSteps = [...expectedEngineActions, ...(mayMoveSlots ? (['slotMove'] as const) : [])];
  return {
    progressTitle,
    intendedEffects: effects?.(topology, allIds),
    takesLock: isExclusive(monitor, topologyNodeIds),
    startsNodes: expectedEngineActions.includes('start'),
    activityEntry: { nodes: topologyNodeIds, actionsShownAsSteps, describeOutcome },
  };
}

/** Resumes the sentinels that earlier operations have left paused. @throws Failure, Cancelled */
async function resumeSentinelsOf(
  app: Application,
  topologies: readonly TopologySnapshot[],
  operation: OperationContext,
  wakingNodeIds?: readonly string[],
): Promise<Remark[]> {
  const remarks: Remark[] = [];
  for (const topology of topologies)
    remarks.push(...(await resumeLeftoverSentinelPauses(app, topology, operation, wakingNodeIds)));
  return remarks;
}
