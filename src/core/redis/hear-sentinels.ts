import type { Place } from '../model/addresses/server-url';
import { timeLimits } from '../time-limits';
import type { Target } from './dial';
import { openClient } from './open-client';
import { isReplyError, within } from './reply';

const CHANNEL = '__sentinel__:hello';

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
    const counted = await unlessRefused(redis.call('PUBSUB', 'NUMSUB', CHANNEL));
    const expected = Array.isArray(counted) ? Number(counted[1]) : undefined;
    if (expected === 0) return [];
    if ((await unlessRefused(redis.subscribe(CHANNEL))) === undefined) return undefined;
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
