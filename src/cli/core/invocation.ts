import { constants } from 'node:os';
import type { Command } from 'commander';
import type { Application } from '../../core/application';
import { useRegistryPrefix } from '../../core/docker/images/registry-prefix';
import { withLogFile } from '../../core/log-file';
import type { Activity } from '../../core/model/conditions';
import { Cancelled, Failure, unlessCancelled } from '../../core/model/failure';
import { silentLog } from '../../core/model/log';
import type { OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import { type Text, text } from '../../core/model/text';
import { setScaleFromEnvironment } from '../../core/time-limits';
import { MAX_TIMER_MS } from '../../core/wait';
import type { IgnoreOptions } from '../compose/rule-option';
import { type PasswordOptions, readLogin } from '../topologies/arguments/password';
import { createApplication, version } from './application';
import { exitCodeAfter, FAILED, MISUSED, OK } from './exit-codes';
import { wordsOfCommand } from './options';
import { Output, say } from './output';

/** The options of every command, and those that mean the same in all that have them. */
export interface CommonOptions extends PasswordOptions, IgnoreOptions {
  readonly engine?: string;
  readonly registryPrefix?: string;
  readonly publishOn?: string;
  readonly encryptNetwork?: true;
  readonly complete?: true;
  readonly json?: true;
  readonly verbose?: true;
  /** ms */
  readonly timeout?: number;
  readonly dryRun?: true;
  readonly yes?: true;
  readonly acceptLoss?: true;
}

/** What every command works with. */
export interface Invocation {
  readonly command: Command;
  readonly app: Application;
  readonly out: Output;
  readonly operation: OperationContext;
  readonly options: CommonOptions;
  readonly login: Login | undefined;
  /** What it does with its topology, if that depends on the topology's state. */
  readonly activity?: Activity;
  /** Names the topology for the advice after a failure, if the user has named only a node. */
  adviseOn(topology: string): void;
  /** Aborted when the command's time is up. */
  readonly deadline: AbortSignal | undefined;
  /** When that will be, ms since 1970. */
  readonly deadlineAt?: number | undefined;
}

/** For commands that only show their plan by default. */
export const isAgreed = ({ options }: Invocation): boolean => options.yes === true && !options.dryRun;

export interface Traits {
  /** False if topologies that were created elsewhere do not matter: finding them takes time. */
  readonly discovery?: boolean;
  /**
   * `exit`: there is nothing to clean up. `wait`: the terminal and Ctrl-C belong to another program. By default, the command
   * cleans up, unless Ctrl-C is pressed again.
   */
  readonly onInterrupt?: 'exit' | 'wait';
}

/** The traits of a command that only reads. */
export const READS: Traits = { onInterrupt: 'exit' };

/** npm passes Ctrl-C on to a command that the terminal has told already. Only a later one is a second one. ms */
const SAME_CTRL_C_MS = 1000;

const FALLBACK =
  'No Docker engine was found, so the built-in engine was started. It keeps running; “redis-topology-lab remove-engine --yes” removes it.';

/**
 * Runs a command, prints its failure and sets the exit code.
 * @param topology what the command is about, for advice after a failure
 * @param work returns the exit code; nothing and true mean success
 */
export async function perform(
  command: Command,
  topology: string | undefined,
  work: (invocation: Invocation) => Promise<unknown>,
  { discovery = true, onInterrupt }: Traits = {},
): Promise<void> {
  const options = command.optsWithGlobals<CommonOptions>();
  const out = new Output({ json: options.json === true, verbose: options.verbose === true });
  try {
    setScaleFromEnvironment();
  } catch (error) {
    out.failure(error, topology);
    process.exitCode = MISUSED;
    return;
  }
  useRegistryPrefix(() => options.registryPrefix);
  const app = createApplication(
    { ...options, discovery, onFallback: () => out.note(FALLBACK), notify: (what) => out.note(say(what)) },
    out.log,
  );
  // Anything may end an operation: Ctrl-C, a CI system, or the time limit. It then cleans up.
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => interrupted.abort(signal));
  if (onInterrupt !== 'wait')
    process.once('SIGINT', () => {
      const at = performance.now();
      process.on('SIGINT', () => {
        if (performance.now() - at > SAME_CTRL_C_MS) process.exit(128 + constants.signals.SIGINT);
      });
    });
  const { timeout = Number.POSITIVE_INFINITY } = options;
  const deadline = timeout > MAX_TIMER_MS ? undefined : AbortSignal.timeout(timeout);
  const deadlineAt = deadline && Date.now() + timeout;
  const signal = deadline ? AbortSignal.any([interrupted.signal, deadline]) : interrupted.signal;
  let lastStep: Text | undefined;
  let advised = topology;
  // Its warning about a file that cannot be written must show without --verbose.
  const logFile = withLogFile({ ...silentLog, warn: (message) => out.note(message) });
  logFile.debug(`version ${version}`);
  const step = (what: Text): void => {
    lastStep = what;
    logFile.debug(`step: ${say(what)}`);
    out.step(what);
  };
  try {
    const login = await unlessCancelled(readLogin(options), signal);
    if (onInterrupt !== 'wait') out.breakSilence();
    const operation = { signal, step, acceptLoss: options.acceptLoss };
    const working = work({
      command,
      app,
      out,
      operation,
      options,
      login,
      deadline,
      deadlineAt,
      activity: activityOf(command),
      adviseOn: (name) => {
        advised = name;
      },
    });
    const code = await (onInterrupt === 'exit' ? unlessCancelled(working, signal) : working);
    process.exitCode = typeof code === 'number' ? code : code === false ? FAILED : OK;
  } catch (error) {
    process.exitCode = exitCodeAfter(interrupted.signal);
    if (!(error instanceof Cancelled)) out.failure(error, advised);
    else if (deadline?.aborted) {
      const what = text('“{0}” did not finish in time and was canceled', wordsOfCommand(command).join(' '));
      out.failure(new Failure(what, { why: lastStep && say(lastStep) }), advised);
    }
  } finally {
    out.allowSilence();
    out.clear();
    await app.close();
  }
}

/** What commands do with their topology. The others show its state, or are possible in any. */
const ACTIVITIES: Readonly<Record<string, Activity>> = {
  apply: 'apply',
  verify: 'verify',
  report: 'verify',
  repair: 'repair',
  env: 'connect',
  code: 'connect',
  cli: 'runCli',
  logs: 'readLogs',
  start: 'start',
  restart: 'start',
  kill: 'kill',
  pause: 'pause',
  partition: 'partition',
  failover: 'failOver',
  reshard: 'moveSlots',
  rebalance: 'moveSlots',
  add: 'addNodes',
  'remove-node': 'removeNode',
  traffic: 'sendTraffic',
  drill: 'drill',
  backup: 'backUp',
  diff: 'restore',
  restore: 'restore',
  import: 'restore',
  export: 'export',
};

/** What a command is about to do, with the options that it was given. */
function activityOf(command: Command): Activity {
  const { copyTo, clients, format, dryRun, remove } = command.opts();
  const activity = ACTIVITIES[command.name()] ?? 'inspect';
  if (activity === 'apply' && copyTo !== undefined) return 'backUp';
  // Containers reach each other without published ports.
  if (activity === 'connect' && clients === 'containers') return 'inspect';
  // A topology file needs nothing that only running servers know.
  if (activity === 'export' && format === 'topology') return 'inspect';
  return activity === 'sendTraffic' && (dryRun || remove) ? 'inspect' : activity;
}
