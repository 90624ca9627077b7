import { expect, test, vi } from 'vitest';
import { cli, succeed } from '../../fixtures/command-line';
import { headOf, replicasOf } from '../../fixtures/shards';
import { topologiesPerTest } from '../../fixtures/topologies-per-test';

vi.setConfig({ testTimeout: 120_000 });

const { fixture, create, put, replicated } = topologiesPerTest();

const errorOf = async (...args: string[]): Promise<{ what: string; next: string; remedies: string[] }> =>
  JSON.parse((await cli(...args, '--json')).stdout).error;

test('a restart that is refused at its second node says that the first was already restarted', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1, persistence: 'none' });
  const [master, [replica = master]] = [headOf(t), replicasOf(t)];
  await put(master, 1);
  await replicated(t);
  // The replica forgets this user when it restarts, so the master must not fail over to it.
  for (const node of t.nodes) await fixture.run(node, 'ACL', 'SETUSER', 'shop', 'on', '>secret', '+@all');

  const second = await errorOf('restart', t.name, replica.name, master.name);
  expect(second).toMatchObject({ what: expect.stringContaining('shop'), remedies: ['acceptLoss'] });
  expect(second.next).toBe(
    `Correct that first, or fail over to another replica.\nAlready restarted: ${replica.name}.`,
  );

  await succeed('start', t.name, '--wait');
  expect((await errorOf('restart', t.name, master.name)).next).toBe(
    'Nothing was changed. Correct that first, or fail over to another replica.',
  );
});
