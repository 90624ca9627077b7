import { afterAll, expect, test } from 'vitest';
import { estimateMigration } from '../../../src/operations/migration/estimate';
import { Bed } from '../create/bed';
import { firstSlots, master, moveOf } from './ground';

const bed = new Bed();
afterAll(() => bed.dispose());

test('the estimate gives the size of the keys, not a share of all that the server has allocated', async () => {
  const topology = await bed.create(await bed.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  const [from, to] = [master(topology, 0), master(topology, 1)];
  const server = await bed.monitor.connectionTo(from.id);
  // All are measured, then a sample. The tag {b} is in slot 3300.
  for (const count of [28, 5000]) {
    await server.batch(Array.from({ length: count }, (_, i) => ['SET', `{b}${i}`, 'x'.repeat(100)]));
    await bed.monitor.query(topology.id);
    const moves = [moveOf(from, to, firstSlots(from, 4000))];
    const { keys, bytes } = await estimateMigration(bed.monitor, topology.id, moves);
    expect(keys).toBe(count);
    expect(bytes / count).toBeGreaterThan(100);
    expect(bytes / count).toBeLessThan(250);
  }
});
