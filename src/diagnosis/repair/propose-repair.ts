import type { Application } from '../../core/application';
import { describeRepair } from '../../core/model/rules/repair-text';
import { text } from '../../core/model/text';
import { describeNodeCommandSteps } from '../../topologies/failover/failover-plan';
import type { Proposal } from '../../topologies/proposal';
import type { KeyConflictResolver } from '../repair-plans/repair-plan';
import { previewStepsOf, type RepairPreview, type RepairRequest } from './preview-repairs';
import { type RepairOutcome, runRepairs } from './repair';

/** @param resolveConflict chooses which of two values of a key to keep; by default, both are kept */
export function proposeRepair(
  app: Application,
  preview: RepairPreview,
  request: RepairRequest,
  resolveConflict?: KeyConflictResolver,
): Proposal<RepairOutcome> {
  const { examinedTopology, plans } = preview;
  const [first, second] = plans;
  const recreatesContainers = plans.some(({ plan }) => plan.steps.some(({ kind }) => kind === 'recreate'));
  return {
    title: first && !second ? first.finding.what : text('Repair all problems of {0}?', examinedTopology.name),
    remarks: [
      ...plans.flatMap(({ plan }) => [
        describeRepair(plan.repair, examinedTopology.nodes),
        ...plan.sideEffects,
      ]),
      ...(recreatesContainers ? [text('Containers are recreated for this.')] : []),
      ...(request.findingNameOrId === undefined
        ? [
            text(
              'Problems that appear during the repair are repaired too, unless repairing them could lose data or has another drawback.',
            ),
          ]
        : []),
    ],
    stepLines: describeNodeCommandSteps(plans.flatMap(({ plan }) => previewStepsOf(plan))),
    run: (operation) => runRepairs(app, preview, request, operation, resolveConflict),
  };
}
