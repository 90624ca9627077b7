import { expect, test } from 'vitest';
import { AppFixture } from '../fixtures/app-fixture';
import { cli } from '../fixtures/command-line';

const lab = new AppFixture();

test('a partition is refused with the reason, also in a dry run, and nothing is recorded', async () => {
  const { id, name } = await lab.create(await lab.spec('replication', 'redis:7.0', { replicas: 1 }));
  for (const options of [['--dry-run'], []]) {
    const { code, stderr } = await cli('partition', name, 'master', ...options);
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('The built-in engine cannot partition nodes'),
    ]);
  }
  expect((await lab.leftovers(id)).join()).not.toContain('partition');
  await lab.expectHealthy(id);
});
