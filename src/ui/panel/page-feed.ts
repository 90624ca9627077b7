import { deepEqual } from '../../domain/deep-equal';
import type { Finding } from '../../domain/findings/rule';
import type { OutagePeriod } from '../../domain/history/outage-log';
import type { HistoryData } from '../../domain/history/replication-history';
import type { MigrationEnd, MigrationProgress } from '../../domain/migration/migration-progress';
import type { ConnectedProgram } from '../../domain/programs/program-log';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { render, type Text, text } from '../../domain/text';
import type { TimelineChange, TimelineEntry } from '../../domain/timeline/entry';
import { MOST_ENTRIES } from '../../domain/timeline/timeline';
import { usesTls } from '../../domain/topology';
import type { EngineStatus } from '../../monitor/store';
import type { MigrationStatus, PageSnapshot, PageUpdate, ToPage, UpdatedNode } from '../../protocol';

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
}

/** Where the data comes from that is recorded over time. */
export interface Records {
  readonly history: HistorySource & { outages(topologyId: string): readonly OutagePeriod[] };
  readonly timeline: TimelineSource;
  readonly migrations: MigrationSource;
  readonly findings: FindingsSource & { notChecked?(topologyId: string): Text | undefined };
}

/** Empty records, for callers that keep none. */
export const NO_RECORDS: Records = {
  history: { read: () => ({}), outages: () => [] },
  timeline: {
    revision: () => 0,
    latest: () => [],
    since: () => ({ changed: [], removed: [] }),
    onChange: () => () => {},
  },
  migrations: { of: () => undefined, ended: () => undefined, onChange: () => () => {} },
  findings: { of: () => [], onChange: () => () => {} },
};

/** Tracks what a page has received and computes the messages that bring it up to date. Sends nothing itself. */
export class PageFeed {
  readonly #translations: () => Readonly<Record<string, string>>;
  readonly #history: HistoryFeed;
  readonly #timeline: TimelineFeed;
  readonly #migration: MigrationFeed;
  readonly #findings: FindingsFeed;
  #sent: PageSnapshot | undefined;
  #programs: readonly ConnectedProgram[] = [];
  #outages: readonly OutagePeriod[] = [];
  #notChecked: Text | undefined;
  #gone = false;
  #trouble = '';

  constructor(translations: () => Readonly<Record<string, string>>, records: Records = NO_RECORDS) {
    this.#translations = translations;
    this.#history = new HistoryFeed(records.history);
    this.#timeline = new TimelineFeed(records.timeline);
    this.#migration = new MigrationFeed(records.migrations);
    this.#findings = new FindingsFeed(records.findings);
  }

  /** The page was reloaded and has lost all data. */
  forget(): void {
    this.#sent = undefined;
    this.#gone = false;
    this.#trouble = '';
    this.#migration.forget();
    this.#findings.forget();
  }

  /** The messages that bring the page up to date; none if it already is. */
  next({ topology, listed, engine, now, programs = [], outages = [], notChecked }: PageSource): ToPage[] {
    const messages: ToPage[] = [];
    if (topology) {
      const present = forPage(topology);
      const first = this.#hydration(present, usesTls(topology) || undefined, engine, now);
      const update = this.#sent && diff(this.#sent, present);
      if (first) messages.push(first);
      else if (update) {
        messages.push({ kind: 'update', update, now, history: this.#history.news(topology.id) });
      }
      const happened = first ? undefined : this.#timeline.news(topology.id);
      if (happened) messages.push({ kind: 'timeline', ...happened });
      const migration = this.#migration.news(topology.id);
      if (migration) messages.push({ kind: 'migration', ...migration });
      if (first) this.#findings.forget();
      const findings = this.#findings.news(topology.id);
      if (findings) messages.push({ kind: 'findings', findings });
      // A hydrated page has no programs.
      if (!deepEqual(programs, first ? [] : this.#programs)) messages.push({ kind: 'programs', programs });
      this.#programs = programs;
      if (!deepEqual(outages, first ? [] : this.#outages)) messages.push({ kind: 'outages', outages });
      this.#outages = outages;
      if (!deepEqual(notChecked, first ? undefined : this.#notChecked))
        messages.push({ kind: 'notChecked', what: notChecked });
      this.#notChecked = notChecked;
      this.#sent = present;
      this.#gone = false;
    } else if (listed && !this.#gone) {
      messages.push({ kind: 'gone' });
      this.#sent = undefined;
      this.#gone = true;
    }
    const trouble = staleReason(engine);
    const told = trouble ? render(trouble) : '';
    if (told !== this.#trouble) messages.push({ kind: 'engine', trouble });
    this.#trouble = told;
    return messages;
  }

  #hydration(
    snapshot: PageSnapshot,
    tls: true | undefined,
    engine: EngineStatus,
    now: number,
  ): ToPage | undefined {
    // A discovered topology changes its shape when sentinels start to monitor it; the page is then rebuilt.
    if (this.#sent?.shape === snapshot.shape) return undefined;
    const engineName = engine.kind === 'idle' ? '' : engine.name;
    return {
      kind: 'hydrate',
      snapshot,
      engineName,
      ...(tls && { tls }),
      translations: this.#translations(),
      now,
      history: this.#history.whole(snapshot.id),
      timeline: this.#timeline.whole(snapshot.id),
    };
  }
}

/**
 * The part of a topology that the page receives. Fields are listed one by one, so that a field added to the snapshot
 * later, which may be a secret, is not sent by accident. The spec is never sent.
 */
export function forPage({
  id,
  name,
  origin,
  shape,
  engine,
  state,
  nodes,
  joining,
  exercise,
  revision,
}: TopologySnapshot): PageSnapshot {
  const all = { id, name, origin, shape, engine, state, nodes, revision };
  return { ...all, ...(joining && { joining }), ...(exercise && { exercise }) };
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
  const sameFrame =
    before.name === after.name &&
    before.shape === after.shape &&
    before.state === after.state &&
    deepEqual(before.joining, after.joining) &&
    deepEqual(before.exercise, after.exercise);
  if (nodes.length === 0 && sameOrder && sameFrame) return undefined;
  const { revision, name, shape, state, joining, exercise } = after;
  const update = { revision, name, shape, state, nodes, order };
  return { ...update, ...(joining && { joining }), ...(exercise && { exercise }) };
}

/** Polling reuses the object of a view that did not change, so comparing identities is enough. */
function updated(node: NodeSnapshot, before: NodeSnapshot | undefined): UpdatedNode {
  const { answer } = node;
  if (answer.kind !== 'data' || !answer.cluster || before?.answer.kind !== 'data') return node;
  return before.answer.cluster === answer.cluster
    ? { ...node, answer: { ...answer, cluster: 'same' } }
    : node;
}

interface FindingsSource {
  /** Current findings of a topology, worst first. The array stays the same object until they change. */
  of(topologyId: string): readonly Finding[];
  /** Calls back with the id of each topology whose findings changed. @returns a function that unsubscribes */
  onChange(listener: (topologyId: string) => void): () => void;
}

/** Tracks which findings a page has received. */
export class FindingsFeed {
  readonly #source: FindingsSource;
  #sent: readonly Finding[] = [];

  constructor(source: FindingsSource) {
    this.#source = source;
  }

  /** The page was reloaded and has no findings. */
  forget(): void {
    this.#sent = [];
  }

  /** All findings if they differ from what the page has; otherwise undefined. */
  news(topologyId: string): readonly Finding[] | undefined {
    const now = this.#source.of(topologyId);
    if (now === this.#sent || (now.length === 0 && this.#sent.length === 0)) return undefined;
    this.#sent = now;
    return now;
  }
}

interface HistorySource {
  read(topologyId: string, has?: ReadonlyMap<string, number>): HistoryData;
}

/** Tracks which points a page has received, so that each is sent only once. */
export class HistoryFeed {
  readonly #source: HistorySource;
  readonly #has = new Map<string, number>();

  constructor(source: HistorySource) {
    this.#source = source;
  }

  /** All points, for a page that has none. */
  whole(topologyId: string): HistoryData {
    this.#has.clear();
    return this.news(topologyId);
  }

  /** The points that the page does not have yet. */
  news(topologyId: string): HistoryData {
    const data = this.#source.read(topologyId, this.#has);
    for (const [node, series] of Object.entries(data)) {
      const newest = Math.max(...Object.values(series).map(({ at }) => at.at(-1) ?? 0), 0);
      this.#has.set(node, Math.max(newest, this.#has.get(node) ?? 0));
    }
    return data;
  }
}

export interface MigrationSource {
  /** Progress of a topology's migration; undefined if none is running. */
  of(topologyId: string): MigrationProgress | undefined;
  /** How the topology's last migration ended; undefined while one is running. */
  ended(topologyId: string): MigrationEnd | undefined;
  /** Calls back with the id of each topology whose migration changed. @returns a function that unsubscribes */
  onChange(listener: (topologyId: string) => void): () => void;
}

/** Tracks which migration status a page has received, so that only changes are sent. */
export class MigrationFeed {
  readonly #source: MigrationSource;
  #told: MigrationStatus = {};

  constructor(source: MigrationSource) {
    this.#source = source;
  }

  /** The page was reloaded and knows of no migration. */
  forget(): void {
    this.#told = {};
  }

  /** The status if it differs from what the page has. Progress is a new object whenever anything in it changes. */
  news(topologyId: string): MigrationStatus | undefined {
    const news = { progress: this.#source.of(topologyId), ended: this.#source.ended(topologyId) };
    if (news.progress === this.#told.progress && news.ended === this.#told.ended) return undefined;
    this.#told = news;
    return news;
  }
}

interface TimelineSource {
  /** Increases with every change of a topology's timeline. */
  revision(topologyId: string): number;
  /** The newest entries, oldest first. */
  latest(topologyId: string, most: number): readonly TimelineEntry[];
  since(topologyId: string, revision: number): TimelineChange;
  /** Calls back with the id of each topology whose timeline changed. @returns a function that unsubscribes */
  onChange(listener: (topologyId: string) => void): () => void;
}

/** How many entries a page initially receives, not counting older ones that hold a drill report. */
const AT_FIRST = 200;

/** Tracks which timeline entries a page has received. */
class TimelineFeed {
  readonly #source: TimelineSource;
  #revision = 0;

  constructor(source: TimelineSource) {
    this.#source = source;
  }

  /** The newest entries, for a page that has none. */
  whole(topologyId: string): readonly TimelineEntry[] {
    this.#revision = this.#source.revision(topologyId);
    const all = this.#source.latest(topologyId, MOST_ENTRIES);
    return all.filter((entry, i) => entry.drill || i >= all.length - AT_FIRST);
  }

  /** What changed since the page was last updated; undefined if nothing did. */
  news(topologyId: string): TimelineChange | undefined {
    const revision = this.#source.revision(topologyId);
    if (revision === this.#revision) return undefined;
    const change = this.#source.since(topologyId, this.#revision);
    this.#revision = revision;
    return change.changed.length + change.removed.length > 0 ? change : undefined;
  }
}

/**
 * Why the page's data may be stale, if the engine is not responding; undefined while it responds or is being connected
 * to.
 */
function staleReason(status: EngineStatus): Text | undefined {
  if (status.kind !== 'unavailable') return undefined;
  const { what, why } = status.failure;
  return why === undefined ? what : text('{0}: {1}', what, why);
}
