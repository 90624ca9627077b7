import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure } from '../model/failure';
import { text } from '../model/text';

/** The folder with a user's built-in engine: its socket and all data. */
export const builtInEngineFolder = (env: NodeJS.ProcessEnv, home: string): string =>
  join(env.XDG_DATA_HOME || join(home, '.local', 'share'), 'redis-topology-lab', 'engine');

export const builtInEngineSocket = (folder: string): string => join(folder, 'engine.sock');

/** Generous: shared processors have been seen to be thirty times slower. */
const START_TIMEOUT_MS = 60_000;

/** The exit status of the engine's program if another engine is being started, or is running, on the same folder. */
const EXIT_ALREADY_RUNNING = 2;

/** Allows for servers that save their data before they exit. */
const STOP_TIMEOUT_MS = 60_000;

/** The built-in engine could not be started; `why` says what is missing. */
export class BuiltInEngineStartFailure extends Failure {
  constructor(why: string) {
    const remedies = ['retry', 'chooseContext', 'showLog'] as const;
    super(text('The built-in engine could not be started'), { why, remedies });
  }
}

/**
 * Starts the built-in engine unless it is already running. It keeps running after this process exits, until {@link
 * stopBuiltInEngine}.
 * @param command starts its program (src/built-in-engine/main.ts); the folder is appended
 * @returns false if it was already running
 * @throws BuiltInEngineStartFailure with the engine's own message
 */
export async function startBuiltInEngine(command: readonly string[], folder: string): Promise<boolean> {
  if (process.platform !== 'linux') throw new BuiltInEngineStartFailure('it runs on Linux only');
  if ((await sendRequest(folder, 'GET', '/_ping')) === 200) return false;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const logFile = join(folder, 'engine.log');
  const log = openSync(logFile, 'w', 0o600);
  const [program = '', ...args] = command;
  // In desktop VS Code, the program is Electron, which must be told to behave like Node.
  const env = { ...process.env, ELECTRON_RUN_AS_NODE: '1' };
  const engine = spawn(program, [...args, folder], { detached: true, stdio: ['ignore', log, log], env });
  closeSync(log);
  let exitReason: string | undefined;
  engine.once('error', (error) => {
    exitReason = error.message;
  });
  engine.once('exit', (code, signal) => {
    // Windows that open together all start one. The first becomes the engine of them all.
    if (code !== EXIT_ALREADY_RUNNING) exitReason ??= `exit status ${code ?? signal}`;
  });
  engine.unref();
  const deadline = performance.now() + START_TIMEOUT_MS;
  for (; exitReason === undefined && performance.now() < deadline; await sleep(50))
    if ((await sendRequest(folder, 'GET', '/_ping')) === 200) return true;
  const why = readFileSync(logFile, 'utf8').trim();
  throw new BuiltInEngineStartFailure(why || (exitReason ?? `no reply within ${START_TIMEOUT_MS / 1000} s`));
}

/**
 * Stops the built-in engine and its containers. No error if it is not running.
 * @param deleteData also delete its data; otherwise it is kept for the next start
 * @throws Failure
 */
export async function stopBuiltInEngine(folder: string, deleteData: boolean): Promise<void> {
  const status = await sendRequest(folder, 'DELETE', `/engine?everything=${deleteData}`);
  if (status === undefined || status === 204) return;
  throw new Failure(text('The built-in engine could not be stopped'), { why: `status ${status}` });
}

/**
 * Removes the built-in engine and everything it created. Its servers keep running if it crashes, so it is started once
 * more to stop them.
 * @param command as for {@link startBuiltInEngine}
 * @throws Failure
 */
export async function removeBuiltInEngine(command: readonly string[], folder: string): Promise<void> {
  if (!existsSync(folder)) return;
  await startBuiltInEngine(command, folder);
  await stopBuiltInEngine(folder, true);
}

/** The error codes that mean that the engine is not running, or (the last two) that it exited during the request. */
const NOT_RUNNING_CODES: readonly unknown[] = ['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE'];

/** The status of the engine's reply, or undefined if it is not running. */
function sendRequest(folder: string, method: string, path: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const clientRequest = request(
      // Uses a new connection, since a kept one may have closed unnoticed.
      { socketPath: builtInEngineSocket(folder), method, path, timeout: STOP_TIMEOUT_MS, agent: false },
      (response) => {
        response.resume();
        resolve(response.statusCode);
      },
    );
    clientRequest.once('timeout', () =>
      clientRequest.destroy(new Error(`no reply within ${STOP_TIMEOUT_MS / 1000} s`)),
    );
    clientRequest.once('error', (error) => {
      if ('code' in error && NOT_RUNNING_CODES.includes(error.code)) resolve(undefined);
      else reject(new Failure(text('The built-in engine is not responding'), { why: errorMessage(error) }));
    });
    clientRequest.end();
  });
}
