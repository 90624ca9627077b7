import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import { ConnectionPool } from '../../../../src/core/redis/connection';
import { ServerDiscovery } from '../../../../src/diagnosis/discovery/discovery';
import { SavedLogins } from '../../../../src/diagnosis/discovery/saved-logins';
import { row } from './servers';

const DAY_MS = 86_400_000;

test('a login is deleted a month after its container was last seen', async () => {
  let now = 0;
  const kept = new Map<string, string>();
  const secrets = {
    get: async (key: string) => kept.get(key),
    store: async (key: string, value: string) => void kept.set(key, value),
    delete: async (key: string) => void kept.delete(key),
  };
  const logins = new SavedLogins(secrets, () => now);
  for (const name of ['here', 'gone']) {
    logins.useWithoutSaving(`id-${name}:6379`, { user: 'ann', password: name });
    await logins.save(`id-${name}:6379`);
  }
  const passwords = () => [...kept].flatMap(([key, value]) => (key.startsWith('password') ? [value] : []));

  now = 31 * DAY_MS;
  const newWindow = new ServerDiscovery({
    ...{ connections: new ConnectionPool(), secrets, log: silentLog, now: () => now },
    ...{ settings: () => ({ enabled: true, ignorePatterns: [] }), onChange: () => {} },
  });
  newWindow.updateContainers([row('here', undefined)], false);
  await expect.poll(passwords).toEqual(['here']);

  now = 60 * DAY_MS;
  await logins.pruneLoginsOfRemovedContainers(new Set());
  expect(passwords()).toEqual(['here']);
  now = 62 * DAY_MS;
  await logins.pruneLoginsOfRemovedContainers(new Set());
  expect([...kept]).toEqual([]);
});
