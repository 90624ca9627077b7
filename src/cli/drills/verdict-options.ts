import { type Command, InvalidArgumentError } from 'commander';
import { exactDuration } from '../../core/model/format';
import { MAX_FAULT_MS } from '../../drills/faults/fault-options';
import { duration, whole } from '../core/options';
import type { Limits } from './drill-expectations';

/** The options of every command that runs a drill. */
export interface VerdictOptions extends Limits {
  /** ms */
  readonly hold?: number;
  /** ms */
  readonly slowJobs?: number;
  /** Files to write reports to. */
  readonly junit?: string;
  readonly markdown?: string;
  readonly compare?: true;
}

export interface TimedOptions extends VerdictOptions {
  /** When the drill began, ms since 1970. */
  readonly beganAt: number;
}

export function faultDuration(given: string): number {
  const ms = duration(given);
  if (ms > MAX_FAULT_MS) throw new InvalidArgumentError(`Use ${exactDuration(MAX_FAULT_MS)} at most.`);
  return ms;
}

export const withVerdictOptions = (command: Command): Command =>
  command
    .option(
      '--max-program-outage <duration>',
      'fail unless every program of yours is back within this time, and loses no write',
      duration,
    )
    .option(
      '--hold <duration>',
      'how long your programs get to move to the new master before the fault is undone; 20s, or --max-program-outage if that is longer',
      faultDuration,
    )
    .option(
      '--slow-jobs <duration>',
      'the interval of your slowest job; the drill watches that long after the failover, so that the job is judged too',
      faultDuration,
    )
    .option('--max-outage <duration>', 'how long the drill’s test clients may have to wait', duration)
    .option('--max-lost <n>', 'how many acknowledged writes of the test clients may be lost', whole)
    .option('--junit <file>', 'write the result as JUnit XML')
    .option('--markdown <file>', 'write the whole report as Markdown');

/** What `--drill` takes beside the faults. It needs an endpoint. */
export const PLANNED_FAILOVER = 'failover';
