import type { Place } from '../model/addresses/server-url';
import { HELLO_CHANNEL } from '../model/config/acl-rules';
import { errorMessage } from '../model/failure';
import { timeLimits } from '../time-limits';
import { keepListening } from '../wait';
import type { Target } from './dial';
import { openClient } from './open-client';
import { isReplyError, NoReply, within } from './reply';

interface SentinelHandlers {
  /** @param channel the event, such as `+sdown` */
  onMessage(channel: string, payload: string): void;
  /** The connection broke or could not be established. It is retried automatically. */
  onTrouble(error: unknown): void;
}

/** All events start with a sign; the sentinels' own hello messages do not. */
const PATTERNS = ['+*', '-*'];

/** Detects connections that broke without notice. ms */
const PING_EVERY_MS = 5000;

/**
 * Reports what a sentinel publishes until disposed. Uses a connection of its own, since a subscribed connection cannot
 * do anything else. Messages published while disconnected are lost, but the nodes' own answers show the outcome.
 */
export function watchSentinel(target: Target, handlers: SentinelHandlers): { dispose(): void } {
  const ended = new AbortController();
  void keepListening(
    (onConnected) => listen(target, handlers, ended.signal, onConnected),
    (error) => handlers.onTrouble(error),
    ended.signal,
  );
  return { dispose: () => ended.abort() };
}

/** Listens over one connection until it closes. Always rejects, with the connection closed. */
async function listen(
  target: Target,
  handlers: SentinelHandlers,
  signal: AbortSignal,
  onListening: () => void,
): Promise<never> {
  const { redis, broke } = await openClient(target, timeLimits.reply);
  let cause: unknown;
  const close = () => redis.disconnect();
  const closed = new Promise<void>((resolve) => redis.once('close', resolve));
  signal.addEventListener('abort', close, { once: true });
  let pings: NodeJS.Timeout | undefined;
  try {
    signal.throwIfAborted();
    redis.on('pmessage', (_pattern: string, channel: string, payload: string) => {
      if (!signal.aborted) handlers.onMessage(channel, payload);
    });
    await within(timeLimits.reply, redis.psubscribe(...PATTERNS));
    onListening();
    pings = setInterval(() => {
      within(timeLimits.reply, redis.ping()).catch((error: unknown) => {
        cause ??= error;
        close();
      });
    }, PING_EVERY_MS);
    await closed;
    cause = broke() ?? cause;
    throw new NoReply(cause === undefined ? 'connection lost' : errorMessage(cause), { cause });
  } finally {
    clearInterval(pings);
    signal.removeEventListener('abort', close);
    close();
  }
}

/** Sentinels publish every two seconds (sentinel.c, SENTINEL_PUBLISH_PERIOD). ms */
const LISTEN_MS = 3000;

export interface HeardSentinel extends Place {
  readonly id: string;
  readonly masterName: string;
}

/**
 * The sentinels that monitor a data node. It does not list them, but they greet each other through it.
 * @returns undefined if there may be some that cannot be heard
 * @throws as openClient
 */
export async function hearSentinels(target: Target): Promise<HeardSentinel[] | undefined> {
  const { redis } = await openClient(target, timeLimits.reply);
  const unlessRefused = <T>(reply: Promise<T>): Promise<T | undefined> =>
    within(timeLimits.reply, reply).catch((error: unknown) => {
      if (isReplyError(error)) return undefined;
      throw error;
    });
  try {
    const counted = await unlessRefused(redis.call('PUBSUB', 'NUMSUB', HELLO_CHANNEL));
    const expected = Array.isArray(counted) ? Number(counted[1]) : undefined;
    if (expected === 0) return [];
    if ((await unlessRefused(redis.subscribe(HELLO_CHANNEL))) === undefined) return undefined;
    const heard = new Map<string, HeardSentinel>();
    await new Promise<void>((resolve) => {
      setTimeout(resolve, LISTEN_MS).unref();
      redis.once('end', resolve);
      redis.on('message', (_, message: string) => {
        const [host = '', port, id = '', , masterName] = message.split(',');
        if (masterName) heard.set(`${host}:${port}`, { host, port: Number(port), id, masterName });
        if (heard.size === expected) resolve();
      });
    });
    return heard.size === 0 && expected ? undefined : [...heard.values()];
  } finally {
    redis.disconnect();
  }
}
