import { Redis } from 'ioredis';
import { onTestFinished } from 'vitest';
import { DRILL_KEY } from '../../../../src/core/model/observed/interrupted-drill';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';

/** Collects the keys of a drill that a server writes, for a client or for its master. */
async function keysWrittenOn({ container }: NodeSnapshot): Promise<Set<string>> {
  const keys = new Set<string>();
  const client = new Redis(Number(container?.publishedPort), { lazyConnect: true, retryStrategy: null });
  const monitor = await client.monitor();
  monitor.on('monitor', (_, [command = '', key = '']: string[]) => {
    if (/^(?:set|psetex)$/i.test(command) && key.includes(DRILL_KEY)) keys.add(key);
  });
  onTestFinished(() => monitor.disconnect());
  return keys;
}

/**
 * Counts the lost writes of a drill's test client without the product: those that the old master executed, and its
 * successor never did. A write whose reply did not arrive is sent again, so it is on both.
 */
export async function ledgerOf(old: NodeSnapshot, heir: NodeSnapshot): Promise<() => number> {
  const [executed, kept] = await Promise.all([keysWrittenOn(old), keysWrittenOn(heir)]);
  return () => executed.difference(kept).size;
}
