// @module-tag docker
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ByHand } from '../../../fixtures/by-hand';
import { cli } from '../../../fixtures/command-line';

const IMAGE = 'redis:8.0';

function byHand(): ByHand {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  return hand;
}

/** The exit code of `status` for a server, and what it says about findings of one kind. */
async function statusOf(hand: ByHand, name: string, kind: string): Promise<[number | undefined, string[]]> {
  await hand.until('it listens', async () => (await hand.cli(name, 'PING')) === 'PONG');
  const { code, stdout } = await cli('status', hand.name(name), '--json');
  const findings: { kind: string; what: string }[] = JSON.parse(stdout).findings;
  return [
    code,
    findings.filter((one) => one.kind === kind).map(({ what }) => what.replaceAll(`${hand.prefix}-`, '')),
  ];
}

test('unrelated servers in one folder get a remark until their files have different names', async () => {
  const hand = byHand();
  const folder = await hand.folder({});
  for (const name of ['a', 'b'])
    await hand.run(name, '-v', `${folder}:/data`, IMAGE, 'redis-server', '--enable-protected-configs', 'yes');
  await hand.until('it listens', async () => (await hand.cli('b', 'PING')) === 'PONG');
  expect(await statusOf(hand, 'a', 'shared-data')).toEqual([
    0,
    [`a, b store their data in the same place: ${folder}/dump.rdb`],
  ]);
  await hand.cli('b', 'CONFIG', 'SET', 'dbfilename', 'b.rdb');
  expect(await statusOf(hand, 'a', 'shared-data')).toEqual([0, []]);
});

test('a mounted configuration file that is a folder gets a warning, and one that no command names a remark', async () => {
  const hand = byHand();
  const folder = await hand.folder({ 'redis.conf': 'maxclients 77\n' });
  const inside = '/etc/redis.conf';
  const start = (name: string, file: string, ...args: string[]) =>
    hand.run(name, '-v', `${join(folder, file)}:${inside}`, IMAGE, 'redis-server', ...args);
  await start('typo', 'reids.conf', inside);
  await start('unnamed', 'redis.conf');
  await start('right', 'redis.conf', inside);
  expect(await statusOf(hand, 'typo', 'unread-config')).toEqual([
    1,
    [`The configuration file of typo is a folder: ${inside}`],
  ]);
  expect(await statusOf(hand, 'unnamed', 'unread-config')).toEqual([
    0,
    [`unnamed has not read the configuration file that is mounted at ${inside}`],
  ]);
  expect(await statusOf(hand, 'right', 'unread-config')).toEqual([0, []]);
});
