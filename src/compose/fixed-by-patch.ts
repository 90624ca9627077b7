import type { StartProblem } from '../core/model/observed/next-start';
import type { Finding } from '../core/model/rules/rule';

/** Whether the patch removes every cause that a finding has in the files. */
export function isFixedByPatch(
  { id }: Pick<Finding, 'id'>,
  problems: readonly Pick<StartProblem, 'findingIds' | 'isPatched'>[],
): boolean {
  const causes = problems.filter(({ findingIds }) => findingIds.includes(id));
  return causes.length > 0 && causes.every(({ isPatched }) => isPatched);
}
