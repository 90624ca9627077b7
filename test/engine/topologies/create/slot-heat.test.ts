import { afterAll, expect, test } from 'vitest';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { isSlotStats, supportsSlotStats } from '../../../../src/core/model/slots/slot-stats';
import { observedRole } from '../../../../src/core/model/topology';
import { querySlotStats } from '../../../../src/topologies/slots/estimate';
import { Fixture, node } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('slot statistics come from each master, with the metrics that it has enabled; one that refuses is named', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:8.1'));
  expect(supportsSlotStats(fixture.get(t.id))).toBe(true);
  const slot = keySlot('user:42');
  const owner = node(
    fixture.get(t.id),
    (n) => claimedSlotsOf(n).some(([a, b]) => a <= slot && slot <= b) && observedRole(n) === 'master',
  );
  await fixture.run(owner, 'SET', 'user:42', 'x');

  const plain = await querySlotStats(fixture.monitor, t.id);
  expect(isSlotStats(plain)).toBe(true);
  expect(plain.mastersWithoutStats).toEqual([]);
  expect(Object.keys(plain.metrics)).toEqual(['keys']);
  expect(plain.metrics.keys?.[slot]).toBe(1);
  expect(plain.metrics.keys?.every((n) => n >= 0)).toBe(true);

  await fixture.run(owner, 'CONFIG', 'SET', 'cluster-slot-stats-enabled', 'yes');
  await fixture.run(owner, 'GET', 'user:42');
  const more = await querySlotStats(fixture.monitor, t.id);
  expect(more.metrics.cpu?.[slot]).toBeGreaterThan(0);
  expect(more.metrics.network?.[slot]).toBeGreaterThan(0);
  // The other masters do not count it.
  expect(more.metrics.cpu?.filter((n) => n < 0).length).toBeGreaterThan(10_000);

  await fixture.run(owner, 'ACL', 'SETUSER', 'default', '-cluster|slot-stats');
  const refused = await querySlotStats(fixture.monitor, t.id);
  expect(refused.mastersWithoutStats).toEqual([{ node: owner.name, why: expect.stringContaining('NOPERM') }]);
  expect(refused.metrics.keys?.[slot]).toBe(-1);
});
