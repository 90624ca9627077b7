// @module-tag docker
// @module-tag linux
// Our answer is compared with the fate of a real client, which has no route to the containers.
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { NodeAccessFix } from '../../../../src/core/model/observed/client-access';
import { copyImage } from '../../../lab/engines/docker-at';
import { NetworkNamespace } from '../../../lab/engines/network-namespace';
import { LAN_ADDRESS, startDesktopMachine } from '../../../lab/machines/desktop';
import { Parts } from '../../../lab/machines/machine';
import { projectDir } from '../../../lab/paths';
import { run, tryRun } from '../../../lab/run';

interface Server {
  name: string;
  publish?: string[];
  lines?: string[];
  image?: string;
}

const IMAGE = 'redis:8.0';
const VALKEY = 'valkey/valkey:9.1';
const parts = new Parts();
/** Another machine, which reaches the engine's at LAN_ADDRESS and nothing else. */
const remote = new NetworkNamespace();
let machine: Awaited<ReturnType<typeof startDesktopMachine>>;

beforeAll(async () => {
  machine = await startDesktopMachine(parts);
  await copyImage(IMAGE, machine.host);
  await copyImage(VALKEY, machine.host);
  await docker('network', 'create', 'shop');
  parts.atEnd(() => remote.delete());
  await remote.create();
  const ip = (...args: string[]) => run('env', [...machine.enterEngine, 'ip', ...args], options());
  await ip('link', 'add', 'lan', 'type', 'veth', 'peer', 'name', 'lan', 'netns', remote.name);
  await ip('link', 'set', 'lan', 'up');
  await ip('route', 'add', '198.18.255.2/32', 'dev', 'lan');
  await remote.ip('address', 'add', '198.18.255.2/30', 'dev', 'lan');
  await remote.ip('link', 'set', 'lan', 'up');
}, 600_000);
afterAll(() => parts.dispose());
afterEach(() => removeContainers());

const options = () => ({
  timeoutMs: 120_000,
  cwd: projectDir,
  env: { ...process.env, DOCKER_HOST: machine.host },
});
const docker = async (...args: string[]) => (await run('docker', args, options())).trim();
const cli = (name: string, ...args: string[]) => docker('exec', name, 'redis-cli', ...args);
const ipOf = (name: string) =>
  docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', name);
const lab = (args: string[], enter = machine.enter) =>
  tryRun('env', [...enter, process.execPath, 'dist/command-line.js', ...args], options());
const status = async (name: string, enter = machine.enter) =>
  JSON.parse((await lab(['status', name, '--json'], enter)).stdout);
const eventually = (read: () => Promise<unknown>) => expect.poll(read, { timeout: 40_000, interval: 300 });

async function works(client: object, enter: readonly string[] = machine.enter) {
  const program = [
    process.execPath,
    'test/engine/diagnosis/client-access/plain-client.mjs',
    JSON.stringify({ host: '127.0.0.1', ...client }),
  ];
  return (await tryRun('env', [...enter, ...program], options())).code === 0;
}

/** Whether a client in a container beside the servers can write keys for every shard of a cluster. */
async function worksInContainer(host: string, port: number) {
  const script = `for key in a b c; do redis-cli -c -h ${host} -p ${port} set $key 1; done 2>&1`;
  const { stdout } = await tryRun(
    'docker',
    ['run', '--rm', '--network', 'shop', IMAGE, 'sh', '-c', script],
    options(),
  );
  return stdout === 'OK\n'.repeat(3);
}

async function answersOf(name: string) {
  const { host, container, remote } = (await status(name)).clientAccess.places;
  return [host.answer, container.answer, remote.answer];
}

async function removeContainers() {
  const ids = await docker('ps', '-aq');
  if (ids) await docker('rm', '-fv', ...ids.split('\n'));
}

/** Starts servers from the lines of their files, and waits until their ports are forwarded. */
async function start(servers: Server[]) {
  await Promise.all(
    servers.map(({ name, publish = [], lines = [], image = IMAGE }) => {
      const mode = name.startsWith('sentinel') ? '--sentinel' : '';
      const script = `printf '%s\\n' "$@" >/tmp/my.conf; exec redis-server /tmp/my.conf ${mode}`;
      const ports = publish.flatMap((one) => ['-p', one]);
      return docker(
        'run',
        '-d',
        '--name',
        name,
        '--network',
        'shop',
        ...ports,
        image,
        'sh',
        '-c',
        script,
        'sh',
        'repl-diskless-sync-delay 0',
        ...lines,
      );
    }),
  );
  for (const { publish: [ports] = [] } of servers) {
    const ping = `require('net').connect(${ports?.split(':').at(-2)}, '127.0.0.1').on('data', () => process.exit(0)).on('close', () => process.exit(1)).write('PING\\r\\n')`;
    if (ports)
      await eventually(
        async () => (await tryRun('env', [...machine.enter, process.execPath, '-e', ping], options())).code,
      ).toBe(0);
  }
}

/** The same servers after their owner has done what a cure says. */
const cured = (servers: Server[], { nodes }: { nodes: NodeAccessFix[] }) =>
  servers.map(({ name, publish = [], lines = [], ...rest }) => {
    const cure = nodes.find((one) => one.name === name);
    const settings = cure?.settings.map((line) => line.replace('HOST_IP', LAN_ADDRESS)) ?? [];
    const nameOf = (line: string) => /^(sentinel )?\S+/.exec(line)?.[0];
    const kept = lines.filter((line) => !settings.some((one) => nameOf(one) === nameOf(line)));
    return { ...rest, name, publish: [...publish, ...(cure?.publish ?? [])], lines: [...settings, ...kept] };
  });

async function formCluster(servers: Server[], portOf: (ip: string, i: number) => string, ...login: string[]) {
  await start(servers);
  const addresses = await Promise.all(servers.map(async ({ name }, i) => portOf(await ipOf(name), i)));
  await cli('node0', ...login, '--cluster', 'create', ...addresses, '--cluster-yes');
  for (const address of addresses) {
    const [host = '', port = ''] = address.split(':');
    await eventually(() => cli('node0', ...login, '-h', host, '-p', port, 'cluster', 'info')).toContain(
      'state:ok',
    );
  }
}

test('a cluster whose nodes publish 6379 under other numbers needs its bus ports too', async () => {
  const servers = [0, 1, 2].map((i) => ({
    name: `node${i}`,
    publish: [`${7000 + 20 * i}:6379`],
    lines: ['cluster-enabled yes'],
  }));
  await formCluster(servers, (ip) => `${ip}:6379`);
  const client = { shape: 'cluster', port: 7000 };

  expect(await works(client)).toBe(false);
  const { clientAccess, health } = await status('node0');
  expect(health.level).toBe('ok');
  expect(clientAccess).toMatchObject({
    answer: 'no',
    reason: expect.stringContaining('redirects it to 198.19.'),
  });
  expect(clientAccess.cure.nodes[1]).toMatchObject({
    publish: ['17020:16379'],
    settings: [
      'cluster-announce-ip HOST_IP',
      'cluster-announce-port 7020',
      'cluster-announce-bus-port 17020',
    ],
  });
  const { code, stdout } = await lab(['status', 'node0']);
  expect(code).toBe(0);
  expect(stdout.split('\n')[0]).toContain('clients on this machine cannot connect');
  expect(stdout).toContain('Save the data first');
  expect(stdout.replace(/\s+/g, ' ')).toContain('Only a firewall or TLS');

  const natMap = Object.fromEntries(
    Object.entries<string>(clientAccess.cure.addressMap).map(([from, to]) => [
      from,
      { host: '127.0.0.1', port: Number(to.split(':')[1]) },
    ]),
  );
  expect(await works({ ...client, natMap })).toBe(true);

  // From another machine, only the address that the user gave is known.
  const byAddress = (await status(`redis://${LAN_ADDRESS}:7000`)).clientAccess;
  expect(byAddress.answer).toBe('no');
  expect(Object.values(byAddress.cure.addressMap).sort()).toEqual([
    `${LAN_ADDRESS}:7000`,
    ...Array(2).fill(`${LAN_ADDRESS}:PUBLISHED_PORT`),
  ]);
  expect(
    byAddress.cure.nodes.map(({ settings }: NodeAccessFix) => settings.slice(0, 2).join()).sort(),
  ).toEqual([
    `cluster-announce-ip ${LAN_ADDRESS},cluster-announce-port 7000`,
    ...Array(2).fill(`cluster-announce-ip ${LAN_ADDRESS},cluster-announce-port PUBLISHED_PORT`),
  ]);

  expect(await works(client, machine.enterEngine)).toBe(true);
  expect((await status('node0', machine.enterEngine)).clientAccess).toMatchObject({
    answer: 'yes',
    reason: expect.stringContaining('another machine'),
  });

  await removeContainers();
  await formCluster(cured(servers, clientAccess.cure), (_, i) => `${LAN_ADDRESS}:${7000 + 20 * i}`);
  expect(await works(client)).toBe(true);
  for (const name of ['node0', `redis://${LAN_ADDRESS}:7000`])
    expect((await status(name)).clientAccess).toEqual({
      machine: expect.any(String),
      answer: 'yes',
      places: expect.any(Object),
    });
}, 180_000);

test('a cluster with a password and the same ports outside is cured while it runs', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  const ports = [7100, 7120, 7140];
  const login = ['-a', 'secret'];
  const servers = ports.map((port, i) => ({
    name: `node${i}`,
    publish: [`${port}:${port}`],
    lines: ['cluster-enabled yes', `port ${port}`, 'requirepass secret', 'cluster-node-timeout 3000'],
  }));
  await formCluster(servers, (ip, i) => `${ip}:${ports[i]}`, ...login);
  const client = { shape: 'cluster', port: 7100, password: 'secret' };
  const set = (i: number, ...words: string[]) =>
    cli(`node${i}`, '-p', `${ports[i]}`, ...login, 'config', 'set', ...words);

  expect(await works(client)).toBe(false);
  const { answer, cure } = (await status('node0')).clientAccess;
  expect(answer).toBe('no');
  expect(cure.nodes.flatMap(({ publish }: NodeAccessFix) => publish)).toEqual([]);
  for (const { name, settings } of cure.nodes)
    for (const line of settings) await set(Number(name.at(-1)), ...line.split(' '));
  await eventually(() => works(client)).toBe(true);
  await eventually(async () => (await status('node0')).clientAccess.answer).toBe('yes');

  // This port leads to a server of the same cluster, which asks for the same password.
  await set(2, 'cluster-announce-port', '7120');
  await eventually(async () => (await status('node0')).clientAccess.reason).toContain(
    'leads to another server',
  );
  expect(await works(client)).toBe(false);
});

test('sentinels send a client to the master’s container, until all nodes announce the host', async () => {
  const monitor = ['sentinel monitor shop main 6379 2', 'sentinel resolve-hostnames yes'];
  const data = [
    { name: 'main', publish: ['7200:6379'] },
    { name: 'copy', publish: ['7220:6379'], lines: ['replicaof main 6379'] },
  ];
  const sentinels = [0, 1, 2].map((i) => ({
    name: `sentinel${i}`,
    publish: [`${7240 + 20 * i}:26379`],
    lines: monitor,
  }));
  const startAll = async (servers: Server[]) => {
    await start(servers.slice(0, 2));
    await eventually(() => cli('copy', 'info')).toContain('master_link_status:up');
    await start(servers.slice(2));
    for (const { name } of sentinels)
      await eventually(() => cli(name, '-p', '26379', 'info')).toContain('slaves=1,sentinels=3');
  };
  await startAll([...data, ...sentinels]);
  const client = { shape: 'sentinel', port: 7240, name: 'shop' };

  expect(await works(client)).toBe(false);
  const { answer, reason, cure } = (await status('main')).clientAccess;
  expect([answer, reason]).toEqual([
    'no',
    expect.stringContaining(`the sentinels send it to ${await ipOf('main')}:6379`),
  ]);
  const byAddress = (await status('redis://127.0.0.1:7240')).clientAccess;
  expect(byAddress.answer).toBe('no');
  const lines: string[] = byAddress.cure.nodes.flatMap(({ settings }: NodeAccessFix) => settings);
  expect(lines.filter((line) => line === 'sentinel monitor shop HOST_IP MASTER_PORT 2')).toHaveLength(3);

  await removeContainers();
  await startAll(cured([...data, ...sentinels], cure));
  expect(await works(client)).toBe(true);
  expect(await works({ ...client, host: LAN_ADDRESS }, remote.enter)).toBe(true);
  expect(await answersOf('main')).toEqual(['yes', 'yes', 'unknown']);
  expect(await status('main')).toMatchObject({ health: { level: 'ok' }, clientAccess: { answer: 'yes' } });
  await cli('sentinel0', '-p', '26379', 'sentinel', 'failover', 'shop');
  await eventually(() => cli('sentinel0', '-p', '26379', 'info')).toContain(
    `status=ok,address=${LAN_ADDRESS}:7220`,
  );
  expect(await works(client)).toBe(true);
}, 180_000);

test('a master without a published port, or bound to loopback, is reported as unreachable for clients', async () => {
  const client = { shape: 'replication', port: 6379 };
  await start([{ name: 'main' }]);
  expect(await works(client)).toBe(false);
  const { answer, cure } = (await status('main')).clientAccess;
  expect(answer).toBe('no');

  await removeContainers();
  await start(cured([{ name: 'main' }], cure));
  expect(await works(client)).toBe(true);
  expect((await status('main')).clientAccess.answer).toBe('yes');

  await cli('main', 'config', 'set', 'bind', '127.0.0.1');
  expect(await works(client)).toBe(false);
  expect((await status('main')).clientAccess).toEqual({
    machine: expect.any(String),
    answer: 'no',
    reason: expect.stringContaining('127.0.0.1:6379, but main is bound to its loopback address'),
    places: expect.objectContaining({ container: expect.objectContaining({ answer: 'no' }) }),
  });
  expect((await lab(['status', 'main', '--client', 'container'])).stdout).toContain(
    'a password and “bind 0.0.0.0”',
  );
  await cli('main', 'config', 'set', 'bind', '0.0.0.0', 'requirepass', 'secret');
  const login = ['-h', 'main', '-a', 'secret'];
  expect(
    await docker('run', '--rm', '--network', 'shop', IMAGE, 'redis-cli', ...login, 'set', 'a', '1'),
  ).toBe('OK');
}, 120_000);

test('our own sentinels for containers need the map of the generated code', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  const up = [
    'up',
    'own',
    '--shape',
    'sentinel',
    '--image',
    IMAGE,
    '--port',
    '7400',
    '--set',
    'firstSentinelPort=7420',
  ];
  expect((await lab([...up, '--clients', 'containers'])).code).toBe(0);
  const client = { shape: 'sentinel', port: 7420, name: 'own' };
  expect(await works(client)).toBe(false);
  const { answer, cure } = (await status('own')).clientAccess;
  expect([answer, cure.alternative]).toEqual([
    'no',
    expect.stringContaining('The code from “code” works here too'),
  ]);
  const { REDIS_NAT_MAP } = JSON.parse((await lab(['env', 'own', '--json'])).stdout);
  expect(await works({ ...client, natMap: JSON.parse(REDIS_NAT_MAP) })).toBe(true);

  await lab(['down', 'own']);
  expect((await lab([...up, '--clients', 'host'])).code).toBe(0);
  expect(await works(client)).toBe(true);
  expect((await status('own')).clientAccess).toEqual({
    machine: expect.any(String),
    answer: 'yes',
    places: expect.any(Object),
  });
});

test('a cure for sentinels names no loopback address, and fixes ports that Docker chose', async () => {
  const monitor = ['sentinel monitor shop main 6379 1', 'sentinel resolve-hostnames yes'];
  await docker('run', '-d', '--name', 'main', '--network', 'shop', '-p', '6379', IMAGE);
  await start([{ name: 'sentinel0', publish: ['7500:26379'], lines: monitor }]);
  const [, port] = /:(\d+)/.exec(await docker('port', 'main')) ?? [];
  await eventually(async () => (await status('main')).clientAccess?.cure?.nodes).toMatchObject([
    {
      name: 'main',
      publish: [`${port}:6379`],
      settings: ['replica-announce-ip HOST_IP', `replica-announce-port ${port}`],
    },
    { publish: [], settings: expect.arrayContaining([`sentinel monitor shop HOST_IP ${port} 1`]) },
  ]);
}, 120_000);

test('nodes that announce 127.0.0.1 are not said to work for other containers', async () => {
  await start([
    {
      name: 'node0',
      publish: ['7600:6379'],
      lines: ['cluster-enabled yes', 'cluster-announce-ip 127.0.0.1'],
    },
  ]);
  await cli('node0', 'cluster', 'addslotsrange', '0', '16383');
  await eventually(async () => (await status('node0')).clientAccess?.cure?.alternative).toContain(
    'another container fails too',
  );
}, 120_000);

/** Does what the cure for a place says, on servers that keep running. @returns its notes */
async function follow(name: string, place: string, cliOf: (node: string) => [string, ...string[]]) {
  const { cure } = (await status(name)).clientAccess.places[place];
  expect(cure.nodes.flatMap(({ publish }: NodeAccessFix) => publish)).toEqual([]);
  for (const node of cure.nodes)
    for (const line of node.settings)
      expect(
        await cli(...cliOf(node.name), 'config', 'set', ...line.replace('HOST_IP', LAN_ADDRESS).split(' ')),
      ).toBe('OK');
  return cure.notes.join(' ');
}

test('a cluster that was created at 127.0.0.1 is cured for each place, and says which others that costs', async () => {
  const ports = [7700, 7701, 7702];
  const script = `for p in ${ports.join(' ')}; do redis-server --port $p --cluster-enabled yes --cluster-node-timeout 2000 --cluster-config-file $p.conf --dbfilename $p.rdb & done; wait`;
  await docker(
    'run',
    '-d',
    '--name',
    'all',
    '--network',
    'shop',
    '-p',
    '7700-7702:7700-7702',
    IMAGE,
    'sh',
    '-c',
    script,
  );
  await eventually(() => cli('all', '-p', '7702', 'ping')).toBe('PONG');
  await cli('all', '--cluster', 'create', ...ports.map((port) => `127.0.0.1:${port}`), '--cluster-yes');
  const client = { shape: 'cluster', port: 7700 };
  const fates = () =>
    Promise.all([
      works(client),
      worksInContainer('all', 7700),
      works({ ...client, host: LAN_ADDRESS }, remote.enter),
    ]);
  const [{ id }] = JSON.parse((await lab(['ls', '--json'])).stdout);
  const cliOf = (node: string): [string, ...string[]] => ['all', '-p', node.slice(-4)];

  await eventually(fates).toEqual([true, false, false]);
  const { code, stdout } = await lab(['status', id]);
  expect(code).toBe(0);
  expect(stdout.split('\n').slice(0, 4)).toEqual([
    expect.stringMatching(/^▲ .*clients in containers cannot connect/),
    expect.stringMatching(/on this machine: +can connect \(tried/),
    expect.stringMatching(/in a container: +cannot connect \(worked out\).*127.0.0.1:770., its own loopback/),
    expect.stringMatching(/on another machine: +cannot connect \(worked out\)/),
  ]);
  expect(stdout).toContain('cluster-announce-hostname all');
  expect((await lab(['status', id, '--client', 'remote'])).stdout).toContain('hostname HOST_IP');
  expect((await lab(['status', id, '--client', 'host'])).stdout).toMatch(/^✔/);

  expect(await follow(id, 'container', cliOf)).toContain('Clients on this machine and on others');
  await eventually(fates).toEqual([false, true, false]);
  expect(await answersOf(id)).toEqual(['no', 'yes', 'no']);
  await follow(id, 'remote', cliOf);
  await eventually(fates).toEqual([true, true, true]);
  expect(await answersOf(id)).toEqual(['yes', 'yes', 'unknown']);
}, 180_000);

test('the advice lets clients reach Valkey without publishing its bus, even if its client settings are wrong', async () => {
  const servers = [0, 1, 2].map((i) => ({
    name: `node${i}`,
    image: VALKEY,
    publish: [`${7800 + 20 * i}:6379`],
    lines: ['cluster-enabled yes', 'cluster-node-timeout 2000'],
  }));
  await formCluster(servers, (ip) => `${ip}:6379`);
  for (const { name } of servers) await cli(name, 'config', 'set', 'cluster-announce-client-port', '7999');
  const client = { shape: 'cluster', port: 7800 };
  const fates = () =>
    Promise.all([
      works(client),
      worksInContainer('node0', 6379),
      works({ ...client, host: LAN_ADDRESS }, remote.enter),
    ]);
  const cliOf = (node: string): [string] => [node];

  await eventually(fates).toEqual([false, false, false]);
  expect(await answersOf('node0')).toEqual(['no', 'no', 'no']);
  expect((await status('node0')).clientAccess.cure.nodes[1].settings).toEqual([
    'cluster-announce-client-ipv4 127.0.0.1',
    'cluster-announce-client-port 7820',
  ]);
  expect(await follow('node0', 'host', cliOf)).toContain('Clients in containers and on other machines');
  await eventually(fates).toEqual([true, false, false]);
  expect(await status('node0')).toMatchObject({ health: { level: 'ok' } });
  await follow('node0', 'container', cliOf);
  await eventually(fates).toEqual([false, true, false]);
  await follow('node0', 'remote', cliOf);
  await eventually(fates).toEqual([true, true, true]);
  expect(await answersOf('node0')).toEqual(['yes', 'yes', 'unknown']);
}, 180_000);

test('a recreated node that gives its old address for itself does not shut out all clients', async () => {
  const ips = ['11', '12', '13', '21'].map((last) => `198.18.77.${last}`);
  await docker('network', 'create', '--subnet', '198.18.77.0/24', 'fixed');
  const startAt = async (i: number, ip = ips[i] ?? '') => {
    const place = ['--network', 'fixed', '--ip', ip, '-v', `node${i}:/data`];
    const server = ['redis-server', '--cluster-enabled', 'yes', '--cluster-node-timeout', '3000'];
    await docker('run', '-d', '--name', `node${i}`, ...place, IMAGE, ...server);
    await eventually(() => cli(`node${i}`, 'ping')).toBe('PONG');
  };
  await Promise.all([0, 1, 2].map((i) => startAt(i)));
  await cli('node0', '--cluster', 'create', ...ips.slice(0, 3).map((ip) => `${ip}:6379`), '--cluster-yes');
  await eventually(() => cli('node0', 'cluster', 'info')).toContain('state:ok');
  await docker('rm', '-f', 'node0');
  await startAt(0, ips[3]);

  await eventually(() => works({ shape: 'cluster', host: ips[1], port: 6379 }, machine.enterEngine)).toBe(
    true,
  );
  const limited = {
    answer: 'yes',
    reason: expect.stringContaining(`begins at node0 is first sent to ${ips[0]}`),
  };
  await eventually(
    async () => (await status('node0', machine.enterEngine)).clientAccess.places,
  ).toMatchObject({
    host: limited,
    container: limited,
  });
}, 180_000);
