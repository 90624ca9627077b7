import type { ErrorCounts } from '../../core/model/observed/evidence/access';

/** Each connection of our own sends one PING before it logs in. */
const NOAUTH_ERRORS_CAUSED_BY_US = 2;

export function errorCountIncreases(
  current: ErrorCounts | undefined,
  previous: ErrorCounts | undefined,
): ErrorCounts | undefined {
  if (!current || !previous) return undefined;
  const increases = Object.entries(current).map(
    ([name, count]) => [name, count - (previous[name] ?? 0)] as const,
  );
  return Object.fromEntries(
    increases.filter(
      ([name, increase]) => increase > (name === 'errorstat_NOAUTH' ? NOAUTH_ERRORS_CAUSED_BY_US : 0),
    ),
  );
}
