import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { DRILL_KEY_MARKER } from '../../../../src/core/model/observed/interrupted-drill';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';

/** Collects the keys of a drill that a server writes with a command. */
async function keysWrittenOn({ container }: NodeSnapshot, written: RegExp): Promise<Set<string>> {
  const keys = new Set<string>();
  const client = new Redis(Number(container?.publishedPort), { lazyConnect: true, retryStrategy: null });
  const monitor = await client.monitor();
  monitor.on('monitor', (_, [command = '', key = '']: string[]) => {
    if (written.test(command) && key.includes(DRILL_KEY_MARKER)) keys.add(key);
  });
  onTestFinished(() => monitor.disconnect());
  return keys;
}

/** Sentinels close MONITOR at the promotion and at the demotion, which can each hide or add the write in flight. */
const IN_FLIGHT = 2;

/**
 * Counts the lost writes of a drill's test client without the product: those that the old master executed for a client
 * (PSETEX), and its successor never received (as SET).
 * @returns a check of the drill's own figure
 */
export async function ledgerOf(old: NodeSnapshot, heir: NodeSnapshot): Promise<(reported: number) => void> {
  const [executed, kept] = await Promise.all([
    keysWrittenOn(old, /^psetex$/i),
    keysWrittenOn(heir, /^(?:set|psetex)$/i),
  ]);
  return (reported) => {
    const lost = executed.difference(kept).size;
    expect(executed.size).toBeGreaterThan(lost);
    expect(Math.abs(reported - lost), `${reported} reported, ${lost} counted`).toBeLessThanOrEqual(IN_FLIGHT);
  };
}
