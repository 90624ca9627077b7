import type { Text } from '../../../../src/core/model/text';

export const EVERY_STEP = /./;

/**
 * Interrupts at the first point that is not listed: the first or second time that a run reports a kind of step. Runs that
 * each add their point to the list are thus interrupted everywhere in turn.
 *
 * @param steps limits the points to the steps that match
 */
export function atNewPoint(
  passed: readonly string[],
  interrupt: (point: string) => void,
  steps = EVERY_STEP,
): (step: Text) => void {
  const counts = new Map<string, number>();
  let isOver = false;
  return ({ key }) => {
    counts.set(key, Math.min(2, (counts.get(key) ?? 0) + 1));
    const point = `${key} #${counts.get(key)}`;
    if (isOver || !steps.test(key) || passed.includes(point)) return;
    isOver = true;
    interrupt(point);
  };
}
