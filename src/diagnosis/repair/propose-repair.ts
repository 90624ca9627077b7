import type { Application } from '../../core/application';
import { repairText } from '../../core/model/rules/repair-text';
import { text } from '../../core/model/text';
import { stepLines } from '../../topologies/failover/failover-plan';
import type { Proposal } from '../../topologies/proposal';
import type { ResolveConflict } from './plans/repair-plan';
import { type RepairPreview, type RepairRequest, shownSteps } from './preview-repairs';
import { type RepairResult, runRepairs } from './repair';

/** @param decide chooses which of two values of a key to keep; by default, both are kept */
export function proposeRepair(
  app: Application,
  preview: RepairPreview,
  request: RepairRequest,
  decide?: ResolveConflict,
): Proposal<RepairResult> {
  const { examined, plans } = preview;
  const [first, second] = plans;
  const recreates = plans.some(({ plan }) => plan.steps.some(({ kind }) => kind === 'recreate'));
  return {
    title: first && !second ? first.finding.what : text('Repair all problems of {0}?', examined.name),
    remarks: [
      ...plans.flatMap(({ plan }) => [repairText(plan.repair, examined.nodes), ...plan.givesUp]),
      ...(recreates ? [text('Containers are recreated for this.')] : []),
      ...(request.finding === undefined
        ? [
            text(
              'Problems that appear during the repair are repaired too, unless repairing them could lose data or has another drawback.',
            ),
          ]
        : []),
    ],
    lines: stepLines(plans.flatMap(({ plan }) => shownSteps(plan))),
    run: (operation) => runRepairs(app, preview, request, operation, decide),
  };
}
