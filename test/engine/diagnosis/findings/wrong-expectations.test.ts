// @module-tag docker
// @module-tag linux
import { expect, onTestFinished, test } from 'vitest';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { cli } from '../../../fixtures/command-line';
import { ensureImages } from '../../../lab/images';

const IMAGE = 'redis:8.0';

function byHand() {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  const status = async (name: string) => {
    const { stdout, stderr } = await cli('status', hand.name(name));
    return `${stdout}${stderr}`.replace(/\s+/g, ' ');
  };
  const says = (name: string, words: string, ...command: string[]) =>
    hand.until(`${name} says ${words}`, async () => (await hand.cli(name, ...command)).includes(words));
  return { hand, status, says };
}

test('clients that took a server for a cluster node or a master are named, but raise no alarm', async () => {
  const { hand, status, says } = byHand();
  // On the default bridge, the containers of other tests may still name these addresses.
  const network = ['--network', await hand.network('own')];
  await hand.run('main', ...network, IMAGE, 'redis-server', '--repl-diskless-sync-delay', '0');
  await hand.run('copy', ...network, IMAGE, 'redis-server', '--replicaof', await hand.ip('main'), '6379');
  await says('copy', 'link_status:up', 'info');
  expect(await status('main')).not.toContain('A client has');

  await says('main', 'cluster support disabled', 'cluster', 'slots');
  await says('copy', 'READONLY', 'set', 'a', '1');
  const said = await status('main');
  expect(said).toContain(`A client has taken ${hand.name('main')} for a Cluster, but cluster mode is off`);
  expect(said).toContain(`A client has written to the replica ${hand.name('copy')}`);
  const { code, stdout } = await cli('status', hand.name('main'), '--json');
  expect(code).toBe(0);
  expect(JSON.parse(stdout).findings).toContainEqual(
    expect.objectContaining({ kind: 'wrong-clients', severity: 'info' }),
  );
});

test('status says that a configuration file in the image was not read because the command does not name it', async () => {
  const { hand, status, says } = byHand();
  const files = {
    Dockerfile: `FROM ${IMAGE}\nCOPY redis.conf /etc/redis.conf\n`,
    'redis.conf': 'cluster-enabled yes\n',
  };
  const image = await hand.docker('build', '-q', await hand.folder(files));
  onTestFinished(async () => {
    await hand.docker('rm', '-fv', hand.name('one'));
    await hand.docker('rmi', '-f', image);
  });
  await hand.run('one', image, 'redis-server');
  await says('one', 'PONG', 'ping');
  const said = await status('one');
  expect(said).toContain('is a single server: it has no replicas, and cluster mode is off');
  expect(said).toContain('has not read /etc/redis.conf, which is built into its image');
});

test('a sentinel of “docker run” that has just failed says why, although it belongs to no topology', async () => {
  const { hand, status } = byHand();
  const start = 'echo sentinel monitor m redis-master 6379 2 >/tmp/s.conf; redis-sentinel /tmp/s.conf';
  await hand.run('watch', IMAGE, 'sh', '-c', start);
  await hand.docker('wait', hand.name('watch'));
  expect(await status('watch')).toContain('sentinel resolve-hostnames yes');
});

test('a container with its own network fails where a cluster on the host’s network names 127.0.0.1', async () => {
  const { hand, status, says } = byHand();
  const [a = '', aBus = '', b = '', bBus = ''] = ports(4).map(String);
  for (const [name = '', port = '', bus = '', ...slots] of [
    ['a', a, aBus, '0', '8191'],
    ['b', b, bBus, '8192', '16383'],
  ]) {
    await hand.run(
      name,
      '--network',
      'host',
      IMAGE,
      '--port',
      port,
      '--cluster-enabled',
      'yes',
      '--cluster-port',
      bus,
    );
    await says(name, 'OK', '-p', port, 'cluster', 'addslotsrange', ...slots);
  }
  await hand.cli('a', '-p', a, 'cluster', 'meet', '127.0.0.1', b, bBus);
  await says('a', 'cluster_state:ok', '-p', a, 'cluster', 'info');
  await says('b', 'cluster_state:ok', '-p', b, 'cluster', 'info');
  const said = await status('a');
  expect(said).toMatch(
    /in a container: cannot connect \(worked out\): the cluster redirects it to 127\.0\.0\.1/,
  );
  expect(said).toContain('works without any change if it has --network host');
  expect(said).toContain('if it follows MOVED');
});

test('a sentinel of Redis 6.2 logs in once a repair has given it the password', {
  tags: ['release'],
  timeout: 90_000,
}, async () => {
  const { hand, says } = byHand();
  await ensureImages(['redis:6.2'], () => {});
  await hand.run('main', 'redis:6.2', 'redis-server', '--requirepass', 'sesame42');
  const file = `sentinel monitor m ${await hand.ip('main')} 6379 1\\nsentinel down-after-milliseconds m 1000\\n`;
  await hand.run(
    'watch',
    'redis:6.2',
    'sh',
    '-c',
    `printf '${file}' >/tmp/s.conf; exec redis-sentinel /tmp/s.conf`,
  );
  await says('watch', 's_down', '-p', '26379', 'sentinel', 'master', 'm');
  await cli('repair', hand.name('main'), '--yes');
  await says('watch', 'status=ok', '-p', '26379', 'info', 'sentinel');
});

test('on the host’s network, the server that has the port is named', async () => {
  const { hand, status, says } = byHand();
  const [port = ''] = ports(1).map(String);
  const start = (name: string) => hand.run(name, '--network', 'host', IMAGE, 'redis-server', '--port', port);
  await start('first');
  await says('first', 'PONG', '-p', port, 'ping');
  await start('second');
  await hand.docker('wait', hand.name('second'));
  expect(await status('second')).toContain(
    `${hand.name('second')} and ${hand.name('first')} both need port ${port} of the host’s network`,
  );
});
