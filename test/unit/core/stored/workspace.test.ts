import { describe, expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import { SavedLogins } from '../../../../src/diagnosis/discovery/saved-logins';
import { SavedAddressMonitor } from '../../../../src/ui/diagnosis/saved-addresses';
import { readRememberedPrograms } from '../../../../src/ui/drills/choose-program';
import { storageOf } from './storage';
import of150 from './workspace-of-1.5.0.json';

// The storage was written by each release. Never record it again.
describe.each([['1.5.0', of150]])('saved by %s', (_, stored) => {
  // Nobody looks at these namespaces, so kubectl is never started.
  test('namespaces open with their ids, selectors and consent to read Secrets, and stay removed', async () => {
    const { storage } = storageOf(stored);
    async function openWindow(): Promise<SavedAddressMonitor> {
      const saved = new SavedAddressMonitor(storage, silentLog);
      onTestFinished(() => saved.dispose());
      await saved.relistTopologies();
      return saved;
    }
    const saved = await openWindow();
    expect(saved.podPollers.map(({ id, entry }) => ({ id, ...entry }))).toMatchObject(stored.namespaces);
    for (const { id } of stored.namespaces) await saved.remove(id);
    expect((await openWindow()).podPollers).toEqual([]);
  });

  test('the programs of drills are offered again', () => {
    expect(readRememberedPrograms(storageOf(stored).storage.workspaceState)).toMatchObject(stored.programs);
  });

  test('logins for containers are found, and deleted once those are long gone', async () => {
    const { storage, secrets } = storageOf(stored);
    const logins = new SavedLogins(storage.secrets, () => Date.UTC(2030, 0));
    for (const { server, login } of stored.logins) expect(await logins.get(server)).toEqual(login);
    await logins.pruneLoginsOfRemovedContainers(new Set());
    expect(secrets.size).toBe(0);
  });
});
