import { StatusBarAlignment, window } from 'vscode';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { text } from '../../core/model/text';
import { type ClusterCheckRecording, startClusterCheck } from '../../drills/cluster-check/cluster-check';
import { clusterCheckReport, formatClusterRunCommand } from '../../drills/cluster-check/cluster-check-report';
import type { CommandHandler } from '../core/command-context';
import { setContextKey } from '../core/context-keys';
import { commandButton, showInfoNotification } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { t } from '../core/localize';

const STOP_COMMAND = 'redisTopologyLab.stopClusterCheck';

/** Ends the check of this window; undefined if there is none. */
let requestStop: (() => void) | undefined;

function setStopCallback(stop: (() => void) | undefined): void {
  requestStop = stop;
  setContextKey('checkingCluster', stop !== undefined);
}

/** Records what programs send to a topology until the user stops it, and shows what a cluster would do with that. */
export const checkClusterCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select the topology that your program uses');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'canCheckForCluster');
  if (requestStop)
    throw new Failure(text('A cluster check is already running'), {
      next: text('Stop it in the status bar first.'),
    });
  const { id, name, spec } = topology;
  const title = t('Cluster check of {0}', name);
  const stopRequested = new Promise<void>(setStopCallback);
  try {
    const recording = await withNotificationProgress(context.log, title, true, (operation) =>
      startClusterCheck(context, id, [], operation),
    );
    showInfoNotification(
      context.log,
      t('Recording what programs send to {0}. Start your program or its tests now.', name),
      { title: t('Stop and Show Report'), run: () => requestStop?.() },
      commandButton(t('Set REDIS_URL…'), 'redisTopologyLab.runWith', id),
    );
    await showRecordingStatus(name, recording, Promise.race([stopRequested, recording.ended]));
    const check = await withNotificationProgress(context.log, title, true, recording.stop);
    await context.showReport(
      title,
      clusterCheckReport(title, check, formatClusterRunCommand(spec ? ['--image', spec.image] : [])),
    );
  } finally {
    setStopCallback(undefined);
  }
};

export const stopClusterCheckCommand: CommandHandler = async () => {
  if (!requestStop) throw new Failure(text('No cluster check is running in this window.'));
  requestStop();
};

/** Counts the commands in the status bar, so that the user sees whether the program has found the topology. */
async function showRecordingStatus(
  name: string,
  recording: ClusterCheckRecording,
  recordingEnded: Promise<unknown>,
): Promise<void> {
  const item = window.createStatusBarItem(STOP_COMMAND, StatusBarAlignment.Left);
  const update = (): void => {
    item.text = `$(record) ${t('Recording {0}: {1} commands', name, formatCount(recording.commandCount()))}`;
  };
  item.name = t('Cluster check of {0}', name);
  item.tooltip = t('Stop and Show Report');
  item.command = STOP_COMMAND;
  update();
  item.show();
  const timer = setInterval(update, 500);
  await recordingEnded;
  clearInterval(timer);
  item.dispose();
}
