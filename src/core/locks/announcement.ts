import { areMoves } from '../model/slots/move';
import type { Activity, Effects } from '../model/snapshot';
import { isText } from '../model/text';
import { isRecord, isStrings, parseJson } from '../model/util/json';

/** What the holder of a lease says about its operation, so that the views of other windows can explain its symptoms. */
export interface Announcement extends Pick<Activity, 'doing' | 'effects'> {
  readonly topology: string;
  /** Lets the holder recognize its own. */
  readonly origin: string;
}

const IS_VALID: Readonly<Record<keyof Effects, (value: unknown) => boolean>> = {
  starts: isStrings,
  stops: isStrings,
  switches: isStrings,
  resets: isStrings,
  loads: isStrings,
  removesAll: (value) => typeof value === 'boolean',
  slots: (slots) => areMoves([{ from: '', to: '', slots }]),
};

/**
 * Undefined for a lease that announces nothing, and for anything else that anyone may have written into a label. Effects
 * that only later versions know are left out.
 */
export function readAnnouncement(holder: string | undefined): Announcement | undefined {
  const said = parseJson(holder);
  if (!isRecord(said) || !isRecord(said.announcement)) return undefined;
  const { topology, origin, doing, effects } = said.announcement;
  if (typeof topology !== 'string' || typeof origin !== 'string' || !isText(doing) || !isRecord(effects))
    return undefined;
  const known = Object.entries(IS_VALID).filter(([kind, isValid]) => isValid(effects[kind]));
  return {
    topology,
    origin,
    doing,
    effects: Object.fromEntries(known.map(([kind]) => [kind, effects[kind]])),
  };
}
