import { setTimeout as sleep } from 'node:timers/promises';
import type Dockerode from 'dockerode';
import { Failure, ignoreFailure, ignoring, throwIfCancelled } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { text } from '../../model/text';
import { type Engine, isBuiltIn, request } from '../engine';
import { ignoreNotFound, isConflict, isNotFound } from '../engine-errors';
import { exec } from '../exec/exec';
import { readNodeLabels } from '../labels';
import { inspectContainer, killContainer, stopContainer } from './containers';
import { readLogTail } from './logs';

/**
 * A server saves before it exits, however long that takes, and does not exit if it cannot save. After this time the
 * engine would kill it, even if the user has canceled and works with it again. Users who cannot wait can kill it. Not -1,
 * which means forever, because Podman only accepts that since 4.7. Seconds.
 */
const SAVED_SECONDS = 1_000_000_000;

/**
 * An entry point that has not yet started the server ignores signals, so SIGTERM is repeated, which does not harm a
 * server that already received it. ms
 */
const ASKED_AGAIN_MS = 3000;

/** Each check of a server behind a shell starts a process in its container, and a save can take minutes. ms */
const CHECKED_AGAIN_MS = 500;

/**
 * Stops a server's container, giving the server time to save. No error if it is not running.
 * @throws Failure, also if the server refuses to exit because it cannot save; Cancelled
 */
export async function stopServer(engine: Engine, id: string, signal?: AbortSignal): Promise<void> {
  const container = await inspectContainer(engine, id, signal).catch(ignoreNotFound);
  const mayHaveShell = container !== undefined && isForeign(container) && !(await isBuiltIn(engine));
  let hasSignaled = false;
  /** @returns whether a server behind a shell is still running */
  const signalServers = async (): Promise<boolean> => {
    const count = mayHaveShell ? await signalBehindShell(engine, id) : 0;
    hasSignaled ||= (count ?? 0) > 0;
    return count === undefined ? hasSignaled && (await isRunning(engine, id)) : count > 0;
  };
  // An init process would end the shell, and the server would be killed with the container.
  while (container && hasInit(container) && (await signalServers())) {
    await sleep(CHECKED_AGAIN_MS);
    throwIfCancelled(signal);
    await assertSaves(engine, id);
  }
  const givenUp = new AbortController();
  const waiting = AbortSignal.any([givenUp.signal, ...(signal ? [signal] : [])]);
  const stopped = stopContainer(engine, id, { timeoutSeconds: SAVED_SECONDS }, waiting);
  const over = stopped.then(
    () => true,
    () => true,
  );
  const isOver = (ms: number) => Promise.race([over, sleep(ms, false, { ref: false })]);
  try {
    for (let ms = mayHaveShell ? PASSED_ON_MS : ASKED_AGAIN_MS; !(await isOver(ms)); ms = ASKED_AGAIN_MS) {
      if (ms === ASKED_AGAIN_MS) await assertSaves(engine, id);
      // A script may go on after its server has exited, as with `tail -f /dev/null`.
      const isIdle = !(await signalServers()) && hasSignaled;
      // It may have exited in the meantime.
      await killContainer(engine, id, isIdle ? 'SIGKILL' : 'SIGTERM').catch(ignoring(isConflict, isNotFound));
    }
  } catch (error) {
    givenUp.abort();
    throw error;
  }
  return stopped;
}

/** By then a script that passes SIGTERM on has done so. In ms. */
const PASSED_ON_MS = 500;

/** Whether it is a running container of the user's, which sees no processes but its own. */
function isForeign({ Config, HostConfig, State }: Dockerode.ContainerInspectInfo): boolean {
  const isApart = ['', 'private'].includes(HostConfig.PidMode ?? '');
  return isApart && State.Running && !State.Paused && readNodeLabels(Config.Labels ?? {}) === undefined;
}

const hasInit = ({ HostConfig, Path }: Dockerode.ContainerInspectInfo): boolean =>
  HostConfig.Init === true || /(tini|init)$/.test(Path);

const isRunning = async (engine: Engine, id: string): Promise<boolean> =>
  (await inspectContainer(engine, id).catch(ignoreNotFound))?.State.Running === true;

/** Sends SIGTERM to each server whose parent would not pass it on, such as a shell, and prints a line for it. */
const SIGNAL_SERVERS = `for stat in /proc/[0-9]*/stat; do
  read -r pid name state parent rest < "$stat" || continue
  case "$name$state" in *Z) continue ;; "("redis-se* | "("valkey-se*) ;; *) continue ;; esac
  read -r above < "/proc/$parent/comm" || continue
  case "$above" in redis-se* | valkey-se* | *init | tini* | supervisor* | s6-* | runsv) ;; *) kill -TERM "$pid"; echo "$pid" ;; esac
done 2>/dev/null; exit 0`;

/** @returns the number of such servers; undefined if the container has no shell, or has just exited */
async function signalBehindShell(engine: Engine, id: string): Promise<number | undefined> {
  const result = await exec(engine, id, ['sh', '-c', SIGNAL_SERVERS], { user: '0' }).catch(ignoreFailure);
  return result?.exitCode === 0 ? result.stdout.split('\n').filter(Boolean).length : undefined;
}

async function assertSaves(engine: Engine, id: string): Promise<void> {
  const why = await refusalToExit(engine, id);
  if (why === undefined) return;
  const name = (await inspectContainer(engine, id)).Name.replace(/^\//, '');
  throw new Failure(text('The server in container {0} cannot save its data, so it keeps running', name), {
    why,
    next: text('Check that its data folder exists, is writable and has free space.'),
    remedies: ['retry', 'showLog'],
  });
}

/** The server's reason if its latest attempt to shut down failed at saving. A log that cannot be read tells nothing. */
async function refusalToExit(engine: Engine, id: string): Promise<string | undefined> {
  const log = (await readLogTail(engine, id, 30).catch(ignoreFailure)) ?? '';
  const attempt = log.slice(Math.max(0, log.lastIndexOf('scheduling shutdown')));
  const lines = attempt.split('\n').map((line) => line.replace(/^.*? [#*] /, '').trim());
  const at = lines.findIndex((line) => line.startsWith('Error trying to save the DB'));
  return at < 0 ? undefined : lines.slice(Math.max(0, at - 1), at + 1).join('; ');
}

/** A server names its process after its program, as in `/usr/bin/redis-server *:6379`, or at least after its address. */
const SERVER_TITLE =
  /^(?:\S*\/)?(?:redis|valkey|keydb)-server\b|^\S+ (?:\S+:\d+|unixsocket:\S+)(?: \[cluster\])?$/;

/** Whether a server runs in a container, also one that nobody can reach. @throws Failure, Cancelled */
export async function hasServerProcess(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const what = text('The processes of container {0} could not be listed', shortContainerId(id));
  const ask = (abortSignal: AbortSignal): Promise<{ Processes: string[][] | null }> =>
    engine.docker.getContainer(id).top({ abortSignal });
  // In a conflict, the container has stopped meanwhile, or waits for its restart.
  const listed = await request(engine, what, ask, { signal }).catch(ignoring(isConflict));
  return (listed?.Processes ?? []).some((columns) => SERVER_TITLE.test(columns.at(-1)?.trim() ?? ''));
}
