import { expect, test } from 'vitest';
import { silentLog } from '../../../src/domain/log';
import { SavedAddresses } from '../../../src/ui/saved-addresses';

test('the next window gets an address with its password, which is only in the secret storage', async () => {
  let state = '{}';
  const secrets = new Map<string, string>();
  const storage = {
    workspaceState: {
      get: () => JSON.parse(state),
      update: (_: string, value: unknown) => {
        state = JSON.stringify(value);
      },
    },
    secrets: {
      get: secrets.get.bind(secrets),
      store: secrets.set.bind(secrets),
      delete: secrets.delete.bind(secrets),
    },
  } as never;
  const [first, next] = [new SavedAddresses(storage, silentLog), new SavedAddresses(storage, silentLog)];
  // Nobody looks at it, so it is never dialed.
  const entry = { seeds: [{ host: 'cache.invalid', port: 6379 }], tls: false, allowed: [] };
  const survey = await first.survey({ entry, logins: [{ password: 's3cret' }] });
  await first.add(survey);
  expect(state).not.toContain('s3cret');
  await next.relist();
  expect(await next.targetTo(`${survey.id}/cache.invalid:6379`)?.login?.()).toEqual({ password: 's3cret' });
  await next.remove(survey.id);
  expect([state, secrets.size, next.store.topologies]).toEqual(['{}', 0, []]);
  for (const monitor of [first, next]) monitor.dispose();
});
