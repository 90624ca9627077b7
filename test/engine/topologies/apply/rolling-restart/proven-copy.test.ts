import { expect } from 'vitest';
import type { Spec } from '../../../../../src/core/model/spec';
import { ApplyFixture, only } from '../../../../fixtures/apply-fixture';
import { work } from '../../../../fixtures/fixture';
import { forRelease, testRows } from '../../../../fixtures/variants';

const fixture = new ApplyFixture();

testRows<[what: string, isCompared: boolean, Partial<Spec>]>([
  ['has loaded a full synchronization', false, { persistence: 'aof' }],
  ['has continued from its own snapshot', true, { persistence: 'rdb' }],
  forRelease(['verifies no checksum', true, { persistence: 'aof', extraConfig: ['rdbchecksum no'] }]),
  forRelease(['is writable', true, { persistence: 'aof', extraConfig: ['replica-read-only no'] }]),
])(
  'whether a restarted replica that %s is compared: %s',
  async (_, isCompared, spec) => {
    await fixture.begin('replication', 'redis:8.0', { replicas: 1, ...spec });
    const expectKept = await fixture.fill(3);
    const operation = work();
    await fixture.apply(only({ extraConfig: [...(spec.extraConfig ?? []), 'databases 20'] }), operation);
    expect(operation.steps.filter((step) => step.startsWith('Failing over'))).toHaveLength(1);
    expect(operation.steps.some((step) => step.startsWith('Comparing'))).toBe(isCompared);
    await expectKept();
  },
  120_000,
);

testRows<[what: string, compared: number]>([
  ['unchanged', 1],
  ['written to', 2],
])(
  'of two replicas with a new image whose master is %s, %s are compared',
  async (what, compared) => {
    await fixture.begin('replication', 'redis:7.0', { replicas: 2, persistence: 'aof' });
    const expectKept = await fixture.fill(3);
    const master = fixture.master(fixture.id);
    const writes: Promise<unknown>[] = [];
    const operation = work((step) => {
      if (what === 'written to' && /^Restarting .*\(2 of/.test(step))
        writes.push(fixture.run(master, 'SET', 'late', '1'), fixture.run(master, 'DEL', 'late'));
    });
    await fixture.apply(only({ image: 'redis:8.0' }), operation);
    await Promise.all(writes);
    expect(operation.steps.filter((step) => /^Comparing .*keys: 0/.test(step))).toHaveLength(compared);
    await expectKept();
  },
  120_000,
);
