import { type Command, InvalidArgumentError, Option } from 'commander';
import { formatCount } from '../../core/model/format';
import { DEFAULT_TRAFFIC, SAMPLE_KEY_PREFIX } from '../../core/model/sample-traffic';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { MAX_TIMER_DELAY_MS } from '../../core/wait';
import {
  describeSampleRemoval,
  describeTraffic,
  proposeTraffic,
  stopTrafficAndRemoveKeys,
  trafficRateProblem,
} from '../../topologies/traffic/traffic';
import { EXIT_FAILED, EXIT_OK, exitCodeForAbortSignal } from '../core/exit-codes';
import { createTopologyCommandAction } from '../core/find-topology';
import { type CliInvocation, isConfirmedByYes } from '../core/invocation';
import { addTopologyCommandWithDryRun, parseDurationMs } from '../core/options';
import { renderForCli } from '../core/output';
import { printDryRunPlans } from '../core/plans';

interface TrafficOptions {
  readonly rate: number;
  readonly hotKey?: true;
  /** How long to send traffic, in milliseconds. */
  readonly for?: number;
  readonly keep?: true;
  readonly remove?: true;
}

const PROGRESS_INTERVAL_MS = 1000;

function parseRate(value: string): number {
  const problem = trafficRateProblem(Number(value));
  if (problem) throw new InvalidArgumentError(renderForCli(problem));
  return Number(value);
}

function parseTrafficDuration(value: string): number {
  const ms = parseDurationMs(value);
  if (ms > MAX_TIMER_DELAY_MS) throw new InvalidArgumentError('To run for weeks, omit this option.');
  return ms;
}

export function addCommands(program: Command): void {
  addTopologyCommandWithDryRun(
    program,
    'traffic shop --rate 1000 --hot-key --for 5m',
    `create sample keys under ${SAMPLE_KEY_PREFIX}*, read and write them until Ctrl-C, and remove them`,
  )
    .option('--rate <n>', 'commands per second', parseRate, DEFAULT_TRAFFIC.rate)
    .option('--hot-key', 'send half of the commands to one key')
    .option('--for <duration>', 'stop after this time', parseTrafficDuration)
    .option('--keep', 'keep the keys afterwards')
    .addOption(
      new Option('--remove', 'stop sample traffic, wherever it was started, and remove its keys').conflicts([
        'rate',
        'hotKey',
        'for',
        'keep',
      ]),
    )
    .option('--yes', 'needed to write to a topology that was created elsewhere')
    .action(
      createTopologyCommandAction((invocation, topology, options: TrafficOptions) =>
        options.remove
          ? removeSampleTraffic(invocation, topology)
          : sendSampleTraffic(invocation, topology, options),
      ),
    );
}

async function removeSampleTraffic(invocation: CliInvocation, topology: TopologySnapshot): Promise<void> {
  if (invocation.options.dryRun)
    return printDryRunPlans(invocation, {
      title: text('Remove the sample data from {0}?', topology.name),
      remarks: [],
      stepLines: [text('Stop the sample traffic and delete its keys')],
    });
  const removedKeys = await stopTrafficAndRemoveKeys(invocation.app, topology);
  invocation.out.printResult({ removedKeys }, `${renderForCli(describeSampleRemoval(removedKeys))}.`);
}

const describeCounts = ({ succeeded, failed }: { succeeded: number; failed: number }): Text =>
  text('Commands: {0} succeeded, {1} failed', formatCount(succeeded), formatCount(failed));

/** @returns the exit code */
async function sendSampleTraffic(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  options: TrafficOptions,
): Promise<number> {
  const { app, out, operation } = invocation;
  const trafficSettings = { rate: options.rate, hotKey: options.hotKey === true };
  const proposal = proposeTraffic(app, topology, trafficSettings);
  if (invocation.options.dryRun || (topology.origin === 'discovered' && !isConfirmedByYes(invocation))) {
    printDryRunPlans(invocation, proposal);
    return EXIT_OK;
  }
  const trafficRun = await proposal.run(operation);
  out.printNote(
    `Sending to ${topology.name}: ${renderForCli(describeTraffic(trafficSettings))}. Press Ctrl-C to stop.`,
  );
  out.stopHeartbeat();
  const stop = (): void => void trafficRun.stop(options.keep ? 'keep' : 'remove');
  if (operation.signal.aborted) stop();
  operation.signal.addEventListener('abort', stop);
  const stopTimer = options.for === undefined ? undefined : setTimeout(stop, options.for);
  const progressTimer = setInterval(() => out.step(describeCounts(trafficRun.counts)), PROGRESS_INTERVAL_MS);
  const { summary, ...result } = await trafficRun.whenEnded.finally(() => {
    clearTimeout(stopTimer);
    clearInterval(progressTimer);
  });
  out.printResult({ ...trafficSettings, ...result, summary: renderForCli(summary) }, [
    `${renderForCli(summary)}.`,
    `${renderForCli(describeCounts(result))}.`,
    ...(result.lastError === undefined ? [] : [`Last error: ${result.lastError}`]),
    ...(result.removedKeys > 0 ? [`${renderForCli(describeSampleRemoval(result.removedKeys))}.`] : []),
  ]);
  if (operation.signal.aborted) return exitCodeForAbortSignal(operation.signal);
  return result.reason === 'memory' || (result.succeeded === 0 && result.failed > 0) ? EXIT_FAILED : EXIT_OK;
}
