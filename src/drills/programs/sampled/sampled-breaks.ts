import { NOTICED_MS } from '../program-impact';
import { JOINED_MS } from './node-sample';
import type { RefusedSpan, Span } from './program-log';
import { GONE_MS, type Period, type SampledWorkload } from './sampled-workloads';

/** How much longer than usual a break must be to count as an interruption: requests do not arrive evenly. */
const UNUSUAL = 5;

/** Errors that a program got before the event are not its effect. */
export const isNew = ({ from }: RefusedSpan, { at }: Period): boolean => from >= at - JOINED_MS;

export const isLasting = ({ to, gapMs }: RefusedSpan, { until }: Period): boolean =>
  until - to <= gapMs + JOINED_MS;

/** When a workload was served without getting errors as well. */
export function withoutFailures({ served, refused }: SampledWorkload, period: Period): readonly Span[] {
  return refused
    .filter((failure) => failure.kind === 'failing' && isNew(failure, period))
    .reduce((spans, failure) => {
      const end = isLasting(failure, period) ? period.until : failure.to;
      return spans.flatMap((span) => {
        if (span.to < failure.from || span.from > end) return span;
        // The commands that precede the first error on a new connection are no recovery.
        const hasStart = span.from <= period.at || failure.from - span.from > JOINED_MS;
        return [
          ...(hasStart ? [{ ...span, to: Math.max(span.from, failure.from) }] : []),
          ...(span.to > end ? [{ ...span, from: end }] : []),
        ];
      });
    }, served);
}

/**
 * The longest break after the event, or the one that still lasts; and the longest pause, however usual it is.
 * @param usualMs the average time between two commands
 */
export function longestBreak(
  spans: readonly Span[],
  usualMs: number,
  { at, until, goneAfterMs = GONE_MS }: Period,
) {
  const [first, ...rest] = spans.toSorted((a, b) => a.from - b.from);
  let servedUntil = first?.to ?? until;
  let usual = usualMs;
  let pauseMs = 0;
  let longest = { from: at, forMs: 0, node: rest.at(-1)?.node ?? first?.node, isOver: true };
  for (const { from, to, node } of rest) {
    const forMs = from - servedUntil;
    if (from > at) pauseMs = Math.max(pauseMs, forMs);
    if (from <= at) usual = Math.max(usual, forMs);
    else if (forMs > longest.forMs && forMs > Math.max(NOTICED_MS, usual * UNUSUAL))
      longest = { from: servedUntil, forMs, node, isOver: true };
    servedUntil = Math.max(servedUntil, to);
  }
  const forMs = until - servedUntil;
  const isOpen = forMs > Math.max(goneAfterMs, usual * UNUSUAL);
  return { ...(isOpen ? { from: servedUntil, forMs, node: undefined, isOver: false } : longest), pauseMs };
}
