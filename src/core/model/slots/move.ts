import { SLOT_COUNT, type SlotRange } from '../slot-ranges';
import { isString, listOf, objectWith } from '../util/guards';

/** Slots to be moved from one master to another. */
export interface Move {
  /** Snapshot id of the master that serves them now. */
  readonly from: string;
  /** Snapshot id of the master that will serve them. */
  readonly to: string;
  /** Sorted, without duplicates, adjacent ranges merged. */
  readonly slots: readonly SlotRange[];
}

const isSlot = (v: unknown): v is number => Number.isInteger(v) && Number(v) >= 0 && Number(v) < SLOT_COUNT;

const isRange = (v: unknown): v is SlotRange =>
  Array.isArray(v) && v.length === 2 && isSlot(v[0]) && isSlot(v[1]) && v[0] <= v[1];

const isMove = objectWith<Move>({ from: isString, to: isString, slots: listOf(isRange) });

/** Whether an untrusted value has the form of moves. */
export function areMoves(v: unknown): v is Move[] {
  return Array.isArray(v) && v.length <= SLOT_COUNT && v.every(isMove);
}
