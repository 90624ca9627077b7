import { nextStartOf } from '../../compose/projects/next-start';
import { describeShape } from '../../core/model/health/describe';
import { repairableFindings } from '../../core/model/rules/rule';
import { render, type Translate, text } from '../../core/model/text';
import { diagnoseForClients, diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { diagnoseAllTopologies } from '../../diagnosis/findings/diagnose-all';
import { buildDiagnosisReport } from '../../diagnosis/reports/diagnostics-report';
import { type PodQuery, PodTopologies } from '../../diagnosis/watch/watch-pods';
import { interruptedDrillRemarks, readTopology } from '../../topologies/find-topologies';
import { nextStartToolLines } from '../compose/masked-patch';
import { plainOrigin } from '../core/plain-topology';
import { type AssistantTool, defineReadingTool } from '../core/tool';
import type { ToolInput } from '../core/tool-inputs';
import { connectionLines } from '../topologies/connection-lines';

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
export const listTool: AssistantTool = defineReadingTool(
  'list',
  () => text('Listing Redis topologies'),
  async (app, input, { operation, translate }) => {
    const query = podQueryIn(input);
    const topologies = await (query
      ? PodTopologies.use(app, query, operation, (podTopologies) =>
          podTopologies.diagnoseAll(operation.signal),
        )
      : diagnoseAllTopologies(app, operation.signal));
    const rows = topologies.map(({ engine, topology, health, notes }) => ({
      name: topology.name,
      id: topology.id,
      engine,
      shape: render(describeShape(topology)),
      health: render(health.sentence, translate),
      ...plainOrigin(topology),
      ...(notes.length > 0 && { notes: notes.map((note) => render(note, translate)) }),
    }));
    return JSON.stringify(rows);
  },
);

/** One topology with its findings, as Markdown. */
export const readTopologyTool: AssistantTool = defineReadingTool(
  'read',
  ({ topology }) => text('Reading {0}', topology),
  async (app, input, { operation, translate }) => {
    const { topology } = input;
    const query = podQueryIn(input);
    if (query)
      return PodTopologies.use(app, query, operation, async (podTopologies) => {
        const { id } = await podTopologies.select(topology);
        return buildDiagnosisReport(
          app,
          await diagnoseTopology(podTopologies.app, id, operation.signal),
          translateForAssistants(translate),
        );
      });
    const { id } = await readTopology(app, topology);
    const diagnosis = await diagnoseForClients(app, id, operation.signal);
    const repairable = repairableFindings(diagnosis.findings).map(
      (finding) => `- \`${finding.id}\`: ${render(finding.what, translate)}`,
    );
    const nextStart = await nextStartOf(app, diagnosis);
    return [
      buildDiagnosisReport(app, diagnosis, translate, input.client),
      ...(input.library ? await connectionLines(app, diagnosis.topology, input.library, translate) : []),
      ...(nextStart ? await nextStartToolLines(app, nextStart, topology, { operation, translate }) : []),
      ...interruptedDrillRemarks(app, id).map((note) => `${render(note, translate)}\n`),
      ...(repairable.length > 0
        ? ['## Repairable with redisTopology_repair, by id', '', ...repairable, '']
        : []),
    ].join('\n');
  },
);
