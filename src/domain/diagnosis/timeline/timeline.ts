import type { Occurrence } from '../../clients/drill/drill-result';
import type { TimelineChange, TimelineEntry } from './entry';
import {
  beginFailover,
  belongs,
  belongsTo,
  type EventGroup,
  type Failover,
  failoverEntry,
  gatheredEntry,
  isOpen,
  isOperation,
  isRequest,
  isSameReport,
  ROUND_MS,
  UNDER_WAY,
  withStep,
} from './grouped-events';
import { isPartOf, type KeptEntry, uniteEntries } from './kept-entry';
import { type ReportedEvent, reportEvent, type TimelineEvent, toldAgain, toldBetter } from './timeline-event';

/** Maximum number of entries, and how long they are kept. */
export const MAX_ENTRIES = 2000;

export const KEPT_MS = 24 * 3_600_000;

/** This many drills are kept regardless of their age, so that later ones can be compared with them. */
export const MAX_DRILLS = 20;

/** Repeated reports within this time are merged. ms */
const SAME_MS = 15_000;

/** Time within which a more precise event replaces an earlier one. A server may take that long to stop. ms */
const BETTER_MS = 60_000;

/** How long before a failover its cause may lie. ms */
const CAUSE_MS = 300_000;

/** How many recent entries are searched for related events. */
const LOOK_BACK = 100;

interface Item {
  entry: TimelineEntry;
  /** The events behind the entry. Empty for restored entries and for failovers, which keep their own. */
  told: EventGroup;
  /** All events that the entry is made of, also those of a failover. */
  events: readonly TimelineEvent[];
  /** Set for entries that another window, or an earlier session, made. */
  readonly kept?: KeptEntry;
  revision: number;
}

/** The history of one topology. Holds data only: times are passed in. */
export class Timeline {
  readonly #items: Item[] = [];
  readonly #failovers = new Map<number, Failover>();
  readonly #containers = new Map<string, TimelineEvent>();
  #removed: { readonly id: string; readonly revision: number }[] = [];
  #revision = 0;
  #made = 0;
  readonly #origin: string;

  /** @param origin distinguishes the ids of entries made here from those of other windows */
  constructor(origin = '') {
    this.#origin = origin;
  }

  /** Increases with every change. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#items.length;
  }

  /** The newest entries, oldest first. */
  latest(most: number): readonly TimelineEntry[] {
    return inOrder(this.#items.slice(-most)).map((i) => i.entry);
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

  stateOf(about: string): string | undefined {
    return this.lastOf(about)?.state;
  }

  add(event: TimelineEvent): void {
    this.#revision++;
    if (event.kind === 'engine') this.#containers.set(event.about, event);
    if (event.part) this.#partOfFailover(event) || this.#alone(event);
    else this.#alone(event);
    this.#trim(event.at);
  }

  #partOfFailover(event: TimelineEvent): boolean {
    const { part } = event;
    if (!part) return false;
    const present = this.#failovers.get(part.shard);
    if (present && isOpen(present, event.at) && belongs(present, event)) {
      this.#show(withStep(present, event));
      return true;
    }
    if (part.role !== 'begin' && part.role !== 'promotion') return false;
    const causes = isRequest(event) ? [] : this.#takeCauses(part.shard, part.old, event.at);
    const failover = withStep(beginFailover(this.#id(event.at), part.shard, causes), event);
    this.#items.push({ entry: failoverEntry(failover), told: [], events: [], revision: this.#revision });
    this.#show(failover);
    return true;
  }

  /** Updates the entry of a failover, unless that of another window has replaced it. */
  #show(failover: Failover): void {
    this.#failovers.set(failover.shard, failover);
    const item = this.#items.findLast((i) => i.entry.id === failover.id);
    if (!item) return;
    const events = [
      ...failover.steps.map((step) => step.note),
      ...(failover.result ? [failover.result] : []),
    ];
    Object.assign(item, { entry: failoverEntry(failover), events, revision: this.#revision });
    if (failover.promoted && this.#isToldAlready(item, failover.promoted.node)) this.#remove(item);
  }

  /**
   * The process that ran a failover may share its entry before this window has polled the nodes. Only the node's latest
   * failover counts, since it can be promoted again within seconds.
   */
  #isToldAlready(item: Item, promoted: string): boolean {
    const latest = this.#items.findLast(
      (other) => other !== item && other.entry.kind === 'failover' && other.entry.nodes.includes(promoted),
    );
    return latest?.kept?.unique === true && isPartOf(keptEntry(item), latest.kept);
  }

  /**
   * Removes and returns the events that led to the failover of a master, back to its last recovery, and those of the
   * failover's own steps that were read before it began.
   */
  #takeCauses(shard: number, old: string | undefined, at: number): ReportedEvent[] {
    const causes: ReportedEvent[] = [];
    const restoredLinks = new Set<string>();
    for (const { item, one } of this.#recent(Number.POSITIVE_INFINITY).reverse()) {
      if (at - one.note.at > CAUSE_MS) break;
      const { part } = one.note;
      if (part?.shard !== shard) continue;
      // A vote may be read before the request that it answers, which comes from another sentinel.
      if (part.role === 'step' && one.note.kind === 'sentinel' && at - one.note.at <= ROUND_MS) {
        this.#takeOut(item, one);
        causes.unshift(one);
      }
      if (!('node' in part)) continue;
      if (part.role === 'follows') restoredLinks.add(one.note.about);
      else if (restoredLinks.has(one.note.about)) continue;
      if (old !== undefined && part.node !== old) continue;
      if (part.role === 'recovery') break;
      const justNow = part.role === 'follows' && old !== undefined && at - one.note.at <= ROUND_MS;
      if (part.role !== 'cause' && part.role !== 'suspicion' && !justNow) continue;
      this.#takeOut(item, one);
      causes.unshift(one);
    }
    return causes;
  }

  /** The newest events with the items they belong to, oldest first. */
  #recent(items = LOOK_BACK): { readonly item: Item; readonly one: ReportedEvent }[] {
    return this.#items.slice(-items).flatMap((item) => item.told.map((one) => ({ item, one })));
  }

  /** Events that are steps of an operation, or of what happened to a machine, also stay there. */
  #takeOut(item: Item, one: ReportedEvent): void {
    if (isOperation(item.told)) return;
    const rest = item.told.filter((t) => t !== one);
    if (rest.length > 0) {
      this.#retell(item, rest);
      return;
    }
    this.#remove(item);
  }

  #alone(event: TimelineEvent): void {
    const last = this.#recent().findLast(({ one }) => one.note.about === event.about);
    const fitting = this.#items.slice(-LOOK_BACK).filter((i) => belongsTo(i.told, event));
    const gathering = fitting.findLast((i) => isOperation(i.told)) ?? fitting.at(-1);
    // The slots of a migration are not added to those of the one before it.
    const isNextMigration = event.moved && gathering && gathering !== last?.item;
    const again = last && !isNextMigration && saidAgain(last.one, event);
    if (again) {
      const { item, one } = last;
      this.#retell(
        item,
        item.told.map((t) => (t === one ? again : t)),
      );
      return;
    }
    const fresh = reportEvent(this.#id(event.at), event);
    if (gathering) this.#retell(gathering, [...gathering.told, fresh]);
    else {
      const told = [fresh, ...(event.gathers?.includes('silence') ? this.#takeExplained(fresh) : [])];
      const entry = gatheredEntry(fresh.id, told);
      this.#items.push({ entry, told, events: told.map((one) => one.note), revision: this.#revision });
    }
  }

  /** Removes and returns events that are still current and turn out to be steps of another one. */
  #takeExplained(by: ReportedEvent): ReportedEvent[] {
    const current = new Map(this.#recent().map((found) => [found.one.note.about, found]));
    const explained = [...current.values()].filter(({ one }) => belongsTo([by], one.note));
    for (const { item, one } of explained) this.#takeOut(item, one);
    return explained.map(({ one }) => one);
  }

  #retell(item: Item, group: EventGroup): void {
    Object.assign(item, {
      entry: gatheredEntry(item.entry.id, group),
      told: group,
      events: group.map((one) => one.note),
      revision: this.#revision,
    });
  }

  #id(at: number): string {
    return `${Math.round(at).toString(36)}.${(this.#made++).toString(36)}${this.#origin}`;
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
  const drills = new Set(items.filter(({ entry }) => entry.drill).slice(-MAX_DRILLS));
  const others = items.filter((item) => !drills.has(item) && now - item.entry.at <= KEPT_MS);
  const recent = new Set(others.slice(-(MAX_ENTRIES - drills.size)));
  return items.filter((item) => drills.has(item) || recent.has(item));
}

function keptEntry({ entry, events, revision }: Item): KeptEntry {
  const observed = events.filter(({ kind }) => kind !== 'operation');
  return {
    entry,
    revision,
    observed: observed.map(({ about, state, at }) => [`${about} ${state}`, Math.round(at)]),
    unique: observed.length < events.length,
  };
}

/** Merges an event that repeats an earlier one or states it more precisely; undefined if it is new. */
function saidAgain(before: ReportedEvent, event: TimelineEvent): ReportedEvent | undefined {
  const pause = event.at - before.lastSaid;
  const better = event.insteadOf?.includes(before.note.state);
  if (better && (before.note.gathers || pause <= BETTER_MS)) return toldBetter(before, event);
  return isSameReport(before, event) && pause <= SAME_MS ? toldAgain(before, event) : undefined;
}

function inOrder(items: readonly Item[]): Item[] {
  return [...items].sort((a, b) => a.entry.at - b.entry.at);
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
