/**
 * How long we wait for servers, engines and other processes. One factor, which the user sets for a slow machine, scales
 * all of these limits in this process.
 *
 * Limits that must fit into a write pause, or that a drill measures with, are beside their code and do not scale.
 */

import { Failure } from './model/failure';
import { text } from './model/text';

export const TIMEOUT_SCALE_VARIABLE = 'TOPOLOGY_LAB_TIMEOUT_SCALE';

/** No limit may shrink: the holder of a lease counts on the time that others wait for it (core/locks/lease.ts). */
const MIN_SCALE = 1;

const MAX_SCALE = 10;

const DEFAULT_TIMEOUTS_MS = {
  /** A TCP connection. Without a reply, the kernel would only retry after a second; a new attempt is faster. */
  connect: 1000,
  /** The TLS handshake, and at least this for each reply over a tunnel, where every byte is slow. */
  handshake: 5000,
  /** A reply to a question that is simply asked again later. */
  quickReply: 1000,
  /** A node that does not reply to a poll within this time is shown as not responding. */
  poll: 1500,
  /** A reply to an ordinary command. */
  reply: 3000,
  /** A reply that takes some work, such as a walk through many keys or slots. */
  slowReply: 10_000,
  /** A reply of a server that may fork, write a file, or be frozen for a while. */
  stalledReply: 15_000,
  /** A reply to a batch that changes thousands of keys or slots. */
  batchReply: 20_000,
  /** A short program in a running container. */
  exec: 5000,
  /** `docker compose config`, which starts slowly on a busy machine. */
  composeConfig: 15_000,
  /** The reply that shows whether an engine is there. */
  engineCheck: 10_000,
  /**
   * Like `engineCheck`, for an engine on this machine: Docker Desktop stops its virtual machine when idle, and starts
   * it on demand.
   */
  engineWaking: 30_000,
  /** A request to Kubernetes. */
  kubernetes: 8000,
  /** A request to Kubernetes for which a plugin may ask the user to log in, for example in a browser. */
  kubernetesLogin: 180_000,
  /** An ordinary request to an engine. */
  engine: 30_000,
  /** A request for which an engine creates or removes a container. */
  slowEngine: 60_000,
  /** How long the holder of a lease may show no sign of life before we consider it dead. */
  lease: 8000,
} as const;

let scale: number | undefined;

/** The current limits, ms. Read one when it is needed: the factor can change. */
export const timeLimits = Object.defineProperties(
  {},
  Object.fromEntries(
    Object.entries(DEFAULT_TIMEOUTS_MS).map(([name, ms]) => [
      name,
      { enumerable: true, get: () => scaleTimeout(ms) },
    ]),
  ),
) as Readonly<Record<keyof typeof DEFAULT_TIMEOUTS_MS, number>>;

/** Scales a limit that has a reason of its own for its length. ms */
export function scaleTimeout(milliseconds: number): number {
  scale ??= scaleInEnvironment();
  return Math.round(milliseconds * scale);
}

/** Sets the factor for the whole process. @throws Failure; the defaults then apply */
export function setTimeoutScale(value: unknown, source: string): void {
  scale = 1;
  scale = parseScale(value, source);
}

/**
 * Takes the factor from {@link TIMEOUT_SCALE_VARIABLE}, which is also where it comes from if nobody sets it.
 * @throws Failure
 */
export function setTimeoutScaleFromEnvironment(): void {
  scale = scaleInEnvironment();
}

const scaleInEnvironment = (): number =>
  parseScale(process.env[TIMEOUT_SCALE_VARIABLE]?.trim() || 1, TIMEOUT_SCALE_VARIABLE);

function parseScale(value: unknown, source: string): number {
  const factor = typeof value === 'string' && /^\d+(\.\d+)?$/.test(value) ? Number(value) : value;
  if (typeof factor === 'number' && factor >= MIN_SCALE && factor <= MAX_SCALE) return factor;
  const valueText = typeof value === 'string' ? value : JSON.stringify(value);
  throw new Failure(
    text('{0} must be a number from {1} to {2}, not “{3}”', source, MIN_SCALE, MAX_SCALE, valueText),
    { next: text('It multiplies the time limits: with 2, servers and Docker get twice as long to reply.') },
  );
}

/** If a timer fires this late, our own process was not running or the machine slept. */
const TIMER_TOLERANCE_MS = 1000;

/**
 * Calls `onTimeout` after a time limit, unless the delay was our own. After this process was busy, timers are due first,
 * so what has already arrived is read before. After it stood still, the limit starts again: an exchange of several steps
 * could not go on meanwhile, and on a sleeping machine the other side did not run either.
 * @returns stops the timer
 */
export function startTimeout(milliseconds: number, onTimeout: () => void): () => void {
  let timer: NodeJS.Timeout;
  let immediate: NodeJS.Immediate | undefined;
  const start = (): void => {
    const dueAt = performance.now() + milliseconds;
    timer = setTimeout(() => {
      if (performance.now() > dueAt + TIMER_TOLERANCE_MS) start();
      else immediate = setImmediate(onTimeout);
    }, milliseconds);
  };
  start();
  return () => {
    clearTimeout(timer);
    clearImmediate(immediate);
  };
}

/**
 * Like `AbortSignal.timeout`, but tolerates our own delays as {@link startTimeout} does. The timer ends when `run`
 * does.
 */
export async function withTimeout<T>(
  milliseconds: number,
  run: (timeout: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  const stop = startTimeout(milliseconds, () => timeout.abort());
  try {
    return await run(timeout.signal);
  } finally {
    stop();
  }
}
