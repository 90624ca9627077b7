import { constants } from 'node:os';
import type { Command } from 'commander';
import type { Application } from '../../core/application';
import { setRegistryPrefixSource } from '../../core/docker/images/registry-prefix';
import { withLogFile } from '../../core/log-file';
import type { GuardedTopologyAction } from '../../core/model/conditions';
import { Cancelled, Failure, raceWithCancellation } from '../../core/model/failure';
import { silentLog } from '../../core/model/log';
import type { OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import { type Text, text } from '../../core/model/text';
import { setTimeoutScaleFromEnvironment } from '../../core/time-limits';
import { MAX_TIMER_DELAY_MS } from '../../core/wait';
import { createApplication, version } from './application';
import type { IgnoredLintRulesOptions } from './arguments/ignore-options';
import { type PasswordOptions, readLogin } from './arguments/password';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE_ERROR, exitCodeForAbortSignal } from './exit-codes';
import { commandPathOf } from './options';
import { CliOutput, renderForCli } from './output';

/** The options of every command, and those that mean the same in all that have them. */
export interface GlobalCliOptions extends PasswordOptions, IgnoredLintRulesOptions {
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

/** The context that every command works with. */
export interface CliInvocation {
  readonly command: Command;
  readonly app: Application;
  readonly out: CliOutput;
  readonly operation: OperationContext;
  readonly options: GlobalCliOptions;
  readonly login: Login | undefined;
  /** What the command does with its topology, if that depends on the topology's state. */
  readonly actionToPrecheck?: GuardedTopologyAction;
  /** Names the topology for the advice after a failure, if the user has named only a node. */
  setTopologyNameForErrorHints(topologyName: string): void;
  /** Aborted when the command's time is up. */
  readonly timeoutSignal: AbortSignal | undefined;
  /** When the command's time will be up, ms since 1970. */
  readonly deadlineAt?: number | undefined;
}

/** For commands that only show their plan by default. */
export const isConfirmedByYes = ({ options }: CliInvocation): boolean =>
  options.yes === true && !options.dryRun;

export interface CommandRunOptions {
  /** False if topologies that were created elsewhere do not matter: finding them takes time. */
  readonly discoversTopologies?: boolean;
  /**
   * `exit`: there is nothing to clean up. `wait`: the terminal and Ctrl-C belong to another program. By default, the command
   * cleans up, unless Ctrl-C is pressed again.
   */
  readonly onInterrupt?: 'exit' | 'wait';
}

export const READ_ONLY_RUN_OPTIONS: CommandRunOptions = { onInterrupt: 'exit' };

/**
 * npm passes on a Ctrl-C that the terminal has already sent to the command. Only a later signal counts as a second
 * Ctrl-C.
 */
const DUPLICATE_CTRL_C_TOLERANCE_MS = 1000;

const FALLBACK_ENGINE_MESSAGE =
  'No Docker engine was found, so the built-in engine was started. It keeps running; “redis-topology-lab remove-engine --yes” removes it.';

/**
 * Runs a command, prints its failure and sets the exit code.
 * @param topologyArg the topology that the command is about, for advice after a failure
 * @param callback returns the exit code; nothing and true mean success
 */
export async function runCliCommand(
  command: Command,
  topologyArg: string | undefined,
  callback: (invocation: CliInvocation) => Promise<unknown>,
  { discoversTopologies = true, onInterrupt }: CommandRunOptions = {},
): Promise<void> {
  const options = command.optsWithGlobals<GlobalCliOptions>();
  const out = new CliOutput({ json: options.json === true, verbose: options.verbose === true });
  try {
    setTimeoutScaleFromEnvironment();
  } catch (error) {
    out.printFailure(error, topologyArg);
    process.exitCode = EXIT_USAGE_ERROR;
    return;
  }
  setRegistryPrefixSource(() => options.registryPrefix);
  const app = createApplication(
    {
      ...options,
      discoversTopologies,
      onBuiltInEngineFallback: () => out.printNote(FALLBACK_ENGINE_MESSAGE),
      notify: (message) => out.printNote(renderForCli(message)),
    },
    out.log,
  );
  // Anything may end an operation: Ctrl-C, a CI system, or the time limit. It then cleans up.
  const interruptController = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => interruptController.abort(signal));
  if (onInterrupt !== 'wait')
    process.once('SIGINT', () => {
      const firstInterruptAt = performance.now();
      process.on('SIGINT', () => {
        if (performance.now() - firstInterruptAt > DUPLICATE_CTRL_C_TOLERANCE_MS)
          process.exit(128 + constants.signals.SIGINT);
      });
    });
  const { timeout = Number.POSITIVE_INFINITY } = options;
  const timeoutSignal = timeout > MAX_TIMER_DELAY_MS ? undefined : AbortSignal.timeout(timeout);
  const deadlineAt = timeoutSignal && Date.now() + timeout;
  const signal = timeoutSignal
    ? AbortSignal.any([interruptController.signal, timeoutSignal])
    : interruptController.signal;
  let lastStep: Text | undefined;
  let topologyNameForErrorHints = topologyArg;
  // The log file's warning that it cannot be written must show without --verbose.
  const logFile = withLogFile({ ...silentLog, warn: (message) => out.printNote(message) });
  logFile.debug(`version ${version}`);
  const step = (message: Text): void => {
    lastStep = message;
    logFile.debug(`step: ${renderForCli(message)}`);
    out.step(message);
  };
  try {
    const login = await raceWithCancellation(readLogin(options), signal);
    if (onInterrupt !== 'wait') out.startHeartbeat();
    const operation = { signal, reportStep: step, acceptLoss: options.acceptLoss };
    const pendingAction = callback({
      command,
      app,
      out,
      operation,
      options,
      login,
      timeoutSignal,
      deadlineAt,
      actionToPrecheck: topologyActionOf(command),
      setTopologyNameForErrorHints: (name) => {
        topologyNameForErrorHints = name;
      },
    });
    const result = await (onInterrupt === 'exit'
      ? raceWithCancellation(pendingAction, signal)
      : pendingAction);
    process.exitCode = typeof result === 'number' ? result : result === false ? EXIT_FAILED : EXIT_OK;
  } catch (error) {
    process.exitCode = exitCodeForAbortSignal(interruptController.signal);
    if (!(error instanceof Cancelled)) out.printFailure(error, topologyNameForErrorHints);
    else if (timeoutSignal?.aborted) {
      const message = text('“{0}” did not finish in time and was canceled', commandPathOf(command).join(' '));
      out.printFailure(
        new Failure(message, { why: lastStep && renderForCli(lastStep) }),
        topologyNameForErrorHints,
      );
    }
  } finally {
    out.stopHeartbeat();
    out.clearProgress();
    await app.close();
  }
}

/** What commands do with their topology. The others show its state, or are possible in any. */
const TOPOLOGY_ACTION_BY_COMMAND: Readonly<Record<string, GuardedTopologyAction>> = {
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
function topologyActionOf(command: Command): GuardedTopologyAction {
  const { copyTo, clients, format, dryRun, remove } = command.opts();
  const topologyAction = TOPOLOGY_ACTION_BY_COMMAND[command.name()] ?? 'inspect';
  if (topologyAction === 'apply' && copyTo !== undefined) return 'backUp';
  // Containers reach each other without published ports.
  if (topologyAction === 'connect' && clients === 'containers') return 'inspect';
  // A topology file needs nothing that only running servers know.
  if (topologyAction === 'export' && format === 'topology') return 'inspect';
  return topologyAction === 'sendTraffic' && (dryRun || remove) ? 'inspect' : topologyAction;
}
