import { type ChildProcess, fork } from 'node:child_process';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import {
  CANCEL_CREATION_MESSAGE,
  cloneForIpc,
  type SerializedError,
  type WorkerMessage,
  type WorkerReply,
} from './messages';

/** The process that runs a topology (worker.ts). It keeps this one alive only while a call is waiting for it. */
export class TopologyWorkerProcess {
  readonly #child: ChildProcess;
  readonly #pendingCalls = new Map<number, (reply: WorkerReply) => void>();
  readonly #exited: Promise<void>;
  #nextCallId = 0;
  #refCount = 0;
  #exitError: SerializedError | undefined;

  constructor(onStep: ((step: string) => void) | undefined) {
    this.#child = fork(join(__dirname, 'worker.js'), {
      // Ctrl+C must not reach the worker before it has removed the topology, and Windows would end it with this
      // process.
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      serialization: 'advanced',
      // Debuggers and coverage tools are meant for the test.
      execArgv: [],
      env: {
        ...process.env,
        NODE_V8_COVERAGE: '',
        NODE_OPTIONS: process.env.NODE_OPTIONS?.replace(/--inspect\S*/g, ''),
      },
    });
    this.#child.stderr?.setEncoding('utf8').on('data', (output: string) => process.stderr.write(output));
    this.#child.on('message', (message: WorkerMessage) =>
      'step' in message ? onStep?.(message.step) : this.#pendingCalls.get(message.id)?.(message),
    );
    this.#exited = new Promise<string>((resolve) => {
      this.#child.on('error', ({ message }) => resolve(message));
      this.#child.on('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
    }).then((reason) => {
      const error = {
        name: 'Error',
        message: `The process that runs the topology has ended (${reason}). The next run removes what it left behind.`,
      };
      this.#exitError = error;
      for (const [id, resolveCall] of this.#pendingCalls) resolveCall({ id, error });
    });
  }

  async call<T>(method: string, ...args: readonly unknown[]): Promise<T> {
    // The error is created here, so that its stack leads to the test.
    const callSiteError = new Error();
    const id = this.#nextCallId++;
    const reply = await this.#keepAliveDuring(
      new Promise<WorkerReply>((resolve) => {
        if (this.#exitError) return resolve({ id, error: this.#exitError });
        this.#send({ id, method, args: cloneForIpc(args) });
        this.#pendingCalls.set(id, resolve);
      }),
    );
    this.#pendingCalls.delete(id);
    if ('result' in reply) return cloneForIpc(reply.result) as T;
    throw restoreError(callSiteError, reply.error);
  }

  cancelCreation(): void {
    this.#send(CANCEL_CREATION_MESSAGE);
  }

  /** Waits for the worker's end, which follows a removal or a failed creation. */
  closed(): Promise<void> {
    return this.#keepAliveDuring(this.#exited);
  }

  #send(message: object | string): void {
    // If the message cannot be sent, the worker has ended, and `close` rejects every call.
    this.#child.send(message, () => {});
  }

  async #keepAliveDuring<T>(promise: Promise<T>): Promise<T> {
    const handles = [this.#child, this.#child.channel, this.#child.stderr as Socket | null];
    if (this.#refCount++ === 0) for (const handle of handles) handle?.ref();
    try {
      return await promise;
    } finally {
      if (--this.#refCount === 0) for (const handle of handles) handle?.unref();
    }
  }
}

function restoreError(error: Error, { name, message, stack, cause }: SerializedError): Error {
  const callerStack = error.stack?.replace(/^.*/, '') ?? '';
  Object.assign(error, { name, message, stack: (stack ?? `${name}: ${message}`) + callerStack });
  if (cause) error.cause = Object.assign(new Error(), cloneForIpc(cause));
  return error;
}
