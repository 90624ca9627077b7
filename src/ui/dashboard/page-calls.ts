import { MAX_ACTIVITY_ENTRIES } from '../../core/activity/activity-log';
import { type ReportPart, renderReportPart, toMaskedCellText } from '../../core/document';
import { catchFailure, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';
import { nodeReportDocument, readNodeDetails } from '../../diagnosis/reports/node-report';
import { runningDrills } from '../../drills/drill/running-drills';
import type { PageNodeDetails, TopologyPageCall } from '../../protocol';
import { findBackupOfLostData } from '../../topologies/lost-writes/lost-writes';
import { estimateMigration, querySlotStats } from '../../topologies/slots/estimate';
import type { CommandId } from '../command-ids';
import { COMMANDS } from '../commands';
import { revealProblemCause } from '../compose/fix-files';
import type { CommandContext } from '../core/command-context';
import { failureSentence, localize } from '../core/localize';
import { manualButtons } from '../core/manual-links';
import { remedyButtons, runCommandReportingErrors } from '../core/run-command';
import { copyDrillReport, saveDrillReport } from '../drills/drill';
import { runConsoleCall } from '../learn/console-calls';
import { runExerciseStepCall } from '../learn/step-calls';
import { offerToMoveSlotsBack, startSlotMoves } from '../topologies/migration';
import { PageFailure } from './panel';

/**
 * Answers a question from a page, or runs the command of the same name, always on the page's own topology.
 * @throws PageFailure. If it was a command's, the user has already been told in a notification.
 */
export const runPageCall = (
  context: CommandContext,
  topologyId: string,
  call: TopologyPageCall,
): Promise<unknown> =>
  dispatchCall(context, topologyId, call).catch(
    catchFailure((failure) => {
      // Without Try Again: the page itself has that button.
      const remedies = remedyButtons(context, failure.remedies, {
        topologyOrNodeId: failure.remedyTargetId ?? topologyId,
      });
      const message = failureSentence(failure);
      throw new PageFailure(message, [...remedies, ...manualButtons(message)]);
    }),
  );

async function dispatchCall(
  context: CommandContext,
  topologyId: string,
  call: TopologyPageCall,
): Promise<unknown> {
  const { monitor, activity } = context.engineSessions.watchedAddressSessionOf(topologyId) ?? context;
  if (call.name === 'console') return runConsoleCall(context, topologyId, call);
  if (call.name === 'step') return runExerciseStepCall(context, topologyId, call);
  if (call.name === 'cancelDrill') return runningDrills.cancel(topologyId);
  if (call.name === 'dismissLosses') return activity.dismissLosses(topologyId, call.entries);
  if (call.name === 'slotStats') return querySlotStats(context.monitor, topologyId);
  if (call.name === 'nodeDetails') return readNodeDetailsForPage(monitor, topologyId, call.node);
  if (call.name === 'estimateMigration') return estimateMigration(context.monitor, topologyId, call.moves);
  // These are acknowledged as soon as the work has begun.
  if (call.name === 'startMigration') return startSlotMoves(context, topologyId, call.moves, call.method);
  if (call.name === 'moveBack') return offerToMoveSlotsBack(context, topologyId, call.moves);
  if (call.name === 'report')
    return (call.action === 'copyReport' ? copyDrillReport : saveDrillReport)(
      context,
      topologyId,
      call.drill,
    );
  if (call.name === 'topology' && call.place)
    return revealProblemCause(context, topologyId, call.place.file, call.place.line);
  if (call.name === 'node') {
    const match = monitor.store.findNode(call.node) ?? monitor.store.findJoiningNode(call.node);
    if (match?.topology.id !== topologyId) throw new Failure(text('This node no longer exists.'));
  }
  const { id, args } =
    call.name === 'topology' && call.action === 'compareBackup'
      ? compareBackupCommandOf(context, topologyId, call.loss)
      : commandForPageCall(call, topologyId);
  const completion = runCommandReportingErrors(context, id, args, COMMANDS[id]);
  // These take long, so they are not awaited: the notification and the page's migration view show their progress.
  if (call.name === 'migration' && (call.action === 'finish' || call.action === 'undo')) return undefined;
  const failure = await completion;
  if (failure) throw new PageFailure(failure.message, failure.remedyButtons);
  return undefined;
}

/** @throws Failure */
function compareBackupCommandOf(
  { monitor, activity }: CommandContext,
  topologyId: string,
  entryId: string | undefined,
): ReturnType<typeof commandForPageCall> {
  const entry = activity.latestEntries(topologyId, MAX_ACTIVITY_ENTRIES).find(({ id }) => id === entryId);
  const backup = entry && findBackupOfLostData(entry, monitor.store.backups);
  if (!backup) throw new Failure(text('This backup no longer exists.'));
  return { id: 'redisTopologyLab.compareBackup', args: [backup.id] };
}

function commandForPageCall(
  call: Extract<TopologyPageCall, { name: 'migration' | 'node' | 'topology' }>,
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
async function readNodeDetailsForPage(
  monitor: TopologySource,
  topologyId: string,
  nodeId: string,
): Promise<PageNodeDetails> {
  const match = monitor.store.findNode(nodeId);
  if (match?.topology.id !== topologyId) throw new Failure(text('This node no longer exists.'));
  const { introduction, sections } = nodeReportDocument(
    match.node,
    match.topology,
    await readNodeDetails(monitor, match.node),
  );
  return {
    notes: introduction.map(localize),
    sections: sections.map(({ title, parts }) => ({ title: localize(title), parts: parts.map(toPagePart) })),
  };
}

function toPagePart(part: ReportPart): PageNodeDetails['sections'][number]['parts'][number] {
  if (part.kind === 'note') return { note: toMaskedCellText(part.note, localize) };
  if (part.kind === 'rows')
    return { rows: part.rows.map(({ name, value }) => [localize(name), toMaskedCellText(value, localize)]) };
  return { lines: renderReportPart(part, localize).replace(/^ {4}/gm, '') };
}
