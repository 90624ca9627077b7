import { Failure } from '../../core/model/failure';
import { formatExactDuration } from '../../core/model/format';
import { text } from '../../core/model/text';

/**
 * How long programs get to come back, ms. Most libraries try at least every 2 s; Lettuce doubles its pauses, so that after
 * an outage of 10 s it may take 16 s longer.
 */
export const DEFAULT_HOLD_LIMIT_MS = 20_000;

/** The test clients go on writing meanwhile, about 15 MB each in this time. */
export const MAX_HOLD_LIMIT_MS = 600_000;

/** @throws Failure if it is not a time for which a fault can be held */
export function validateHoldLimitMs(ms: unknown = DEFAULT_HOLD_LIMIT_MS): number {
  if (typeof ms === 'number' && ms >= 0 && ms <= MAX_HOLD_LIMIT_MS) return Math.round(ms);
  throw new Failure(
    text('The time to hold a fault must be between 0 and {0}', formatExactDuration(MAX_HOLD_LIMIT_MS)),
  );
}

/** A slow job that runs at the end of the watch gets the whole hold to move. ms */
export const holdLimitMsIncludingWatch = (holdMs: number, watchMs: number): number =>
  Math.min(holdMs + watchMs, MAX_HOLD_LIMIT_MS);
