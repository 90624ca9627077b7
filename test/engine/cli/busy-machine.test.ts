// @module-tag release
/** Keeps every core busy, so this file must run alone. */

import { spawn, spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest';
import type { TopologyShape } from '../../../src/core/model/spec';
import { TIMEOUT_SCALE_VARIABLE } from '../../../src/core/time-limits';
import { ensureStockClients } from '../../fixtures/client-programs';
import { cli, succeed } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';
import { forRelease, testRows } from '../../fixtures/variants';

const fixture = new Fixture();

beforeAll(async () => {
  vi.stubEnv(TIMEOUT_SCALE_VARIABLE, undefined);
  await ensureStockClients();
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await fixture.dispose();
});

/** Also ends if the test's process is killed. */
const BUSY_LOOP = `for (;;) process.kill(${process.pid}, 0);`;

function keepCoresBusy(): void {
  const loops = Array.from({ length: 2 * availableParallelism() }, () =>
    spawn(process.execPath, ['-e', BUSY_LOOP], { stdio: 'ignore' }),
  );
  onTestFinished(() => {
    const ended = loops.filter((loop) => !loop.kill());
    expect(ended, 'busy loops that ended early').toEqual([]);
  });
}

interface ReportedNode {
  readonly name: string;
  readonly role?: string;
  readonly publishedPort: number;
  readonly slots?: readonly (readonly [number, number])[];
}

/** The lines that redis-cli prints for some commands, without its notes on redirections. */
function redisCli({ publishedPort }: ReportedNode, ...commands: string[]): string[] {
  const { status, stdout, stderr } = spawnSync('redis-cli', ['-c', '-p', String(publishedPort)], {
    input: `${commands.join('\n')}\n`,
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  return stdout.split(/\r?\n/).filter((line) => line !== '' && !line.startsWith('-> Redirected'));
}

const roleOf = (node: ReportedNode): string | undefined =>
  redisCli(node, 'ROLE')[0]?.replace('slave', 'replica');

/** The slots that a node of a cluster says it serves. */
function slotsOf(node: ReportedNode): number[][] {
  const own = redisCli(node, 'CLUSTER NODES').find((line) => line.includes('myself')) ?? '';
  return own
    .split(' ')
    .slice(8)
    .map((range) => range.split('-').map(Number))
    .map(([first = 0, last = first]) => [first, last]);
}

const slotCount = (node: ReportedNode): number =>
  slotsOf(node).reduce((sum, [first = 0, last = 0]) => sum + last - first + 1, 0);

const keyCount = (node: ReportedNode): number => Number(redisCli(node, 'DBSIZE')[0]);

const json = async (...args: string[]) => JSON.parse(await succeed(...args, '--json'));

/** Checks that a topology is reported as healthy, with the roles and slots that its nodes tell redis-cli. */
function expectTrue({
  health,
  shape,
  nodes,
}: {
  health: object;
  shape: TopologyShape;
  nodes: ReportedNode[];
}): void {
  expect(health).toMatchObject({ level: 'ok' });
  for (const node of nodes) {
    expect(node.role, node.name).toBe(roleOf(node));
    if (node.role === 'replica') expect(redisCli(node, 'ROLE')[3], node.name).toBe('connected');
    if (node.role === 'master' && shape === 'cluster') expect(node.slots, node.name).toEqual(slotsOf(node));
  }
}

const KEYS = Array.from({ length: 300 }, (_, index) => `key:${index}`);

testRows<[TopologyShape, number]>([
  ['cluster', 6],
  forRelease(['sentinel', 6]),
  forRelease(['replication', 3]),
])(
  'with every core busy, the results for a %s topology are true at the default time limits',
  async (shape, size) => {
    const { name, image, firstPort, ...spec } = await fixture.spec(shape, 'redis:8.0');
    const sentinelPort =
      'firstSentinelPort' in spec && shape === 'sentinel' ? spec.firstSentinelPort : undefined;
    keepCoresBusy();

    const created = await json(
      ...['up', name, '--shape', shape, '--image', image, '--port', String(firstPort)],
      ...(sentinelPort ? ['--set', `firstSentinelPort=${sentinelPort}`] : []),
    );
    fixture.adopt(created.id);
    expect(created.nodes).toHaveLength(size);
    expectTrue(created);
    const nodes: ReportedNode[] = created.nodes;
    const [first, other] = nodes.filter(({ role }) => role === 'master');
    if (!first) throw new Error('no master');
    expect(redisCli(first, ...KEYS.map((key) => `SET ${key} ${key}`))).toEqual(KEYS.map(() => 'OK'));
    expectTrue(await json('status', name));

    const failover = await json('failover', name, first.name);
    expect(failover).toMatchObject({ from: first.name, lostBytes: 0 });
    const promoted = nodes.find((node) => node.name === failover.to);
    if (!promoted) throw new Error(`${failover.to} is no node`);
    expect([roleOf(first), roleOf(promoted)]).toEqual(['replica', 'master']);

    if (other) {
      const [slots, keys] = [slotCount(other), keyCount(other)];
      const moved = await json('reshard', name, '--slots', '500', '--to', other.name);
      expect(slotCount(other) - slots).toBe(500);
      expect(moved).toMatchObject({ outcome: 'done', slotsMoved: 500, keysMoved: keyCount(other) - keys });
      expect(moved.keysMoved).toBeGreaterThan(0);
    }
    expect(redisCli(promoted, ...KEYS.map((key) => `GET ${key}`))).toEqual(KEYS);
    expectTrue(await json('status', name));

    // Patience must not hide a node that really is gone.
    await succeed('kill', name, first.name);
    const hurt = await cli('status', name, '--json');
    const silent = JSON.parse(hurt.stdout).nodes.filter(({ role }: ReportedNode) => !role);
    expect({ code: hurt.code, silent }).toMatchObject({ code: 1, silent: [{ name: first.name }] });
  },
);
