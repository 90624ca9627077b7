import { afterAll, expect, test } from 'vitest';
import { forRelease, testRows } from '../../../fixtures/variants';
import { DataRounds } from '../../../search/data-rounds';

const rounds = new DataRounds();
afterAll(() => rounds.close(), 60_000);

async function expectUnchanged(...seeds: number[]): Promise<void> {
  for (const seed of seeds) {
    const said: string[] = [];
    expect(await rounds.passes(seed, false, (line) => said.push(line)), said.join('\n')).toBe(true);
  }
}

// The seed also decides the shape and the server. `npm run search -- --data` tries many more.
testRows([[7], forRelease([11])])(
  'replication, seed %i: generated data survives backup, add, failover, restore and remove',
  expectUnchanged,
);
test(
  'sentinel: generated data survives backup, add, failover, restore and remove',
  { tags: ['release'] },
  () => expectUnchanged(17),
);
test(
  'cluster: generated data survives backup, add, reshard, failover, restore and remove',
  { tags: ['release'] },
  () => expectUnchanged(64, 69),
);
