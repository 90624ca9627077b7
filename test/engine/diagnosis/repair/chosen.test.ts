// What the user chose for a topology of ours is no fault.
import { afterAll, expect, test } from 'vitest';
import { succeed } from '../../../fixtures/command-line';
import { Fixture, node } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

async function findingsOf(name: string): Promise<string[]> {
  const { findings } = JSON.parse(await succeed('status', name, '--json'));
  return findings.map(({ id, severity }: Record<string, string>) => `${id?.split('/')[0]} ${severity}`);
}

test('two sentinels and odd timeouts are only advice, and a repair restores the chosen quorum', async () => {
  const t = await fixture.create(
    await fixture.spec('sentinel', 'redis:8.0', {
      replicas: 1,
      sentinels: 2,
      quorum: 1,
      downAfterMs: 130_000,
      failoverTimeoutMs: 180_000,
    }),
  );
  expect(await findingsOf(t.name)).toEqual(
    expect.arrayContaining(['too-few-sentinels info', 'sentinel-timeouts info']),
  );
  const sentinel = node(t, (n) => n.intendedRole === 'sentinel');
  await fixture.run(sentinel, 'SENTINEL', 'SET', t.name, 'quorum', '3');
  await succeed('repair', t.name, '--yes');
  const settings = String(await fixture.run(sentinel, 'SENTINEL', 'MASTER', t.name));
  expect(settings).toContain('quorum,1,');
  expect(settings).toContain('down-after-milliseconds,130000,');
});

test('masters that were given no replica are only advice, also beside one that has', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  await succeed('add', t.name, 'replica', '--of', node(t, (n) => n.index === 0).name);
  expect((await findingsOf(t.name)).filter((one) => one.startsWith('bare-master'))).toEqual([
    'bare-master info',
    'bare-master info',
  ]);
  expect(await succeed('status', t.name)).not.toContain('every master has a replica');
  await succeed('repair', t.name, '--yes');
});
