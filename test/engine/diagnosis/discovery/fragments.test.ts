// @module-tag release
// @module-tag docker
import { expect, onTestFinished, test } from 'vitest';
import { ByHand } from '../../../fixtures/by-hand';
import { cli, succeed } from '../../../fixtures/command-line';

const IMAGE = 'redis:8.0';

function byHand(): ByHand {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  return hand;
}

test('a lone cluster node is a question and gets no slots, until the list that it proposes is named', async () => {
  const hand = byHand();
  const names = ['n1', 'n2', 'n3'];
  for (const name of names) await hand.run(name, IMAGE, 'redis-server', '--cluster-enabled', 'yes');
  await hand.until('they listen', async () => (await hand.cli('n3', 'PING')) === 'PONG');
  await hand.cli('n1', 'CLUSTER', 'ADDSLOTSRANGE', '0', '99');
  const list = names.map((name) => hand.name(name)).join();
  const { findings } = JSON.parse((await cli('status', hand.name('n1'), '--json')).stdout);
  expect(findings[0]).toMatchObject({ kind: 'possible-fragment', remedy: expect.stringContaining(list) });
  const slots = findings.find(({ kind }: { kind: string }) => kind === 'unassigned-slots').id;
  for (const finding of [[], [slots]])
    expect((await cli('repair', hand.name('n1'), ...finding, '--yes')).code).toBe(1);
  expect(await hand.cli('n1', 'CLUSTER', 'INFO')).toContain('cluster_slots_assigned:100');

  await hand.cli('n1', 'CLUSTER', 'FLUSHSLOTS');
  await succeed('repair', list, '--yes');
  expect(await hand.cli('n1', 'CLUSTER', 'INFO')).toMatch(/state:ok.*known_nodes:3/s);
});

test('--complete answers the question, as a trailing comma does, and the repair that it prints works', async () => {
  const hand = byHand();
  await hand.run('n1', IMAGE, 'redis-server', '--cluster-enabled', 'yes');
  await hand.until('it listens', async () => (await hand.cli('n1', 'PING')) === 'PONG');
  await hand.cli('n1', 'CLUSTER', 'ADDSLOTSRANGE', '0', '99');
  const name = hand.name('n1');
  expect((await cli('status', name)).stdout).toContain('confirm that with --complete');
  expect((await cli('status', `${name},`)).stdout).not.toContain('larger cluster');
  const { stdout } = await cli('status', name, '--complete');
  expect(stdout).not.toContain('larger cluster');
  await succeed(...(/redis-topology-lab (repair .*)/.exec(stdout)?.[1] ?? '').split(' '), '--yes');
  expect(await hand.cli('n1', 'CLUSTER', 'INFO')).toContain('cluster_slots_assigned:16384');
});

test('a stopped container outside Compose is called stopped, and the command that is named starts it', async () => {
  const hand = byHand();
  await hand.run('m', IMAGE, 'redis-server');
  await hand.until('it listens', async () => (await hand.cli('m', 'PING')) === 'PONG');
  await hand.docker('stop', hand.name('m'));
  const { code, stderr } = await cli('status', hand.name('m'));
  expect([code, stderr]).toEqual([1, expect.stringContaining(`${hand.name('m')} is stopped`)]);
  await succeed(...(/redis-topology-lab (.*)/.exec(stderr)?.[1] ?? '').split(' '));
  await succeed('status', hand.name('m'));
});
