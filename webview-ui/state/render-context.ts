import { explainNodeSymptomByOperations } from '../../src/core/model/health/explained';
import { nodeHealth } from '../../src/core/model/health/node-health';
import type { Outage } from '../../src/core/model/health/outage';
import { structureToDisplay } from '../../src/core/model/health/replica-chains';
import {
  displayStateOf,
  isInOperationTransition,
  isMissingMasterExpected,
  isWarningOrError,
  nodeHealthToDisplay,
  outageToDisplay,
  toDisplaySnapshot,
} from '../../src/core/model/health/shown-state';
import { nodeHealthWithFindings } from '../../src/core/model/health/topology-health';
import { awaitsManualSetup, hidesFindings } from '../../src/core/model/manual-mode';
import type { ClientAccess } from '../../src/core/model/observed/client-access';
import type { DrillReport } from '../../src/core/model/observed/drill-report';
import type { NextStartSummary } from '../../src/core/model/observed/next-start';
import type { ClientImpactReport } from '../../src/core/model/observed/program-impact';
import type { FailoverCondition } from '../../src/core/model/rules/examination';
import type { Finding } from '../../src/core/model/rules/rule';
import type { Health, NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { isReadOnly } from '../../src/core/model/sources';
import { type Text, text } from '../../src/core/model/text';
import {
  type Shard,
  shardMasterOf,
  shardNodesOf,
  type TopologyStructure,
} from '../../src/core/model/topology';
import type { OutagePeriod } from '../../src/core/monitor/history/outage-log';
import type { RunningDrill } from '../../src/drills/drill/running-drills';
import type { ConnectedProgram } from '../../src/drills/programs/program-identity';
import type {
  CancelDrillCall,
  DismissLossesCall,
  ExerciseStepCall,
  ExerciseStepStatus,
  MigrationCall,
  MigrationStatus,
  PageCallResult,
  PageCommandCall,
  PageQueryCall,
} from '../../src/protocol';
import { consoleNodeOf } from '../console/follow';
import type { ConsoleModel } from '../console/model';
import { type ActivityEntries, activityWithoutCauses } from './activity-entries';
import type { NodeMetricsHistory } from './history';
import type { RunningActions } from './running-actions';
import type { PageState } from './state';
import { ACTIVITY_SIDE_PANEL, type SidePanelView, type ViewState } from './view-state';

/**
 * Everything the parts of the page need to draw themselves: the snapshot and what is derived from it, computed once per
 * render.
 */
export interface RenderContext {
  readonly snapshot: TopologySnapshot;
  readonly structure: TopologyStructure;
  readonly health: Health;
  /** The operation that is shown in place of the health. */
  readonly operationTitle?: Text | undefined;
  /** Whether the health leaves out symptoms that an operation explains. */
  readonly areSymptomsExpected: boolean;
  /** Whether an operation or a slow node explains the slots that have no owner, or several. */
  readonly isSlotOwnershipInTransition: boolean;
  /** Whether a shard lacks its master, and no operation is the reason. */
  readonly isShardBroken: (shard: Shard) => boolean;
  readonly healthOf: (node: NodeSnapshot) => Health;
  /** What clients currently cannot do; undefined if they are not affected. */
  readonly currentOutage: Outage | undefined;
  /** The outages of the last five minutes. */
  readonly recentOutages: readonly OutagePeriod[];
  readonly engineName: string;
  readonly usesTls: boolean;
  readonly snapshotTime: number;
  /** Why the engine is not responding, which means that all of this is stale; undefined while it responds. */
  readonly engineProblem: Text | undefined;
  readonly metricsHistory: NodeMetricsHistory;
  readonly activityEntries: ActivityEntries;
  readonly migrationStatus: MigrationStatus;
  /** Worst first. */
  readonly findings: readonly Finding[];
  readonly uncheckedNote?: Text | undefined;
  readonly failoverConditions?: readonly FailoverCondition[];
  readonly clientAccess?: ClientAccess | undefined;
  readonly nextStart?: NextStartSummary | undefined;
  readonly exerciseStepStatus?: ExerciseStepStatus | undefined;
  /** The user's programs, including those that a failure has driven away. */
  readonly connectedPrograms: readonly ConnectedProgram[];
  /** The drill that is under way. */
  readonly runningDrill?: RunningDrill | undefined;
  readonly sidePanel: SidePanelView;
  readonly showsNodeTable: boolean;
  /** The drill whose report is shown instead of everything else. */
  readonly openDrillReport: DrillReport | undefined;
  /** The report on the user's programs that is shown instead of everything else. */
  readonly openProgramsReport: ClientImpactReport | undefined;
  /** The node whose details the side panel shows. */
  readonly selectedNode: NodeSnapshot | undefined;
  /** The running or failed action of a node, of the topology or of reports. */
  readonly runningActionOf: RunningActions['actionOf'];
  readonly hasConsole: boolean;
  readonly consoleModel: ConsoleModel;
  /** The node that the console sends to; undefined while it is folded away. */
  readonly consoleNode: NodeSnapshot | undefined;
  readonly pageActions: PageActions;
}

/** The actions that the parts of the page can trigger. */
export interface PageActions {
  readonly showInSidePanel: (sidePanel: SidePanelView) => void;
  /** Opens the activity at an entry. */
  readonly showActivityEntry: (id: string) => void;
  readonly showTable: (asTable: boolean) => void;
  /** Shows the report of the drill or event that began at this time, or the diagram if undefined. */
  readonly showReport: (at: number | undefined) => void;
  readonly showConsole: (isOpen: boolean) => void;
  /** Chooses the console's node. */
  readonly setConsoleNode: (nodeId: string) => void;
  /** Puts a line into the console without running it. */
  readonly prefillConsole: (nodeName: string, line: string) => void;
  readonly openInTerminal: (nodeName: string, line?: string) => void;
  readonly runCommand: (runCommand: PageCommandCall) => void;
  /** Sends a question or a migration action and returns the reply. Never rejects: errors are part of the reply. */
  readonly callExtension: (
    call: PageQueryCall | MigrationCall | CancelDrillCall | DismissLossesCall | ExerciseStepCall,
  ) => Promise<PageCallResult>;
  /** Renders again after a change of state that only the page has, such as a filter or the zoom. */
  readonly redraw: () => void;
}

type LoadedPageState = Extract<PageState, { kind: 'shown' }>;

const UNKNOWN_HEALTH: Health = { level: 'off', sentence: text('unknown') };

/** Without an engine nothing is confirmed, and the errors of the nodes are only that one error again. */
const withoutUnconfirmedResults = (pageState: LoadedPageState): LoadedPageState => ({
  ...pageState,
  snapshot: {
    ...pageState.snapshot,
    nodes: pageState.snapshot.nodes.map((node) =>
      node.pollResult.kind === 'unreachable' ? { ...node, pollResult: { kind: 'pending' } } : node,
    ),
  },
  findings: [],
  failoverConditions: [],
  clientAccess: undefined,
  connectedPrograms: [],
  uncheckedNote: undefined,
  nextStart: undefined,
});

/** The connection error of a node that is starting or stopping would only alarm. */
function withoutExpectedErrors(snapshot: TopologySnapshot): TopologySnapshot {
  if (!snapshot.runningOperations) return snapshot;
  const nodes = snapshot.nodes.map(
    (node): NodeSnapshot =>
      node.pollResult.kind === 'unreachable' && explainNodeSymptomByOperations(node, snapshot)
        ? { ...node, pollResult: { kind: 'pending' } }
        : node,
  );
  return { ...snapshot, nodes };
}

/** While a learner connects a cluster, only a node that says so is the replica of another. */
function structureOf(snapshot: TopologySnapshot): TopologyStructure {
  const structure = structureToDisplay(snapshot);
  const isStillBeingConnected =
    snapshot.exercise && (snapshot.state === 'creating' || awaitsManualSetup(snapshot));
  if (snapshot.shape !== 'cluster' || !isStillBeingConnected) return structure;
  const shards = structure.shards.flatMap((shard): Shard[] => [
    { ...shard, replicas: shard.replicas.filter(({ pollResult }) => pollResult.kind === 'data') },
    ...shard.replicas
      .filter(({ pollResult }) => pollResult.kind !== 'data')
      .map((node) => ({ key: node.id, master: undefined, replicas: [node] })),
  ]);
  return { ...structure, shards: shards.filter((shard) => shardNodesOf(shard).length > 0) };
}

export function createRenderContext(
  state: LoadedPageState,
  view: ViewState,
  consoleModel: ConsoleModel,
  runningAction: RenderContext['runningActionOf'],
  pageActions: PageActions,
): RenderContext {
  const { sidePanel, asTable, drill, isConsoleOpen } = view;
  const pageState = state.engineProblem ? withoutUnconfirmedResults(state) : state;
  const { activityEntries: events, engineProblem, failoverConditions: conditions = [] } = pageState;
  const displaySnapshot = toDisplaySnapshot(pageState.snapshot);
  const displayState = displayStateOf(displaySnapshot, pageState.findings);
  const { findings } = displayState;
  const snapshot = withoutExpectedErrors(displaySnapshot);
  const structure = structureOf(snapshot);
  // Promotions are blocked on purpose during some operations.
  const isOutlookTemporary =
    isInOperationTransition(displaySnapshot) &&
    !isWarningOrError(displayState.health.level) &&
    conditions.some(({ outcome }) => outcome !== 'confirmed');
  const outage = engineProblem ? undefined : outageToDisplay(displaySnapshot);
  const healthOf = (node: NodeSnapshot): Health =>
    engineProblem
      ? UNKNOWN_HEALTH
      : nodeHealthWithFindings(node.id, nodeHealthToDisplay(node, displaySnapshot), findings);
  const healthById = new Map(displaySnapshot.nodes.map((n) => [n.id, healthOf(n)]));
  const selectedNode =
    sidePanel.kind === 'node' ? snapshot.nodes.find((n) => n.id === sidePanel.id) : undefined;
  consoleModel.dropOutdatedKeyPath(snapshot);
  const hasConsole = !isReadOnly(snapshot) && snapshot.state === 'complete';
  const showsConsole = hasConsole && (isConsoleOpen ?? snapshot.exercise);
  return {
    ...pageState,
    hasConsole,
    consoleModel,
    consoleNode: showsConsole ? consoleNodeOf(view, snapshot, structure, consoleModel) : undefined,
    structure,
    snapshot,
    ...displayState,
    activityEntries: hidesFindings(snapshot) ? activityWithoutCauses(events) : events,
    failoverConditions: isOutlookTemporary ? [] : conditions,
    // Where a fault leaves the question open, the header says what clients see.
    clientAccess:
      displayState.health.level === 'ok' || pageState.clientAccess?.host.canConnect !== 'unknown'
        ? pageState.clientAccess
        : undefined,
    isSlotOwnershipInTransition:
      isInOperationTransition(displaySnapshot) ||
      (!isWarningOrError(displayState.health.level) && displaySnapshot !== pageState.snapshot),
    isShardBroken: (shard) =>
      !shardMasterOf(shard, snapshot) && !isMissingMasterExpected(shard, displaySnapshot),
    healthOf: (node) => healthById.get(node.id) ?? nodeHealth(node, snapshot),
    currentOutage: outage,
    // If the selected node was removed, the side panel shows the activity.
    sidePanel: sidePanel.kind === 'node' && !selectedNode ? ACTIVITY_SIDE_PANEL : sidePanel,
    showsNodeTable: asTable,
    openDrillReport:
      drill === undefined ? undefined : events.find((entry) => entry.drill?.at === drill)?.drill,
    openProgramsReport:
      drill === undefined ? undefined : events.find((e) => e.programs?.at === drill)?.programs,
    selectedNode,
    runningActionOf: runningAction,
    pageActions,
  };
}

/** All nodes in display order: each master followed by its replicas, then the sentinels. */
export const nodesInDisplayOrder = ({ shards, sentinels }: TopologyStructure): readonly NodeSnapshot[] => [
  ...shards.flatMap(shardNodesOf),
  ...sentinels,
];
