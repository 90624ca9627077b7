import type { NextStartProblem } from '../core/model/observed/next-start';
import type { Finding } from '../core/model/rules/rule';

/** Whether the patch removes every cause that a finding has in the files. */
export function isFindingFixedByPatch(
  { id }: Pick<Finding, 'id'>,
  problems: readonly Pick<NextStartProblem, 'findingIds' | 'isPatched'>[],
): boolean {
  const causes = problems.filter(({ findingIds }) => findingIds.includes(id));
  return causes.length > 0 && causes.every(({ isPatched }) => isPatched);
}
