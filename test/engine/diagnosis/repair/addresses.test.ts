// @module-tag release
// @module-tag docker

import { createServer, type Server, Socket } from 'node:net';
import { homedir, networkInterfaces } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { createEngineMonitor } from '../../../../src/features';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { Watch } from '../../../fixtures/findings-watch';
import { Repairer } from '../../../fixtures/repairer';
import { testLog } from '../../../lab/test-log';

/** A cluster that somebody made by hand, whose addresses the engine chose. */
const hand = new ByHand();
const watch = new Watch(hand);
const repairer = new Repairer(hand.monitor);
const PORTS = ports(3);
const NAMES = ['a', 'b', 'c'];
const SUBNET = '10.213.78.0/24';
let network = '';
const at = (name: string) => String(PORTS[NAMES.indexOf(name)]);
const cli = (name: string, ...args: string[]) => hand.cli(name, '-p', at(name), ...args);
const id = () => hand.of('a').id;
const fixed = async (name: string) =>
  JSON.parse(await hand.docker('inspect', '-f', '{{json .NetworkSettings.Networks}}', hand.name(name)))[
    network
  ]?.IPAMConfig?.IPv4Address;

beforeAll(async () => {
  network = hand.name('net');
  await hand.docker('network', 'create', '--subnet', SUBNET, network);
  for (const name of NAMES)
    await hand.run(
      name,
      '--net',
      network,
      // A volume without a name: it must go over to each container that takes this one's place.
      ...['-v', '/data', 'valkey/valkey:8.1'],
      ...['valkey-server', '--port', at(name), '--cluster-enabled', 'yes', '--protected-mode', 'no'],
      ...['--appendonly', 'yes', '--cluster-node-timeout', '2000'],
    );
  for (const name of NAMES) await hand.until('it listens', async () => (await cli(name, 'PING')) === 'PONG');
  const addresses = await Promise.all(NAMES.map(async (name) => `${await hand.ip(name)}:${at(name)}`));
  await hand.cli('a', '--cluster', 'create', ...addresses, '--cluster-yes');
  await hand.until('it is well', async () => /cluster_state:ok/.test(await cli('a', 'CLUSTER', 'INFO')));
  // The owner may still refuse it, as it hears later than others that all slots are served.
  await hand.until('a key is written', async () => {
    const said = await cli('a', '-c', 'SET', 'k', 'v');
    return said === 'OK' || said;
  });
  await hand.until(
    'found',
    async () => {
      await hand.monitor.refresh();
      return hand.of('a').nodes.length === 3;
    },
    60_000,
  );
  await watch.expect(id(), [], 30_000);
}, 120_000);

afterAll(async () => {
  repairer.dispose();
  watch.dispose();
  await hand.dispose();
  await hand.docker('network', 'rm', network);
}, 60_000);

test('when a restart changes the nodes’ addresses, the repair offers to reintroduce them or to pin the addresses', async () => {
  const containers = NAMES.map((name) => hand.name(name));
  await hand.docker('stop', '-t', '1', ...containers);
  for (const name of ['x', 'y', 'z'])
    await hand.run(name, '--net', network, '--entrypoint', 'sleep', 'valkey/valkey:8.1', '600');
  await hand.docker('start', ...containers);
  const found = await watch.expect(id(), ['drifted-address'], 40_000);
  expect(found).toMatchObject([{ severity: 'error', what: { args: [3] } }]);
  const remedy = found[0]?.remedy;
  if (remedy?.kind !== 'action') throw new Error('a repair');
  expect(remedy.repair.kind).toBe('fixAddress');
  const planned = await repairer.plan(id(), remedy.repair);
  if (planned.kind !== 'choose') throw new Error(`a choice, not ${planned.kind}`);
  expect(planned.strategies.map((w) => w.plan.steps.map((s) => s.kind))).toEqual([
    ['command', 'command'],
    ['recreate', 'recreate', 'recreate', 'command', 'command'],
  ]);
  const addresses = await Promise.all(NAMES.map((name) => hand.ip(name)));
  await repairer.repair(id(), remedy.repair, 1);
  expect(await Promise.all(NAMES.map(fixed))).toEqual(addresses);
  await watch.expect(id(), [], 30_000);
  // A master that has been without the others serves again only some seconds after it has found them.
  await hand.until('the key is there', async () => {
    const said = await cli('a', '-c', 'GET', 'k');
    return said === 'v' || `GET: ${said}; ${await cli('a', 'CLUSTER', 'NODES')}`;
  });
}, 180_000);

test('a node in another network than the others joins theirs, at the address by which they look for it', async () => {
  const address = await hand.ip('b');
  await hand.docker('network', 'connect', 'bridge', hand.name('b'));
  await hand.docker('network', 'disconnect', network, hand.name('b'));
  const [found] = await watch.expect(id(), ['bus-unreachable'], 30_000);
  expect(found?.remedy).toMatchObject({ repair: { nodes: [hand.node('b').id], network } });
  if (found?.remedy.kind !== 'action') throw new Error('a repair');
  const said = await repairer.repair(id(), found.remedy.repair);
  expect(said).toEqual([
    `${hand.node('b').name}: docker network connect --ip ${address} ${network} ${hand.node('b').name}`,
  ]);
  expect(await fixed('b')).toBe(address);
  await hand.docker('network', 'disconnect', 'bridge', hand.name('b'));
  await watch.expect(id(), [], 30_000);
}, 120_000);

test('clients on this machine are redirected to ports that are published on it', async () => {
  await repairer.repair(id(), { kind: 'publishPort', nodes: hand.of('a').nodes.map((n) => n.id) });
  // One that was away for a moment serves again some seconds later.
  await hand.until(
    'both that do not own the key send clients to this machine',
    async () => {
      const asked = await Promise.all(NAMES.map((name) => cli(name, 'GET', 'k')));
      return asked.filter((answer) => /MOVED \d+ 127\.0\.0\.1:\d+/.test(answer)).length === 2;
    },
    20_000,
  );
  await watch.expect(id(), [], 30_000);
}, 240_000);

test('on a remote engine, redirections to container addresses are reported with advice instead of a repair', async () => {
  for (const name of NAMES) {
    await cli(name, 'CONFIG', 'SET', 'cluster-announce-hostname', '');
    await cli(name, 'CONFIG', 'SET', 'cluster-preferred-endpoint-type', 'ip');
  }
  const away = await awayEngine();
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: { DOCKER_HOST: away.url }, home: homedir() }),
    log: testLog,
    discoverySettings: () => ({ enabled: true, ignorePatterns: [] }),
  });
  const there = new Watch({ monitor });
  try {
    await monitor.refresh();
    await hand.until(
      'found there',
      async () => {
        await monitor.refresh();
        return hand.of('a', monitor).nodes.every((n) => n.pollResult.kind === 'data');
      },
      60_000,
    );
    const [found] = await there.expect(hand.of('a', monitor).id, ['unreachable-redirection'], 30_000);
    expect(found?.remedy.kind).toBe('advice');
  } finally {
    there.dispose();
    monitor.dispose();
    away.server.close();
  }
}, 120_000);

/** The engine, as a machine elsewhere would reach it: over TCP, at an address that is no loopback. */
async function awayEngine(): Promise<{ url: string; server: Server }> {
  const address = Object.values(networkInterfaces())
    .flat()
    .find((i) => i?.family === 'IPv4' && !i.internal)?.address;
  if (address === undefined) throw new Error('this machine has no address of its own');
  const socket = (process.env.DOCKER_HOST ?? '').replace(/^unix:\/\//, '') || '/var/run/docker.sock';
  const server = createServer((from) => {
    const to = new Socket().connect(socket);
    for (const end of [from, to]) end.on('error', () => [from, to].map((s) => s.destroy()));
    from.pipe(to).pipe(from);
  });
  await new Promise<void>((done) => server.listen(0, address, done));
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('no port');
  return { url: `tcp://${address}:${bound.port}`, server };
}
