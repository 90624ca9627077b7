import { type Command, InvalidArgumentError, Option } from 'commander';
import { formatCount } from '../../core/model/format';
import { DEFAULT_TRAFFIC, SAMPLE_PREFIX } from '../../core/model/sample-traffic';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { MAX_TIMER_MS } from '../../core/wait';
import {
  describeRemoval,
  describeTraffic,
  proposeTraffic,
  rateProblem,
  removeTraffic,
} from '../../topologies/traffic/traffic';
import { exitCodeAfter, FAILED, OK } from '../core/exit-codes';
import { onTopology } from '../core/find-topology';
import { type Invocation, isAgreed } from '../core/invocation';
import { changingCommand, duration } from '../core/options';
import { say } from '../core/output';
import { showPlans } from '../core/plans';

interface TrafficOptions {
  readonly rate: number;
  readonly hotKey?: true;
  /** ms */
  readonly for?: number;
  readonly keep?: true;
  readonly remove?: true;
}

const PROGRESS_MS = 1000;

function parseRate(given: string): number {
  const problem = rateProblem(Number(given));
  if (problem) throw new InvalidArgumentError(say(problem));
  return Number(given);
}

function parseTime(given: string): number {
  const ms = duration(given);
  if (ms > MAX_TIMER_MS) throw new InvalidArgumentError('To run for weeks, omit this option.');
  return ms;
}

export function addCommands(program: Command): void {
  changingCommand(
    program,
    'traffic shop --rate 1000 --hot-key --for 5m',
    `create sample keys under ${SAMPLE_PREFIX}*, read and write them until Ctrl-C, and remove them`,
  )
    .option('--rate <n>', 'commands per second', parseRate, DEFAULT_TRAFFIC.rate)
    .option('--hot-key', 'send half of the commands to one key')
    .option('--for <duration>', 'stop after this time', parseTime)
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
      onTopology((invocation, topology, options: TrafficOptions) =>
        options.remove ? remove(invocation, topology) : send(invocation, topology, options),
      ),
    );
}

async function remove(invocation: Invocation, topology: TopologySnapshot): Promise<void> {
  if (invocation.options.dryRun)
    return showPlans(invocation, {
      title: text('Remove the sample data from {0}?', topology.name),
      remarks: [],
      lines: [text('Stop the sample traffic and delete its keys')],
    });
  const removedKeys = await removeTraffic(invocation.app, topology);
  invocation.out.result({ removedKeys }, `${say(describeRemoval(removedKeys))}.`);
}

const describeCounts = ({ succeeded, failed }: { succeeded: number; failed: number }): Text =>
  text('Commands: {0} succeeded, {1} failed', formatCount(succeeded), formatCount(failed));

/** @returns the exit code */
async function send(
  invocation: Invocation,
  topology: TopologySnapshot,
  options: TrafficOptions,
): Promise<number> {
  const { app, out, operation } = invocation;
  const traffic = { rate: options.rate, hotKey: options.hotKey === true };
  const proposal = proposeTraffic(app, topology, traffic);
  if (invocation.options.dryRun || (topology.origin === 'discovered' && !isAgreed(invocation))) {
    showPlans(invocation, proposal);
    return OK;
  }
  const running = await proposal.run(operation);
  out.note(`Sending to ${topology.name}: ${say(describeTraffic(traffic))}. Press Ctrl-C to stop.`);
  out.allowSilence();
  const stop = (): void => void running.stop(options.keep ? 'keep' : 'remove');
  if (operation.signal.aborted) stop();
  operation.signal.addEventListener('abort', stop);
  const timer = options.for === undefined ? undefined : setTimeout(stop, options.for);
  const progress = setInterval(() => out.step(describeCounts(running.counts)), PROGRESS_MS);
  const { summary, ...result } = await running.ended.finally(() => {
    clearTimeout(timer);
    clearInterval(progress);
  });
  out.result({ ...traffic, ...result, summary: say(summary) }, [
    `${say(summary)}.`,
    `${say(describeCounts(result))}.`,
    ...(result.lastError === undefined ? [] : [`Last error: ${result.lastError}`]),
    ...(result.removedKeys > 0 ? [`${say(describeRemoval(result.removedKeys))}.`] : []),
  ]);
  if (operation.signal.aborted) return exitCodeAfter(operation.signal);
  return result.reason === 'memory' || (result.succeeded === 0 && result.failed > 0) ? FAILED : OK;
}
