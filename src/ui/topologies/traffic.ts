import { window } from 'vscode';
import { formatCount } from '../../core/model/format';
import { DEFAULT_TRAFFIC, type SampleTrafficOptions } from '../../core/model/sample-traffic';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  describeSampleRemoval,
  hasSampleTraffic,
  proposeTraffic,
  stopTrafficAndRemoveKeys,
  trafficRateProblem,
} from '../../topologies/traffic/traffic';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { validationError } from '../core/dialogs/prompt';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { errorSentence, localize, t } from '../core/localize';

const TOPOLOGY_PROMPT = text('Select a topology for sample traffic');

const SUGGESTED_RATES = [DEFAULT_TRAFFIC.rate, 1000, 5000];

export const startTrafficCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, TOPOLOGY_PROMPT, 'running');
  await startTraffic(context, topology, DEFAULT_TRAFFIC);
};

/** Asks for a rate and a pattern, and starts, changes or removes the sample traffic. */
export const chooseTrafficCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, TOPOLOGY_PROMPT, 'running');
  const { nodes } = await context.monitor.queryNodesOrThrow(topology.id);
  const rate = await chooseRate(
    nodes.some(
      ({ pollResult }) =>
        pollResult.kind === 'data' && (pollResult.server.sampleTraffic || pollResult.server.hasSampleData),
    ),
  );
  if (rate === 'remove') return removeTrafficCommand(context, [topology.id]);
  const { hotKey } = await quickPick(
    [
      { label: t('Even'), description: t('All keys are used equally often'), hotKey: false },
      { label: t('Hot key'), description: t('One key gets half of the commands'), hotKey: true },
    ],
    { placeHolder: t('Select how the commands are spread') },
  );
  await startTraffic(context, topology, { rate, hotKey });
};

/** Stops the sample traffic and deletes its keys. */
export const removeTrafficCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to remove the sample data from');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const hadTraffic = hasSampleTraffic(topology);
  const removedKeys = await withNotificationProgress(context.log, t('Removing sample data'), false, () =>
    stopTrafficAndRemoveKeys(context, topology),
  );
  window.setStatusBarMessage(localize(describeSampleRemoval(removedKeys, hadTraffic)), 5000);
};

async function chooseRate(canRemove: boolean): Promise<number | 'remove'> {
  const { rate } = await quickPick<{ label: string; rate?: number | 'remove' }>(
    [
      ...SUGGESTED_RATES.map((one) => ({ label: t('{0} per second', formatCount(one)), rate: one })),
      { label: t('Another rate…') },
      ...(canRemove ? [{ label: t('Stop Traffic'), rate: 'remove' as const }] : []),
    ],
    { placeHolder: t('Select how many commands to send') },
  );
  if (rate !== undefined) return rate;
  const input = await inputBox({
    prompt: t('Commands per second'),
    validateInput: (value) => validationError(trafficRateProblem(Number(value))),
  });
  return Number(input);
}

async function startTraffic(
  context: CommandContext,
  topology: TopologySnapshot,
  trafficOptions: SampleTrafficOptions,
): Promise<void> {
  const proposal = proposeTraffic(context, topology, trafficOptions);
  if (topology.origin === 'discovered') await confirmInDialog(proposal, t('Start'));
  const { whenEnded: ended } = await runWithProgressAndLossPrompt(context, topology.name, proposal.run);
  const warn = (message: string): void => {
    context.log.warn(`sample traffic on ${topology.name}: ${message}`);
    void window.showWarningMessage(t('{0}: {1}', topology.name, message));
  };
  ended.then(
    ({ reason, summary }) => reason === 'memory' && warn(localize(summary)),
    (error: unknown) => warn(errorSentence(error)),
  );
  context.openDashboard(topology.id);
}
