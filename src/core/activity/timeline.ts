import type { Occurrence } from '../model/observed/drill-report';
import { deepEqual } from '../model/util/deep-equal';
import { filedAt, type TimelineChange, type TimelineEntry } from './entry';
import {
  belongs,
  belongsTo,
  type EventGroup,
  type Failover,
  failoverEntry,
  gatheredEntry,
  isNextOutage,
  isOpen,
  isOperation,
  isRequest,
  isSameReport,
  UNDER_WAY,
  withStep,
} from './grouped-events';
import { History } from './history';
import { DISMISSAL_REVISIONS, isPartOf, type KeptEntry, uniteEntries } from './kept-entry';
import {
  isTrouble,
  observationOf,
  type ReportedEvent,
  reportEvent,
  type TimelineEvent,
  toldAgain,
  toldBetter,
} from './timeline-event';
import type { Trouble } from './troubles';

/** Maximum number of entries, and how long they are kept. */
export const MAX_ENTRIES = 2000;

export const KEPT_MS = 24 * 3_600_000;

/** This many drills are kept regardless of their age, so that later ones can be compared with them. */
export const MAX_DRILLS = 20;

/** This many losses are kept regardless of their age: they are named until they are dismissed, and then never again. */
export const MAX_LOSSES = 50;

/** Repeated reports within this time are merged. ms */
const SAME_MS = 15_000;

/** Time within which a more precise event replaces an earlier one. A server may take that long to stop. ms */
const BETTER_MS = 60_000;

/** How many recent entries are searched for related events. */
const LOOK_BACK = 100;

interface Item {
  entry: TimelineEntry;
  /** The events behind the entry. Empty for restored entries and for failovers, which keep their own. */
  told: EventGroup;
  /** All events that the entry is made of, also those of a failover. */
  events: readonly TimelineEvent[];
  /** Set for entries that another window, or an earlier session, made. */
  kept?: KeptEntry;
  revision: number;
}

/** The history of one topology. Holds data only: times are passed in. */
export class Timeline {
  readonly #items: Item[] = [];
  /** The last two of each shard, as steps of one may be heard after the next has begun. */
  readonly #failovers = new Map<number, readonly Failover[]>();
  readonly #history = new History();
  readonly #containers = new Map<string, TimelineEvent>();
  #removed: { readonly id: string; readonly revision: number }[] = [];
  #revision = 0;
  #made = 0;

  /** @param origin distinguishes the ids of entries made here from those of other windows */
  constructor(private readonly origin = '') {}

  /** Increases with every change. */
  get revision(): number {
    return this.#revision;
  }

  /** The newest entries, oldest first. */
  latest(most: number): readonly TimelineEntry[] {
    return inOrder(this.#items)
      .slice(-most)
      .map((i) => i.entry);
  }

  /** What changed after a given revision. */
  since(revision: number): TimelineChange {
    return {
      changed: inOrder(this.#items.filter((i) => i.revision > revision)).map((i) => i.entry),
      removed: this.#removed.filter((r) => r.revision > revision).map((r) => r.id),
    };
  }

  /** All entries, for other windows and later sessions. Operations are included once they have ended. */
  kept(): KeptEntry[] {
    return this.#items
      .filter(({ told }) => told[0]?.note.state !== UNDER_WAY)
      .map((item) => item.kept ?? keptEntry(item));
  }

  /** Adds entries of other windows and earlier sessions, except what is known here. @returns whether there were any */
  join(entries: readonly KeptEntry[]): boolean {
    const items = new Map(this.#items.map((item) => [item.kept ?? keptEntry(item), item]));
    const united = new Set(uniteEntries([...items.keys()], entries));
    const added = [...united].filter((one) => !items.has(one));
    if (added.length === 0) return false;
    this.#revision++;
    for (const [one, item] of items) {
      if (united.has(one)) continue;
      this.#items.splice(this.#items.indexOf(item), 1);
      if (!added.some(({ entry }) => entry.id === one.entry.id)) this.#forget(one.entry.id);
    }
    for (const kept of added) {
      const { entry } = kept;
      const later = this.#items.findIndex((item) => item.entry.at > entry.at);
      const item = { entry, told: [], events: [], kept, revision: this.#revision };
      this.#items.splice(later < 0 ? this.#items.length : later, 0, item);
    }
    this.#trim(Math.max(...this.#items.map((item) => item.entry.at)));
    return true;
  }

  /** What the engine last reported about a container, whichever entry that is in. */
  lastOf(about: string): Pick<TimelineEvent, 'state' | 'at' | 'happening'> | undefined {
    return this.#containers.get(about);
  }

  add(event: TimelineEvent): void {
    this.#revision++;
    if (event.kind === 'engine') this.#containers.set(event.about, event);
    if (!this.#partOfFailover(event)) this.#alone(event);
    this.#history.add(event);
    this.#trim(event.at);
  }

  /** Notes that the user has seen these losses, also for other windows. */
  dismiss(ids: readonly string[]): void {
    for (const item of this.#items) {
      if (item.entry.loss !== 'new' || !ids.includes(item.entry.id)) continue;
      item.entry = { ...item.entry, loss: 'seen' };
      item.revision = ++this.#revision;
      item.kept &&= { ...item.kept, entry: item.entry, revision: item.kept.revision + DISMISSAL_REVISIONS };
    }
  }

  /** Whether the last failover away from a master began although nobody suspected it. */
  wasRequested(master: string): boolean {
    const begun = this.#history
      .since(0)
      .findLast(({ part }) => part?.role === 'begin' && part.old === master);
    return (
      begun?.part !== undefined &&
      !this.#history.leadingTo(begun.part.shard, master, begun.at).some(isTrouble)
    );
  }

  /** Closes what entries have left open, also those of other windows. Call it only while the topology is healthy. */
  close(troubles: readonly Trouble[]): void {
    const observed = this.#items.slice(-LOOK_BACK).flatMap((item) => (item.kept ?? keptEntry(item)).observed);
    const lastOf = (wanted: readonly string[]): number =>
      Math.max(0, ...observed.flatMap(([what, at]) => (wanted.includes(what) ? at : [])));
    for (const { opens, closes, ending, datedBy } of troubles) {
      const openedAt = lastOf(opens);
      if (openedAt <= lastOf(closes)) continue;
      // Its end may have been seen, and have gone with an entry that another window's has replaced.
      const later = this.#history.since(openedAt);
      const seen = later.find((one) => closes.includes(observationOf(one)));
      const event = seen ?? {
        ...ending,
        at: (later.find((one) => datedBy?.includes(observationOf(one))) ?? ending).at,
      };
      this.#revision++;
      this.#push([reportEvent(this.#id(event.at), event)]);
      if (!seen) this.#history.add(event);
      observed.push([observationOf(event), event.at]);
    }
    for (const failover of [...this.#failovers.values()].flat()) {
      const isOurs = failover.steps.some(({ note }) => note.kind === 'operation');
      if (failover.promoted || failover.aborted || isOurs) continue;
      this.#revision++;
      this.#show({ ...failover, aborted: true });
    }
  }

  #partOfFailover(event: TimelineEvent): boolean {
    const { part, at } = event;
    if (!part) return false;
    const known = this.#failovers.get(part.shard) ?? [];
    const last = known.at(-1);
    if (last && isNextOutage(last, event)) {
      this.#show({ ...last, aborted: last.aborted || !last.promoted, until: at });
      return false;
    }
    const present = (last?.steps.some(({ note }) => note.at <= at) ? [last] : known).find(
      (failover) => isOpen(failover, at) && belongs(failover, event, this.#history),
    );
    if (present && !this.#closesOwnEntry(event)) {
      this.#show(withStep(present, event, this.#history));
      return true;
    }
    if (part.role !== 'begin' && part.role !== 'promotion') return false;
    if (part.role === 'promotion' && part.afterPause && !event.isExact) return false;
    const isTaken = (one: TimelineEvent): boolean =>
      last?.promoted !== undefined &&
      last.steps.some(({ note, lastSaid }) => note.about === one.about && one.at <= lastSaid);
    const earlier = isRequest(event) ? [] : this.#history.leadingTo(part.shard, part.old, at);
    const steps = [...earlier.filter((one) => !isTaken(one)), event];
    for (const { item, one } of this.#recent())
      if (steps.some(({ about, at }) => about === one.note.about && at === one.note.at))
        this.#takeOut(item, one);
    const failover = steps.reduce<Failover>((grown, step) => withStep(grown, step, this.#history), {
      id: this.#id(at),
      shard: part.shard,
      steps: [],
    });
    this.#failovers.set(part.shard, [...known.slice(-1), failover]);
    this.#items.push({ entry: failoverEntry(failover), told: [], events: [], revision: this.#revision });
    this.#show(failover);
    return true;
  }

  /** A lost link with an entry of its own also ends in one, since failovers hide their minor steps. */
  #closesOwnEntry({ about, part }: TimelineEvent): boolean {
    return (
      part?.role === 'follows' &&
      this.#recent().findLast(({ one }) => one.note.about === about)?.one.note.state === 'lost'
    );
  }

  /** Updates the entry of a failover, unless that of another window has replaced it. */
  #show(failover: Failover): void {
    const known = this.#failovers.get(failover.shard) ?? [];
    const updated = known.map((one) => (one.id === failover.id ? failover : one));
    this.#failovers.set(failover.shard, updated);
    const item = this.#items.findLast((i) => i.entry.id === failover.id);
    if (!item) return;
    const events = failover.steps.map((step) => step.note).concat(failover.result ?? []);
    Object.assign(item, { entry: failoverEntry(failover), events, revision: this.#revision });
    if (this.#isToldAlready(item, failover)) this.#remove(item);
  }

  /**
   * Another process may share a failover before this window has polled the nodes. Without an exact time, only the node's
   * latest failover counts, since it can be promoted again within seconds.
   */
  #isToldAlready(item: Item, { promoted, steps }: Failover): boolean {
    const promotion = steps.find(({ note }) => note.part?.role === 'promotion')?.note;
    if (!promoted || promotion?.part?.role !== 'promotion') return false;
    const { afterPause } = promotion.part;
    return this.#items
      .filter(
        (other) =>
          other !== item && other.entry.kind === 'failover' && other.entry.nodes.includes(promoted.node),
      )
      .slice(promotion.isExact ? 0 : -1)
      .some(({ kept }) => kept && (kept.unique || afterPause) && isPartOf(keptEntry(item), kept));
  }

  /** The newest events with the items they belong to, oldest first. */
  #recent(items = LOOK_BACK): { readonly item: Item; readonly one: ReportedEvent }[] {
    return this.#items.slice(-items).flatMap((item) => item.told.map((one) => ({ item, one })));
  }

  /** Events that are steps of an operation, or of what happened to a machine, also stay there. */
  #takeOut(item: Item, one: ReportedEvent): void {
    if (isOperation(item.told)) return;
    const rest = item.told.filter((t) => t !== one);
    if (rest.length > 0) this.#retell(item, rest);
    else this.#remove(item);
  }

  #alone(event: TimelineEvent): void {
    // Any number of entries can lie between the beginning of an operation and its end.
    const recent = this.#recent(event.kind === 'operation' ? MAX_ENTRIES : LOOK_BACK);
    const last = recent.findLast(({ one }) => one.note.about === event.about);
    const fitting = this.#items
      .slice(-LOOK_BACK)
      .filter(({ told }) => belongsTo(told, event) && !this.#isTooLate(told, event));
    const gathering = fitting.findLast((i) => isOperation(i.told)) ?? fitting.at(-1);
    // The slots of a migration are not added to those of the one before it.
    const isNextMigration = event.moved && gathering && gathering !== last?.item;
    const again = last && !isNextMigration && saidAgain(last.one, event, this.#history);
    if (again) {
      const told = last.item.told.map((one) => (one === last.one ? again : one));
      this.#retell(last.item, told);
      return;
    }
    const fresh = reportEvent(this.#id(event.at), event);
    if (gathering) this.#retell(gathering, [...gathering.told, fresh]);
    else this.#push([fresh, ...(event.gathers?.includes('silence') ? this.#takeExplained(fresh) : [])]);
  }

  /** What nodes report after another failure or failover is no consequence of an earlier start. */
  #isTooLate([first]: EventGroup, { happening, at }: TimelineEvent): boolean {
    if (!first?.note.gathers?.includes('start') || happening !== 'settling') return false;
    const isNews = (one: TimelineEvent): boolean =>
      one.at <= at && ['cause', 'begin', 'promotion'].includes(one.part?.role ?? '');
    return (
      at <= first.note.at ||
      (first.note.state !== UNDER_WAY && this.#history.since(first.lastSaid).some(isNews))
    );
  }

  #push(told: readonly [ReportedEvent, ...EventGroup]): void {
    this.#items.push(itemOf(told[0].id, told, this.#revision));
  }

  /** Removes and returns events that are still current and turn out to be steps of another one. */
  #takeExplained(by: ReportedEvent): ReportedEvent[] {
    const current = new Map(this.#recent().map((found) => [found.one.note.about, found]));
    const explained = [...current.values()].filter(({ one }) => belongsTo([by], one.note));
    for (const { item, one } of explained) this.#takeOut(item, one);
    return explained.map(({ one }) => one);
  }

  #retell(item: Item, told: EventGroup): void {
    Object.assign(item, itemOf(item.entry.id, told, this.#revision));
  }

  #id(at: number): string {
    return `${Math.round(at).toString(36)}.${(this.#made++).toString(36)}${this.origin}`;
  }

  #trim(now: number): void {
    const [oldest] = this.#items;
    if (!oldest || (this.#items.length <= MAX_ENTRIES && now - oldest.entry.at <= KEPT_MS)) return;
    const kept = new Set(withinLimits(this.#items, now));
    for (const item of this.#items.filter((one) => !kept.has(one))) this.#remove(item);
  }

  #remove(item: Item): void {
    this.#items.splice(this.#items.indexOf(item), 1);
    this.#forget(item.entry.id);
  }

  #forget(id: string): void {
    this.#removed = [...this.#removed, { id, revision: this.#revision }].slice(-LOOK_BACK * 2);
  }
}

/** What is kept of a list in chronological order. */
export function withinLimits<T extends { readonly entry: TimelineEntry }>(
  items: readonly T[],
  now: number,
): T[] {
  const lasting = new Set([
    ...items.filter(({ entry }) => entry.drill).slice(-MAX_DRILLS),
    ...items.filter(({ entry }) => entry.loss).slice(-MAX_LOSSES),
  ]);
  const others = items.filter((item) => !lasting.has(item) && now - item.entry.at <= KEPT_MS);
  const recent = new Set(others.slice(-(MAX_ENTRIES - lasting.size)));
  return items.filter((item) => lasting.has(item) || recent.has(item));
}

function itemOf(id: string, told: EventGroup, revision: number): Item {
  return { entry: gatheredEntry(id, told), told, events: told.map((one) => one.note), revision };
}

function keptEntry({ entry, events, revision }: Item): KeptEntry {
  const observed = events.filter(({ kind }) => kind !== 'operation');
  return {
    entry,
    revision,
    observed: observed.map((one) => [observationOf(one), Math.round(one.at), one.isExact === true]),
    unique: observed.length < events.length,
  };
}

/** Merges an event that repeats an earlier one or states it more precisely; undefined if it is new. */
function saidAgain(before: ReportedEvent, event: TimelineEvent, history: History): ReportedEvent | undefined {
  const pause = event.at - before.lastSaid;
  const better = event.insteadOf?.includes(before.note.state);
  if (better && (before.note.gathers || pause <= BETTER_MS)) return toldBetter(before, event);
  // Two sentinels may monitor different nodes, and a replica may follow one new master after another.
  const { kind, what } = before.note;
  if (kind === event.kind && ['role', 'sentinel'].includes(kind) && !deepEqual(what, event.what))
    return undefined;
  return isSameReport(before, event, history) && pause <= SAME_MS ? toldAgain(before, event) : undefined;
}

function inOrder(items: readonly Item[]): Item[] {
  return [...items].sort((a, b) => filedAt(a.entry) - filedAt(b.entry));
}

/**
 * What happened since a given time (ms since 1970), in chronological order. Entries with steps are replaced by their
 * steps.
 */
export function eventsSince(entries: readonly TimelineEntry[], moment: number): Occurrence[] {
  return entries
    .flatMap(({ at, what, steps = [] }) =>
      steps.length === 0
        ? [{ afterMs: Math.round(at - moment), what }]
        : steps.map((step) => ({ afterMs: Math.round(at + step.offsetMs - moment), what: step.what })),
    )
    .filter(({ afterMs }) => afterMs >= 0)
    .sort((a, b) => a.afterMs - b.afterMs);
}
