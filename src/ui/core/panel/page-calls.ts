import { Failure } from '../../../core/model/failure';
import { text } from '../../../core/model/text';
import { runningDrills } from '../../../drills/drill/running-drills';
import type { HostCall, MigrationAction, MigrationCall, QueryCall } from '../../../protocol';
import { estimateMigration, slotHeat } from '../../../topologies/slots/estimate';
import { COMMANDS } from '../../commands';
import { showCause } from '../../compose/fix-files';
import { copyReport, saveReport } from '../../drills/drill';
import { runConsoleCall } from '../../learn/console-calls';
import { moveBack, startMoving } from '../../topologies/migration';
import type { CommandContext } from '../command-context';
import { failureSentence } from '../localize';
import { remediesOf, runCommand } from '../run-command';
import { nodeDetails } from './node-details';
import { PageFailure } from './panel';

/**
 * Answers a question from a page, or runs the command of the same name, always on the page's own topology.
 * @throws PageFailure. If it was a command's, the user has already been told in a notification.
 */
export async function runPageCall(
  context: CommandContext,
  topologyId: string,
  call: HostCall,
): Promise<unknown> {
  try {
    return await answer(context, topologyId, call);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The page itself has the button to try again.
    const actions = error.remedies.filter((action) => action !== 'retry');
    const attempt = { on: error.about ?? topologyId, again: async () => {} };
    throw new PageFailure(failureSentence(error), remediesOf(context, actions, attempt));
  }
}

async function answer(context: CommandContext, topologyId: string, call: HostCall): Promise<unknown> {
  if (call.name === 'console') return runConsoleCall(context, topologyId, call);
  if (call.name === 'cancelDrill') return runningDrills.cancel(topologyId);
  if (call.name === 'slotStats') return slotHeat(context.monitor, topologyId);
  if (call.name === 'nodeDetails') return nodeDetails(context, topologyId, call.node);
  if ('moves' in call || call.name === 'migration') return runMovingCall(context, topologyId, call);
  if (call.name === 'report')
    return (call.action === 'copyReport' ? copyReport : saveReport)(context, topologyId, call.drill);
  if (call.name === 'topology' && call.place)
    return showCause(context, topologyId, call.place.file, call.place.line);
  if (call.name === 'node') {
    const { store } = (context.sessions.byAddress(topologyId) ?? context).monitor;
    const found = store.findNode(call.node) ?? store.findJoining(call.node);
    if (found?.topology.id !== topologyId) throw new Failure(text('This node no longer exists.'));
  }
  const id = `redisTopologyLab.${call.action}` as const;
  const args =
    call.name === 'node'
      ? [call.node, call.line === undefined ? call.fault : { line: call.line }]
      : [topologyId, call.finding ?? call.setting ?? call.drill];
  const outcome = await runCommand(context, id, args, COMMANDS[id]);
  if (outcome.kind === 'failed') throw new PageFailure(outcome.message, outcome.remedies);
  return undefined;
}

type MovingCall = MigrationCall | Extract<QueryCall, { name: 'estimateMigration' }>;

/** Handles a page's questions and actions on slots. Actions are acknowledged as soon as the work has begun. */
async function runMovingCall(
  context: CommandContext,
  topologyId: string,
  call: MovingCall,
): Promise<unknown> {
  switch (call.name) {
    case 'estimateMigration':
      return estimateMigration(context.monitor, topologyId, call.moves);
    case 'startMigration':
      return startMoving(context, topologyId, call.moves, call.method);
    case 'moveBack':
      return moveBack(context, topologyId, call.moves);
    case 'migration':
      return runMigrationAction(context, topologyId, call.action);
  }
}

/**
 * Finishing and undoing take long, so they are not awaited: the notification and the page's migration view show their
 * progress.
 */
async function runMigrationAction(
  context: CommandContext,
  topologyId: string,
  action: MigrationAction,
): Promise<void> {
  const id = `redisTopologyLab.${action}Migration` as const;
  const over = runCommand(context, id, [topologyId], COMMANDS[id]);
  if (action === 'finish' || action === 'undo') return;
  const outcome = await over;
  if (outcome.kind === 'failed') throw new PageFailure(outcome.message, outcome.remedies);
}
