// @module-tag docker
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { restartNodes, startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ByHand } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

const IMAGE = 'redis:8.0';
const SUBNET = '10.213.80';
let hand: ByHand;

const ids = (...names: string[]) => names.map((name) => hand.node(name).id);
const stop = (...names: string[]) => stopNodes({ monitor: hand.monitor, operation: work() }, ids(...names));
const start = (...names: string[]) => startNodes({ monitor: hand.monitor, operation: work() }, ids(...names));
const keepsAll = () =>
  hand.until('b is master, and both have its key', async () => {
    const found = [
      await hand.cli('b', 'ROLE'),
      await hand.cli('a', 'GET', 'late'),
      await hand.cli('b', 'GET', 'late'),
    ];
    return /^master[\s\S]*,kept,kept$/.test(found.join()) || found.join();
  });

describe('a promoted master whose command still makes it a replica keeps its data', () => {
  beforeEach(async () => {
    hand = new ByHand();
    const network = await hand.network('net', '--subnet', `${SUBNET}.0/24`);
    const run = (name: string, host: number, ...command: string[]) =>
      hand.run(name, '--net', network, '--ip', `${SUBNET}.${host}`, IMAGE, ...command);
    const server = ['redis-server', '--appendonly', 'yes', '--repl-diskless-sync-delay', '0'];
    await run('a', 10, ...server);
    await run('b', 11, ...server, '--replicaof', `${SUBNET}.10`, '6379');
    await hand.until('b is connected', async () => (await hand.cli('b', 'INFO')).includes('link_status:up'));
    const conf = `sentinel monitor m ${SUBNET}.10 6379 1\\nsentinel down-after-milliseconds m 3000\\n`;
    await run(
      's',
      20,
      'sh',
      '-c',
      `[ -f s.conf ] || printf '${conf}' > s.conf; exec redis-server s.conf --sentinel`,
    );
    const sentinel = (...args: string[]) => hand.cli('s', '-p', '26379', 'SENTINEL', ...args);
    await hand.until('b is known', async () => (await sentinel('MASTER', 'm')).includes('num-slaves\n1'));
    await hand.cli('a', 'SET', 'early', 'v');
    await hand.discover();
    await stop('a');
    await hand.until('b is promoted', async () =>
      (await sentinel('MASTER', 'm')).includes(`ip\n${SUBNET}.11`),
    );
    await hand.cli('b', 'SET', 'late', 'kept');
    await hand.discover();
  }, 90_000);

  afterEach(() => hand.dispose(), 60_000);

  test('when all nodes are stopped and started', async () => {
    await stop('b', 's');
    await start('a', 'b', 's');
    await keepsAll();
  });

  test('when it is restarted', { tags: ['release'] }, async () => {
    await start('a');
    await keepsAll();
    await restartNodes({ monitor: hand.monitor, operation: work() }, ids('b'));
    await keepsAll();
  });

  test('when somebody else has started it, and the old master is started here', {
    tags: ['release'],
  }, async () => {
    await hand.docker('restart', hand.name('b'));
    await hand.until('b responds', async () => (await hand.cli('b', 'ROLE')).startsWith('slave'));
    await hand.discover();
    await start('a');
    await keepsAll();
  });

  test('when the old master runs first: it is not started, and the advice works', {
    tags: ['release'],
  }, async () => {
    await stop('b');
    await hand.docker('start', hand.name('a'));
    await hand.discover();
    await expect(start('b')).rejects.toThrow('whose older data would replace its own');
    await stop('a');
    await start('a', 'b');
    await keepsAll();
  });
});
