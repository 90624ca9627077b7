import { isSlotMoveList } from '../model/slots/migration-progress';
import type { OperationEffects, RunningOperation } from '../model/snapshot';
import { isText } from '../model/text';
import { isRecord, isStringArray, parseJson } from '../model/util/json';

/** What the holder of a lease says about its operation, so that the views of other windows can explain its symptoms. */
export interface OperationAnnouncement extends Pick<RunningOperation, 'doing' | 'effects'> {
  readonly topology: string;
  /** Lets the holder recognize its own announcements. */
  readonly origin: string;
}

const EFFECT_VALIDATORS: Readonly<Record<keyof OperationEffects, (value: unknown) => boolean>> = {
  starts: isStringArray,
  stops: isStringArray,
  switches: isStringArray,
  resets: isStringArray,
  loads: isStringArray,
  removesAll: (value) => typeof value === 'boolean',
  slots: (slots) => isSlotMoveList([{ from: '', to: '', slots }]),
};

/**
 * Undefined for a lease that announces nothing, and for anything else that anyone may have written into a label. Effects
 * that only later versions know are left out.
 */
export function parseOperationAnnouncement(
  leaseHolderJson: string | undefined,
): OperationAnnouncement | undefined {
  const parsed = parseJson(leaseHolderJson);
  if (!isRecord(parsed) || !isRecord(parsed.announcement)) return undefined;
  const { topology, origin, doing, effects } = parsed.announcement;
  if (typeof topology !== 'string' || typeof origin !== 'string' || !isText(doing) || !isRecord(effects))
    return undefined;
  const validEffects = Object.entries(EFFECT_VALIDATORS).filter(([kind, isValid]) => isValid(effects[kind]));
  return {
    topology,
    origin,
    doing,
    effects: Object.fromEntries(validEffects.map(([kind]) => [kind, effects[kind]])),
  };
}
