import { type ActivityChange, type ActivityEntry, sortTimeOf } from '../../src/core/model/activity-entry';
import type { Text } from '../../src/core/model/text';
import { memoizeByObject } from '../../src/core/model/util/collections';
import { isEventText, storedEventText } from '../../src/core/stored/event-texts';

/** The most entries kept, in case the extension ever sends more than it keeps itself. */
const MAX_ENTRIES = 2000;

/** Activity entries, newest first. */
export type ActivityEntries = readonly ActivityEntry[];

export function sortEntries(entries: ActivityEntries): ActivityEntries {
  return [...entries].sort((a, b) => sortTimeOf(b) - sortTimeOf(a)).slice(0, MAX_ENTRIES);
}

export function applyActivityChange(
  events: ActivityEntries,
  { changed, removed }: ActivityChange,
): ActivityEntries {
  const stale = new Set([...changed.map((e) => e.id), ...removed]);
  return sortEntries([...changed, ...events.filter((e) => !stale.has(e.id))]);
}

/** A failover is news for as long as the chart shows it, ms. */
const MAX_TAKEOVER_AGE_MS = 300_000;

/** The latest failover, if it is recent and replaced a master that had failed. */
export function recentTakeover(events: ActivityEntries, now: number): ActivityEntry | undefined {
  const latest = events.find(({ kind }) => kind === 'failover');
  return latest?.takeover && now - latest.at <= MAX_TAKEOVER_AGE_MS ? latest : undefined;
}

/** Whether a change reports that an operation, started anywhere, has gone well and is the latest. */
export const reportsSuccess = (events: ActivityEntries, { changed }: ActivityChange): boolean => {
  const latest = applyActivityChange(events, { changed, removed: [] }).find(
    ({ kind }) => kind === 'operation',
  );
  if (!latest || !changed.includes(latest) || latest.severity === 'error' || latest.severity === 'warning')
    return false;
  // Steps are also added to entries long after they have ended.
  return events.find(({ id }) => id === latest.id)?.what.key !== latest.what.key;
};

const withoutReason = (what: Text): Text =>
  isEventText(what, ['aborts']) ? storedEventText('failoverAborted', what.args[0] ?? '') : what;

/** The entries without the reasons that a learner is meant to find. */
export const withoutCauses = memoizeByObject(
  (events: ActivityEntries): ActivityEntries =>
    events.map(({ details: _, ...entry }) => ({
      ...entry,
      what: withoutReason(entry.what),
      steps: entry.steps?.map(({ details: _, ...step }) => ({ ...step, what: withoutReason(step.what) })),
    })),
);
