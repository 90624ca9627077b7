import { type Command, InvalidArgumentError } from 'commander';
import { formatExactDuration } from '../../core/model/format';
import { MAX_HOLD_LIMIT_MS } from '../../drills/faults/fault-options';
import { parseDurationMs, parseWholeNumber } from '../core/options';
import type { DrillLimits } from './drill-expectations';

/** The options of every command that runs a drill. */
export interface DrillVerdictOptions extends DrillLimits {
  /** ms */
  readonly hold?: number;
  /** ms */
  readonly slowJobs?: number;
  /** Files to write reports to. */
  readonly junit?: string;
  readonly markdown?: string;
  readonly compare?: true;
}

export interface DrillVerdictOptionsWithStart extends DrillVerdictOptions {
  /** When the drill began, ms since 1970. */
  readonly beganAt: number;
}

export function parseDurationUpToMaxHoldMs(input: string): number {
  const ms = parseDurationMs(input);
  if (ms > MAX_HOLD_LIMIT_MS)
    throw new InvalidArgumentError(`Use ${formatExactDuration(MAX_HOLD_LIMIT_MS)} at most.`);
  return ms;
}

export const withDrillVerdictOptions = (command: Command): Command =>
  command
    .option(
      '--max-program-outage <duration>',
      'fail unless every program of yours is back within this time, and loses no write',
      parseDurationMs,
    )
    .option(
      '--hold <duration>',
      'how long your programs get to move to the new master before the fault is undone; 20s, or --max-program-outage if that is longer',
      parseDurationUpToMaxHoldMs,
    )
    .option(
      '--slow-jobs <duration>',
      'the interval of your slowest job; the drill watches that long after the failover, so that the job is judged too',
      parseDurationUpToMaxHoldMs,
    )
    .option('--max-outage <duration>', 'how long the drill’s test clients may have to wait', parseDurationMs)
    .option(
      '--max-lost <n>',
      'how many acknowledged writes of the test clients may be lost',
      parseWholeNumber,
    )
    .option('--junit <file>', 'write the result as JUnit XML')
    .option('--markdown <file>', 'write the whole report as Markdown');

/** The value that `--drill` takes beside the faults. It needs an endpoint. */
export const PLANNED_FAILOVER_DRILL = 'failover';
