import { type ActivityEntry, activitySortTimeOf } from '../model/activity-entry';

/**
 * Sets when each operation took effect, so that it is listed before whatever it caused. Its end is too late for that,
 * since a busy engine answers after the servers have reacted, and its beginning is too early, since it may first wait
 * for a failover. Even the engine's event can be late, so the first thing that was observed meanwhile counts too.
 * @returns the entries in the same order; those that do not change are the same objects
 */
export function withEffectTimes(entries: readonly ActivityEntry[]): ActivityEntry[] {
  const observedTimes = entries
    .filter(({ kind }) => kind !== 'operation')
    .map(({ at }) => at)
    .sort((a, b) => a - b);
  return entries.map((entry) => {
    const { kind, severity, at, resultAt, drill, steps = [] } = entry;
    // A drill is recorded at its end, but its entry begins with the fault.
    if (drill) return withEffectTime(entry, Math.min(at, drill.at - 1));
    // A failure is itself the effect of something that happened while the operation ran.
    if (kind !== 'operation' || resultAt === undefined || severity === 'error') return entry;
    const engineStep = steps.find((step) => step.kind === 'engine');
    const effectAt = Math.min(
      resultAt,
      engineStep ? at + engineStep.offsetMs : resultAt,
      Math.floor(observedTimes.find((time) => time >= at) ?? Number.POSITIVE_INFINITY) - 1,
    );
    return withEffectTime(entry, effectAt);
  });
}

const withEffectTime = (entry: ActivityEntry, effectAt: number): ActivityEntry =>
  effectAt === activitySortTimeOf(entry) ? entry : { ...entry, effectAt };
