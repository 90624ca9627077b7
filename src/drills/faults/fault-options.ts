import { Failure } from '../../core/model/failure';
import { formatExactDuration } from '../../core/model/format';
import { FAULTS, type Fault } from '../../core/model/observed/drill-report';
import { text } from '../../core/model/text';
import { FAULT_KINDS } from './faults';

const ALIASES: ReadonlyMap<string, Fault> = new Map(
  FAULTS.flatMap((fault) => {
    const { alias } = FAULT_KINDS[fault];
    return alias ? [[alias, fault]] : [];
  }),
);

export const FAULT_NAMES: readonly string[] = [...FAULTS, ...ALIASES.keys()];

/** One name for each fault. */
export const PREFERRED_FAULT_NAMES: readonly string[] = FAULTS.map(
  (fault) => FAULT_KINDS[fault].alias ?? fault,
);

/** @throws Failure that lists the names */
export function faultNamed(name: string): Fault {
  const fault = ALIASES.get(name) ?? FAULTS.find((one) => one === name);
  if (!fault) throw new Failure(text('“{0}” is not one of {1}', name, PREFERRED_FAULT_NAMES.join(', ')));
  return fault;
}

/** Every fault with its names, for AI assistants. */
export const FAULT_DESCRIPTIONS: string = FAULTS.map((fault) => {
  const { alias, description } = FAULT_KINDS[fault];
  return `${alias ? `${alias} (or ${fault})` : fault}${fault === 'kill' ? ' (default)' : ''}: ${description}`;
}).join(' ');

/**
 * How long programs get to come back, ms. Most libraries try at least every 2 s; Lettuce doubles its pauses, so that after
 * an outage of 10 s it may take 16 s longer.
 */
export const DEFAULT_HOLD_DURATION_MS = 20_000;

/** The test clients go on writing meanwhile, about 15 MB each in this time. */
export const MAX_HOLD_DURATION_MS = 600_000;

/** @throws Failure if it is not a time for which a fault can be held */
export function checkedHoldMs(ms: unknown = DEFAULT_HOLD_DURATION_MS): number {
  if (typeof ms === 'number' && ms >= 0 && ms <= MAX_HOLD_DURATION_MS) return Math.round(ms);
  throw new Failure(
    text('The time to hold a fault must be between 0 and {0}', formatExactDuration(MAX_HOLD_DURATION_MS)),
  );
}

/** A slow job that runs at the end of the watch gets the whole hold to move. ms */
export const holdMsAfterWatching = (holdMs: number, watchMs: number): number =>
  Math.min(holdMs + watchMs, MAX_HOLD_DURATION_MS);
