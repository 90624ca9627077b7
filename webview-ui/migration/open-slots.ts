import type { Finding } from '../../src/core/model/rules/rule';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import { isReadOnly } from '../../src/core/model/sources';

/** Slots that have been open for less than this belong to a migration of ours that is ending or starting, ms. */
const OPEN_SLOT_GRACE_MS = 2500;
/** A running migration closes some slots within this time, ms. */
const STALL_TIMEOUT_MS = 10_000;

/**
 * The meaning of open slots if this window runs no migration. `moving`: someone else is moving them, because they keep
 * changing. `left`: they have not changed for a long time. `unknown`: they have not been observed for long enough.
 */
export type OpenSlotsState = 'none' | 'unknown' | 'moving' | 'left';

interface OpenSlotsObservation {
  readonly topologyId: string;
  readonly slots: string;
  /** When open slots were first seen, and when they last changed, ms. */
  readonly firstSeenAt: number;
  readonly changedAt: number | undefined;
}

let observation: OpenSlotsObservation | undefined;

/** Interprets the open slots; must be called on every render. @param now time of the snapshot, ms */
export function observeOpenSlots(
  topologyId: string,
  openSlots: readonly number[],
  isMigratingInThisWindow: boolean,
  now: number,
): OpenSlotsState {
  if (openSlots.length === 0 || isMigratingInThisWindow) {
    observation = undefined;
    return 'none';
  }
  const slots = openSlots.join();
  if (observation?.topologyId !== topologyId)
    observation = { topologyId, slots, firstSeenAt: now, changedAt: undefined };
  else if (observation.slots !== slots) observation = { ...observation, slots, changedAt: now };
  const { firstSeenAt: since, changedAt } = observation;
  if (changedAt !== undefined && now - changedAt < STALL_TIMEOUT_MS) return 'moving';
  if (now - (changedAt ?? since) >= STALL_TIMEOUT_MS) return 'left';
  return now - since < OPEN_SLOT_GRACE_MS ? 'none' : 'unknown';
}

const isOpenSlotsFinding = ({ rule }: Finding) => rule === 'open-slots';

/** Whether open slots have a problem that finishing or undoing their move does not resolve. */
export const hasOpenSlotsError = (findings: readonly Finding[]): boolean =>
  findings.some((finding) => isOpenSlotsFinding(finding) && finding.severity === 'error');

/** The findings, without those that the notice of an unfinished migration already covers. */
export const withoutMigrationFindings = (
  findings: readonly Finding[],
  snapshot: TopologySnapshot,
): readonly Finding[] =>
  isReadOnly(snapshot) || hasOpenSlotsError(findings)
    ? findings
    : findings.filter((finding) => !isOpenSlotsFinding(finding));
