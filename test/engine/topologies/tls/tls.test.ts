import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { inspectContainer } from '../../../../src/core/docker/containers/containers';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import { removeNode } from '../../../../src/topologies/scaling/remove-node';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { killNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { createCertificateAuthority } from '../../../../src/topologies/tls/authority';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { runProgram } from '../../../fixtures/client-programs';
import { FAILOVER_TIMEOUT_MS, Fixture, node, work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { firstSlots, harm, master, moveOf, UNHARMED } from '../../../fixtures/slot-moves';
import { onServers } from '../../../fixtures/variants';
import { run, tryRun } from '../../../lab/run';
import { clientFixture } from '../connection-code/client-fixture';

const { fixture, scratch } = clientFixture();
// As a user may choose it: without quotes, which Valkey 8.1 rewrites unescaped and cannot read again.
const password = 'p$w#1';

/** It is well, and every check of Verify passes. */
async function demand(id: string): Promise<TopologySnapshot> {
  const t = await fixture.see(id, 'healthy', 30_000, (s) => topologyHealth(s).level === 'ok' && s);
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
  return t;
}

/** What the stock redis-cli on this machine is answered. */
const cli = ({ port }: NodeSnapshot, ...args: string[]) =>
  runProgram('redis-cli', ['-h', '127.0.0.1', '-p', String(port), ...args], {
    env: { REDISCLI_AUTH: password },
    timeoutMs: 5000,
  }).catch((error: Error) => error.message);

async function trustedBy(id: string): Promise<string> {
  return scratch.file(`${id}.crt`, (await fixture.monitor.credentials.caCertificateOf(id)) ?? '');
}

onServers('valkey/valkey:9.1', (image) => {
  test('a TLS cluster can be created, failed over, resharded, shrunk and grown, and refuses clients without TLS', async () => {
    const spec = await fixture.spec('cluster', image, { auth: 'password', tls: true });
    const t = await fixture.create(spec, { password });
    expect(t.nodes.map((n) => n.pollResult.kind)).toEqual(Array(6).fill('data'));
    await entrance(
      t,
      node(t, (n) => n.index === 0),
    );

    await fill(fixture.monitor, t, 1);
    const slots = firstSlots(master(t, 0), 60);
    for (const method of ['keyByKey', undefined] as const) {
      const [from, to] = method ? [0, 1] : [1, 0];
      const moves = [moveOf(master(fixture.get(t.id), from), master(fixture.get(t.id), to), slots)];
      const moved = await moveSlots(
        { monitor: fixture.monitor, operation: work() },
        new MigrationRegistry(),
        t.id,
        moves,
        method ? { method } : {},
      );
      expect(moved).toMatchObject({ outcome: 'done', slotsMoved: 60 });
    }
    expect(await harm(fixture, t.id, 1)).toEqual(UNHARMED);
    await runFailover(
      { monitor: fixture.monitor, operation: work() },
      t.id,
      node(fixture.get(t.id), (n) => n.index === 1).id,
    );
    await demand(t.id);

    // The node that keeps the authority's key goes; who comes later gets a certificate all the same.
    await removeNode(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      node(fixture.get(t.id), (n) => n.index === 0).id,
      'leave',
    );
    await addNodes(
      { monitor: fixture.monitor, operation: work() },
      await prepareNodeAddition(fixture.monitor, t.id, {
        kind: 'replica',
        masterId: node(fixture.get(t.id), (n) => n.index === 1).id,
      }),
    );
    expect((await demand(t.id)).nodes.length).toBe(6);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  }, 120_000);

  test('replication: nobody gets in without TLS', { tags: ['core'] }, async () => {
    const t = await fixture.create(
      await fixture.spec('replication', image, { auth: 'password', tls: true }),
      {
        password,
      },
    );
    await entrance(
      t,
      node(t, (n) => n.index === 0),
    );
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });

  test('a TLS replication group becomes a Sentinel topology, and recovers after its master is killed', {
    tags: ['release'],
    timeout: 120_000,
  }, async () => {
    const spec = await fixture.spec('replication', image, { auth: 'password', tls: true });
    const t = await fixture.create(spec, { password });
    await runFailover(
      { monitor: fixture.monitor, operation: work() },
      t.id,
      node(t, (n) => n.index === 2).id,
    );
    await addNodes(
      { monitor: fixture.monitor, operation: work() },
      await prepareNodeAddition(fixture.monitor, t.id, { kind: 'sentinels', count: 3, quorum: 2 }),
    );
    const watched = await demand(t.id);
    expect(watched.shape).toBe('sentinel');
    await entrance(
      watched,
      node(watched, (n) => n.intendedRole === 'sentinel'),
    );
    for (const s of watched.nodes.filter((n) => n.intendedRole === 'sentinel')) {
      await fixture.run(s, 'SENTINEL', 'SET', t.name, 'down-after-milliseconds', '1000');
      await fixture.run(s, 'SENTINEL', 'SET', t.name, 'failover-timeout', String(FAILOVER_TIMEOUT_MS));
    }
    const old = node(watched, (n) => observedRole(n) === 'master');
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.see(t.id, 'another master', 30_000, ({ nodes }) => {
      const gone = nodes.some((n) => n.id === old.id && n.container?.state === 'exited');
      return gone && nodes.some((n) => n.id !== old.id && observedRole(n) === 'master');
    });
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await demand(t.id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});

/** Who gets in through a node's published port, and what is to be seen of its keys. */
async function entrance(t: TopologySnapshot, door: NodeSnapshot): Promise<void> {
  const ca = await trustedBy(t.id);
  const stranger = createCertificateAuthority({ id: 'another', name: 'other' }, Date.now());
  const wrong = scratch.file('wrong.crt', stranger.certificate);
  expect(await cli(door, '--tls', '--cacert', ca, 'PING')).toBe('PONG\n');
  expect(await cli(door, 'PING')).not.toContain('PONG');
  expect(await cli(door, '--tls', '--cacert', wrong, 'PING')).toContain('certificate verify failed');

  // Over every way: a server that another authority, or another node, speaks for is not the one.
  const target = fixture.monitor.targetTo(door.id);
  if (!target) throw new Error('no way to it');
  for (const identity of [
    { caCertificate: stranger.certificate, name: requireContainer(door).name },
    { caCertificate: (await fixture.monitor.credentials.caCertificateOf(t.id)) ?? '', name: 'somebody-else' },
  ]) {
    const connection = new NodeConnection({ ...target, readTlsIdentity: async () => identity });
    await expect(connection.run(['PING'])).rejects.toThrow(/TLS: .*(certificate|altnames)/);
    connection.close();
  }
  const inside = new NodeConnection({ ...target, publishedAddress: undefined, containerAddress: undefined });
  expect(await inside.run(['PING'])).toBe('PONG');
  inside.close();

  const engine = await fixture.engine();
  const shown = JSON.stringify(await inspectContainer(engine, requireContainer(door).id));
  const key =
    (await readContainerFile(engine, requireContainer(door).id, '/data/tls/node.key'))?.toString('utf8') ??
    '';
  expect(key).toContain('PRIVATE KEY');
  expect(shown).not.toContain('PRIVATE KEY');
  expect(shown).not.toContain(key.split('\n')[1]);
}

test.each(['sentinel', 'cluster'] as const)(
  'users and TLS go together: %s',
  { tags: ['release'] },
  async (shape) => {
    const t = await fixture.create(await fixture.spec(shape, 'redis:8.0', { auth: 'users', tls: true }));
    await demand(t.id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  },
);

test('another window connects with a topology’s CA certificate, and a topology without TLS has none', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { tls: true }));
  const other = new Fixture();
  try {
    await other.monitor.refresh();
    expect(other.get(t.id).nodes.map((n) => n.pollResult.kind)).toEqual(['data', 'data', 'data']);
  } finally {
    await other.dispose();
  }
  const plain = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
  expect(await fixture.monitor.credentials.caCertificateOf(plain.id)).toBeUndefined();
  const engine = await fixture.engine();
  expect(
    await readContainerFile(engine, plain.nodes[0]?.container?.id ?? '', '/data/tls/ca.crt'),
  ).toBeUndefined();
});

const WITHIN = { timeoutMs: 30_000 };

test('an image whose server was built without TLS is refused before anything is made', {
  tags: ['docker', 'release'],
}, async () => {
  const image = 't-without-tls:lab';
  // Such a build cannot be had here: in its place a program that says what one says at the first directive for TLS.
  const script = scratch.file(
    'redis-server',
    `#!/bin/sh\nprintf ">>> 'tls-port \\"0\\"'\\nBad directive\\n"; exit 1\n`,
  );
  chmodSync(script, 0o755);
  await run('docker', ['create', '--name', 't-without-tls', 'redis:8.0'], WITHIN);
  try {
    await run('docker', ['cp', script, 't-without-tls:/usr/bin/redis-server'], WITHIN);
    await run('docker', ['cp', script, 't-without-tls:/usr/local/bin/redis-server'], WITHIN);
    await run('docker', ['commit', 't-without-tls', image], WITHIN);
    const spec = await fixture.spec('replication', image, { tls: true });
    await expect(fixture.create(spec)).rejects.toThrow(
      `The server in the image ${image} was built without TLS`,
    );
    expect(await fixture.leftovers(spec.name)).toEqual([]);
  } finally {
    await run('docker', ['rm', '-f', '-v', 't-without-tls'], WITHIN);
    await tryRun('docker', ['image', 'rm', image], WITHIN);
  }
});
