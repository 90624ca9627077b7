// @module-tag docker
// @module-tag linux
import { expect, onTestFinished, test } from 'vitest';
import type { toPublicFinding } from '../../../../src/api/core/public-topology';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { cli, succeed } from '../../../fixtures/command-line';

const IMAGE = 'redis:8.0';

function byHand() {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  const findings = async (name: string): Promise<ReturnType<typeof toPublicFinding>[]> =>
    JSON.parse((await cli('status', hand.name(name), '--json')).stdout).findings;
  const says = (name: string, words: string, ...command: string[]) =>
    hand.until(`${name} says ${words}`, async () => (await hand.cli(name, ...command)).includes(words));
  return { hand, findings, says };
}

test('replicas that sentinels take for the master, at the gateway, announce their ports after a repair', async () => {
  const { hand, findings, says } = byHand();
  const [inside = '', outside = ''] = ports(2).map(String);
  const gateway = '{{range .IPAM.Config}}{{.Gateway}}{{end}}';
  const host = await hand.docker('network', 'inspect', '-f', gateway, await hand.network('host'));
  const server = ['redis-server', '--port', inside, '--repl-diskless-sync-delay', '0'];
  await hand.run('main', '-p', `${inside}:${inside}`, IMAGE, ...server);
  await says('main', 'OK', '-p', inside, 'set', 'kept', '1');
  await hand.run('copy', '-p', `${outside}:${inside}`, IMAGE, ...server, '--replicaof', host, inside);
  await says('copy', 'link_status:up', '-p', inside, 'info');
  const file = `sentinel monitor shop ${host} ${inside} 1\\nsentinel down-after-milliseconds shop 3000\\n`;
  await hand.run(
    'watch',
    IMAGE,
    'sh',
    '-c',
    `printf '${file}' >/tmp/s.conf; exec redis-sentinel /tmp/s.conf`,
  );
  await says('main', 'role:slave', '-p', inside, 'info');

  const causes = (await findings('main')).filter(
    ({ causedBy, severity }) => !causedBy && severity === 'error',
  );
  expect(causes).toMatchObject([{ kind: 'seen-at-gateway', repairable: true }]);
  await succeed('repair', hand.prefix, requireTopologyExists(causes[0]).name, '--yes');
  await says('watch', `${host}:${outside}`, '-p', '26379', 'sentinel', 'replicas', 'shop');
  expect(await hand.cli('main', '-p', inside, 'incr', 'kept')).toBe('2');
  await hand.docker('kill', hand.name('main'));
  await says('copy', '3', '-p', inside, 'incr', 'kept');
}, 150_000);

test.each(['bridge', 'own'])(
  'a master is found by the name that --link gives it, on the network %s',
  async (kind) => {
    const { hand, findings, says } = byHand();
    const network = ['--network', kind === 'own' ? await hand.network('own') : kind];
    await hand.run('main', ...network, IMAGE, 'redis-server', '--bind', '127.0.0.1');
    await says('main', 'PONG', 'ping');
    await hand.run(
      'copy',
      ...network,
      '--link',
      `${hand.name('main')}:master`,
      IMAGE,
      'redis-server',
      '--replicaof',
      'master',
      '6379',
    );
    await says('copy', 'link_status:down', 'info');
    await hand.discover();
    expect(hand.topologies().map((one) => hand.inShort(one).sort())).toEqual([
      ['copy replica', 'main master'],
    ]);
    expect((await findings('copy'))[0]?.kind).toBe('loopback-only');
  },
);

test('advice saves the keys before a restart, and restarts no container whose server was started by hand', async () => {
  const { hand, findings, says } = byHand();
  const server = ['redis-server', '--bind', '127.0.0.1', '--save', ''];
  await hand.run('plain', IMAGE, ...server);
  await hand.run('shell', IMAGE, 'sleep', '600');
  await hand.docker('exec', '-d', hand.name('shell'), ...server);
  const advice = async (name: string) => {
    await says(name, 'OK', 'set', 'a', '1');
    return (await findings(name)).find(({ kind }) => kind === 'loopback-only')?.remedy;
  };
  expect(await advice('plain')).toMatch(/run SAVE .* and restart /);
  expect(await advice('shell')).toMatch(/leave the container running.*“SHUTDOWN SAVE”/);
});

test('a cluster that was created at an address of this machine has no outdated address', async () => {
  const { hand, findings, says } = byHand();
  const network = await hand.network('own');
  const host = await hand.docker(
    'network',
    'inspect',
    '-f',
    '{{range .IPAM.Config}}{{.Gateway}}{{end}}',
    network,
  );
  const [a = '', aBus = '', b = '', bBus = ''] = ports(4).map(String);
  for (const [name = '', port = '', bus = ''] of [
    ['a', a, aBus],
    ['b', b, bBus],
  ]) {
    const server = ['redis-server', '--port', port, '--cluster-enabled', 'yes', '--cluster-port', bus];
    await hand.run(
      name,
      '--network',
      network,
      '-p',
      `${port}:${port}`,
      '-p',
      `${bus}:${bus}`,
      IMAGE,
      ...server,
    );
    await says(name, 'PONG', '-p', port, 'ping');
  }
  await hand.cli('a', '-p', a, 'cluster', 'addslotsrange', '0', '8191');
  await hand.cli('b', '-p', b, 'cluster', 'addslotsrange', '8192', '16383');
  await hand.cli('a', '-p', a, 'cluster', 'meet', host, b, bBus);
  await says('a', 'cluster_state:ok', '-p', a, 'cluster', 'info');
  await says('b', 'cluster_state:ok', '-p', b, 'cluster', 'info');
  expect(await hand.cli('a', '-p', a, 'cluster', 'nodes')).toContain(`${host}:${b}@`);

  expect((await findings('a')).filter(({ severity }) => severity === 'error')).toEqual([]);
});

test('a sentinel that we cannot see is running for as long as its hello messages arrive', async () => {
  const { hand, findings, says } = byHand();
  await hand.run('main', IMAGE);
  await says('main', 'PONG', 'ping');
  const file = `sentinel monitor shop ${await hand.ip('main')} 6379 1\\nsentinel down-after-milliseconds shop 2000\\n`;
  const start = `printf '${file}' >/tmp/s.conf; redis-sentinel /tmp/s.conf`;
  await hand.run('near', IMAGE, 'sh', '-c', start);
  // As on another machine: the others cannot use the address that it announces, and discovery does not find it.
  await hand.run('far', '--entrypoint', 'sleep', IMAGE, '600');
  await hand.docker(
    'exec',
    '-d',
    hand.name('far'),
    'sh',
    '-c',
    `${start} --port 26999 --sentinel announce-port 1`,
  );
  await says('near', 's_down', '-p', '26379', 'sentinel', 'sentinels', 'shop');
  const kinds = async () => (await findings('main')).map(({ kind }) => kind);
  await hand.until('it is said to be running', async () => (await kinds()).includes('sentinel-cannot-reach'));
  expect(await kinds()).not.toContain('stale-sentinels');

  await hand.docker('rm', '-f', hand.name('far'));
  await hand.until('it is said not to exist', async () => (await kinds()).includes('stale-sentinels'));
}, 90_000);
