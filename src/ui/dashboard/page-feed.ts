import { MAX_ACTIVITY_ENTRIES } from '../../core/activity/activity-log';
import type { ActivityLogs } from '../../core/activity/activity-logs';
import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { describeWithCause } from '../../core/model/failure';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { NextStartSummary } from '../../core/model/observed/next-start';
import type { FailoverCondition } from '../../core/model/rules/examination';
import type { Finding } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text } from '../../core/model/text';
import { usesTls } from '../../core/model/topology';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ReplicationHistory } from '../../core/monitor/history/history-recorder';
import type { OutagePeriod } from '../../core/monitor/history/outage-log';
import type { HistorySeriesByNode } from '../../core/monitor/history/replication-history';
import type { Diagnoser } from '../../core/monitor/monitor-interfaces';
import type { EngineStatus } from '../../core/monitor/store';
import type { RunningDrill } from '../../drills/drill/running-drills';
import type { ConnectedProgram } from '../../drills/programs/program-identity';
import type {
  ExerciseStepStatus,
  MessageToPage,
  MigrationStatus,
  PageSnapshot,
  PageUpdate,
  UpdatedNode,
} from '../../protocol';
import type { ComposeNextStartCache } from '../core/next-start-cache';

/** The store's current state, as far as it concerns one page. */
interface DashboardPageState {
  readonly topology: TopologySnapshot | undefined;
  /** Whether the engine's containers have been listed, so that a missing topology really does not exist. */
  readonly areContainersListed: boolean;
  readonly engineStatus: EngineStatus;
  readonly now: number;
  /** The array stays the same object until the programs change. */
  readonly connectedPrograms?: readonly ConnectedProgram[] | undefined;
  readonly outages?: readonly OutagePeriod[];
  readonly uncheckedNote?: Text | undefined;
  readonly failoverConditions?: readonly FailoverCondition[];
  readonly clientAccess?: ClientAccess | undefined;
  readonly nextStart?: NextStartSummary | undefined;
  readonly runningDrill?: RunningDrill | undefined;
  readonly exerciseStepStatus?: ExerciseStepStatus | undefined;
}

/** The sources of the data that is recorded over time. */
export interface PageDataSources {
  readonly history: Pick<ReplicationHistory, 'read' | 'outages'>;
  readonly activity: Pick<ActivityLogs, 'revision' | 'latestEntries' | 'changesSince' | 'onChange'>;
  readonly migrations: Pick<MigrationRegistry, 'progressOf' | 'lastResultOf' | 'onChange'>;
  readonly diagnoser: Pick<
    Diagnoser,
    'findingsOf' | 'describeUnchecked' | 'failoverConditionsOf' | 'topologyWithEvidence' | 'onChange'
  >;
  readonly nextStartCache?: Pick<ComposeNextStartCache, 'predictionOf' | 'onChange'>;
}

/** How many entries a page initially receives, not counting older ones that hold a drill report. */
const INITIAL_ENTRY_COUNT = 200;

/** The messages that each replace one part of a page. */
const partMessagesOf = (state: Partial<DashboardPageState>): MessageToPage[] => [
  { kind: 'programs', programs: state.connectedPrograms ?? [] },
  { kind: 'outages', outages: state.outages ?? [] },
  { kind: 'notChecked', what: state.uncheckedNote },
  { kind: 'conditions', conditions: state.failoverConditions ?? [] },
  { kind: 'access', access: state.clientAccess },
  { kind: 'nextStart', next: state.nextStart },
  { kind: 'drill', drill: state.runningDrill },
  { kind: 'step', status: state.exerciseStepStatus },
];

/** A hydrated page has none of these parts. */
const EMPTY_PART_MESSAGES = partMessagesOf({});

/** Tracks what a page has received and computes the messages that bring it up to date. Sends nothing itself. */
export class DashboardMessageFeed {
  readonly #historyFeed: ReplicationHistoryFeed;
  #activityRevision = 0;
  #sentMigration: MigrationStatus = {};
  #sentFindings: readonly Finding[] = [];
  #sentSnapshot: PageSnapshot | undefined;
  #sentPartMessages = EMPTY_PART_MESSAGES;
  #hasSentTopologyGone = false;
  #sentEngineProblem = '';

  constructor(
    private readonly translations: () => Readonly<Record<string, string>>,
    private readonly dataSources: PageDataSources,
  ) {
    this.#historyFeed = new ReplicationHistoryFeed(dataSources.history);
  }

  /** The page was reloaded and has lost all data. */
  reset(): void {
    this.#sentSnapshot = undefined;
    this.#hasSentTopologyGone = false;
    this.#sentEngineProblem = '';
    this.#sentMigration = {};
  }

  /** The messages that bring the page up to date; none if it already is. */
  nextMessages(state: DashboardPageState): MessageToPage[] {
    const { topology, areContainersListed, engineStatus: engine, now } = state;
    const messages: MessageToPage[] = [];
    if (topology) {
      const snapshot = toPageSnapshot(topology);
      const hydration = this.#hydrationMessage(snapshot, usesTls(topology), state);
      const update = this.#sentSnapshot && diffPageSnapshots(this.#sentSnapshot, snapshot);
      if (hydration) messages.push(hydration);
      else if (update) {
        messages.push({ kind: 'update', update, now, history: this.#historyFeed.readNew(topology.id) });
      }
      messages.push(...this.#recordedDataMessages(topology.id));
      const previousParts = hydration ? EMPTY_PART_MESSAGES : this.#sentPartMessages;
      this.#sentPartMessages = partMessagesOf(state);
      messages.push(...this.#sentPartMessages.filter((part, i) => !deepEqual(part, previousParts[i])));
      this.#sentSnapshot = snapshot;
      this.#hasSentTopologyGone = false;
    } else if (areContainersListed && !this.#hasSentTopologyGone) {
      messages.push({ kind: 'gone' });
      this.#sentSnapshot = undefined;
      this.#hasSentTopologyGone = true;
    }
    // Why the page's data may be stale.
    const engineProblem = engine.kind === 'unavailable' ? describeWithCause(engine.failure) : undefined;
    const problemText = engineProblem ? render(engineProblem) : '';
    if (problemText !== this.#sentEngineProblem)
      messages.push({ kind: 'engine', engineError: engineProblem });
    this.#sentEngineProblem = problemText;
    return messages;
  }

  /** Progress and findings stay the same objects until they change. */
  *#recordedDataMessages(id: string): Generator<MessageToPage> {
    const { activity, migrations } = this.dataSources;
    if (activity.revision(id) !== this.#activityRevision) {
      const change = activity.changesSince(id, this.#activityRevision);
      this.#activityRevision = activity.revision(id);
      if (change.changedEntries.length + change.removedIds.length > 0) yield { kind: 'activity', ...change };
    }
    const progress = migrations.progressOf(id);
    const lastResult = migrations.lastResultOf(id);
    if (progress !== this.#sentMigration.progress || lastResult !== this.#sentMigration.lastOutcome)
      yield { kind: 'migration', progress, lastOutcome: lastResult };
    this.#sentMigration = { progress, lastOutcome: lastResult };
    const findings = this.dataSources.diagnoser.findingsOf(id);
    if (findings !== this.#sentFindings && findings.length + this.#sentFindings.length > 0)
      yield { kind: 'findings', findings };
    this.#sentFindings = findings;
  }

  #hydrationMessage(
    snapshot: PageSnapshot,
    tls: boolean,
    { engineStatus: engine, now }: DashboardPageState,
  ): MessageToPage | undefined {
    // A discovered topology changes its shape when sentinels start to monitor it; the page is then rebuilt.
    if (this.#sentSnapshot?.shape === snapshot.shape) return undefined;
    const engineName = engine.kind === 'idle' ? '' : engine.name;
    const entries = this.dataSources.activity.latestEntries(snapshot.id, MAX_ACTIVITY_ENTRIES);
    this.#activityRevision = this.dataSources.activity.revision(snapshot.id);
    this.#sentFindings = [];
    return {
      kind: 'hydrate',
      snapshot,
      engineName,
      ...(tls && { tls }),
      translations: this.translations(),
      now,
      history: this.#historyFeed.readAll(snapshot.id),
      activity: entries.filter((entry, i) => entry.drill || i >= entries.length - INITIAL_ENTRY_COUNT),
    };
  }
}

/**
 * The part of a topology that the page receives. Fields are listed one by one, so that a field added to the snapshot
 * later, which may be a secret, is not sent by accident. The spec is never sent.
 */
export function toPageSnapshot(topology: TopologySnapshot): PageSnapshot {
  const { id, origin, engineId: engine, nodes, revision } = topology;
  return { id, origin, engineId: engine, nodes, revision, ...topologyFieldsOf(topology) };
}

/** The fields that can change besides the nodes. Every update has all of them. */
function topologyFieldsOf(
  snapshot: PageSnapshot,
): Omit<PageUpdate, 'revision' | 'changedNodes' | 'allNodeIds'> {
  const { name, shape, state, joiningNodes: joining, exercise, runningOperations, partition } = snapshot;
  return { name, shape, state, joiningNodes: joining, exercise, runningOperations, partition };
}

/**
 * The update from `before` to `after`: the nodes that are different objects now, and the order of all. Undefined if
 * nothing changed.
 */
export function diffPageSnapshots(before: PageSnapshot, after: PageSnapshot): PageUpdate | undefined {
  const previousNodes = new Map(before.nodes.map((n) => [n.id, n]));
  const nodes = after.nodes
    .filter((n) => previousNodes.get(n.id) !== n)
    .map((n) => toUpdatedNode(n, previousNodes.get(n.id)));
  const order = after.nodes.map((n) => n.id);
  const sameOrder = before.nodes.length === order.length && before.nodes.every((n, i) => n.id === order[i]);
  const topologyFields = topologyFieldsOf(after);
  if (nodes.length === 0 && sameOrder && deepEqual(topologyFieldsOf(before), topologyFields))
    return undefined;
  return { revision: after.revision, changedNodes: nodes, allNodeIds: order, ...topologyFields };
}

/** Polling reuses the object of a view that did not change, so comparing identities is enough. */
function toUpdatedNode(node: NodeSnapshot, before: NodeSnapshot | undefined): UpdatedNode {
  const { pollResult } = node;
  if (pollResult.kind !== 'data' || !pollResult.cluster || before?.pollResult.kind !== 'data') return node;
  return before.pollResult.cluster === pollResult.cluster
    ? { ...node, pollResult: { ...pollResult, cluster: 'same' } }
    : node;
}

/** Tracks which points a page has received, so that each is sent only once. */
export class ReplicationHistoryFeed {
  readonly #lastSentTimes = new Map<string, number>();

  constructor(private readonly history: Pick<ReplicationHistory, 'read'>) {}

  /** All points, for a page that has none. */
  readAll(topologyId: string): HistorySeriesByNode {
    this.#lastSentTimes.clear();
    return this.readNew(topologyId);
  }

  /** The points that the page does not have yet. */
  readNew(topologyId: string): HistorySeriesByNode {
    const data = this.history.read(topologyId, this.#lastSentTimes);
    for (const [node, series] of Object.entries(data)) {
      const newest = Math.max(...Object.values(series).map(({ at }) => at.at(-1) ?? 0), 0);
      this.#lastSentTimes.set(node, Math.max(newest, this.#lastSentTimes.get(node) ?? 0));
    }
    return data;
  }
}
