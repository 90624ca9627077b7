import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../src/domain/log';
import { SavedAddresses } from '../../../src/ui/saved-addresses';
import of130 from './addresses-of-1.3.0.json';
import of140 from './addresses-of-1.4.0.json';

// The storage was written by each release. Never record it again. Nobody looks at these servers, so they are never dialed.
test.each([
  ['1.3.0', of130],
  ['1.4.0', of140],
])(
  'addresses that %s saved open with their ids, options and logins, and are removed whole',
  async (_, stored) => {
    const state = new Map(Object.entries(stored.workspaceState));
    const secrets = new Map<string, string>(Object.entries(stored.secrets));
    const storage = {
      workspaceState: { get: state.get.bind(state), update: state.set.bind(state) },
      secrets: {
        get: secrets.get.bind(secrets),
        store: secrets.set.bind(secrets),
        delete: secrets.delete.bind(secrets),
      },
    } as never;
    const addresses = new SavedAddresses(storage, silentLog);
    onTestFinished(() => addresses.dispose());
    await addresses.relist();
    expect(addresses.store.topologies.map(({ id }) => id).sort()).toEqual(
      stored.topologies.map(({ id }) => id).sort(),
    );
    for (const { id, node, login, tls } of stored.topologies) {
      const target = addresses.targetTo(node);
      expect([(await target?.login?.()) ?? null, Boolean(target?.tls)]).toEqual([login, tls]);
      await addresses.remove(id);
    }
    expect([secrets.size, addresses.store.topologies]).toEqual([0, []]);
  },
);
