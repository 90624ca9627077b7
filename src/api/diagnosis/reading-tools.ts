import { predictNextStart } from '../../compose/projects/next-start';
import { describeShapeCompactly } from '../../core/model/health/describe';
import { repairableFindings } from '../../core/model/rules/rule';
import { render, type Translate, text } from '../../core/model/text';
import { diagnoseTopology, diagnoseWithClientAccess } from '../../diagnosis/findings/diagnose';
import { diagnoseAllTopologies } from '../../diagnosis/findings/diagnose-all';
import { buildDiagnosisReport } from '../../diagnosis/reports/diagnostics-report';
import { type PodQuery, PodTopologies } from '../../diagnosis/watch/watch-pods';
import { interruptedDrillRemarks, readTopology } from '../../topologies/find-topologies';
import { describeNextStartForAssistant } from '../compose/masked-patch';
import { toPublicManagedFlag } from '../core/public-topology';
import { type AssistantTool, defineReadOnlyTool } from '../core/tool';
import type { ToolInput } from '../core/tool-inputs';
import { connectionGuideMarkdown } from '../topologies/connection-lines';

function podQueryIn({
  namespace,
  selector,
  kubeContext,
  readSecrets,
}: ToolInput<'list'>): PodQuery | undefined {
  return namespace
    ? { namespace, selector, context: kubeContext || undefined, readsSecrets: readSecrets }
    : undefined;
}

/** Assistants cannot run the editor's commands, or pass the command line's options. */
const translateForAssistants =
  (translate: Translate | undefined): Translate =>
  (template, action) =>
    action === 'readSecrets'
      ? 'readSecrets, if the user agrees'
      : (translate?.(template, action) ?? template);

/** All topologies, as JSON. */
export const listTool: AssistantTool = defineReadOnlyTool(
  'list',
  () => text('Listing Redis topologies'),
  async (app, input, { operation, translate }) => {
    const query = podQueryIn(input);
    const topologies = await (query
      ? PodTopologies.withPoller(app, query, operation, (podTopologies) =>
          podTopologies.diagnoseAll(operation.signal),
        )
      : diagnoseAllTopologies(app, operation.signal));
    const rows = topologies.map(({ engine, topology, health, interruptedDrillNotes: notes }) => ({
      name: topology.name,
      id: topology.id,
      engine,
      shape: render(describeShapeCompactly(topology)),
      health: render(health.sentence, translate),
      ...toPublicManagedFlag(topology),
      ...(notes.length > 0 && { notes: notes.map((note) => render(note, translate)) }),
    }));
    return JSON.stringify(rows);
  },
);

/** One topology with its findings, as Markdown. */
export const readTopologyTool: AssistantTool = defineReadOnlyTool(
  'read',
  ({ topology }) => text('Reading {0}', topology),
  async (app, input, { operation, translate }) => {
    const { topology } = input;
    const query = podQueryIn(input);
    if (query)
      return PodTopologies.withPoller(app, query, operation, async (podTopologies) => {
        const { id } = await podTopologies.selectTopology(topology);
        return buildDiagnosisReport(
          app,
          await diagnoseTopology(podTopologies.app, id, operation.signal),
          translateForAssistants(translate),
        );
      });
    const { id } = await readTopology(app, topology);
    const diagnosis = await diagnoseWithClientAccess(app, id, operation.signal);
    const repairableLines = repairableFindings(diagnosis.findings).map(
      (finding) => `- \`${finding.id}\`: ${render(finding.what, translate)}`,
    );
    const nextStart = await predictNextStart(app, diagnosis);
    return [
      buildDiagnosisReport(app, diagnosis, translate, input.client),
      ...(input.library
        ? await connectionGuideMarkdown(app, diagnosis.topology, input.library, translate)
        : []),
      ...(nextStart
        ? await describeNextStartForAssistant(app, nextStart, topology, { operation, translate })
        : []),
      ...interruptedDrillRemarks(app, id).map((note) => `${render(note, translate)}\n`),
      ...(repairableLines.length > 0
        ? ['## Repairable with redisTopology_repair, by id', '', ...repairableLines, '']
        : []),
    ].join('\n');
  },
);
