import { describeStartCaveat } from '../compose/describe-start';
import { nextStartAfterOperation } from '../compose/projects/next-start';
import { renderMarkdown } from '../core/document';
import { render, text } from '../core/model/text';
import { guessedEdits, planRepairs } from '../diagnosis/repair/preview-repairs';
import { proposeRepair } from '../diagnosis/repair/propose-repair';
import { proposeDrill } from '../drills/drill/drill';
import { drillDocument } from '../drills/drill/drill-reports';
import { describeFailoverOutcome, proposeFailover } from '../topologies/failover/failover';
import { proposeReshard } from '../topologies/slots/migration';
import { nextStartToolLines } from './compose/masked-patch';
import { plainRepair } from './core/plain-topology';
import { type AssistantTool, defineChangingTool } from './core/tool';

/** Promoting a replica after its master is lost is not offered: a person has to weigh what would be lost. */
export const failOverTool: AssistantTool = defineChangingTool(
  'failOver',
  ({ topology }) => text('Failover of {0}', topology),
  async (app, { topology, node }, open) => {
    const snapshot = await open(topology);
    const proposal = proposeFailover(app, snapshot, { node });
    return {
      question: proposal,
      async run({ operation, translate }) {
        const outcome = describeFailoverOutcome(await proposal.run(operation));
        const nextStart = await nextStartAfterOperation(app, snapshot);
        return [
          outcome,
          ...(nextStart?.problems.length
            ? ['', ...(await nextStartToolLines(app, nextStart, topology, { operation, translate }))]
            : []),
        ];
      },
    };
  },
);

export const drillTool: AssistantTool = defineChangingTool(
  'drill',
  ({ topology }) => text('Failure drill on {0}', topology),
  async (app, input, open) => {
    const topology = await open(input.topology);
    const proposal = await proposeDrill(app, topology, {
      ...input,
      holdMs: input.holdSeconds === undefined ? undefined : input.holdSeconds * 1000,
    });
    return {
      question: proposal,
      async run({ operation, translate }) {
        const document = drillDocument(topology.name, await proposal.run(operation));
        return [renderMarkdown(document, (message) => render(message, translate))];
      },
    };
  },
);

export const reshardTool: AssistantTool = defineChangingTool(
  'reshard',
  ({ topology }) => text('Moving slots in {0}', topology),
  async (app, input, open) => {
    const proposal = proposeReshard(app, await open(input.topology), input);
    return {
      question: proposal.lines.length === 0 ? undefined : { ...proposal, remarks: await proposal.estimate() },
      async run({ operation }) {
        const { summary, remarks } = await proposal.run(operation);
        return [summary, ...remarks];
      },
    };
  },
);

export const repairTool: AssistantTool = defineChangingTool(
  'repair',
  ({ topology }) => text('Repairing {0}', topology),
  async (app, input, open) => {
    const { id } = await open(input.topology);
    const request = { finding: input.finding, strategy: input.strategy };
    const preview = await planRepairs(app, id, request);
    const proposal = proposeRepair(app, preview, request);
    const edits = guessedEdits(preview.plans, preview.nextStart);
    return {
      question:
        preview.plans.length > 0 ? { ...proposal, remarks: [...proposal.remarks, ...edits] } : undefined,
      async run({ operation, decide, translate }) {
        const outcome = await proposeRepair(app, preview, request, decide).run(operation);
        const result = plainRepair(outcome, translate);
        const caveat = describeStartCaveat(outcome.nextStart);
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
          ...outcome.edits,
          ...(outcome.nextStart
            ? [
                '',
                ...(await nextStartToolLines(app, outcome.nextStart, input.topology, {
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
