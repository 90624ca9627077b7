// @module-tag docker
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { observedRole } from '../../../../src/core/model/topology';
import { StoppingServer } from '../../../../src/topologies/start-stop/stopping-server';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { Repairer } from '../../../fixtures/repairer';

/** Containers that somebody made by hand, made anew with the same data. Their image asks for no volume. */
const IMAGE = 'valkey/valkey:8.1';
const hand = new ByHand();
const repairer = new Repairer(hand.monitor);
let network = '';
const [port = 0, portOfB = 0] = ports(2);

beforeAll(async () => {
  network = hand.name('net');
  await hand.docker('network', 'create', '--subnet', '10.213.77.0/24', network);
  await hand.run(
    'a',
    '--net',
    network,
    '-e',
    'KEPT=yes',
    IMAGE,
    'redis-server',
    '--save',
    '',
    '--port',
    String(port),
  );
  await hand.run('b', '--net', network, IMAGE, 'redis-server', '--port', String(portOfB));
  await hand.until(
    'they listen',
    async () =>
      (await hand.cli('a', '-p', String(port), 'PING')) +
        (await hand.cli('b', '-p', String(portOfB), 'PING')) ===
      'PONGPONG',
  );
  await hand.cli('a', '-p', String(port), 'SET', 'k', 'v');
  await hand.cli('b', '-p', String(portOfB), 'REPLICAOF', await hand.ip('a'), String(port));
  await hand.until('linked', async () =>
    /link_status:up/.test(await hand.cli('b', '-p', String(portOfB), 'INFO', 'replication')),
  );
  await hand.discover();
}, 60_000);

afterAll(async () => {
  repairer.dispose();
  await hand.dispose();
  await hand.docker('network', 'rm', network);
  const volumes = await hand.docker('volume', 'ls', '-q', '--filter', `name=${hand.prefix}`);
  if (volumes !== '') await hand.docker('volume', 'rm', ...volumes.split('\n'));
}, 60_000);

const inspect = (name: string, format: string) => hand.docker('inspect', '-f', format, hand.name(name));
const leftovers = () => hand.docker('ps', '-aq', '--filter', `name=${hand.prefix}.*-before-`);

/** Has b count on a. Gives what ends that and tells which counts were acknowledged, in their order. */
async function counter(): Promise<() => Promise<number[]>> {
  const count = `redis-cli -h ${await hand.ip('a')} -p ${port} -r 1000 INCR n`;
  const loop = `while [ ! -e /tmp/enough ]; do ${count} >> /tmp/counted 2>/dev/null; done; touch /tmp/ended`;
  await hand.docker('exec', '-d', hand.name('b'), 'sh', '-c', loop);
  const inB = (script: string) => hand.docker('exec', hand.name('b'), 'sh', '-c', script);
  await hand.until('it counts', async () => (await inB('cat /tmp/counted 2>/dev/null')) !== '');
  return async () => {
    await inB('touch /tmp/enough; while [ ! -e /tmp/ended ]; do sleep 0.1; done');
    const lines = (await inB('cat /tmp/counted')).split('\n');
    return lines.filter((line) => /^\d+$/.test(line)).map(Number);
  };
}

const well = () =>
  hand.until('linked again', async () => {
    await hand.monitor.refresh();
    const { pollResult } = hand.node('b');
    return (
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'replica' &&
      pollResult.replication.linkStatus === 'up'
    );
  });

test('pinning an address recreates the container at its current address, with its data even without persistence', async () => {
  const address = await hand.ip('a');
  const before = await inspect('a', '{{.Id}}');
  // It is saving already when it is to save, and takes its time (µs a key).
  const ask = (...args: string[]) => hand.cli('a', '-p', String(port), ...args);
  expect(await ask('CONFIG', 'SET', 'rdb-key-save-delay', '1000000')).toBe('OK');
  // Right after the save, it pings its replica, so its replication offset is then beyond that of the snapshot.
  expect(await ask('CONFIG', 'SET', 'hz', '1')).toBe('OK');
  expect(await ask('CONFIG', 'SET', 'repl-ping-replica-period', '1')).toBe('OK');
  await ask('BGSAVE');
  await repairer.repair(hand.of('a').id, { kind: 'fixAddress', nodes: [hand.node('a').id] });
  expect(await inspect('a', '{{.Id}}')).not.toBe(before);
  const config = JSON.parse(await inspect('a', '{{json .NetworkSettings.Networks}}'))[network];
  expect(config).toMatchObject({ IPAddress: address, IPAMConfig: { IPv4Address: address } });
  expect(await inspect('a', '{{json .Config.Env}}')).toContain('KEPT=yes');
  expect(await hand.cli('a', '-p', String(port), 'GET', 'k')).toBe('v');
  expect(await leftovers()).toBe('');
  await well();
}, 60_000);

test('a replica that is recreated with a volume still follows its master, although it has no configuration file', async () => {
  await repairer.repair(hand.of('b').id, { kind: 'recreateWithVolume', nodes: [hand.node('b').id] });
  expect(await inspect('b', '{{range .Mounts}}{{.Name}}:{{.Destination}} {{end}}')).toMatch(
    new RegExp(`^${hand.name('b')}-[0-9a-f]{12}:/data`),
  );
  await well();
  expect(observedRole(hand.node('b'))).toBe('replica');
}, 60_000);

test('recreating a master to publish its port binds it to 127.0.0.1, and loses no acknowledged write', async () => {
  const counted = await counter();
  await repairer.repair(hand.of('a').id, { kind: 'publishPort', nodes: [hand.node('a').id] });
  const counts = await counted();
  expect(counts.length).toBeGreaterThan(1000);
  // What was lost would be counted once more.
  expect(counts.filter((n, i) => n <= (counts[i - 1] ?? 0))).toEqual([]);
  expect(await inspect('a', '{{json .HostConfig.PortBindings}}')).toBe(
    `{"${port}/tcp":[{"HostIp":"127.0.0.1","HostPort":"${port}"}]}`,
  );
  expect(await hand.cli('a', '-p', String(port), 'GET', 'k')).toBe('v');
}, 60_000);

test('when the new container cannot be started, the old one is back under its name', async () => {
  const before = await inspect('b', '{{.Id}}');
  const taken = `127.0.0.1:${portOfB}:6379`;
  await hand.run('intruder', '--net', network, '-p', taken, '--entrypoint', 'sleep', IMAGE, '600');
  const repair = { kind: 'publishPort', nodes: [hand.node('b').id] } as const;
  const config = (...args: string[]) => hand.cli('b', '-p', String(portOfB), 'CONFIG', ...args);
  await config('SET', 'maxmemory', '70000000');
  await expect(repairer.repair(hand.of('b').id, repair)).rejects.toThrow(/allocated|in use/);
  expect(await inspect('b', '{{.Id}} {{.State.Running}}')).toBe(`${before} true`);
  expect(await config('GET', 'maxmemory')).toContain('70000000');
  expect(await leftovers()).toBe('');
  await well();
}, 60_000);

test('a write that gets past the pause after the last save is reported as missing', async () => {
  const ask = (...args: string[]) => hand.cli('a', '-p', String(port), ...args);
  let acknowledged = 0;
  // A client that runs by itself would hit the moment after the save only by chance.
  const { saveRdb: save } = StoppingServer.prototype;
  const saves = vi.spyOn(StoppingServer.prototype, 'saveRdb').mockImplementation(async function (
    this: StoppingServer,
  ) {
    await save.call(this);
    await ask('CLIENT', 'UNPAUSE');
    acknowledged = Number(await ask('INCR', 'unpaused'));
  });
  onTestFinished(() => saves.mockRestore());
  const repair = { kind: 'recreateWithVolume', nodes: [hand.node('a').id] } as const;
  await expect(repairer.repair(hand.of('a').id, repair)).rejects.toThrow(/did not load all of its data/);
  expect(Number(await ask('GET', 'unpaused'))).toBe(acknowledged - 1);
}, 60_000);
