import { afterAll, expect, test } from 'vitest';
import { estimateMigration } from '../../../../src/topologies/slots/estimate';
import { Fixture } from '../../../fixtures/fixture';
import { firstSlots, master, moveOf } from '../../../fixtures/slot-moves';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('the estimate gives the size of the keys, not a share of all that the server has allocated', async () => {
  const topology = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  const [from, to] = [master(topology, 0), master(topology, 1)];
  const server = await fixture.monitor.connectionTo(from.id);
  // All are measured, then a sample. The tag {b} is in slot 3300.
  for (const count of [28, 5000]) {
    await server.runAllSettled(Array.from({ length: count }, (_, i) => ['SET', `{b}${i}`, 'x'.repeat(100)]));
    await fixture.monitor.queryNodesOrThrow(topology.id);
    const moves = [moveOf(from, to, firstSlots(from, 4000))];
    const { keys, bytes } = await estimateMigration(fixture.monitor, topology.id, moves);
    expect(keys).toBe(count);
    expect(bytes / count).toBeGreaterThan(100);
    expect(bytes / count).toBeLessThan(250);
  }
});
