// @module-tag docker
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import * as containers from '../../../../src/core/docker/containers/containers';
import * as files from '../../../../src/core/docker/files/files';
import { LockLostFailure } from '../../../../src/core/model/operation-context';
import { render, text } from '../../../../src/core/model/text';
import { ByHand } from '../../../fixtures/by-hand';
import { Repairer } from '../../../fixtures/repairer';

/** A master and a replica with their data in their containers, and a repair that ends as if its process were killed. */
const IMAGE = 'valkey/valkey:8.1';
const SUBNET = '10.213.79';
let hand: ByHand;
let repairer: Repairer;

const keys = (name: string) => hand.cli(name, 'DBSIZE');
const names = async () =>
  (await hand.docker('ps', '-a', '--format', '{{.Names}}', '--filter', `label=t-found=${hand.prefix}`))
    .split('\n')
    .sort();
const bothHaveAll = () =>
  hand.until('both have all keys', async () => `${await keys('a')}/${await keys('b')}` === '500/500');

beforeEach(async () => {
  hand = new ByHand();
  repairer = new Repairer(hand.monitor);
  const network = await hand.network('net', '--subnet', `${SUBNET}.0/24`);
  const server = [IMAGE, 'redis-server', '--appendonly', 'yes', '--repl-diskless-sync-delay', '0'];
  await hand.run('a', '--net', network, '--ip', `${SUBNET}.10`, ...server);
  await hand.run(
    'b',
    '--net',
    network,
    '--ip',
    `${SUBNET}.11`,
    ...server,
    '--replicaof',
    `${SUBNET}.10`,
    '6379',
  );
  await hand.until('a responds', async () => (await hand.cli('a', 'PING')) === 'PONG');
  await hand.cli('a', 'EVAL', "for i = 1, 500 do redis.call('SET', 'k' .. i, 'v') end", '0');
  await bothHaveAll();
  await hand.discover();
}, 60_000);

afterEach(async () => {
  vi.restoreAllMocks();
  repairer.dispose();
  await hand.dispose();
  const volumes = await hand.docker('volume', 'ls', '-q', '--filter', `name=${hand.prefix}`);
  if (volumes !== '') await hand.docker('volume', 'rm', ...volumes.split('\n'));
}, 60_000);

/** An operation that has lost its lock undoes nothing. */
const dies = () => Promise.reject(new LockLostFailure(text('killed')));

async function interruptedRepair() {
  const repair = repairer.repair(hand.of('b').id, { kind: 'recreateWithVolume', nodes: [hand.node('a').id] });
  await expect(repair).rejects.toThrow('killed');
  vi.restoreAllMocks();
}

async function finding() {
  await hand.discover();
  const found = (await repairer.wrong(hand.of('b').id)).find(({ rule }) => rule === 'set-aside');
  if (!found) throw new Error('no finding');
  return found;
}

async function repairIt() {
  const { remedy } = await finding();
  if (remedy.kind !== 'action') throw new Error(render(remedy.text));
  await repairer.repair(hand.of('b').id, remedy.repair);
  await bothHaveAll();
  expect(await names()).toEqual([hand.name('a'), hand.name('b')]);
}

test('until the new container has the data, the name of the master starts the old one', async () => {
  vi.spyOn(files, 'copyBetweenContainers').mockImplementation(dies);
  await interruptedRepair();
  await hand.docker('start', hand.name('a'));
  await bothHaveAll();
  await repairIt();
});

test('a container that was set aside is named, and gets its name back', { tags: ['release'] }, async () => {
  const rename = containers.renameContainer;
  vi.spyOn(containers, 'renameContainer').mockImplementationOnce(rename).mockImplementationOnce(dies);
  await interruptedRepair();
  expect(render((await finding()).what)).toContain(`Its data is in the container ${hand.name('a')}-before-`);
  await repairIt();
});

/** As release 1.4.0 left it, once its empty container had been started. */
async function emptyInItsPlace() {
  const id = await hand.docker('inspect', '-f', '{{.Id}}', hand.name('a'));
  const aside = `${hand.name('a')}-before-${id.slice(0, 12)}`;
  await hand.cli('a', 'SAVE');
  await hand.docker('stop', id);
  await hand.docker('rename', id, aside);
  const server = [IMAGE, 'redis-server', '--appendonly', 'yes', '--repl-diskless-sync-delay', '0'];
  await hand.run('a', '--net', hand.name('net'), '--ip', `${SUBNET}.10`, ...server);
  await hand.until('the replica is wiped', async () => (await keys('b')) === '0');
  return aside;
}

test('an empty master makes way for the container that has its data', async () => {
  const aside = await emptyInItsPlace();
  expect(await finding()).toMatchObject({ severity: 'error', what: { args: [hand.name('a'), aside] } });
  await repairIt();
});

test('a master that has new keys stays, and the advice saves the data of the old container', {
  tags: ['release'],
}, async () => {
  const aside = await emptyInItsPlace();
  await hand.cli('a', 'SET', 'new', 'v');
  const { remedy, shellCommands: commands = [] } = await finding();
  expect(remedy.kind).toBe('advice');
  const cwd = await hand.folder({});
  execFileSync('sh', ['-c', commands.join('\n')], { cwd });
  expect(readFileSync(join(cwd, `${aside}.rdb`), 'latin1')).toContain('k500');
  expect(await names()).toEqual([hand.name('a'), hand.name('b')]);
});
