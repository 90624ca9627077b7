import { afterAll, expect, test } from 'vitest';
import { observedRole } from '../../../../src/core/model/topology';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { agreed, Repairer } from '../../../fixtures/repairer';
import { headOf } from '../../../fixtures/shards';
import { onServers } from '../../../fixtures/variants';

const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
});

onServers('redis:8.0', (image) => {
  test('a second master becomes a replica, unless it accepts a write after the last check', async () => {
    const t = await fixture.create(await fixture.spec('replication', image));
    const master = headOf(t);
    const [written, quiet] = t.nodes.filter(({ id }) => id !== master.id);
    if (!written || !quiet) throw new Error('two replicas');
    await fixture.run(master, 'SET', 'early', 'v');
    await fixture.run(master, 'WAIT', '2', '2000');
    const repoint = (id: string) => ({ kind: 'repoint', replicas: [id], master: master.id }) as const;

    await fixture.run(quiet, 'REPLICAOF', 'NO', 'ONE');
    await repairer.repair(t.id, repoint(quiet.id));
    expect(observedRole(node(fixture.get(t.id), ({ id }) => id === quiet.id))).toBe('replica');

    await fixture.run(written, 'REPLICAOF', 'NO', 'ONE');
    const plan = agreed(await repairer.plan(t.id, repoint(written.id)));
    // The lock is proven between a step's check and its commands.
    const assertLockHeld = async () => void (await fixture.run(written, 'SET', 'late', 'v'));
    await expect(executeRepairPlan(repairer, t.id, plan, { ...work(), assertLockHeld })).rejects.toThrow(
      'is itself a master',
    );
    await pollTopology(fixture.monitor, t.id);
    expect(observedRole(node(fixture.get(t.id), ({ id }) => id === written.id))).toBe('master');
    expect(await fixture.run(written, 'MGET', 'early', 'late')).toEqual(['v', 'v']);
  }, 60_000);
});
