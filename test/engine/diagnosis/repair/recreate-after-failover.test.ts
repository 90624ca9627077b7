// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import * as containers from '../../../../src/core/docker/servers/replace-container';
import { ByHand } from '../../../fixtures/by-hand';
import { Repairer } from '../../../fixtures/repairer';

/** Servers without configuration files, whose commands still have the roles from before a failover from a to b. */
const IMAGE = 'valkey/valkey:8.1';
const SUBNET = '10.213.78';
const ADDRESS = { a: `${SUBNET}.10`, b: `${SUBNET}.11`, c: `${SUBNET}.12`, s: `${SUBNET}.20` };
const hand = new ByHand();
const repairer = new Repairer(hand.monitor);

const say = (name: string, ...args: string[]) => hand.cli(name, '-a', 'pw', '--no-auth-warning', ...args);
const sentinel = (...args: string[]) => hand.cli('s', '-p', '26379', 'SENTINEL', ...args);
const setting = async (name: string, key: string) => (await say(name, 'CONFIG', 'GET', key)).split('\n')[1];
const follows = (name: string, master: string) =>
  hand.until(`${name} follows ${master}`, async () => {
    const info = await say(name, 'INFO', 'replication');
    return (info.includes(`master_host:${master}\r`) && info.includes('master_link_status:up')) || info;
  });

async function recreate(...names: string[]): Promise<void> {
  await hand.discover();
  const nodes = names.map((name) => hand.node(name).id);
  await repairer.repair(hand.of('b').id, { kind: 'recreateWithVolume', nodes });
}

beforeAll(async () => {
  const network = await hand.network('net', '--subnet', `${SUBNET}.0/24`);
  const start = (name: keyof typeof ADDRESS, ...args: string[]) =>
    hand.run(name, '--net', network, '--ip', ADDRESS[name], ...args);
  const server = [IMAGE, 'redis-server', '--requirepass', 'pw', '--repl-diskless-sync-delay', '0'];
  await start('a', ...server);
  for (const name of ['b', 'c'] as const)
    await start(name, ...server, '--replicaof', ADDRESS.a, '6379', '--masterauth', 'pw');
  await follows('b', ADDRESS.a);
  await follows('c', ADDRESS.a);
  await say('b', 'REPLICAOF', 'NO', 'ONE');
  await say('a', 'CONFIG', 'SET', 'masterauth', 'pw');
  for (const name of ['a', 'c']) {
    await say(name, 'REPLICAOF', ADDRESS.b, '6379');
    await follows(name, ADDRESS.b);
  }
  const conf = `sentinel monitor m ${ADDRESS.b} 6379 1\nsentinel auth-pass m pw\n`;
  const command = `cp /given/sentinel.conf /data/ && exec redis-server /data/sentinel.conf --sentinel`;
  await start(
    's',
    '-v',
    `${await hand.folder({ 'sentinel.conf': conf })}:/given`,
    IMAGE,
    'sh',
    '-c',
    command,
  );
  await hand.until('the sentinel knows both replicas', async () =>
    (await sentinel('MASTER', 'm')).includes('num-slaves\n2'),
  );
}, 120_000);

afterAll(async () => {
  repairer.dispose();
  await hand.dispose();
  const volumes = await hand.docker('volume', 'ls', '-q', '--filter', `name=${hand.prefix}`);
  if (volumes !== '') await hand.docker('volume', 'rm', ...volumes.split('\n'));
}, 60_000);

test('recreated replicas keep their master, and the settings and users that they had only in memory', async () => {
  await say('a', 'ACL', 'SETUSER', 'reader', 'on', '>secret', '~*', '+get');
  await recreate('a', 'c');
  expect(await setting('a', 'masterauth')).toBe('pw');
  expect(await say('a', 'ACL', 'USERS')).toContain('reader');
  for (const name of ['a', 'c'])
    expect(await say(name, 'INFO', 'replication')).toContain(`master_host:${ADDRESS.b}\r`);
  await follows('a', ADDRESS.b);
}, 120_000);

test('a recreated master stays master, and a replica that lacks its writes is not promoted meanwhile', async () => {
  await say('c', 'CONFIG', 'SET', 'replica-priority', '0');
  // Sentinels take a replica that has never been connected for one whose link has only just broken.
  await say('a', 'CONFIG', 'SET', 'masterauth', 'wrong');
  await say('a', 'REPLICAOF', 'NO', 'ONE');
  await say('a', 'REPLICAOF', ADDRESS.b, '6379');
  await hand.until('the sentinel knows that', async () => {
    const replicas = await sentinel('REPLICAS', 'm');
    return replicas.includes('master-link-status\nerr') && replicas.includes('slave-priority\n0');
  });
  await say('b', 'SET', 'late', 'kept');
  await sentinel('SET', 'm', 'down-after-milliseconds', '1000');
  // The new container starts only when the sentinel would long have failed over.
  const replace = containers.replaceContainer;
  const spy = vi
    .spyOn(containers, 'replaceContainer')
    .mockImplementation((engine, id, change, saved, ...rest) => {
      const [fill, ...others] = rest;
      const slowly: typeof fill = async (...args) => {
        await sleep(4000);
        await fill(...args);
      };
      return replace(engine, id, change, saved, slowly, ...others);
    });
  onTestFinished(() => spy.mockRestore());
  await recreate('b');

  expect(await sentinel('GET-MASTER-ADDR-BY-NAME', 'm')).toBe(`${ADDRESS.b}\n6379`);
  expect(await sentinel('MASTER', 'm')).toContain('down-after-milliseconds\n1000\n');
  expect(await say('b', 'ROLE')).toMatch(/^master/);
  expect(await say('b', 'GET', 'late')).toBe('kept');
  expect(await setting('a', 'replica-priority')).toBe('100');
  expect(await setting('c', 'replica-priority')).toBe('0');
}, 120_000);
