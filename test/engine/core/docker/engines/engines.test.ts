// @module-tag release
// @module-tag docker

import { mkdtempSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type EngineEndpoint, resolveEngineEndpoint } from '../../../../../src/core/docker/endpoint';
import { openExecTunnel } from '../../../../../src/core/docker/exec/exec';
import { Failure } from '../../../../../src/core/model/failure';
import { requireContainer } from '../../../../../src/core/model/topology';
import { cutOffNodes, removePartition } from '../../../../../src/topologies/partition/cut-off-nodes';
import { planPartition } from '../../../../../src/topologies/partition/plan-partition';
import { removeTopology } from '../../../../../src/topologies/removal/remove-topology';
import { startNodes } from '../../../../../src/topologies/start-stop/lifecycle';
import { Fixture, work } from '../../../../fixtures/fixture';
import { copyImage } from '../../../../lab/engines/docker-at';
import { Podman } from '../../../../lab/engines/podman';
import { SecondDockerd } from '../../../../lab/engines/second-dockerd';
import { SSH_ALIAS, Sshd } from '../../../../lab/engines/sshd';
import { run } from '../../../../lab/run';

const IMAGE = 'redis:8.0';
const SETUP_MS = 240_000;

let second: SecondDockerd;
let sshd: Sshd;
const config = mkdtempSync(join(tmpdir(), 'docker-config-'));
const path = process.env.PATH;

beforeAll(async () => {
  second = await SecondDockerd.make();
  sshd = await Sshd.start();
  await copyImage(IMAGE, second.host);
  process.env.PATH = sshd.path;
}, SETUP_MS);

afterAll(async () => {
  process.env.PATH = path;
  await Promise.all([second?.dispose(), sshd?.dispose()]);
  rmSync(config, { recursive: true, force: true });
}, 60_000);

/** The docker command, with a configuration of its own. */
const docker = (...args: string[]) =>
  run('docker', ['--config', config, ...args], {
    timeoutMs: 20_000,
    env: { ...process.env, DOCKER_HOST: '' },
  });

/** As the extension finds it, in an environment with nothing but the configuration. */
const endpoint = (setting: string, env: NodeJS.ProcessEnv = {}): Promise<EngineEndpoint> =>
  resolveEngineEndpoint({ setting, env: { DOCKER_CONFIG: config, ...env }, home: homedir() });

/** Makes a topology on an engine, breaks and mends it, watches what happens, and removes it without a trace. */
async function lifeOn(find: () => Promise<EngineEndpoint>): Promise<void> {
  const fixture = new Fixture(undefined, { endpoint: find });
  try {
    const engine = await fixture.engine();
    const made = await fixture.create(await fixture.spec('replication', IMAGE));
    expect(made.nodes.map((n) => n.pollResult.kind)).toEqual(['data', 'data', 'data']);
    const [master, replica] = made.nodes;
    if (!master || !replica) throw new Error('no nodes');

    const tunnel = await openExecTunnel(engine, requireContainer(master).id, master.port);
    tunnel.write('PING\r\n');
    const [said] = (await new Promise<Buffer>((heard) => tunnel.once('data', heard)))
      .toString()
      .split('\r\n');
    expect(said).toBe('+PONG');
    tunnel.destroy();

    const task = { monitor: fixture.monitor, operation: work() };
    await cutOffNodes(task, planPartition(made, [replica.id]));
    await fixture.run(master, 'SET', 'during', 'the cut');
    expect(await fixture.run(replica, 'EXISTS', 'during')).toBe(0);
    await removePartition(fixture.monitor, made.id, task.operation);
    await expect.poll(() => fixture.run(replica, 'EXISTS', 'during'), { timeout: 10_000 }).toBe(1);

    // Nobody lists: the engine's own events tell.
    await engine.docker.getContainer(requireContainer(replica).id).kill();
    const stateOf = (name: string) =>
      fixture.get(made.id).nodes.find((n) => n.name === name)?.container?.state;
    await fixture.see(made.id, 'a killed container', 5000, () => stateOf(replica.name) === 'exited');
    await startNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
    await fixture.see(made.id, 'it runs again', 5000, () => stateOf(replica.name) === 'running');

    await removeTopology({ monitor: fixture.monitor, operation: work() }, made.id);
    expect(await fixture.leftovers(made.id)).toEqual([]);
    const { Volumes } = await engine.docker.listVolumes();
    // What an image contains stays on record, unless this process knew it already.
    const names = (Volumes ?? []).map((v) => v.Name);
    expect(names.filter((name) => !name.startsWith('redis-topology-lab-image-'))).toEqual([]);
  } finally {
    await fixture.dispose();
  }
}

test('topologies work on an engine with its own socket', () => lifeOn(() => endpoint(second.host)));

test('an engine behind mutual TLS is reached by a context or by variables, but not without certificates', async () => {
  await docker('context', 'create', 'guarded', '--docker', second.guarded);
  await lifeOn(() => endpoint('guarded'));

  const named = {
    DOCKER_HOST: second.tcp,
    DOCKER_TLS_VERIFY: '1',
    DOCKER_CERT_PATH: second.certificates.folder,
  };
  const fixture = new Fixture(undefined, { endpoint: () => endpoint('', named) });
  await fixture.engine();
  expect(fixture.monitor.store.engineStatus).toMatchObject({ kind: 'ready', name: second.tcp });
  await fixture.dispose();

  const stranger = new Fixture(undefined, {
    endpoint: () => endpoint(second.tcp, { DOCKER_TLS_VERIFY: '1' }),
  });
  await expect(stranger.engine()).rejects.toBeInstanceOf(Failure);
  expect(stranger.monitor.store.engineStatus).toMatchObject({
    kind: 'unavailable',
    failure: { why: expect.stringMatching(/certificate/i) },
  });
  stranger.monitor.dispose();
});

test('an engine is reached over ssh by an alias from the user’s configuration, and an unknown host is named', async () => {
  await docker('context', 'create', 'far', '--docker', `host=ssh://${SSH_ALIAS}${second.socket}`);
  await lifeOn(() => endpoint('far'));

  const nobody = new Fixture(undefined, { endpoint: () => endpoint('ssh://nobody-here.invalid') });
  await expect(nobody.engine()).rejects.toMatchObject({
    why: expect.stringContaining('nobody-here.invalid'),
  });
  nobody.monitor.dispose();
});

test('topologies work on Podman’s API service', async () => {
  const podman = await Podman.make();
  onTestFinished(() => podman.dispose());
  expect(await podman.version()).toMatch(/^5\./);
  await podman.addImage(IMAGE);
  await lifeOn(() => endpoint(podman.host));
});

test('the default engine is that of the docker command’s current context', async () => {
  await docker('context', 'create', 'beside', '--docker', `host=${second.host}`);
  expect((await endpoint('', { DOCKER_CONTEXT: 'beside' })).host).toBe(second.host);
  await docker('context', 'use', 'beside');
  expect(await endpoint('')).toMatchObject({ name: 'beside', host: second.host, source: 'currentContext' });
  await docker('context', 'use', 'default');
  expect((await endpoint('')).source).toBe('default');
});

test('an engine that ends and starts again is used again, by itself', async () => {
  const fixture = new Fixture(undefined, { endpoint: () => endpoint(second.host) });
  const { store } = fixture.monitor;
  fixture.monitor.setViewing('test', 'all');
  const until = async (what: string, is: () => boolean) => {
    for (let i = 0; i < 200 && !is(); i++) await new Promise((r) => setTimeout(r, 100));
    expect(is(), `${what}, but ${JSON.stringify(store.engineStatus)}`).toBe(true);
  };
  await fixture.engine();
  await second.stop();
  await until('said to be away', () => store.engineStatus.kind === 'unavailable');
  expect(store.engineStatus).toMatchObject({ failure: { what: { args: [second.host] } } });
  await second.start();
  await until('used again', () => store.engineStatus.kind === 'ready');
  const made = await fixture.create(await fixture.spec('replication', IMAGE));
  expect(made.state).toBe('complete');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, made.id);
  await fixture.dispose();
});
