import type { Migrations } from '../../../core/activity/running-migrations';
import { MAX_ENTRIES } from '../../../core/activity/timeline';
import type { Timelines } from '../../../core/activity/timelines';
import { withCause } from '../../../core/model/failure';
import type { ClientAccess } from '../../../core/model/observed/client-access';
import type { ShownStart } from '../../../core/model/observed/next-start';
import type { FailoverCondition, Finding } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { render, type Text } from '../../../core/model/text';
import { usesTls } from '../../../core/model/topology';
import { deepEqual } from '../../../core/model/util/deep-equal';
import type { ReplicationHistory } from '../../../core/monitor/history/history-recorder';
import type { OutagePeriod } from '../../../core/monitor/history/outage-log';
import type { HistoryData } from '../../../core/monitor/history/replication-history';
import type { Diagnoser } from '../../../core/monitor/roles';
import type { EngineStatus } from '../../../core/monitor/store';
import type { RunningDrill } from '../../../drills/drill/running-drills';
import type { ConnectedProgram } from '../../../drills/programs/program-identity';
import type {
  MigrationStatus,
  PageSnapshot,
  PageUpdate,
  StepStatus,
  ToPage,
  UpdatedNode,
} from '../../../protocol';
import type { NextStarts } from '../../compose/next-starts';

/** The store's current state, as far as it concerns one page. */
interface PageSource {
  readonly topology: TopologySnapshot | undefined;
  /** Whether the engine's containers have been listed, so that a missing topology really does not exist. */
  readonly listed: boolean;
  readonly engine: EngineStatus;
  readonly now: number;
  /** The same array until they change. */
  readonly programs?: readonly ConnectedProgram[] | undefined;
  readonly outages?: readonly OutagePeriod[];
  readonly notChecked?: Text | undefined;
  readonly conditions?: readonly FailoverCondition[];
  readonly access?: ClientAccess | undefined;
  readonly nextStart?: ShownStart | undefined;
  readonly drill?: RunningDrill | undefined;
  readonly step?: StepStatus | undefined;
}

/** Where the data comes from that is recorded over time. */
export interface Records {
  readonly history: Pick<ReplicationHistory, 'read' | 'outages'>;
  readonly timeline: Pick<Timelines, 'revision' | 'latest' | 'since' | 'onChange'>;
  readonly migrations: Pick<Migrations, 'of' | 'ended' | 'onChange'>;
  readonly findings: Pick<Diagnoser, 'of' | 'notChecked' | 'conditions' | 'examined' | 'onChange'>;
  readonly nextStarts?: Pick<NextStarts, 'of' | 'onChange'>;
}

/** How many entries a page initially receives, not counting older ones that hold a drill report. */
const AT_FIRST = 200;

/** The messages that each replace one part of a page. */
const partsOf = (source: Partial<PageSource>): ToPage[] => [
  { kind: 'programs', programs: source.programs ?? [] },
  { kind: 'outages', outages: source.outages ?? [] },
  { kind: 'notChecked', what: source.notChecked },
  { kind: 'conditions', conditions: source.conditions ?? [] },
  { kind: 'access', access: source.access },
  { kind: 'nextStart', next: source.nextStart },
  { kind: 'drill', drill: source.drill },
  { kind: 'step', status: source.step },
];

/** A hydrated page has none of these parts. */
const NOTHING_TOLD = partsOf({});

/** Tracks what a page has received and computes the messages that bring it up to date. Sends nothing itself. */
export class PageFeed {
  readonly #history: HistoryFeed;
  #timelineRevision = 0;
  #migration: MigrationStatus = {};
  #findings: readonly Finding[] = [];
  #sent: PageSnapshot | undefined;
  #parts = NOTHING_TOLD;
  #gone = false;
  #trouble = '';

  constructor(
    private readonly translations: () => Readonly<Record<string, string>>,
    private readonly records: Records,
  ) {
    this.#history = new HistoryFeed(records.history);
  }

  /** The page was reloaded and has lost all data. */
  forget(): void {
    this.#sent = undefined;
    this.#gone = false;
    this.#trouble = '';
    this.#migration = {};
  }

  /** The messages that bring the page up to date; none if it already is. */
  next(source: PageSource): ToPage[] {
    const { topology, listed, engine, now } = source;
    const messages: ToPage[] = [];
    if (topology) {
      const present = forPage(topology);
      const first = this.#hydration(present, usesTls(topology), source);
      const update = this.#sent && diff(this.#sent, present);
      if (first) messages.push(first);
      else if (update) {
        messages.push({ kind: 'update', update, now, history: this.#history.news(topology.id) });
      }
      messages.push(...this.#recorded(topology.id));
      const before = first ? NOTHING_TOLD : this.#parts;
      this.#parts = partsOf(source);
      messages.push(...this.#parts.filter((part, i) => !deepEqual(part, before[i])));
      this.#sent = present;
      this.#gone = false;
    } else if (listed && !this.#gone) {
      messages.push({ kind: 'gone' });
      this.#sent = undefined;
      this.#gone = true;
    }
    // Why the page's data may be stale.
    const trouble = engine.kind === 'unavailable' ? withCause(engine.failure) : undefined;
    const told = trouble ? render(trouble) : '';
    if (told !== this.#trouble) messages.push({ kind: 'engine', trouble });
    this.#trouble = told;
    return messages;
  }

  /** Progress and findings stay the same objects until they change. */
  *#recorded(id: string): Generator<ToPage> {
    const { timeline, migrations } = this.records;
    if (timeline.revision(id) !== this.#timelineRevision) {
      const change = timeline.since(id, this.#timelineRevision);
      this.#timelineRevision = timeline.revision(id);
      if (change.changed.length + change.removed.length > 0) yield { kind: 'timeline', ...change };
    }
    const progress = migrations.of(id);
    const ended = migrations.ended(id);
    if (progress !== this.#migration.progress || ended !== this.#migration.ended)
      yield { kind: 'migration', progress, ended };
    this.#migration = { progress, ended };
    const findings = this.records.findings.of(id);
    if (findings !== this.#findings && findings.length + this.#findings.length > 0)
      yield { kind: 'findings', findings };
    this.#findings = findings;
  }

  #hydration(snapshot: PageSnapshot, tls: boolean, { engine, now }: PageSource): ToPage | undefined {
    // A discovered topology changes its shape when sentinels start to monitor it; the page is then rebuilt.
    if (this.#sent?.shape === snapshot.shape) return undefined;
    const engineName = engine.kind === 'idle' ? '' : engine.name;
    const entries = this.records.timeline.latest(snapshot.id, MAX_ENTRIES);
    this.#timelineRevision = this.records.timeline.revision(snapshot.id);
    this.#findings = [];
    return {
      kind: 'hydrate',
      snapshot,
      engineName,
      ...(tls && { tls }),
      translations: this.translations(),
      now,
      history: this.#history.whole(snapshot.id),
      timeline: entries.filter((entry, i) => entry.drill || i >= entries.length - AT_FIRST),
    };
  }
}

/**
 * The part of a topology that the page receives. Fields are listed one by one, so that a field added to the snapshot
 * later, which may be a secret, is not sent by accident. The spec is never sent.
 */
export function forPage(topology: TopologySnapshot): PageSnapshot {
  const { id, origin, engine, nodes, revision } = topology;
  return { id, origin, engine, nodes, revision, ...frameOf(topology) };
}

/** What can change besides the nodes. Every update has all of it. */
function frameOf(snapshot: PageSnapshot): Omit<PageUpdate, 'revision' | 'nodes' | 'order'> {
  const { name, shape, state, joining, exercise, activities, partition } = snapshot;
  return { name, shape, state, joining, exercise, activities, partition };
}

/**
 * The update from `before` to `after`: the nodes that are different objects now, and the order of all. Undefined if
 * nothing changed.
 */
export function diff(before: PageSnapshot, after: PageSnapshot): PageUpdate | undefined {
  const known = new Map(before.nodes.map((n) => [n.id, n]));
  const nodes = after.nodes.filter((n) => known.get(n.id) !== n).map((n) => updated(n, known.get(n.id)));
  const order = after.nodes.map((n) => n.id);
  const sameOrder = before.nodes.length === order.length && before.nodes.every((n, i) => n.id === order[i]);
  const frame = frameOf(after);
  if (nodes.length === 0 && sameOrder && deepEqual(frameOf(before), frame)) return undefined;
  return { revision: after.revision, nodes, order, ...frame };
}

/** Polling reuses the object of a view that did not change, so comparing identities is enough. */
function updated(node: NodeSnapshot, before: NodeSnapshot | undefined): UpdatedNode {
  const { answer } = node;
  if (answer.kind !== 'data' || !answer.cluster || before?.answer.kind !== 'data') return node;
  return before.answer.cluster === answer.cluster
    ? { ...node, answer: { ...answer, cluster: 'same' } }
    : node;
}

/** Tracks which points a page has received, so that each is sent only once. */
export class HistoryFeed {
  readonly #has = new Map<string, number>();

  constructor(private readonly source: Pick<ReplicationHistory, 'read'>) {}

  /** All points, for a page that has none. */
  whole(topologyId: string): HistoryData {
    this.#has.clear();
    return this.news(topologyId);
  }

  /** The points that the page does not have yet. */
  news(topologyId: string): HistoryData {
    const data = this.source.read(topologyId, this.#has);
    for (const [node, series] of Object.entries(data)) {
      const newest = Math.max(...Object.values(series).map(({ at }) => at.at(-1) ?? 0), 0);
      this.#has.set(node, Math.max(newest, this.#has.get(node) ?? 0));
    }
    return data;
  }
}
