import { afterAll, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { RejectedConfigLineFailure } from '../../../../src/topologies/create/rejected-line';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('a creation that fails at a misspelled line names the line and the setting that is meant', async () => {
  const extraConfig = ['hz 20', 'maxmemory-polcy allkeys-lru'];
  const spec = await fixture.spec('replication', 'redis:8.0', { replicas: 0, extraConfig });
  const failure: unknown = await fixture.create(spec).catch((error: unknown) => error);
  if (!(failure instanceof RejectedConfigLineFailure)) throw new Error(`another outcome: ${String(failure)}`);
  expect(render(failure.what)).toContain('“maxmemory-polcy allkeys-lru”');
  expect(render(failure.what)).toContain('Did you mean “maxmemory-policy”?');
});
