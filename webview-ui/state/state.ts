import type { ClientAccess } from '../../src/core/model/observed/client-access';
import type { NextStartSummary } from '../../src/core/model/observed/next-start';
import type { FailoverCondition } from '../../src/core/model/rules/examination';
import type { Finding } from '../../src/core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { Text } from '../../src/core/model/text';
import type { OutagePeriod } from '../../src/core/monitor/history/outage-log';
import type { RunningDrill } from '../../src/drills/drill/running-drills';
import type { ConnectedProgram } from '../../src/drills/programs/program-identity';
import { withExerciseManualMode } from '../../src/learn/exercises/manual-mode';
import type {
  ExerciseStepStatus,
  MessageToPage,
  MigrationStatus,
  PageUpdate,
  UpdatedNode,
} from '../../src/protocol';
import { type ActivityEntries, applyActivityChange, sortActivityNewestFirst } from './activity-entries';
import { NodeMetricsHistory } from './history';

/** The page's data. Together with the view state and the running actions, it determines everything shown. */
export type PageState =
  | {
      readonly kind: 'loading';
      /** Why no data arrives, if the engine is not responding. */
      readonly engineProblem: Text | undefined;
    }
  | {
      readonly kind: 'shown';
      readonly snapshot: TopologySnapshot;
      readonly engineName: string;
      readonly usesTls: boolean;
      /** Time of the data shown, on the extension's clock. */
      readonly snapshotTime: number;
      readonly engineProblem: Text | undefined;
      readonly metricsHistory: NodeMetricsHistory;
      readonly recentOutages: readonly OutagePeriod[];
      readonly activityEntries: ActivityEntries;
      readonly migrationStatus: MigrationStatus;
      readonly findings: readonly Finding[];
      readonly uncheckedNote?: Text | undefined;
      readonly failoverConditions?: readonly FailoverCondition[];
      readonly clientAccess?: ClientAccess | undefined;
      readonly nextStart?: NextStartSummary | undefined;
      readonly exerciseStepStatus?: ExerciseStepStatus | undefined;
      readonly connectedPrograms: readonly ConnectedProgram[];
      readonly runningDrill?: RunningDrill | undefined;
    }
  | { readonly kind: 'gone'; readonly name: string };

export const LOADING_STATE: PageState = { kind: 'loading', engineProblem: undefined };

/**
 * The state after a message. Undefined if the message does not fit the current data; the page must then request all
 * data again.
 */
export function applyMessageToState(state: PageState, message: MessageToPage): PageState | undefined {
  switch (message.kind) {
    case 'hydrate': {
      const { snapshot, engineName, tls = false, now, history, activity } = message;
      return {
        kind: 'shown',
        snapshot: withExerciseManualMode({ ...snapshot, spec: undefined }),
        engineName,
        usesTls: tls,
        snapshotTime: now,
        // After a request for all data, the extension reports an engine problem again; when it sends everything
        // unasked, it does not.
        engineProblem: state.kind === 'loading' ? state.engineProblem : undefined,
        metricsHistory: NodeMetricsHistory.from(history),
        activityEntries: sortActivityNewestFirst(activity),
        // Sent in separate messages after this one, if there are any.
        migrationStatus: {},
        findings: [],
        connectedPrograms: [],
        recentOutages: [],
      };
    }
    case 'update': {
      if (state.kind !== 'shown') return undefined;
      const snapshot = applyUpdate(state.snapshot, message.update);
      state.metricsHistory.append(message.history);
      state.metricsHistory.keepOnlyNodes(message.update.allNodeIds);
      return snapshot && { ...state, snapshot, snapshotTime: message.now };
    }
    case 'activity':
      return state.kind === 'shown'
        ? { ...state, activityEntries: applyActivityChange(state.activityEntries, message) }
        : state;
    case 'migration': {
      const { progress, lastOutcome: ended } = message;
      return state.kind === 'shown' ? { ...state, migrationStatus: { progress, lastOutcome: ended } } : state;
    }
    case 'findings':
      return state.kind === 'shown' ? { ...state, findings: message.findings } : state;
    case 'conditions':
      return state.kind === 'shown' ? { ...state, failoverConditions: message.conditions } : state;
    case 'access':
      return state.kind === 'shown' ? { ...state, clientAccess: message.access } : state;
    case 'nextStart':
      return state.kind === 'shown' ? { ...state, nextStart: message.next } : state;
    case 'step':
      return state.kind === 'shown' ? { ...state, exerciseStepStatus: message.status } : state;
    case 'notChecked':
      return state.kind === 'shown' ? { ...state, uncheckedNote: message.what } : state;
    case 'programs':
      return state.kind === 'shown' ? { ...state, connectedPrograms: message.programs } : state;
    case 'drill':
      return state.kind === 'shown' ? { ...state, runningDrill: message.drill } : state;
    case 'outages':
      return state.kind === 'shown' ? { ...state, recentOutages: message.outages } : state;
    case 'gone':
      return { kind: 'gone', name: state.kind === 'shown' ? state.snapshot.name : '' };
    case 'engine':
      return state.kind === 'gone' ? state : { ...state, engineProblem: message.engineError };
    case 'console':
    case 'open':
    case 'selected':
    case 'asking':
    case 'working':
    case 'reply':
      return state;
  }
}

function applyUpdate(snapshot: TopologySnapshot, update: PageUpdate): TopologySnapshot | undefined {
  const nodes = new Map(snapshot.nodes.map((n) => [n.id, n]));
  for (const updatedNode of update.changedNodes) {
    const node = withClusterView(updatedNode, nodes.get(updatedNode.id));
    if (!node) return undefined;
    nodes.set(node.id, node);
  }
  const orderedNodes = update.allNodeIds.map((id) => nodes.get(id));
  const knownNodes = orderedNodes.filter((n) => n !== undefined);
  if (knownNodes.length < orderedNodes.length) return undefined;
  return withExerciseManualMode({
    ...snapshot,
    name: update.name,
    shape: update.shape,
    state: update.state,
    revision: update.revision,
    nodes: knownNodes,
    joiningNodes: update.joiningNodes ?? [],
    exercise: update.exercise,
    runningOperations: update.runningOperations,
    partition: update.partition,
  });
}

/** Fills in the view of the cluster that an update leaves out because it has not changed. */
function withClusterView(
  updatedNode: UpdatedNode,
  previous: NodeSnapshot | undefined,
): NodeSnapshot | undefined {
  const { pollResult } = updatedNode;
  if (pollResult.kind !== 'data') return { ...updatedNode, pollResult };
  if (pollResult.cluster === 'same') {
    if (previous?.pollResult.kind !== 'data' || !previous.pollResult.cluster) return undefined;
    // Modifies the message, which nothing else uses: copying a hundred nodes every second would be a quarter of the
    // work.
    Object.assign(pollResult, { cluster: previous.pollResult.cluster });
  }
  return updatedNode as NodeSnapshot;
}
