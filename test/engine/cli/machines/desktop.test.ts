// @module-tag release
// @module-tag docker
// @module-tag linux
import { expect, test } from 'vitest';
import { startDesktopMachine } from '../../../lab/machines/desktop';
import { testMainJob } from './main-job';
import { User } from './user';

const user = new User(startDesktopMachine);

testMainJob(user);

test('a master is cut off and replaced, while its port still answers, and healing keeps its write', async () => {
  const { name, firstPort } = await user.up(
    'sentinel',
    '--set',
    'downAfterMs=2000',
    '--set',
    'failoverTimeoutMs=5000',
  );
  const master = `${name}-${firstPort}`;
  await user.lab('partition', name, master);
  await user.ping(firstPort, 3);
  expect(await user.lab('cli', name, '--node', master, 'SET', 'doomed', '1')).toContain('OK');
  await expect
    .poll(() => user.lab('heal', name, '--dry-run'), { timeout: 40_000 })
    .toContain(`${master} will copy`);
  const { backups } = JSON.parse(await user.lab('heal', name, '--json'));
  expect(await user.lab('remove-backup', backups[0].backup)).toContain(master);
  await user.lab('up', name);
  await user.keys(name, 'write', 'healed');
}, 180_000);
