import { type ActivityChange, type ActivityEntry, sortTimeOf } from '../model/activity-entry';
import type { DrillEvent } from '../model/observed/drill-report';
import { deepEqual } from '../model/util/deep-equal';
import { DISMISSAL_REVISIONS, isCoveredBy, mergeEntries, type SharedEntry } from '../stored/shared-entry';
import {
  type ActivityEvent,
  isOutageEvent,
  mergeRepeatedEvent,
  observationKeyOf,
  type ReportedEvent,
  replaceWithPreciseEvent,
  toReportedEvent,
} from './activity-event';
import { EventHistory } from './event-history';
import {
  acceptsEvents,
  belongsToFailover,
  belongsToGroup,
  type EventGroup,
  failoverEntry,
  groupEntry,
  IN_PROGRESS_STATE,
  isFailoverRequest,
  isNextOutage,
  isOperationGroup,
  isSameReport,
  type TrackedFailover,
  withStep,
} from './grouped-events';
import type { TroublePattern } from './troubles';

/** Maximum number of entries, and how long they are kept. */
export const MAX_ACTIVITY_ENTRIES = 2000;

export const MAX_ENTRY_AGE_MS = 24 * 3_600_000;

/** This many drills are kept regardless of their age, so that later ones can be compared with them. */
export const MAX_DRILLS = 20;

/** This many losses are kept regardless of their age: they are named until they are dismissed, and then never again. */
export const MAX_LOSSES = 50;

/** Repeated reports within this time are merged. */
const REPEAT_TOLERANCE_MS = 15_000;

/** The time within which a more precise event replaces an earlier one. A server may take that long to stop. */
const MAX_REPLACEABLE_AGE_MS = 60_000;

/** How many recent entries are searched for related events. */
const MAX_SEARCHED_ENTRIES = 100;

interface LogItem {
  entry: ActivityEntry;
  /** The events behind the entry. Empty for restored entries and for failovers, which keep their own. */
  group: EventGroup;
  /** All events that the entry is made of, also those of a failover. */
  events: readonly ActivityEvent[];
  /** Set for entries that another window, or an earlier session, made. */
  shared?: SharedEntry;
  revision: number;
}

/** The history of one topology. Holds data only: times are passed in. */
export class ActivityLog {
  readonly #items: LogItem[] = [];
  /** The last two failovers of each shard, as steps of one may arrive after the next has begun. */
  readonly #failovers = new Map<number, readonly TrackedFailover[]>();
  readonly #history = new EventHistory();
  readonly #lastContainerEvents = new Map<string, ActivityEvent>();
  #removed: { readonly id: string; readonly revision: number }[] = [];
  #revision = 0;
  #idCounter = 0;

  /** @param origin distinguishes the ids of entries made here from those of other windows */
  constructor(private readonly origin = '') {}

  /** Increases with every change. */
  get revision(): number {
    return this.#revision;
  }

  /** The newest entries, oldest first. */
  latest(limit: number): readonly ActivityEntry[] {
    return sortByTime(this.#items)
      .slice(-limit)
      .map((i) => i.entry);
  }

  /** What changed after a given revision. */
  changesSince(revision: number): ActivityChange {
    return {
      changed: sortByTime(this.#items.filter((i) => i.revision > revision)).map((i) => i.entry),
      removed: this.#removed.filter((r) => r.revision > revision).map((r) => r.id),
    };
  }

  /** All entries, for other windows and later sessions. Operations are included once they have ended. */
  sharedEntries(): SharedEntry[] {
    return this.#items
      .filter(({ group }) => group[0]?.event.state !== IN_PROGRESS_STATE)
      .map((item) => item.shared ?? toSharedEntry(item));
  }

  /** Adds entries of other windows and earlier sessions, except what is known here. @returns whether there were any */
  merge(entries: readonly SharedEntry[]): boolean {
    const items = new Map(this.#items.map((item) => [item.shared ?? toSharedEntry(item), item]));
    const merged = new Set(mergeEntries([...items.keys()], entries));
    const added = [...merged].filter((one) => !items.has(one));
    if (added.length === 0) return false;
    this.#revision++;
    for (const [sharedEntry, item] of items) {
      if (merged.has(sharedEntry)) continue;
      this.#items.splice(this.#items.indexOf(item), 1);
      if (!added.some(({ entry }) => entry.id === sharedEntry.entry.id))
        this.#markRemoved(sharedEntry.entry.id);
    }
    for (const shared of added) {
      const { entry } = shared;
      const laterIndex = this.#items.findIndex((item) => item.entry.at > entry.at);
      const item = { entry, group: [], events: [], shared, revision: this.#revision };
      this.#items.splice(laterIndex < 0 ? this.#items.length : laterIndex, 0, item);
    }
    this.#trim(Math.max(...this.#items.map((item) => item.entry.at)));
    return true;
  }

  /** The engine's last event about a container, whichever entry it is in. */
  lastContainerEvent(about: string): Pick<ActivityEvent, 'state' | 'at' | 'happening'> | undefined {
    return this.#lastContainerEvents.get(about);
  }

  add(event: ActivityEvent): void {
    this.#revision++;
    if (event.kind === 'engine') this.#lastContainerEvents.set(event.about, event);
    if (!this.#tryAddToFailover(event)) this.#addOutsideFailover(event);
    this.#history.add(event);
    this.#trim(event.at);
  }

  /** Notes that the user has seen these losses, also for other windows. */
  dismiss(ids: readonly string[]): void {
    for (const item of this.#items) {
      if (item.entry.loss !== 'new' || !ids.includes(item.entry.id)) continue;
      item.entry = { ...item.entry, loss: 'seen' };
      item.revision = ++this.#revision;
      item.shared &&= {
        ...item.shared,
        entry: item.entry,
        revision: item.shared.revision + DISMISSAL_REVISIONS,
      };
    }
  }

  /** Whether the last failover away from a master began although nobody suspected it. */
  wasFailoverRequested(master: string): boolean {
    const beginEvent = this.#history
      .since(0)
      .findLast(({ part }) => part?.role === 'begin' && part.old === master);
    return (
      beginEvent?.part !== undefined &&
      !this.#history.eventsLeadingTo(beginEvent.part.shard, master, beginEvent.at).some(isOutageEvent)
    );
  }

  /**
   * Ends the troubles that entries have left open, also those of other windows. Call it only while the topology is
   * healthy.
   */
  closeOpenTroubles(troubles: readonly TroublePattern[]): void {
    const observed = this.#items
      .slice(-MAX_SEARCHED_ENTRIES)
      .flatMap((item) => (item.shared ?? toSharedEntry(item)).observed);
    const lastTimeOf = (keys: readonly string[]): number =>
      Math.max(0, ...observed.flatMap(([what, at]) => (keys.includes(what) ? at : [])));
    for (const { openedBy, closedBy, closingEvent: ending, datedBy } of troubles) {
      const openedAt = lastTimeOf(openedBy);
      if (openedAt <= lastTimeOf(closedBy)) continue;
      // Its end may have been seen, and have gone with an entry that another window's has replaced.
      const laterEvents = this.#history.since(openedAt);
      const closingEvent = laterEvents.find((one) => closedBy.includes(observationKeyOf(one)));
      const event = closingEvent ?? {
        ...ending,
        at: (laterEvents.find((one) => datedBy?.includes(observationKeyOf(one))) ?? ending).at,
      };
      this.#revision++;
      this.#addItem([toReportedEvent(this.#newId(event.at), event)]);
      if (!closingEvent) this.#history.add(event);
      observed.push([observationKeyOf(event), event.at]);
    }
    for (const failover of [...this.#failovers.values()].flat()) {
      const isOurOperation = failover.steps.some(({ event: stepEvent }) => stepEvent.kind === 'operation');
      if (failover.promoted || failover.aborted || isOurOperation) continue;
      this.#revision++;
      this.#updateFailoverEntry({ ...failover, aborted: true });
    }
  }

  #tryAddToFailover(event: ActivityEvent): boolean {
    const { part, at } = event;
    if (!part) return false;
    const failovers = this.#failovers.get(part.shard) ?? [];
    const last = failovers.at(-1);
    if (last && isNextOutage(last, event)) {
      this.#updateFailoverEntry({ ...last, aborted: last.aborted || !last.promoted, nextOutageAt: at });
      return false;
    }
    const openFailover = (
      last?.steps.some(({ event: stepEvent }) => stepEvent.at <= at) ? [last] : failovers
    ).find((failover) => acceptsEvents(failover, at) && belongsToFailover(failover, event, this.#history));
    if (openFailover && !this.#closesOwnEntry(event)) {
      this.#updateFailoverEntry(withStep(openFailover, event, this.#history));
      return true;
    }
    if (part.role !== 'begin' && part.role !== 'promotion') return false;
    if (part.role === 'promotion' && part.afterPause && !event.isExact) return false;
    const isInLastFailover = (candidate: ActivityEvent): boolean =>
      last?.promoted !== undefined &&
      last.steps.some(
        ({ event: stepEvent, lastReportedAt }) =>
          stepEvent.about === candidate.about && candidate.at <= lastReportedAt,
      );
    const leadingEvents = isFailoverRequest(event)
      ? []
      : this.#history.eventsLeadingTo(part.shard, part.old, at);
    const steps = [...leadingEvents.filter((one) => !isInLastFailover(one)), event];
    for (const { item, report } of this.#recentReports())
      if (steps.some(({ about, at }) => about === report.event.about && at === report.event.at))
        this.#removeReport(item, report);
    const failover = steps.reduce<TrackedFailover>((result, step) => withStep(result, step, this.#history), {
      id: this.#newId(at),
      shard: part.shard,
      steps: [],
    });
    this.#failovers.set(part.shard, [...failovers.slice(-1), failover]);
    this.#items.push({ entry: failoverEntry(failover), group: [], events: [], revision: this.#revision });
    this.#updateFailoverEntry(failover);
    return true;
  }

  /** A lost link with an entry of its own also ends in one, since failovers hide their minor steps. */
  #closesOwnEntry({ about, part }: ActivityEvent): boolean {
    return (
      part?.role === 'follows' &&
      this.#recentReports().findLast(({ report }) => report.event.about === about)?.report.event.state ===
        'lost'
    );
  }

  /** Updates the entry of a failover, unless that of another window has replaced it. */
  #updateFailoverEntry(failover: TrackedFailover): void {
    const failovers = this.#failovers.get(failover.shard) ?? [];
    const updated = failovers.map((one) => (one.id === failover.id ? failover : one));
    this.#failovers.set(failover.shard, updated);
    const item = this.#items.findLast((i) => i.entry.id === failover.id);
    if (!item) return;
    const events = failover.steps.map((step) => step.event).concat(failover.result ?? []);
    Object.assign(item, { entry: failoverEntry(failover), events, revision: this.#revision });
    if (this.#isAlreadyShared(item, failover)) this.#remove(item);
  }

  /**
   * Another process may share a failover before this window has polled the nodes. Without an exact time, only the node's
   * latest failover counts, since it can be promoted again within seconds.
   */
  #isAlreadyShared(item: LogItem, { promoted, steps }: TrackedFailover): boolean {
    const promotion = steps.find(({ event: stepEvent }) => stepEvent.part?.role === 'promotion')?.event;
    if (!promoted || promotion?.part?.role !== 'promotion') return false;
    const { afterPause } = promotion.part;
    return this.#items
      .filter(
        (other) =>
          other !== item && other.entry.kind === 'failover' && other.entry.nodes.includes(promoted.node),
      )
      .slice(promotion.isExact ? 0 : -1)
      .some(
        ({ shared }) => shared && (shared.unique || afterPause) && isCoveredBy(toSharedEntry(item), shared),
      );
  }

  /** The newest events with the items they belong to, oldest first. */
  #recentReports(
    itemCount = MAX_SEARCHED_ENTRIES,
  ): { readonly item: LogItem; readonly report: ReportedEvent }[] {
    return this.#items.slice(-itemCount).flatMap((item) => item.group.map((one) => ({ item, report: one })));
  }

  /** Events that are steps of an operation, or of what happened to a machine, also stay there. */
  #removeReport(item: LogItem, report: ReportedEvent): void {
    if (isOperationGroup(item.group)) return;
    const rest = item.group.filter((t) => t !== report);
    if (rest.length > 0) this.#replaceGroup(item, rest);
    else this.#remove(item);
  }

  #addOutsideFailover(event: ActivityEvent): void {
    // Any number of entries can lie between the beginning of an operation and its end.
    const recent = this.#recentReports(
      event.kind === 'operation' ? MAX_ACTIVITY_ENTRIES : MAX_SEARCHED_ENTRIES,
    );
    const last = recent.findLast(({ report }) => report.event.about === event.about);
    const matchingItems = this.#items
      .slice(-MAX_SEARCHED_ENTRIES)
      .filter(({ group }) => belongsToGroup(group, event) && !this.#isTooLate(group, event));
    const groupItem = matchingItems.findLast((i) => isOperationGroup(i.group)) ?? matchingItems.at(-1);
    // The slots of a migration are not added to those of the one before it.
    const isNextMigration = event.movedSlots && groupItem && groupItem !== last?.item;
    const mergedReport = last && !isNextMigration && mergeIfRepeated(last.report, event, this.#history);
    if (mergedReport) {
      const group = last.item.group.map((one) => (one === last.report ? mergedReport : one));
      this.#replaceGroup(last.item, group);
      return;
    }
    const newReport = toReportedEvent(this.#newId(event.at), event);
    if (groupItem) this.#replaceGroup(groupItem, [...groupItem.group, newReport]);
    else
      this.#addItem([
        newReport,
        ...(event.stepActions?.includes('silence') ? this.#takeReportsCausedBy(newReport) : []),
      ]);
  }

  /** What nodes report after another failure or failover is no consequence of an earlier start. */
  #isTooLate([first]: EventGroup, { happening, at }: ActivityEvent): boolean {
    if (!first?.event.stepActions?.includes('start') || happening !== 'settling') return false;
    const isOutageOrFailover = (event: ActivityEvent): boolean =>
      event.at <= at && ['cause', 'begin', 'promotion'].includes(event.part?.role ?? '');
    return (
      at <= first.event.at ||
      (first.event.state !== IN_PROGRESS_STATE &&
        this.#history.since(first.lastReportedAt).some(isOutageOrFailover))
    );
  }

  #addItem(group: readonly [ReportedEvent, ...EventGroup]): void {
    this.#items.push(createItem(group[0].id, group, this.#revision));
  }

  /** Removes and returns events that are still current and turn out to be steps of another one. */
  #takeReportsCausedBy(cause: ReportedEvent): ReportedEvent[] {
    const current = new Map(this.#recentReports().map((found) => [found.report.event.about, found]));
    const explained = [...current.values()].filter(({ report }) => belongsToGroup([cause], report.event));
    for (const { item, report } of explained) this.#removeReport(item, report);
    return explained.map(({ report }) => report);
  }

  #replaceGroup(item: LogItem, group: EventGroup): void {
    Object.assign(item, createItem(item.entry.id, group, this.#revision));
  }

  #newId(at: number): string {
    return `${Math.round(at).toString(36)}.${(this.#idCounter++).toString(36)}${this.origin}`;
  }

  #trim(now: number): void {
    const [oldest] = this.#items;
    if (!oldest || (this.#items.length <= MAX_ACTIVITY_ENTRIES && now - oldest.entry.at <= MAX_ENTRY_AGE_MS))
      return;
    const retained = new Set(applyRetention(this.#items, now));
    for (const item of this.#items.filter((one) => !retained.has(one))) this.#remove(item);
  }

  #remove(item: LogItem): void {
    this.#items.splice(this.#items.indexOf(item), 1);
    this.#markRemoved(item.entry.id);
  }

  #markRemoved(id: string): void {
    this.#removed = [...this.#removed, { id, revision: this.#revision }].slice(-MAX_SEARCHED_ENTRIES * 2);
  }
}

/** Returns the items of a chronological list that are within the limits of age and number. */
export function applyRetention<T extends { readonly entry: ActivityEntry }>(
  items: readonly T[],
  now: number,
): T[] {
  const exempt = new Set([
    ...items.filter(({ entry }) => entry.drill).slice(-MAX_DRILLS),
    ...items.filter(({ entry }) => entry.loss).slice(-MAX_LOSSES),
  ]);
  const others = items.filter((item) => !exempt.has(item) && now - item.entry.at <= MAX_ENTRY_AGE_MS);
  const recent = new Set(others.slice(-(MAX_ACTIVITY_ENTRIES - exempt.size)));
  return items.filter((item) => exempt.has(item) || recent.has(item));
}

function createItem(id: string, group: EventGroup, revision: number): LogItem {
  return { entry: groupEntry(id, group), group, events: group.map((one) => one.event), revision };
}

function toSharedEntry({ entry, events, revision }: LogItem): SharedEntry {
  const observed = events.filter(({ kind }) => kind !== 'operation');
  return {
    entry,
    revision,
    observed: observed.map((one) => [observationKeyOf(one), Math.round(one.at), one.isExact === true]),
    unique: observed.length < events.length,
  };
}

/** Merges an event that repeats an earlier one or states it more precisely; undefined if it is new. */
function mergeIfRepeated(
  previous: ReportedEvent,
  event: ActivityEvent,
  history: EventHistory,
): ReportedEvent | undefined {
  const gapMs = event.at - previous.lastReportedAt;
  const isMorePrecise = event.replacesStates?.includes(previous.event.state);
  if (isMorePrecise && (previous.event.stepActions || gapMs <= MAX_REPLACEABLE_AGE_MS))
    return replaceWithPreciseEvent(previous, event);
  // Two sentinels may monitor different nodes, and a replica may follow one new master after another.
  const { kind, what } = previous.event;
  if (kind === event.kind && ['role', 'sentinel'].includes(kind) && !deepEqual(what, event.what))
    return undefined;
  return isSameReport(previous, event, history) && gapMs <= REPEAT_TOLERANCE_MS
    ? mergeRepeatedEvent(previous, event)
    : undefined;
}

function sortByTime(items: readonly LogItem[]): LogItem[] {
  return [...items].sort((a, b) => sortTimeOf(a.entry) - sortTimeOf(b.entry));
}

/**
 * The events since a given time (ms since 1970), in chronological order. Entries with steps are replaced by their
 * steps.
 */
export function eventsSince(entries: readonly ActivityEntry[], since: number): DrillEvent[] {
  return entries
    .flatMap(({ at, what, steps = [] }) =>
      steps.length === 0
        ? [{ afterMs: Math.round(at - since), what }]
        : steps.map((step) => ({ afterMs: Math.round(at + step.offsetMs - since), what: step.what })),
    )
    .filter(({ afterMs }) => afterMs >= 0)
    .sort((a, b) => a.afterMs - b.afterMs);
}
