import { describeNextStartCaveat } from '../compose/describe-start';
import { predictNextStartAfterOperation } from '../compose/projects/next-start';
import { renderMarkdown } from '../core/document';
import { render, text } from '../core/model/text';
import { editsForUnreadableFiles, planRepairs } from '../diagnosis/repair/preview-repairs';
import { proposeRepair } from '../diagnosis/repair/propose-repair';
import { proposeDrill } from '../drills/drill/drill';
import { drillReportDocument } from '../drills/drill/drill-reports';
import { describeFailoverOutcome, proposeFailover } from '../topologies/failover/failover';
import { proposeReshard } from '../topologies/slots/migration';
import { describeNextStartForAssistant } from './compose/masked-patch';
import { toPublicRepairResult } from './core/public-topology';
import { type AssistantTool, defineToolWithConfirmation } from './core/tool';

/** Promoting a replica after its master is lost is not offered: a person has to weigh what would be lost. */
export const failOverTool: AssistantTool = defineToolWithConfirmation(
  'failOver',
  ({ topology }) => text('Failover of {0}', topology),
  async (app, { topology, node }, openToolTopology) => {
    const snapshot = await openToolTopology(topology);
    const proposal = proposeFailover(app, snapshot, { node });
    return {
      confirmation: proposal,
      async run({ operation, translate }) {
        const outcome = describeFailoverOutcome(await proposal.run(operation));
        const nextStart = await predictNextStartAfterOperation(app, snapshot);
        return [
          outcome,
          ...(nextStart?.problems.length
            ? [
                '',
                ...(await describeNextStartForAssistant(app, nextStart, topology, { operation, translate })),
              ]
            : []),
        ];
      },
    };
  },
);

export const drillTool: AssistantTool = defineToolWithConfirmation(
  'drill',
  ({ topology }) => text('Failure drill on {0}', topology),
  async (app, input, openToolTopology) => {
    const topology = await openToolTopology(input.topology);
    const proposal = await proposeDrill(app, topology, {
      ...input,
      holdMs: input.holdSeconds === undefined ? undefined : input.holdSeconds * 1000,
    });
    return {
      confirmation: proposal,
      async run({ operation, translate }) {
        const document = drillReportDocument(topology.name, await proposal.run(operation));
        return [renderMarkdown(document, (message) => render(message, translate))];
      },
    };
  },
);

export const reshardTool: AssistantTool = defineToolWithConfirmation(
  'reshard',
  ({ topology }) => text('Moving slots in {0}', topology),
  async (app, input, openToolTopology) => {
    const proposal = proposeReshard(app, await openToolTopology(input.topology), input);
    return {
      confirmation:
        proposal.stepLines.length === 0
          ? undefined
          : { ...proposal, remarks: await proposal.describeEstimate() },
      async run({ operation }) {
        const { summary, remarks } = await proposal.run(operation);
        return [summary, ...remarks];
      },
    };
  },
);

export const repairTool: AssistantTool = defineToolWithConfirmation(
  'repair',
  ({ topology }) => text('Repairing {0}', topology),
  async (app, input, openToolTopology) => {
    const { id } = await openToolTopology(input.topology);
    const request = { findingNameOrId: input.finding, strategy: input.strategy };
    const preview = await planRepairs(app, id, request);
    const proposal = proposeRepair(app, preview, request);
    const edits = editsForUnreadableFiles(preview.plans, preview.nextStartPrediction);
    return {
      confirmation:
        preview.plans.length > 0 ? { ...proposal, remarks: [...proposal.remarks, ...edits] } : undefined,
      async run({ operation, resolveKeyConflict, translate }) {
        const outcome = await proposeRepair(app, preview, request, resolveKeyConflict).run(operation);
        const result = toPublicRepairResult(outcome, translate);
        const caveat = describeNextStartCaveat(outcome.nextStartPrediction);
        return [
          result.resolved
            ? `Repaired and verified: ${result.summary}${caveat ? `; ${render(caveat)}` : ''}`
            : result.summary,
          ...result.remaining.flatMap((finding) => [
            `- \`${finding.name}\`: ${finding.what} (${finding.remedy})`,
            ...(finding.commands ?? []),
          ]),
          ...result.unchecked,
          ...outcome.remarks,
          ...outcome.manualEdits,
          ...(outcome.nextStartPrediction
            ? [
                '',
                ...(await describeNextStartForAssistant(app, outcome.nextStartPrediction, input.topology, {
                  operation,
                  translate,
                })),
              ]
            : []),
        ];
      },
    };
  },
);
