import { Cluster, Redis } from 'ioredis';
import { expect } from 'vitest';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { AppFixture } from '../../../fixtures/app-fixture';
import { work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new AppFixture();

testRows<[string, TopologyShape, string, Partial<Spec>]>([
  ['a single server', 'replication', 'redis:8.0', { replicas: 0 }],
  ['a cluster of one node', 'cluster', 'redis:7.0', { masters: 1, replicasPerMaster: 0 }],
  forRelease([
    'a cluster of one node for clients on the host',
    'cluster',
    'valkey/valkey:9.1',
    { masters: 1, replicasPerMaster: 0, clients: 'host' },
  ]),
  forRelease([
    'a cluster of one master and its replica',
    'cluster',
    'redis:8.0',
    { masters: 1, replicasPerMaster: 1, clients: 'host' },
  ]),
])(
  '%s is healthy, serves a client, restarts, grows and fails over',
  async (_, shape, image, size) => {
    const { id } = await fixture.create(await fixture.spec(shape, image, size));
    await fixture.expectHealthy(id);
    const { port } = fixture.master(id);
    const address = { host: '127.0.0.1', port };
    const client = shape === 'cluster' ? new Cluster([address]) : new Redis(address);
    await client.set('greeting', 'hello').finally(() => client.disconnect());

    await fixture.stopAll(id);
    await fixture.startAll(id);
    await fixture.expectHealthy(id);
    await fixture.add(id, { kind: 'replica', masterId: fixture.master(id).id });
    await runFailover({ monitor: fixture.monitor, operation: work() }, id, fixture.master(id).id);
    await fixture.expectHealthy(id);
    expect(fixture.master(id).port).not.toBe(port);
    expect(await fixture.run(fixture.master(id), 'GET', 'greeting')).toBe('hello');
  },
  120_000,
);
