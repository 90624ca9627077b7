import { MAX_ENTRIES } from '../../../core/activity/timeline';
import { cellText, partText, type SectionPart } from '../../../core/document';
import { Failure, onFailure } from '../../../core/model/failure';
import { text } from '../../../core/model/text';
import type { TopologySource } from '../../../core/monitor/roles';
import { nodeDocument, readNode } from '../../../diagnosis/reports/node-report';
import { runningDrills } from '../../../drills/drill/running-drills';
import type { HostCall, NodeDetails } from '../../../protocol';
import { backupOfLoss } from '../../../topologies/lost-writes/lost-writes';
import { estimateMigration, slotHeat } from '../../../topologies/slots/estimate';
import type { CommandId } from '../../command-ids';
import { COMMANDS } from '../../commands';
import { showCause } from '../../compose/fix-files';
import { copyReport, saveReport } from '../../drills/drill';
import { runConsoleCall, runStepCall } from '../../learn/step-calls';
import { moveBack, startMoving } from '../../topologies/migration';
import type { CommandContext } from '../command-context';
import { failureSentence, localize } from '../localize';
import { remediesOf, runCommand } from '../run-command';
import { PageFailure } from './panel';

/**
 * Answers a question from a page, or runs the command of the same name, always on the page's own topology.
 * @throws PageFailure. If it was a command's, the user has already been told in a notification.
 */
export const runPageCall = (context: CommandContext, topologyId: string, call: HostCall): Promise<unknown> =>
  answer(context, topologyId, call).catch(
    onFailure((failure) => {
      // Without Try Again: the page itself has that button.
      const remedies = remediesOf(context, failure.remedies, { on: failure.about ?? topologyId });
      throw new PageFailure(failureSentence(failure), remedies);
    }),
  );

async function answer(context: CommandContext, topologyId: string, call: HostCall): Promise<unknown> {
  const { monitor, timeline } = context.sessions.byAddress(topologyId) ?? context;
  if (call.name === 'console') return runConsoleCall(context, topologyId, call);
  if (call.name === 'step') return runStepCall(context, topologyId, call);
  if (call.name === 'cancelDrill') return runningDrills.cancel(topologyId);
  if (call.name === 'dismissLosses') return timeline.dismiss(topologyId, call.entries);
  if (call.name === 'slotStats') return slotHeat(context.monitor, topologyId);
  if (call.name === 'nodeDetails') return nodeDetails(monitor, topologyId, call.node);
  if (call.name === 'estimateMigration') return estimateMigration(context.monitor, topologyId, call.moves);
  // These are acknowledged as soon as the work has begun.
  if (call.name === 'startMigration') return startMoving(context, topologyId, call.moves, call.method);
  if (call.name === 'moveBack') return moveBack(context, topologyId, call.moves);
  if (call.name === 'report')
    return (call.action === 'copyReport' ? copyReport : saveReport)(context, topologyId, call.drill);
  if (call.name === 'topology' && call.place)
    return showCause(context, topologyId, call.place.file, call.place.line);
  if (call.name === 'node') {
    const found = monitor.store.findNode(call.node) ?? monitor.store.findJoining(call.node);
    if (found?.topology.id !== topologyId) throw new Failure(text('This node no longer exists.'));
  }
  const { id, args } =
    call.name === 'topology' && call.action === 'compareBackup'
      ? comparisonOf(context, topologyId, call.loss)
      : commandOf(call, topologyId);
  const over = runCommand(context, id, args, COMMANDS[id]);
  // These take long, so they are not awaited: the notification and the page's migration view show their progress.
  if (call.name === 'migration' && (call.action === 'finish' || call.action === 'undo')) return undefined;
  const failure = await over;
  if (failure) throw new PageFailure(failure.message, failure.remedies);
  return undefined;
}

/** @throws Failure */
function comparisonOf(
  { monitor, timeline }: CommandContext,
  topologyId: string,
  entryId: string | undefined,
): ReturnType<typeof commandOf> {
  const entry = timeline.latest(topologyId, MAX_ENTRIES).find(({ id }) => id === entryId);
  const backup = entry && backupOfLoss(entry, monitor.store.saved);
  if (!backup) throw new Failure(text('This backup no longer exists.'));
  return { id: 'redisTopologyLab.compareBackup', args: [backup.id] };
}

function commandOf(
  call: Extract<HostCall, { name: 'migration' | 'node' | 'topology' }>,
  topologyId: string,
): { readonly id: CommandId; readonly args: readonly unknown[] } {
  if (call.name === 'migration')
    return { id: `redisTopologyLab.${call.action}Migration`, args: [topologyId] };
  const args =
    call.name === 'node'
      ? [call.node, call.line === undefined ? call.fault : { line: call.line }]
      : [topologyId, call.finding ?? call.setting ?? call.drill ?? call.loss];
  return { id: `redisTopologyLab.${call.action}`, args };
}

/** Reads what the dashboard shows of a node on request. @throws Failure */
async function nodeDetails(
  monitor: TopologySource,
  topologyId: string,
  nodeId: string,
): Promise<NodeDetails> {
  const found = monitor.store.findNode(nodeId);
  if (found?.topology.id !== topologyId) throw new Failure(text('This node no longer exists.'));
  const { lead, sections } = nodeDocument(found.node, found.topology, await readNode(monitor, found.node));
  return {
    notes: lead.map(localize),
    sections: sections.map(({ title, parts }) => ({ title: localize(title), parts: parts.map(shown) })),
  };
}

function shown(part: SectionPart): NodeDetails['sections'][number]['parts'][number] {
  if (part.kind === 'note') return { note: cellText(part.note, localize) };
  if (part.kind === 'rows')
    return { rows: part.rows.map(({ name, value }) => [localize(name), cellText(value, localize)]) };
  return { lines: partText(part, localize).replace(/^ {4}/gm, '') };
}
