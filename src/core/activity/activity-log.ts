import { type ActivityEntry, type ActivityLogChange, activitySortTimeOf } from '../model/activity-entry';
import type { DrillEvent } from '../model/observed/drill-report';
import { deepEqual } from '../model/util/deep-equal';
import {
  DISMISSAL_REVISION_BONUS,
  isChangeMadeBy,
  isEntryCoveredBy,
  mergeSharedActivityEntries,
  type SharedActivityEntry,
} from '../stored/shared-entry';
import {
  type ActivityEvent,
  isOutageEvent,
  mergeRepeatedEvent,
  type ReportedEvent,
  replaceWithPreciseEvent,
  subjectAndStateKeyOf,
  toReportedEvent,
} from './activity-event';
import { withEffectTimes } from './effect-times';
import { EventHistory } from './event-history';
import {
  belongsToEventGroup,
  type EventGroup,
  eventGroupToActivityEntry,
  IN_PROGRESS_STATE,
  isOperationGroup,
} from './grouped-events';
import type { IncidentPattern } from './incidents';
import {
  belongsToFailover,
  canMergeWithReport,
  failoverAcceptsEvents,
  failoverToActivityEntry,
  isAwaitedByOperation,
  isFailoverRequest,
  isNextOutage,
  type TrackedFailover,
  withFailoverStep,
} from './tracked-failover';

/** Maximum number of entries, and how long they are kept. */
export const MAX_ACTIVITY_ENTRIES = 2000;

export const MAX_ACTIVITY_ENTRY_AGE_MS = 24 * 3_600_000;

/** This many drills are kept regardless of their age, so that later ones can be compared with them. */
export const MAX_RETAINED_DRILLS = 20;

/** This many losses are kept regardless of their age: they are named until they are dismissed, and then never again. */
export const MAX_RETAINED_LOSSES = 50;

/** Repeated reports within this time are merged. */
const REPEAT_TOLERANCE_MS = 15_000;

/** The time within which a more precise event replaces an earlier one. A server may take that long to stop. */
const MAX_REPLACEABLE_AGE_MS = 60_000;

/** How many recent entries are searched for related events. */
const MAX_SEARCHED_ENTRIES = 100;

interface ActivityLogItem {
  entry: ActivityEntry;
  /** The events behind the entry. Empty for restored entries and for failovers, which keep their own. */
  group: EventGroup;
  /** All events that the entry is made of, also those of a failover. */
  events: readonly ActivityEvent[];
  /** Set for entries that another window, or an earlier session, made. */
  sharedEntry?: SharedActivityEntry;
  revision: number;
}

/** The history of one topology. Holds data only: times are passed in. */
export class ActivityLog {
  readonly #items: ActivityLogItem[] = [];
  /** The last two failovers of each shard, as steps of one may arrive after the next has begun. */
  readonly #failovers = new Map<number, readonly TrackedFailover[]>();
  readonly #history = new EventHistory();
  readonly #lastContainerEvents = new Map<string, ActivityEvent>();
  #removedEntries: { readonly id: string; readonly revision: number }[] = [];
  #revision = 0;
  #revisionWithEffectTimes = 0;
  #idCounter = 0;

  /** @param idSuffix distinguishes the ids of entries made here from those of other windows */
  constructor(private readonly idSuffix = '') {}

  /** Increases with every change. */
  get revision(): number {
    return this.#revision;
  }

  /** The newest entries, oldest first. */
  latestEntries(limit: number): readonly ActivityEntry[] {
    this.#updateEffectTimes();
    return sortByTime(this.#items)
      .slice(-limit)
      .map((i) => i.entry);
  }

  /** What changed after a given revision. */
  changesSince(revision: number): ActivityLogChange {
    this.#updateEffectTimes();
    return {
      changedEntries: sortByTime(this.#items.filter((i) => i.revision > revision)).map((i) => i.entry),
      removedIds: this.#removedEntries.filter((r) => r.revision > revision).map((r) => r.id),
    };
  }

  /** All entries, for other windows and later sessions. Operations are included once they have ended. */
  sharedEntries(): SharedActivityEntry[] {
    return this.#items
      .filter(({ group }) => group[0]?.event.state !== IN_PROGRESS_STATE)
      .map((item) => item.sharedEntry ?? toSharedEntry(item));
  }

  /** Adds entries of other windows and earlier sessions, except what is known here. @returns whether there were any */
  merge(entries: readonly SharedActivityEntry[]): boolean {
    const items = new Map(this.#items.map((item) => [item.sharedEntry ?? toSharedEntry(item), item]));
    const merged = new Set(mergeSharedActivityEntries([...items.keys()], entries));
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
      const item = { entry, group: [], events: [], sharedEntry: shared, revision: this.#revision };
      this.#items.splice(laterIndex < 0 ? this.#items.length : laterIndex, 0, item);
    }
    this.#trim(Math.max(...this.#items.map((item) => item.entry.at)));
    return true;
  }

  /** The engine's last event about a container, whichever entry it is in. */
  lastContainerEvent(subject: string): Pick<ActivityEvent, 'state' | 'at' | 'groupingAction'> | undefined {
    return this.#lastContainerEvents.get(subject);
  }

  add(event: ActivityEvent): void {
    this.#revision++;
    if (event.kind === 'engine') this.#lastContainerEvents.set(event.subject, event);
    if (!this.#tryAddToFailover(event)) this.#addOutsideFailover(event);
    if (event.kind === 'engine' || event.movedSlots) this.#removeIfMadeByOtherProcess(event);
    this.#history.add(event);
    this.#trim(event.at);
  }

  /** Notes that the user has seen these losses, also for other windows. */
  dismissLosses(ids: readonly string[]): void {
    for (const item of this.#items) {
      if (item.entry.loss !== 'new' || !ids.includes(item.entry.id)) continue;
      item.entry = { ...item.entry, loss: 'seen' };
      item.revision = ++this.#revision;
      item.sharedEntry &&= {
        ...item.sharedEntry,
        entry: item.entry,
        revision: item.sharedEntry.revision + DISMISSAL_REVISION_BONUS,
      };
    }
  }

  /** Whether the last failover away from a master began although nobody suspected it. */
  wasFailoverRequested(master: string): boolean {
    const beginEvent = this.#history
      .eventsSince(0)
      .findLast(({ failoverRole }) => failoverRole?.role === 'begin' && failoverRole.oldMaster === master);
    return (
      beginEvent?.failoverRole !== undefined &&
      !this.#history.eventsLeadingTo(beginEvent.failoverRole.shard, master, beginEvent.at).some(isOutageEvent)
    );
  }

  /**
   * Ends the incidents that entries have left open, also those of other windows. Call it only while the topology is
   * healthy.
   */
  closeOpenIncidents(incidents: readonly IncidentPattern[]): void {
    const observations = this.#items
      .slice(-MAX_SEARCHED_ENTRIES)
      .flatMap((item) => (item.sharedEntry ?? toSharedEntry(item)).observed);
    const lastTimeOf = (keys: readonly string[]): number =>
      Math.max(0, ...observations.flatMap(([what, at]) => (keys.includes(what) ? at : [])));
    for (const { openedBy, closedBy, closingEvent: defaultClosingEvent, endTimeGivenBy } of incidents) {
      const openedAt = lastTimeOf(openedBy);
      if (openedAt <= lastTimeOf(closedBy)) continue;
      // Its end may have been seen, and have gone with an entry that another window's has replaced.
      const laterEvents = this.#history.eventsSince(openedAt);
      const closingEvent = laterEvents.find((one) => closedBy.includes(subjectAndStateKeyOf(one)));
      const event = closingEvent ?? {
        ...defaultClosingEvent,
        at: (
          laterEvents.find((one) => endTimeGivenBy?.includes(subjectAndStateKeyOf(one))) ??
          defaultClosingEvent
        ).at,
      };
      this.#revision++;
      this.#addItem([toReportedEvent(this.#newId(event.at), event)]);
      if (!closingEvent) this.#history.add(event);
      observations.push([subjectAndStateKeyOf(event), event.at]);
    }
    for (const failover of [...this.#failovers.values()].flat()) {
      const isOurOperation = failover.steps.some(({ event: stepEvent }) => stepEvent.kind === 'operation');
      if (failover.promotion || failover.isAborted || isOurOperation) continue;
      this.#revision++;
      this.#updateFailoverEntry({ ...failover, isAborted: true });
    }
  }

  /** The place of an operation depends on the entries around it, which arrive in any order and from any process. */
  #updateEffectTimes(): void {
    if (this.#revisionWithEffectTimes === this.#revision) return;
    this.#revisionWithEffectTimes = this.#revision;
    const entries = withEffectTimes(this.#items.map(({ entry }) => entry));
    for (const [i, item] of this.#items.entries())
      if (entries[i] !== item.entry) Object.assign(item, { entry: entries[i], revision: this.#revision });
  }

  #tryAddToFailover(event: ActivityEvent): boolean {
    const { failoverRole, at } = event;
    if (!failoverRole) return false;
    const failovers = this.#failovers.get(failoverRole.shard) ?? [];
    const awaitingFailovers = failovers.filter((failover) => isAwaitedByOperation(failover, event));
    // A report on programs may arrive after the next failover. It is about the first one since their observation began.
    const awaitingFailover = awaitingFailovers.at(failoverRole.role === 'impact' ? 0 : -1);
    if (awaitingFailover) {
      this.#updateFailoverEntry(withFailoverStep(awaitingFailover, event, this.#history));
      return true;
    }
    const last = failovers.at(-1);
    if (last && isNextOutage(last, event)) {
      this.#updateFailoverEntry({ ...last, isAborted: last.isAborted || !last.promotion, nextOutageAt: at });
      return false;
    }
    const openFailover = (
      last?.steps.some(({ event: stepEvent }) => stepEvent.at <= at) ? [last] : failovers
    ).find(
      (failover) => failoverAcceptsEvents(failover, at) && belongsToFailover(failover, event, this.#history),
    );
    if (openFailover && !this.#endsLostLinkEntry(event)) {
      this.#updateFailoverEntry(withFailoverStep(openFailover, event, this.#history));
      return true;
    }
    if (failoverRole.role !== 'begin' && failoverRole.role !== 'promotion') return false;
    if (failoverRole.role === 'promotion' && failoverRole.isAfterPollGap && !event.isTimeExact) return false;
    const isInLastFailover = (candidate: ActivityEvent): boolean =>
      last?.promotion !== undefined &&
      last.steps.some(
        ({ event: stepEvent, lastReportedAt }) =>
          stepEvent.subject === candidate.subject && candidate.at <= lastReportedAt,
      );
    const leadingEvents = isFailoverRequest(event)
      ? []
      : this.#history.eventsLeadingTo(failoverRole.shard, failoverRole.oldMaster, at);
    const steps = [...leadingEvents.filter((one) => !isInLastFailover(one)), event];
    for (const { item, report } of this.#recentReports())
      if (steps.some(({ subject, at }) => subject === report.event.subject && at === report.event.at))
        this.#removeReport(item, report);
    const failover = steps.reduce<TrackedFailover>(
      (result, step) => withFailoverStep(result, step, this.#history),
      {
        id: this.#newId(at),
        shard: failoverRole.shard,
        steps: [],
      },
    );
    this.#failovers.set(failoverRole.shard, [...failovers.slice(-1), failover]);
    this.#items.push({
      entry: failoverToActivityEntry(failover),
      group: [],
      events: [],
      revision: this.#revision,
    });
    this.#updateFailoverEntry(failover);
    return true;
  }

  /** A lost link with an entry of its own also ends in one, since failovers hide their minor steps. */
  #endsLostLinkEntry({ subject, failoverRole }: ActivityEvent): boolean {
    return (
      failoverRole?.role === 'follows' &&
      this.#recentReports().findLast(({ report }) => report.event.subject === subject)?.report.event.state ===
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
    const events = failover.steps.map((step) => step.event).concat(failover.resultEvent ?? []);
    Object.assign(item, { entry: failoverToActivityEntry(failover), events, revision: this.#revision });
    if (this.#isAlreadyShared(item, failover)) this.#remove(item);
  }

  /**
   * Another process may share a failover before this window has polled the nodes. Without an exact time, only the node's
   * latest failover counts, since it can be promoted again within seconds.
   */
  #isAlreadyShared(item: ActivityLogItem, { promotion: promoted, steps }: TrackedFailover): boolean {
    const promotion = steps.find(
      ({ event: stepEvent }) => stepEvent.failoverRole?.role === 'promotion',
    )?.event;
    if (!promoted || promotion?.failoverRole?.role !== 'promotion') return false;
    const { isAfterPollGap } = promotion.failoverRole;
    return this.#items
      .filter(
        (other) =>
          other !== item && other.entry.kind === 'failover' && other.entry.nodes.includes(promoted.node),
      )
      .slice(promotion.isTimeExact ? 0 : -1)
      .some(
        ({ sharedEntry }) =>
          sharedEntry &&
          (sharedEntry.unique || isAfterPollGap) &&
          isEntryCoveredBy(toSharedEntry(item), sharedEntry),
      );
  }

  /** Another process may share its operation before that operation's effect has been observed here. */
  #removeIfMadeByOtherProcess(event: ActivityEvent): void {
    const recentItems = this.#items.slice(-MAX_SEARCHED_ENTRIES);
    const item = recentItems.findLast(({ events }) =>
      events.some(({ subject }) => subject === event.subject),
    );
    if (!item) return;
    const ownEntry = toSharedEntry(item);
    if (recentItems.some(({ sharedEntry }) => sharedEntry?.unique && isChangeMadeBy(ownEntry, sharedEntry)))
      this.#remove(item);
  }

  /** The newest events with the items they belong to, oldest first. */
  #recentReports(
    itemCount = MAX_SEARCHED_ENTRIES,
  ): { readonly item: ActivityLogItem; readonly report: ReportedEvent }[] {
    return this.#items.slice(-itemCount).flatMap((item) => item.group.map((one) => ({ item, report: one })));
  }

  /** Events that are steps of an operation, or of what happened to a machine, also stay there. */
  #removeReport(item: ActivityLogItem, report: ReportedEvent): void {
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
    const last = recent.findLast(({ report }) => report.event.subject === event.subject);
    const matchingItems = this.#items
      .slice(-MAX_SEARCHED_ENTRIES)
      .filter(
        ({ group }) => belongsToEventGroup(group, event) && !this.#isUnrelatedToEarlierStart(group, event),
      );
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
        ...(event.actionsShownAsSteps?.includes('silence') ? this.#takeReportsCausedBy(newReport) : []),
      ]);
  }

  /** What nodes report after another failure or failover is no consequence of an earlier start. */
  #isUnrelatedToEarlierStart([first]: EventGroup, { groupingAction, at }: ActivityEvent): boolean {
    if (!first?.event.actionsShownAsSteps?.includes('start') || groupingAction !== 'settling') return false;
    const isOutageOrFailover = (event: ActivityEvent): boolean =>
      event.at <= at && ['cause', 'begin', 'promotion'].includes(event.failoverRole?.role ?? '');
    return (
      at <= first.event.at ||
      (first.event.state !== IN_PROGRESS_STATE &&
        this.#history.eventsSince(first.lastReportedAt).some(isOutageOrFailover))
    );
  }

  #addItem(group: readonly [ReportedEvent, ...EventGroup]): void {
    this.#items.push(createItem(group[0].id, group, this.#revision));
  }

  /** Removes and returns events that are still current and turn out to be steps of another one. */
  #takeReportsCausedBy(cause: ReportedEvent): ReportedEvent[] {
    const latestReportsBySubject = new Map(
      this.#recentReports().map((recentReport) => [recentReport.report.event.subject, recentReport]),
    );
    const causedReports = [...latestReportsBySubject.values()].filter(({ report }) =>
      belongsToEventGroup([cause], report.event),
    );
    for (const { item, report } of causedReports) this.#removeReport(item, report);
    return causedReports.map(({ report }) => report);
  }

  #replaceGroup(item: ActivityLogItem, group: EventGroup): void {
    Object.assign(item, createItem(item.entry.id, group, this.#revision));
  }

  #newId(at: number): string {
    return `${Math.round(at).toString(36)}.${(this.#idCounter++).toString(36)}${this.idSuffix}`;
  }

  #trim(now: number): void {
    const [oldest] = this.#items;
    if (
      !oldest ||
      (this.#items.length <= MAX_ACTIVITY_ENTRIES && now - oldest.entry.at <= MAX_ACTIVITY_ENTRY_AGE_MS)
    )
      return;
    const retained = new Set(applyActivityRetention(this.#items, now));
    for (const item of this.#items.filter((one) => !retained.has(one))) this.#remove(item);
  }

  #remove(item: ActivityLogItem): void {
    this.#items.splice(this.#items.indexOf(item), 1);
    this.#markRemoved(item.entry.id);
  }

  #markRemoved(id: string): void {
    this.#removedEntries = [...this.#removedEntries, { id, revision: this.#revision }].slice(
      -MAX_SEARCHED_ENTRIES * 2,
    );
  }
}

/** Returns the items of a chronological list that are within the limits of age and number. */
export function applyActivityRetention<T extends { readonly entry: ActivityEntry }>(
  items: readonly T[],
  now: number,
): T[] {
  const itemsExemptFromAge = new Set([
    ...items.filter(({ entry }) => entry.drill).slice(-MAX_RETAINED_DRILLS),
    ...items.filter(({ entry }) => entry.loss).slice(-MAX_RETAINED_LOSSES),
  ]);
  const others = items.filter(
    (item) => !itemsExemptFromAge.has(item) && now - item.entry.at <= MAX_ACTIVITY_ENTRY_AGE_MS,
  );
  const recent = new Set(others.slice(-(MAX_ACTIVITY_ENTRIES - itemsExemptFromAge.size)));
  return items.filter((item) => itemsExemptFromAge.has(item) || recent.has(item));
}

function createItem(id: string, group: EventGroup, revision: number): ActivityLogItem {
  return {
    entry: eventGroupToActivityEntry(id, group),
    group,
    events: group.map((one) => one.event),
    revision,
  };
}

function toSharedEntry({ entry, events, revision }: ActivityLogItem): SharedActivityEntry {
  const observedEvents = events.filter(({ kind }) => kind !== 'operation');
  return {
    entry,
    revision,
    observed: observedEvents.map((one) => [
      subjectAndStateKeyOf(one),
      Math.round(one.at),
      one.isTimeExact === true,
    ]),
    unique: observedEvents.length < events.length,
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
  if (isMorePrecise && (previous.event.actionsShownAsSteps || gapMs <= MAX_REPLACEABLE_AGE_MS))
    return replaceWithPreciseEvent(previous, event);
  // Two sentinels may monitor different nodes, and a replica may follow one new master after another.
  const { kind, what } = previous.event;
  if (kind === event.kind && ['role', 'sentinel'].includes(kind) && !deepEqual(what, event.what))
    return undefined;
  return canMergeWithReport(previous, event, history) && gapMs <= REPEAT_TOLERANCE_MS
    ? mergeRepeatedEvent(previous, event)
    : undefined;
}

function sortByTime(items: readonly ActivityLogItem[]): ActivityLogItem[] {
  return [...items].sort((a, b) => activitySortTimeOf(a.entry) - activitySortTimeOf(b.entry));
}

/**
 * The events since a given time (ms since 1970), in chronological order. Entries with steps are replaced by their
 * steps.
 */
export function drillEventsSince(entries: readonly ActivityEntry[], since: number): DrillEvent[] {
  return entries
    .flatMap(({ at, what, steps = [] }) =>
      steps.length === 0
        ? [{ afterMs: Math.round(at - since), what }]
        : steps.map((step) => ({ afterMs: Math.round(at + step.offsetMs - since), what: step.what })),
    )
    .filter(({ afterMs }) => afterMs >= 0)
    .sort((a, b) => a.afterMs - b.afterMs);
}
