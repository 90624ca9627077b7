import { formatCount, formatDuration } from '../format';
import { joinFirstThreeNames } from '../node-names';
import { SLOT_COUNT, type SlotRange } from '../slot-ranges';
import type { NodeSnapshot } from '../snapshot';
import { joinTexts, type Text, text } from '../text';
import { isString, listOf, objectWith } from '../util/guards';

/** Slots to be moved from one master to another. */
export interface SlotMove {
  /** Snapshot id of the master that serves them now. */
  readonly from: string;
  /** Snapshot id of the master that will serve them. */
  readonly to: string;
  /** Sorted, without duplicates, adjacent ranges merged. */
  readonly slots: readonly SlotRange[];
}

const isSlot = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) < SLOT_COUNT;

const isRange = (value: unknown): value is SlotRange =>
  Array.isArray(value) && value.length === 2 && isSlot(value[0]) && isSlot(value[1]) && value[0] <= value[1];

const isMove = objectWith<SlotMove>({ from: isString, to: isString, slots: listOf(isRange) });

/** Whether an untrusted value has the form of moves. */
export function isSlotMoveList(value: unknown): value is SlotMove[] {
  return Array.isArray(value) && value.length <= SLOT_COUNT && value.every(isMove);
}

/** `atomic`: the servers migrate whole slots themselves (Valkey 9, Redis 8.4). `keyByKey`: we move the keys. */
export type MigrationMethod = 'atomic' | 'keyByKey';

/** The estimated effort of moving some slots. */
export interface MigrationEstimate {
  /** Keys in the slots, as counted by their owners. */
  readonly keys: number;
  /** Memory they use, in bytes, estimated from their share of the owner's keys. */
  readonly bytes: number;
  readonly method: MigrationMethod;
  /** Why this method was chosen. */
  readonly why: Text;
}

/**
 * `paused`: keys in flight have arrived and nothing moves. `cancelling`: keys in flight still arrive, and open slots
 * are closed.
 */
export type MigrationState = 'running' | 'paused' | 'cancelling';

/** Progress of a migration, reported about four times a second. */
export interface MigrationProgress {
  readonly state: MigrationState;
  readonly method: MigrationMethod;
  readonly slotsDone: number;
  readonly slotsTotal: number;
  readonly keysDone: number;
  readonly keysTotal: number;
  /** Average of the last few seconds; 0 while paused. */
  readonly keysPerSecond: number;
  /** ms; undefined if it cannot be estimated yet. */
  readonly remainingMs: number | undefined;
  /** The moves in progress right now. */
  readonly currentMoves: readonly SlotMove[];
  /** Notes for the user: a fallback to another method and its reason, big keys, waiting for a replica. */
  readonly remarks: readonly Text[];
}

/** How the last migration of a topology ended, as it was reported to the user. */
export interface LastMigrationOutcome {
  /** ms since 1970. */
  readonly at: number;
  readonly outcome: MigrationResult['outcome'] | 'failed';
  readonly summary: Text;
  readonly remarks: readonly Text[];
}

export interface MigrationResult {
  readonly outcome: 'done' | 'cancelled';
  readonly slotsMoved: number;
  readonly keysMoved: number;
  /** The slots that have a new owner. Not reported for finishing or undoing a migration. */
  readonly moves?: readonly SlotMove[];
  /** Those of the remarks that report evicted keys or a full master. */
  readonly lossRemarks?: readonly Text[];
  /** Slots that are still open, which they can be if finishing or undoing a migration was canceled. */
  readonly slotsOpen?: number;
  readonly tookMs: number;
  readonly method: MigrationMethod;
  /** The longest time a single command kept a source busy, ms; undefined for atomic migrations. */
  readonly longestCallMs: number | undefined;
  readonly remarks: readonly Text[];
}

/** Sums up a running migration in one line. */
export function describeMigrationProgress(progress: MigrationProgress): Text {
  const { slotsDone, slotsTotal } = progress;
  const slotsText = text('{0} of {1} slots', formatCount(slotsDone), formatCount(slotsTotal));
  return joinTexts([slotsText, ...describeSpeed(progress)], ', ');
}

function describeSpeed({ state, keysPerSecond, remainingMs }: MigrationProgress): Text[] {
  if (state === 'paused') return [text('paused')];
  if (state === 'cancelling') return [text('closing open slots')];
  const speed = text('{0} keys/s', formatCount(Math.round(keysPerSecond)));
  return remainingMs === undefined ? [speed] : [speed, text('{0} left', formatDuration(remainingMs))];
}

/** Sums up a finished migration. @param nodes those of its cluster, to say where the slots went */
export function describeMigrationResult(
  result: Omit<MigrationResult, 'method'>,
  nodes: readonly NodeSnapshot[] = [],
): Text {
  const { outcome, moves = [], slotsMoved, keysMoved, slotsOpen = 0, tookMs, longestCallMs } = result;
  const slots = formatCount(slotsMoved);
  const keys = formatCount(keysMoved);
  const duration = formatDuration(tookMs);
  if (slotsOpen > 0)
    return text(
      'Canceled after moving {0} slots with {1} keys; {2} slots are still open.',
      slots,
      keys,
      slotsOpen,
    );
  if (outcome === 'cancelled')
    return text('Canceled after moving {0} slots with {1} keys; no slot is left open.', slots, keys);
  const movedText =
    slotsMoved === 1
      ? text('Moved 1 slot with {0} keys in {1}.', keys, duration)
      : text('Moved {0} slots with {1} keys in {2}.', slots, keys, duration);
  const owners = nodes.filter(({ id }) => moves.some(({ to }) => to === id));
  const ownerTexts = owners.length > 0 ? [text('Now served by {0}.', joinFirstThreeNames(owners))] : [];
  // Without keys, no command could block a master.
  const blockingTexts =
    longestCallMs === undefined || keysMoved === 0
      ? []
      : [text('No command blocked a master for longer than {0}.', formatDuration(longestCallMs))];
  return joinTexts([movedText, ...ownerTexts, ...blockingTexts], ' ');
}
