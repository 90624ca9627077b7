import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import { SavedAddressMonitor } from '../../../../src/ui/diagnosis/saved-addresses';
import of130 from './addresses-of-1.3.0.json';
import of140 from './addresses-of-1.4.0.json';
import of150 from './addresses-of-1.5.0.json';
import { storageOf } from './storage';

// The storage was written by each release. Never record it again. Nobody looks at these servers, so they are never dialed.
test.each([
  ['1.3.0', of130],
  ['1.4.0', of140],
  ['1.5.0', of150],
])(
  'addresses that %s saved open with their ids, options and logins, and are removed whole',
  async (_, stored) => {
    const { storage, secrets } = storageOf(stored);
    const addresses = new SavedAddressMonitor(storage, silentLog);
    onTestFinished(() => addresses.dispose());
    await addresses.relistTopologies();
    expect(addresses.store.topologies.map(({ id }) => id).sort()).toEqual(
      stored.topologies.map(({ id }) => id).sort(),
    );
    for (const { id, node, login, tls } of stored.topologies) {
      const target = addresses.targetTo(node);
      expect([(await target?.readLogin?.()) ?? null, Boolean(target?.readTlsIdentity)]).toEqual([login, tls]);
      await addresses.remove(id);
    }
    expect([secrets.size, addresses.store.topologies]).toEqual([0, []]);
  },
);
