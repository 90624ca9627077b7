import type { ServerAddress } from '../model/addresses/server-url';
import { SENTINEL_HELLO_CHANNEL } from '../model/config/acl-rules';
import { errorMessage } from '../model/failure';
import { timeLimits } from '../time-limits';
import { listenWithReconnect } from '../wait';
import type { ServerTarget } from './dial';
import { openRedisClient } from './open-client';
import { isIoredisReplyError, NoReplyError, withReplyTimeout } from './reply';

interface SentinelEventHandlers {
  /** @param channel the event, such as `+sdown` */
  onMessage(channel: string, payload: string): void;
  /** The connection broke or could not be established. It is retried automatically. */
  onError(error: unknown): void;
}

/** All events start with a sign; the sentinels' own hello messages do not. */
const EVENT_PATTERNS = ['+*', '-*'];

/** Pings detect connections that broke without notice. In ms. */
const PING_INTERVAL_MS = 5000;

/**
 * Reports what a sentinel publishes until disposed. Uses a connection of its own, since a subscribed connection cannot
 * do anything else. Messages published while disconnected are lost, but the nodes' own answers show the outcome.
 */
export function watchSentinelEvents(
  target: ServerTarget,
  handlers: SentinelEventHandlers,
): { dispose(): void } {
  const abortController = new AbortController();
  void listenWithReconnect(
    (onConnected) => listen(target, handlers, abortController.signal, onConnected),
    (error) => handlers.onError(error),
    abortController.signal,
  );
  return { dispose: () => abortController.abort() };
}

/** Listens over one connection until it closes. Always rejects, with the connection closed. */
async function listen(
  target: ServerTarget,
  handlers: SentinelEventHandlers,
  signal: AbortSignal,
  onListening: () => void,
): Promise<never> {
  const { redis, streamError } = await openRedisClient(target, timeLimits.reply);
  let cause: unknown;
  const close = () => redis.disconnect();
  const closed = new Promise<void>((resolve) => redis.once('close', resolve));
  signal.addEventListener('abort', close, { once: true });
  let pingTimer: NodeJS.Timeout | undefined;
  try {
    signal.throwIfAborted();
    redis.on('pmessage', (_pattern: string, channel: string, payload: string) => {
      if (!signal.aborted) handlers.onMessage(channel, payload);
    });
    await withReplyTimeout(timeLimits.reply, redis.psubscribe(...EVENT_PATTERNS));
    onListening();
    pingTimer = setInterval(() => {
      withReplyTimeout(timeLimits.reply, redis.ping()).catch((error: unknown) => {
        cause ??= error;
        close();
      });
    }, PING_INTERVAL_MS);
    await closed;
    cause = streamError() ?? cause;
    throw new NoReplyError(cause === undefined ? 'connection lost' : errorMessage(cause), { cause });
  } finally {
    clearInterval(pingTimer);
    signal.removeEventListener('abort', close);
    close();
  }
}

/** Sentinels publish every two seconds (sentinel.c, SENTINEL_PUBLISH_PERIOD). ms */
const HELLO_LISTEN_DURATION_MS = 3000;

export interface SentinelHello extends ServerAddress {
  readonly id: string;
  readonly masterName: string;
}

/**
 * The sentinels that monitor a data node. The node does not list them, but they publish hello messages through it.
 * @returns undefined if there may be sentinels whose messages cannot be received
 * @throws as openRedisClient
 */
export async function collectSentinelHellos(target: ServerTarget): Promise<SentinelHello[] | undefined> {
  const { redis } = await openRedisClient(target, timeLimits.reply);
  const replyUnlessRefused = <T>(reply: Promise<T>): Promise<T | undefined> =>
    withReplyTimeout(timeLimits.reply, reply).catch((error: unknown) => {
      if (isIoredisReplyError(error)) return undefined;
      throw error;
    });
  try {
    const numSubReply = await replyUnlessRefused(redis.call('PUBSUB', 'NUMSUB', SENTINEL_HELLO_CHANNEL));
    const expectedCount = Array.isArray(numSubReply) ? Number(numSubReply[1]) : undefined;
    if (expectedCount === 0) return [];
    if ((await replyUnlessRefused(redis.subscribe(SENTINEL_HELLO_CHANNEL))) === undefined) return undefined;
    const hellos = new Map<string, SentinelHello>();
    await new Promise<void>((resolve) => {
      setTimeout(resolve, HELLO_LISTEN_DURATION_MS).unref();
      redis.once('end', resolve);
      redis.on('message', (_, message: string) => {
        const [host = '', port, id = '', , masterName] = message.split(',');
        if (masterName) hellos.set(`${host}:${port}`, { host, port: Number(port), id, masterName });
        if (hellos.size === expectedCount) resolve();
      });
    });
    return hellos.size === 0 && expectedCount ? undefined : [...hellos.values()];
  } finally {
    redis.disconnect();
  }
}
