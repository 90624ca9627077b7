import { setTimeout as sleep } from 'node:timers/promises';
import type Dockerode from 'dockerode';
import { Failure, ignoreErrors, ignoreFailure, throwIfCancelled } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { text } from '../../model/text';
import { readNodeLabels } from '../../stored/labels';
import { inspectContainer, killContainer, stopContainer } from '../containers/containers';
import { readLogTail } from '../containers/logs';
import { type Engine, isBuiltInEngine, requestEngine } from '../engine';
import { ignoreNotFound, isConflictError, isNotFoundError } from '../engine-errors';
import { execInContainer } from '../exec/exec';

/**
 * A server saves before it exits, however long that takes, and does not exit if it cannot save. After this time the
 * engine would kill it, even if the user has canceled and works with it again. Users who cannot wait can kill it. It is
 * not -1, which means forever, because Podman only accepts that since 4.7.
 */
const STOP_TIMEOUT_SECONDS = 1_000_000_000;

/**
 * An entry point that has not yet started the server ignores signals, so SIGTERM is repeated, which does not harm a
 * server that already received it.
 */
const SIGTERM_INTERVAL_MS = 3000;

/** Each check of a server behind a shell starts a process in its container, and a save can take minutes. */
const CHECK_INTERVAL_MS = 500;

/**
 * Stops a server's container, giving the server time to save. No error if it is not running.
 * @throws Failure, also if the server refuses to exit because it cannot save; Cancelled
 */
export async function stopServerContainer(engine: Engine, id: string, signal?: AbortSignal): Promise<void> {
  const container = await inspectContainer(engine, id, signal).catch(ignoreNotFound);
  const mayHaveShell =
    container !== undefined && isRunningUserContainer(container) && !(await isBuiltInEngine(engine));
  let hasSignaled = false;
  /** @returns whether a server behind a shell is still running */
  const signalServers = async (): Promise<boolean> => {
    const count = mayHaveShell ? await signalServersBehindShell(engine, id) : 0;
    hasSignaled ||= (count ?? 0) > 0;
    return count === undefined ? hasSignaled && (await isRunning(engine, id)) : count > 0;
  };
  // An init process would end the shell, and the server would be killed with the container.
  while (container && hasInit(container) && (await signalServers())) {
    await sleep(CHECK_INTERVAL_MS);
    throwIfCancelled(signal);
    await assertNoSaveError(engine, id);
  }
  const abortController = new AbortController();
  const stopSignal = AbortSignal.any([abortController.signal, ...(signal ? [signal] : [])]);
  const stopRequest = stopContainer(engine, id, { timeoutSeconds: STOP_TIMEOUT_SECONDS }, stopSignal);
  const stopFinished = stopRequest.then(
    () => true,
    () => true,
  );
  const hasFinishedWithin = (ms: number) => Promise.race([stopFinished, sleep(ms, false, { ref: false })]);
  try {
    for (
      let waitMs = mayHaveShell ? SIGNAL_FORWARDING_GRACE_MS : SIGTERM_INTERVAL_MS;
      !(await hasFinishedWithin(waitMs));
      waitMs = SIGTERM_INTERVAL_MS
    ) {
      if (waitMs === SIGTERM_INTERVAL_MS) await assertNoSaveError(engine, id);
      // A script may go on after its server has exited, as with `tail -f /dev/null`.
      const haveServersExited = !(await signalServers()) && hasSignaled;
      // It may have exited in the meantime.
      await killContainer(engine, id, haveServersExited ? 'SIGKILL' : 'SIGTERM').catch(
        ignoreErrors(isConflictError, isNotFoundError),
      );
    }
  } catch (error) {
    abortController.abort();
    throw error;
  }
  return stopRequest;
}

/** Within this time, a script that passes SIGTERM on has done so. */
const SIGNAL_FORWARDING_GRACE_MS = 500;

/** Whether a container is running, belongs to the user, and sees no processes but its own. */
function isRunningUserContainer({ Config, HostConfig, State }: Dockerode.ContainerInspectInfo): boolean {
  const hasOwnPidNamespace = ['', 'private'].includes(HostConfig.PidMode ?? '');
  return (
    hasOwnPidNamespace && State.Running && !State.Paused && readNodeLabels(Config.Labels ?? {}) === undefined
  );
}

const hasInit = ({ HostConfig, Path }: Dockerode.ContainerInspectInfo): boolean =>
  HostConfig.Init === true || /(tini|init)$/.test(Path);

const isRunning = async (engine: Engine, id: string): Promise<boolean> =>
  (await inspectContainer(engine, id).catch(ignoreNotFound))?.State.Running === true;

/** Sends SIGTERM to each server whose parent would not pass it on, such as a shell, and prints a line for it. */
const SIGNAL_SERVERS_SCRIPT = `for stat in /proc/[0-9]*/stat; do
  read -r pid name state parent rest < "$stat" || continue
  case "$name$state" in *Z) continue ;; "("redis-se* | "("valkey-se*) ;; *) continue ;; esac
  read -r above < "/proc/$parent/comm" || continue
  case "$above" in redis-se* | valkey-se* | *init | tini* | supervisor* | s6-* | runsv) ;; *) kill -TERM "$pid"; echo "$pid" ;; esac
done 2>/dev/null; exit 0`;

/** @returns the number of such servers; undefined if the container has no shell, or has just exited */
async function signalServersBehindShell(engine: Engine, id: string): Promise<number | undefined> {
  const result = await execInContainer(engine, id, ['sh', '-c', SIGNAL_SERVERS_SCRIPT], { user: '0' }).catch(
    ignoreFailure,
  );
  return result?.exitCode === 0 ? result.stdout.split('\n').filter(Boolean).length : undefined;
}

async function assertNoSaveError(engine: Engine, id: string): Promise<void> {
  const why = await readShutdownSaveError(engine, id);
  if (why === undefined) return;
  const name = (await inspectContainer(engine, id)).Name.replace(/^\//, '');
  throw new Failure(text('The server in container {0} cannot save its data, so it keeps running', name), {
    why,
    next: text('Check that its data folder exists, is writable and has free space.'),
    remedies: ['retry', 'showLog'],
  });
}

/** The server's reason if its latest attempt to shut down failed at saving. A log that cannot be read tells nothing. */
async function readShutdownSaveError(engine: Engine, id: string): Promise<string | undefined> {
  const log = (await readLogTail(engine, id, 30).catch(ignoreFailure)) ?? '';
  const attempt = log.slice(Math.max(0, log.lastIndexOf('scheduling shutdown')));
  const lines = attempt.split('\n').map((line) => line.replace(/^.*? [#*] /, '').trim());
  const errorIndex = lines.findIndex((line) => line.startsWith('Error trying to save the DB'));
  return errorIndex < 0 ? undefined : lines.slice(Math.max(0, errorIndex - 1), errorIndex + 1).join('; ');
}

/** A server names its process after its program, as in `/usr/bin/redis-server *:6379`, or at least after its address. */
const SERVER_TITLE =
  /^(?:\S*\/)?(?:redis|valkey|keydb)-server\b|^\S+ (?:\S+:\d+|unixsocket:\S+)(?: \[cluster\])?$/;

/** Whether a server runs in a container, also one that nobody can reach. @throws Failure, Cancelled */
export async function hasServerProcess(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const what = text('The processes of container {0} could not be listed', shortContainerId(id));
  const send = (abortSignal: AbortSignal): Promise<{ Processes: string[][] | null }> =>
    engine.docker.getContainer(id).top({ abortSignal });
  // In a conflict, the container has stopped meanwhile, or waits for its restart.
  const processList = await requestEngine(engine, what, send, { signal }).catch(
    ignoreErrors(isConflictError),
  );
  return (processList?.Processes ?? []).some((columns) => SERVER_TITLE.test(columns.at(-1)?.trim() ?? ''));
}
