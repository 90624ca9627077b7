import {
  type ActivityEntry,
  type ActivityLogChange,
  activitySortTimeOf,
} from '../../src/core/model/activity-entry';
import type { Text } from '../../src/core/model/text';
import { memoizeByObject } from '../../src/core/model/util/collections';
import { activityEventText, isTextOfAnyEvent, withoutReporters } from '../../src/core/stored/event-texts';

/** The most entries kept, in case the extension ever sends more than it keeps itself. */
const MAX_ENTRIES = 2000;

/** Activity entries, newest first. */
export type ActivityEntries = readonly ActivityEntry[];

export function sortActivityNewestFirst(entries: ActivityEntries): ActivityEntries {
  return [...entries].sort((a, b) => activitySortTimeOf(b) - activitySortTimeOf(a)).slice(0, MAX_ENTRIES);
}

export function applyActivityChange(
  entries: ActivityEntries,
  { changedEntries: changed, removedIds: removed }: ActivityLogChange,
): ActivityEntries {
  const staleIds = new Set([...changed.map((e) => e.id), ...removed]);
  return sortActivityNewestFirst([...changed, ...entries.filter((e) => !staleIds.has(e.id))]);
}

/** A failover is news for as long as the chart shows it, ms. */
const MAX_RECENT_FAILOVER_AGE_MS = 300_000;

/** The latest failover, if it is recent and replaced a master that had failed. */
export function findRecentFailover(entries: ActivityEntries, now: number): ActivityEntry | undefined {
  const latest = entries.find(({ kind }) => kind === 'failover');
  return latest?.takeover && now - latest.at <= MAX_RECENT_FAILOVER_AGE_MS ? latest : undefined;
}

/** Whether a change reports that an operation, started anywhere, has gone well and is the latest. */
export const reportsSuccessfulOperation = (
  entries: ActivityEntries,
  { changedEntries: changed }: ActivityLogChange,
): boolean => {
  const latest = applyActivityChange(entries, { changedEntries: changed, removedIds: [] }).find(
    ({ kind }) => kind === 'operation',
  );
  if (!latest || !changed.includes(latest) || latest.severity === 'error' || latest.severity === 'warning')
    return false;
  // Steps are also added to entries long after they have ended.
  return entries.find(({ id }) => id === latest.id)?.what.key !== latest.what.key;
};

function withoutReason(what: Text): Text {
  const event = withoutReporters(what);
  return isTextOfAnyEvent(event, ['aborts'])
    ? activityEventText('failoverAborted', event.args[0] ?? '')
    : what;
}

/** The entries without the reasons that a learner is meant to find. */
export const activityWithoutCauses = memoizeByObject(
  (entries: ActivityEntries): ActivityEntries =>
    entries.map(({ details: _, ...entry }) => ({
      ...entry,
      what: withoutReason(entry.what),
      steps: entry.steps?.map(({ details: _, ...step }) => ({ ...step, what: withoutReason(step.what) })),
    })),
);
