import { startCaveat } from '../compose/describe-start';
import { nextStartAfter } from '../compose/projects/next-start';
import { markdownText } from '../core/document';
import { render, text } from '../core/model/text';
import { guessedEdits, planRepairs } from '../diagnosis/repair/preview-repairs';
import { proposeRepair } from '../diagnosis/repair/propose-repair';
import { proposeDrill } from '../drills/drill/drill';
import { drillDocument } from '../drills/drill/drill-reports';
import { failoverOutcome, proposeFailover } from '../topologies/failover/failover';
import { proposeReshard } from '../topologies/slots/migration';
import { lintTool } from './compose/lint-tool';
import { nextStartLines } from './compose/masked-patch';
import { plainRepair } from './core/plain-topology';
import { type AssistantTool, changingTool } from './core/tool';
import type { ToolName } from './core/tool-inputs';
import { listTool, readTool } from './diagnosis/reading-tools';
import { applyTool, createTool, removeTool } from './topologies/lifecycle-tools';

/** Promoting a replica after its master is lost is not offered: a person has to weigh what would be lost. */
export const failOverTool: AssistantTool = changingTool(
  'failOver',
  ({ topology }) => text('Failover of {0}', topology),
  async (app, { topology, node }, open) => {
    const opened = await open(topology);
    const proposal = proposeFailover(app, opened, { node });
    return {
      question: proposal,
      async run({ operation, translate }) {
        const outcome = failoverOutcome(await proposal.run(operation));
        const next = await nextStartAfter(app, opened);
        return [
          outcome,
          ...(next?.problems.length
            ? ['', ...(await nextStartLines(app, next, topology, { operation, translate }))]
            : []),
        ];
      },
    };
  },
);

export const drillTool: AssistantTool = changingTool(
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
        return [markdownText(document, (words) => render(words, translate))];
      },
    };
  },
);

export const reshardTool: AssistantTool = changingTool(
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

export const repairTool: AssistantTool = changingTool(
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
        const done = await proposeRepair(app, preview, request, decide).run(operation);
        const result = plainRepair(done, translate);
        const caveat = startCaveat(done.nextStart);
        return [
          result.resolved
            ? `Repaired and verified: ${result.summary}${caveat ? `; ${render(caveat)}` : ''}`
            : result.summary,
          ...result.remaining.flatMap((left) => [
            `- \`${left.name}\`: ${left.what} (${left.remedy})`,
            ...(left.commands ?? []),
          ]),
          ...result.unchecked,
          ...done.remarks,
          ...done.edits,
          ...(done.nextStart
            ? ['', ...(await nextStartLines(app, done.nextStart, input.topology, { operation, translate }))]
            : []),
        ];
      },
    };
  },
);

/** All tools. In the manifest and for MCP, their names begin with `redisTopology_`. */
export const TOOLS: Readonly<Record<ToolName, AssistantTool>> = {
  list: listTool,
  read: readTool,
  lint: lintTool,
  create: createTool,
  apply: applyTool,
  failOver: failOverTool,
  drill: drillTool,
  reshard: reshardTool,
  repair: repairTool,
  remove: removeTool,
};
