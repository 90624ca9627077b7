import type { Finding } from '../../src/core/model/rules/rule';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import { isReadOnly } from '../../src/core/model/sources';

/** Slots that have been open for less than this belong to a migration of ours that is ending or starting, ms. */
const SETTLE_MS = 2500;
/** A running migration closes some slots within this time, ms. */
const MOVING_MS = 10_000;

/**
 * What open slots mean if this window runs no migration. `moving`: someone else is moving them, because they keep
 * changing. `left`: they have not changed for a long time. `unknown`: they have not been observed for long enough.
 */
export type Openness = 'none' | 'unknown' | 'moving' | 'left';

interface Watched {
  readonly topology: string;
  readonly slots: string;
  /** When open slots were first seen, and when they last changed, ms. */
  readonly since: number;
  readonly changedAt: number | undefined;
}

let watched: Watched | undefined;

/** Interprets the open slots; must be called on every render. @param now time of the snapshot, ms */
export function openSlotsState(
  topology: string,
  open: readonly number[],
  ours: boolean,
  now: number,
): Openness {
  if (open.length === 0 || ours) {
    watched = undefined;
    return 'none';
  }
  const slots = open.join();
  if (watched?.topology !== topology) watched = { topology, slots, since: now, changedAt: undefined };
  else if (watched.slots !== slots) watched = { ...watched, slots, changedAt: now };
  const { since, changedAt } = watched;
  if (changedAt !== undefined && now - changedAt < MOVING_MS) return 'moving';
  if (now - (changedAt ?? since) >= MOVING_MS) return 'left';
  return now - since < SETTLE_MS ? 'none' : 'unknown';
}

const isOpen = ({ rule }: Finding) => rule === 'open-slots';

/** Whether open slots have a problem that finishing or undoing their move does not resolve. */
export const tangled = (findings: readonly Finding[]): boolean =>
  findings.some((finding) => isOpen(finding) && finding.severity === 'error');

/** The findings, without those that the notice of an unfinished migration already covers. */
export const notYetTold = (findings: readonly Finding[], snapshot: TopologySnapshot): readonly Finding[] =>
  isReadOnly(snapshot) || tangled(findings) ? findings : findings.filter((finding) => !isOpen(finding));
