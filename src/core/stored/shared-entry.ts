import type { ActivityEntry, ActivityIconKind } from '../model/activity-entry';
import { lossDetailScore } from '../model/losses/data-loss';
import { isMajority } from '../model/sizes';
import { isTextOfAnyEvent } from './event-texts';

/** An entry as it is stored for other windows, each of which adds what it knows. */
export interface SharedActivityEntry {
  readonly entry: ActivityEntry;
  /** Increases when the window that made the entry changes it. */
  readonly revision: number;
  /**
   * The facts that other windows could observe as well: a subject with its new state, and the time, in ms since 1970.
   */
  readonly observed: readonly (readonly [what: string, at: number, isExact?: boolean])[];
  /** Whether it also says what only its own process knows, such as the result of an operation. */
  readonly unique: boolean;
}

/** More than the detail score of a loss can add up to, so that no later record of the loss undoes a dismissal. */
export const DISMISSAL_REVISION_BONUS = 1000;

/** Any process may write the entry of a loss, so its revision says how much it knows. */
export const lossEntryRevision = ({ loss, lostData }: ActivityEntry): number =>
  (lostData ? lossDetailScore(lostData) : 0) + (loss === 'seen' ? DISMISSAL_REVISION_BONUS : 0);

/** Two windows may observe the same thing this far apart. */
const OBSERVATION_TOLERANCE_MS = 15_000;

/** The tolerance for exact times, which differ only by how well each window knows the servers' clock. */
const EXACT_OBSERVATION_TOLERANCE_MS = 2500;

/** The engine's last event about an operation can arrive after its reply to us. */
export const ENGINE_EVENT_GRACE_MS = 3000;

const PROMOTION_OBSERVATION_PATTERN = /^role .* master$/;

/**
 * Adds entries to a list so that it reports everything once. What several windows have observed stays as the list has
 * it, unless the new entry says more: that it was part of a failover or an operation.
 * @returns the remaining entries of the list, followed by the incoming ones that were added
 */
export function mergeSharedActivityEntries(
  current: readonly SharedActivityEntry[],
  incoming: readonly SharedActivityEntry[],
): SharedActivityEntry[] {
  const currentById = new Map(current.map((one) => [one.entry.id, one]));
  const added = incoming.filter((candidate) => {
    const existingEntry = currentById.get(candidate.entry.id);
    return existingEntry
      ? existingEntry.revision < candidate.revision
      : !current.some((other) => isEntryCoveredBy(candidate, other));
  });
  const addedIds = new Set(added.map((one) => one.entry.id));
  const remaining = current.filter(
    (one) => !addedIds.has(one.entry.id) && !added.some((other) => isEntryCoveredBy(one, other)),
  );
  return [...remaining, ...added];
}

/** Whether an entry consists mostly of what another one tells too. No two windows observe exactly the same. */
export function isEntryCoveredBy(candidate: SharedActivityEntry, other: SharedActivityEntry): boolean {
  const { entry, observed, unique } = candidate;
  if (unique) return false;
  if (other.unique && (isFailoverRunBy(candidate, other) || isChangeMadeBy(candidate, other))) return true;
  const sharedObservations = observed.filter(([subject, at, isExact]) =>
    other.observed.some(
      ([otherSubject, otherAt, isOtherExact]) =>
        otherSubject === subject &&
        Math.abs(at - otherAt) <=
          (isExact && isOtherExact ? EXACT_OBSERVATION_TOLERANCE_MS : OBSERVATION_TOLERANCE_MS),
    ),
  );
  // The process that ran a failover may have observed little of it, and so has a window that was not viewing it.
  const isOtherMoreDetailed = other.unique || (!entry.takeover && other.observed.length > observed.length);
  const isSameFailover = entry.kind === 'failover' && other.entry.kind === 'failover' && isOtherMoreDetailed;
  if (isSameFailover && sharedObservations.some(([what]) => PROMOTION_OBSERVATION_PATTERN.test(what)))
    return true;
  return isMajority(sharedObservations.length, observed.length);
}

/** Whether a window has watched a failover that another process ran to its end, whatever that process saw of it. */
function isFailoverRunBy(
  { entry, observed }: SharedActivityEntry,
  { entry: run }: SharedActivityEntry,
): boolean {
  if (entry.kind !== 'failover' || run.kind !== 'failover') return false;
  if (entry.resultAt === undefined || run.resultAt === undefined || entry.resultAt < run.at) return false;
  if (isTextOfAnyEvent(run.what, ['failoverPending', 'failoverAborted'])) return false;
  // A failover's nodes begin with the old master, if it is known, and its successor.
  const [oldMaster, successor = oldMaster] = run.nodes;
  const promotion = observed.find(([what]) => PROMOTION_OBSERVATION_PATTERN.test(what));
  if (!promotion) return entry.nodes[0] === oldMaster && entry.resultAt <= run.resultAt;
  const [what, , isExact] = promotion;
  const toleranceMs = isExact ? EXACT_OBSERVATION_TOLERANCE_MS : OBSERVATION_TOLERANCE_MS;
  return what === `role ${successor} master` && entry.resultAt <= run.resultAt + toleranceMs;
}

/** The states in which an operation leaves the containers of its nodes. */
const CONTAINER_STATES_BY_TOPIC: ReadonlyMap<ActivityIconKind, readonly string[]> = new Map([
  ['stop', ['signalled', 'died', 'stopped']],
  ['start', ['started', 'unpaused']],
  ['pause', ['paused']],
]);

/** Whether an entry has only the engine's events about an operation whose process exited before they arrived. */
function isContainerChangeMadeBy(
  { entry, observed }: SharedActivityEntry,
  { entry: { topic, nodes, severity, at: beganAt, resultAt } }: SharedActivityEntry,
): boolean {
  if (entry.kind !== 'engine' || !topic || resultAt === undefined || severity === 'error') return false;
  const states = CONTAINER_STATES_BY_TOPIC.get(topic) ?? [];
  return (
    observed.length > 0 &&
    observed.every(
      ([what, at]) =>
        at >= beganAt &&
        at <= resultAt + ENGINE_EVENT_GRACE_MS &&
        nodes.some((id) => states.some((state) => what === `container ${id} ${state}`)),
    )
  );
}

const SLOT_MOVE_OBSERVATION_PATTERN = /^slots .* moved$/;

/**
 * Whether an entry has only slots that another process moved in an operation. That process may have noticed them at a
 * very different time, since a migration can take minutes.
 */
function isSlotMoveMadeBy({ entry, observed }: SharedActivityEntry, operation: SharedActivityEntry): boolean {
  const { kind, topic, at: beganAt, resultAt } = operation.entry;
  if (entry.kind !== 'cluster' || kind !== 'operation' || resultAt === undefined) return false;
  const knownMoves = operation.observed
    .map(([what]) => what)
    .filter((what) => SLOT_MOVE_OBSERVATION_PATTERN.test(what));
  if (topic !== 'slots' && knownMoves.length === 0) return false;
  return (
    observed.length > 0 &&
    observed.every(
      ([what, at]) =>
        SLOT_MOVE_OBSERVATION_PATTERN.test(what) &&
        at >= beganAt &&
        at <= resultAt + (knownMoves.includes(what) ? OBSERVATION_TOLERANCE_MS : 0),
    )
  );
}

/** Whether an entry has only what an operation of another process did to containers or slots. */
export const isChangeMadeBy = (candidate: SharedActivityEntry, operation: SharedActivityEntry): boolean =>
  isContainerChangeMadeBy(candidate, operation) || isSlotMoveMadeBy(candidate, operation);
