import { stepLines } from '../../domain/failover/failover-plan';
import { repairText } from '../../domain/repair/repair';
import type { ResolveConflict } from '../../domain/repair/repair-plan';
import { text } from '../../domain/text';
import type { Application } from '../application';
import { applyRepair, type FindingPlan, type RepairResult, shownSteps } from '../repair';
import type { Proposal } from './proposal';

/** @param decide chooses which of two values of a key to keep; by default, both are kept */
export const proposeRepair = (
  app: Application,
  { examined, finding, plan }: Pick<FindingPlan, 'examined' | 'finding' | 'plan'>,
  decide: ResolveConflict = async () => 'leave',
): Proposal<RepairResult> => ({
  title: finding.what,
  remarks: [
    repairText(plan.repair, examined.nodes),
    ...(plan.steps.some(({ kind }) => kind === 'recreate')
      ? [text('Containers are recreated for this.')]
      : []),
    ...plan.givesUp,
  ],
  lines: stepLines(shownSteps(plan)),
  run: (operation) => applyRepair(app, examined, finding, plan, operation, decide),
});
