import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import { SavedAddressMonitor } from '../../../../src/ui/diagnosis/saved-addresses';
import { freePort } from '../../../lab/free-port';

/** Saves an address with a password in one window, and opens the next. */
async function twoWindows() {
  let state = '{}';
  const secrets = new Map<string, string>();
  const keyring = { isLocked: false };
  const unlocked = (): Map<string, string> => {
    if (keyring.isLocked) throw new Error('the keyring is locked');
    return secrets;
  };
  const storage = {
    workspaceState: {
      get: (key: string) => (key === 'addresses' ? JSON.parse(state) : undefined),
      update: (_: string, value: unknown) => {
        state = JSON.stringify(value);
      },
    },
    secrets: {
      get: async (key: string) => unlocked().get(key),
      store: async (key: string, value: string) => unlocked().set(key, value),
      delete: async (key: string) => unlocked().delete(key),
    },
  } as never;
  const [first, next] = [
    new SavedAddressMonitor(storage, silentLog),
    new SavedAddressMonitor(storage, silentLog),
  ];
  onTestFinished(() => {
    for (const monitor of [first, next]) monitor.dispose();
  });
  const port = await freePort();
  const entry = { seeds: [{ host: '127.0.0.1', port }], tls: false, allowed: [] };
  const survey = await first.createAddressPoller({ entry, logins: [{ password: 's3cret' }] });
  await first.add(survey);
  const login = () => next.targetTo(`${survey.id}/127.0.0.1:${port}`)?.readLogin?.();
  return { next, id: survey.id, login, secrets, keyring, state: () => state };
}

test('the next window gets an address with its password, which is only in the secret storage', async () => {
  const { next, id, login, secrets, state } = await twoWindows();
  expect(state()).not.toContain('s3cret');
  await next.relistTopologies();
  expect(await login()).toEqual({ password: 's3cret' });
  await next.remove(id);
  expect([state(), secrets.size, next.store.topologies]).toEqual(['{}', 0, []]);
});

test('while the secret storage fails, the address is shown and a refresh says why; afterwards it has its password', async () => {
  const { next, id, login, keyring } = await twoWindows();
  keyring.isLocked = true;
  await expect(next.refresh()).rejects.toMatchObject({ why: 'the keyring is locked' });
  expect(next.store.topologies).toMatchObject([{ id }]);
  keyring.isLocked = false;
  await next.refresh();
  expect(await login()).toEqual({ password: 's3cret' });
});

test.each(['locked', 'damaged'])('an address whose password is %s can be removed', async (how) => {
  const { next, id, secrets, keyring, state } = await twoWindows();
  if (how === 'locked') keyring.isLocked = true;
  else for (const key of secrets.keys()) secrets.set(key, '[{"password":');
  await next.remove(id);
  await next.refresh();
  expect([state(), next.store.topologies]).toEqual(['{}', []]);
});
