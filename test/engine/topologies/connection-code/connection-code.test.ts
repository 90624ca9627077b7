// @module-tag posix
import { expect } from 'vitest';
import { PASSWORD_VARIABLE } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { clientFixture } from './client-fixture';
import { AWKWARD, runCopiedCode } from './copied-code';

const clients = clientFixture();
const { fixture } = clients;

testRows<[TopologyShape, string, 'password' | 'users']>([
  forRelease(['replication', 'redis:7.0', 'password']),
  forRelease(['sentinel', 'redis:8.0', 'password']),
  ['cluster', 'valkey/valkey:9.1', 'password'],
  forRelease(['replication', 'valkey/valkey:9.1', 'users']),
  ['sentinel', 'valkey/valkey:8.1', 'users'],
  forRelease(['cluster', 'redis:7.0', 'users']),
])(
  'the code for a client on this machine works: %s, %s, %s',
  async (shape, image, auth) => {
    const spec = await fixture.spec(shape, image, { auth });
    const topology = await fixture.create(spec, auth === 'password' ? { password: AWKWARD } : {});
    const login = await fixture.monitor.credentials.loginOf(topology.id, 'app');
    if (!login) throw new Error('nobody can log in');
    expect(buildConnectionInfo(topology, 'host', true).natMap).toHaveLength(
      shape === 'replication' ? 0 : topology.nodes.filter((n) => n.intendedRole !== 'sentinel').length,
    );
    const copied = await runCopiedCode(clients, topology.id, { [PASSWORD_VARIABLE]: login.password });
    for (const code of copied) expect(code).not.toContain(login.password);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, topology.id);
  },
  120_000,
);
