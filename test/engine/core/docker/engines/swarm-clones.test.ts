// @module-tag release
// @module-tag docker
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { resolveEngineEndpoint } from '../../../../../src/core/docker/endpoint';
import { requireTopologyExists } from '../../../../../src/core/model/failure';
import { cli } from '../../../../fixtures/command-line';
import { Fixture } from '../../../../fixtures/fixture';
import { copyImage } from '../../../../lab/engines/docker-at';
import { Swarm } from '../../../../lab/engines/swarm';
import { testLog } from '../../../../lab/test-log';

const IMAGE = 'redis:8.0';

describe.each([
  ['equal', 'vm', (i: number) => `vm (10.213.0.1${i})`, 'unplug', 'plugIn'],
  ['distinct', undefined, (i: number) => `machine-${i}`, 'fail', 'recover'],
] as const)('with %s host names', (_, hostName, nameOf, goAway, comeBack) => {
  const config = mkdtempSync(join(tmpdir(), 'docker-config-'));
  const endpoint = () =>
    resolveEngineEndpoint({ setting: 'swarm:machine-1', env: { DOCKER_CONFIG: config }, home: config });
  const lab = (...args: string[]) => cli(...args, '--engine', 'swarm:machine-1');
  const status = async () => JSON.parse((await lab('status', 'shop', '--json')).stdout);
  let swarm: Swarm;
  let window: Fixture;

  beforeAll(async () => {
    swarm = await Swarm.make(3, hostName);
    await copyImage(IMAGE, swarm.manager.host);
    await swarm.addContexts(config);
    vi.stubEnv('DOCKER_CONFIG', config);
    window = new Fixture(testLog, { endpoint });
  }, 240_000);
  afterAll(async () => {
    vi.unstubAllEnvs();
    window?.monitor.dispose();
    await swarm?.dispose();
    rmSync(config, { recursive: true });
  }, 240_000);

  test(`a machine that has only a later node is missed, and nothing is forgotten (${goAway})`, {
    timeout: 300_000,
  }, async () => {
    const up = ['up', 'shop', '--shape', 'cluster', '--masters', '2', '--replicas', '0', '--image', IMAGE];
    expect(await lab(...up, '--set', 'nodeTimeoutMs=1000')).toMatchObject({ code: 0 });
    const first = (await status()).nodes[0].name;
    expect(await lab('add', 'shop', 'replica', '--of', first)).toMatchObject({ code: 0 });
    await window.engine();
    await window.monitor.refresh();
    const { id, nodes } = requireTopologyExists(window.monitor.store.topologies[0]);
    expect(nodes.map(({ container }) => container?.machine)).toEqual([1, 2, 3].map(nameOf));

    expect((await lab('status', 'shop')).stdout).not.toContain('cluster-announce');

    const machine = requireTopologyExists(swarm.machines[2]);
    await machine[goAway]();
    await window.see(
      id,
      'the machine is away',
      40_000,
      (now) => now.unreachableMachines?.[0]?.name === nameOf(3),
    );
    const findings = async () =>
      (await status()).findings.map(({ what }: { what: string }) => what).join('\n');
    await expect.poll(findings, { timeout: 40_000 }).toContain(`The machine ${nameOf(3)} is not responding`);
    expect(await findings()).not.toContain('does not exist');
    const repair = await lab('repair', 'shop', '--yes', '--json');
    expect(repair.code, repair.stderr).toBe(1);
    expect(JSON.parse(repair.stdout)).toMatchObject({
      resolved: false,
      repaired: [],
      remaining: expect.arrayContaining([
        expect.objectContaining({ kind: 'machine-away', repairable: false }),
      ]),
    });
    const known = await swarm.manager.docker('exec', first, 'redis-cli', '-p', '7000', 'cluster', 'info');
    expect(known).toContain('cluster_known_nodes:3');
    const refused = await lab('add', 'shop', 'replica', '--of', first);
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`${nameOf(3)} is not responding`),
    });

    await machine[comeBack]();
    await window.see(id, 'it is back', 60_000, ({ unreachableMachines: absentMachines }) => !absentMachines);
    await expect.poll(() => swarm.manager.docker('node', 'ls'), { timeout: 60_000 }).not.toContain('Down');
    expect(await lab('up', 'shop')).toMatchObject({ code: 0 });
    expect((await status()).nodes).toHaveLength(3);
    expect(await lab('down', 'shop')).toMatchObject({ code: 0 });
  });

  test('a master on a machine that cannot be asked is not replaced without consent', {
    timeout: 180_000,
  }, async () => {
    expect(await lab('up', 'pair', '--image', IMAGE)).toMatchObject({ code: 0 });
    expect(await lab('failover', 'pair', 'pair-6381')).toMatchObject({ code: 0 });
    const machine = requireTopologyExists(swarm.machines[2]);
    expect(await machine.docker('exec', 'pair-6381', 'redis-cli', '-p', '6381', 'role')).toMatch(/^master/);
    await machine[goAway]();
    const refused = await lab('failover', 'pair', '--yes');
    await machine[comeBack]();
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`${nameOf(3)} cannot be asked`),
    });
    expect(await swarm.manager.docker('exec', 'pair-6379', 'redis-cli', 'role')).toMatch(/^slave/);
    await expect.poll(() => swarm.manager.docker('node', 'ls'), { timeout: 60_000 }).not.toContain('Down');
    expect(await lab('down', 'pair')).toMatchObject({ code: 0 });
  });

  test('a topology works although its name is a prefix of the id of a worker’s bridge network', {
    timeout: 120_000,
  }, async () => {
    const name = (
      await requireTopologyExists(swarm.machines[1]).docker('network', 'inspect', '-f', '{{.Id}}', 'bridge')
    ).slice(0, 3);
    expect(await lab('up', name, '--image', IMAGE)).toMatchObject({ code: 0 });
    expect(await lab('restart', name, `${name}-6380`)).toMatchObject({ code: 0 });
    expect(await lab('down', name)).toMatchObject({ code: 0 });
  });

  test('a machine that has joined anew is not missed under its former id', { timeout: 120_000 }, async () => {
    const machine = requireTopologyExists(swarm.machines[2]);
    const token = (await swarm.manager.docker('swarm', 'join-token', '-q', 'worker')).trim();
    await machine.docker('swarm', 'leave');
    await machine.docker('swarm', 'join', '--token', token, '10.213.0.11:2377');
    const fresh = new Fixture(testLog, { endpoint });
    const { respondingMachineNames: machines, unreachableMachines: absentMachines } = await fresh.engine();
    fresh.monitor.dispose();
    expect((await swarm.manager.docker('node', 'ls', '-q')).trim().split('\n')).toHaveLength(4);
    expect([machines, absentMachines]).toEqual([[1, 2, 3].map(nameOf), []]);
  });
});
