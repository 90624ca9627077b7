import { afterAll, expect } from 'vitest';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { killMovers } from '../../../bench/reshard/random-kill';
import { SteadyClient } from '../../../bench/reshard/steady-client';
import { Fixture, work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const KEYS = 20;

testRows<[image: string, rounds: number, seed: number, leastHit: number]>([
  ['redis:7.0', 2, 7, 1],
  forRelease(['redis:7.0', 10, 7, 4]),
  forRelease(['valkey/valkey:9.1', 10, 91, 4]),
])(
  '%s, %i rounds: movers killed at random moments lose no key and leave no slot that cannot be closed',
  async (image, rounds, seed, leastHit) => {
    const t = await fixture.create(await fixture.spec('cluster', image));
    await fill(fixture.monitor, t, KEYS);
    const client = new SteadyClient(
      t,
      Array.from({ length: 16_384 }, (_, slot) => slot),
    );
    await client.start();
    // biome-ignore lint/suspicious/noConsole: the seed is for whom it fails
    const say = (what: string) => console.log(what);
    const killed = await killMovers(
      fixture.monitor,
      t.id,
      { rounds, seed, slots: 1500, withinMs: 1500, keysPerSlot: KEYS },
      say,
    );
    const met = await client.stop();
    expect(killed).toMatchObject({ missing: 0, open: 0 });
    // A mover that is never hit proves nothing.
    expect(killed.hit).toBeGreaterThanOrEqual(leastHit);
    expect(met.wrong).toEqual([]);
    const after = await fixture.monitor.queryNodes(t.id);
    expect(after && (await client.lost(fixture.monitor, after))).toBe(0);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  },
  600_000,
);
