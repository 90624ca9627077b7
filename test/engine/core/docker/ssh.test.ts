import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createEngineClient, pingEngine } from '../../../../src/core/docker/connect-engine';
import { startContainer } from '../../../../src/core/docker/containers/containers';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import type { Engine } from '../../../../src/core/docker/engine';
import { engineConnectionProblemOf } from '../../../../src/core/docker/engine-errors';
import { execInContainer, openExecTunnel } from '../../../../src/core/docker/exec/exec';
import { readContainerFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { observedRole } from '../../../../src/core/model/topology';
import { createEngineMonitor } from '../../../../src/features';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { Fixture, work } from '../../../fixtures/fixture';
import { SSH_ALIAS, Sshd } from '../../../lab/engines/sshd';
import { Wire } from '../../../lab/engines/wire';
import { testLog } from '../../../lab/test-log';
import { type Lab, openLab } from './lab';

/** On the built-in engine all containers share it, so that no other test may use it. */
const PORT = 7790;

let lab: Lab;
let sshd: Sshd;
/** Between ssh and sshd. */
let wire: Wire;
let id: string;
const path = process.env.PATH;

beforeAll(async () => {
  lab = await openLab();
  sshd = await Sshd.start();
  wire = await Wire.to(sshd.port);
  process.env.PATH = sshd.path;
  id = await lab.container('ssh', [`nc -ll -p ${PORT} -e cat & sleep 600`]);
  await startContainer(lab.engine, id);
});
afterAll(async () => {
  process.env.PATH = path;
  await lab.cleanUp();
  await sshd.dispose();
});

const endpointOver = (port: number) => {
  const host = `ssh://${SSH_ALIAS}:${port}${lab.engine.endpoint.host.replace('unix://', '')}`;
  return { id: 's', name: 'far', host, source: 'setting' } as const;
};

/** So many that sshd would turn some away if each were a login, or a program on one (MaxStartups, MaxSessions: 10). */
const TUNNELS = 15;

async function openTunnels(engine: Engine): Promise<Duplex[]> {
  const tunnels = await Promise.all(Array.from({ length: TUNNELS }, () => openExecTunnel(engine, id, PORT)));
  for (const tunnel of tunnels) {
    tunnel.write('there?');
    expect(String((await once(tunnel, 'data'))[0])).toBe('there?');
  }
  return tunnels;
}

test('API calls, file transfers, execs and tunnels share one ssh login', async () => {
  const engine = createEngineClient(endpointOver(sshd.port));
  expect(engine).toMatchObject({ portHost: SSH_ALIAS, isLocal: false });
  await pingEngine(engine);
  await writeContainerFiles(engine, id, '/data', [{ path: 'a', content: 'b', mode: 0o600, uid: 0, gid: 0 }]);
  expect((await readContainerFile(engine, id, '/data/a'))?.toString()).toBe('b');
  expect((await execInContainer(engine, id, ['cat', '/data/a'])).stdout).toBe('b');
  expect((await listTopologyContainers(engine)).map(({ facts }) => facts.id)).toContain(id);
  const tunnels = await openTunnels(engine);
  expect(sshd.logins).toBe(1);

  const [tunnel] = tunnels;
  tunnel?.write(Buffer.alloc(500_000, 7));
  let size = 0;
  for await (const chunk of tunnel ?? []) {
    size += chunk.length;
    if (size === 500_000) break;
  }
  expect(size).toBe(500_000);
  for (const one of tunnels) one.destroy();
  engine.dispose();
});

test('a cluster of twelve nodes is created, watched and failed over through one login', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const before = sshd.logins;
  const fixture = new Fixture(testLog, { endpoint: async () => endpointOver(sshd.port) });
  const { id: cluster, nodes } = await fixture.create(
    await fixture.spec('cluster', 'redis:8.0', { masters: 6 }),
  );
  expect(nodes).toHaveLength(12);
  const [first] = nodes;
  const { to } = await runFailover({ monitor: fixture.monitor, operation: work() }, cluster, first?.id);
  await fixture.see(cluster, `${to} is master, and all nodes respond`, 20_000, (now) =>
    now.nodes.every((node) => (node.name === to ? observedRole(node) === 'master' : observedRole(node))),
  );
  expect(sshd.logins).toBe(before + 1);
  await fixture.dispose();
});

test('if sshd forbids forwarding, connections use separate logins, few enough at once for MaxStartups', {
  tags: ['release'],
}, async () => {
  const strict = await Sshd.start('AllowStreamLocalForwarding no\nMaxStartups 6\n');
  process.env.PATH = strict.path;
  const engine = createEngineClient(endpointOver(strict.port));
  onTestFinished(async () => {
    engine.dispose();
    process.env.PATH = sshd.path;
    await strict.dispose();
  });
  const tunnels = await openTunnels(engine);
  expect(strict.logins).toBeGreaterThan(TUNNELS);
  for (const tunnel of tunnels) tunnel.destroy();
});

test('the user’s existing ssh master connection is reused instead of a new login', {
  tags: ['release'],
}, async () => {
  const before = sshd.logins;
  const theirs = spawn('ssh', ['-M', '-N', SSH_ALIAS], { stdio: 'ignore' });
  const isShared = () => spawnSync('ssh', ['-O', 'check', SSH_ALIAS]).status === 0;
  await expect.poll(isShared, { timeout: 10_000 }).toBe(true);
  const engine = createEngineClient(endpointOver(sshd.port));
  expect((await execInContainer(engine, id, ['echo', 'in'])).stdout).toBe('in\n');
  expect(sshd.logins).toBe(before + 1);
  engine.dispose();
  theirs.kill();
});

test('a failed connection gives ssh’s error message as the reason', async () => {
  const nowhere = createEngineClient({
    id: 'n',
    name: 'n',
    host: 'ssh://nowhere.invalid',
    source: 'setting',
  });
  const failure: unknown = await pingEngine(nowhere).catch((e: unknown) => e);
  expect(failure).toMatchObject({
    name: 'Failure',
    why: expect.stringMatching(/^ssh: Could not resolve hostname nowhere.invalid/),
  });
  expect(engineConnectionProblemOf(failure)).toBe('unreachable');
  nowhere.dispose();
});

test('when the ssh connection breaks, all its tunnels close, and the engine is reconnected automatically', {
  tags: ['release'],
}, async () => {
  const monitor = createEngineMonitor({ endpoint: async () => endpointOver(wire.port), log: testLog });
  const engine = await monitor.connect();
  const told: string[] = [];
  monitor.store.subscribe(() => {
    const { engineStatus: status } = monitor.store;
    told.push(status.kind === 'unavailable' ? (status.failure.why ?? '') : status.kind);
  });
  const tunnels = await openTunnels(engine);
  const closed = Promise.all(tunnels.map((tunnel) => once(tunnel.resume(), 'close')));
  wire.cut();
  await closed;
  await expect
    .poll(() => told.join('\n'), { timeout: 5000 })
    .toMatch(/closed by remote host|Connection reset|Broken pipe/);
  await expect.poll(() => monitor.store.engineStatus.kind, { timeout: 20_000 }).toBe('ready');
  expect(await openTunnels(await monitor.connect())).toHaveLength(TUNNELS);
  monitor.dispose();
});

test('a silent connection is noticed, and another one made', { tags: ['release'] }, async () => {
  const monitor = createEngineMonitor({ endpoint: async () => endpointOver(wire.port), log: testLog });
  await monitor.connect();
  wire.silence();
  const status = () => monitor.store.engineStatus;
  await expect.poll(() => status().kind, { timeout: 45_000, interval: 20 }).toBe('unavailable');
  expect(status()).toMatchObject({ failure: { why: expect.stringMatching(/^no reply within/) } });
  await expect.poll(() => status().kind, { timeout: 20_000 }).toBe('ready');
  monitor.dispose();
});
