import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { observedRole } from '../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../src/features';
import { cli } from '../../fixtures/command-line';
import { Fixture, node } from '../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'cli-'));
let shop: TopologySnapshot;

beforeAll(async () => {
  const spec = await fixture.spec('cluster', 'redis:8.0', { nodeTimeoutMs: 5000, replicasPerMaster: 1 });
  shop = await fixture.create(spec);
});
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

/** Runs a command on the cluster, which must succeed, and returns its JSON. */
async function json(command: string, ...args: string[]) {
  const { code, stdout, stderr } = await cli(command, shop.name, ...args, '--json');
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' });
  return JSON.parse(stdout);
}

test.each([
  ['reshard', 1, '--to and --slots'],
  ['failover', 1, 'Name the master'],
  ['add replica', 1, '--of'],
  ['kill', 2, 'needs a node'],
  ['remove-node', 2, 'needs a node'],
])('an incomplete “%s” exits with %d, and shows a line that works', async (words, exitCode, lacking) => {
  const [command = '', ...more] = words.split(' ');
  const { code, stderr } = await cli(command, shop.name, ...more);
  expect([code, stderr]).toEqual([exitCode, expect.stringContaining(lacking)]);
  expect(stderr).toMatch(new RegExp(`are ${shop.name}-\\d+, ${shop.name}-\\d+`));
  const [, example = ''] = /For example: redis-topology-lab (.*)\n$/.exec(stderr) ?? [];
  expect(await cli(...example.split(' '), '--dry-run')).toMatchObject({ code: 0, stderr: '' });
});

test('commands accept a node’s name without its topology, but down refuses it', {
  tags: ['release'],
}, async () => {
  const replica = shop.nodes.find((one) => observedRole(one) === 'replica')?.name ?? '';
  const stopping = JSON.parse((await cli('stop', replica, '--dry-run', '--json')).stdout);
  expect(stopping).toEqual(await json('stop', replica, '--dry-run'));
  expect((await cli('cli', replica, 'ROLE')).stdout).toMatch(/^slave/);
  expect(await cli('down', replica, '--dry-run')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`is a node of ${shop.name}`),
  });
  expect((await cli('kill', 'no-such-name')).code).toBe(2);
});

test('a cluster fails over, moves slots, grows and shrinks', async () => {
  const [master, other] = shop.nodes.filter((one) => observedRole(one) === 'master').map(({ name }) => name);
  if (!master || !other) throw new Error('two masters');
  const nameless = await cli('failover', shop.name);
  expect(nameless).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Name the master to fail over'),
  });
  const { from, to, lostBytes } = await json('failover', master);
  expect({ from, lostBytes }).toEqual({ from: master, lostBytes: 0 });

  expect(await json('reshard', '--slots', '100', '--to', other)).toMatchObject({ slotsMoved: 100 });
  await json('rebalance');
  expect(await json('rebalance')).toMatchObject({ outcome: 'done', slotsMoved: 0, keysMoved: 0 });

  const { added } = await json('add', 'replica', '--of', to);
  expect(added).toHaveLength(1);
  const shown = await cli('remove-node', shop.name, added[0]);
  expect(shown.stdout).toContain('Nothing has been changed. To do it, add --yes.');
  expect(await json('remove-node', added[0], '--yes')).toMatchObject({ removed: added });
});

test('remove-node on a master without --strategy exits with 1 and changes nothing', async () => {
  const master = node(
    (await fixture.monitor.queryNodes(shop.id)) ?? shop,
    (n) => observedRole(n) === 'master',
  );
  expect(await cli('remove-node', shop.name, master.name, '--yes')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('Nothing has been changed. To do it, add --yes and one --strategy.'),
  });
});

test('a finding is shown with its repair, and repaired once that is agreed to', async () => {
  const replica = node(
    (await fixture.monitor.queryNodes(shop.id)) ?? shop,
    (n) => observedRole(n) === 'replica',
  );
  await fixture.run(replica, 'CONFIG', 'SET', 'replica-read-only', 'no');
  const shown = await cli('repair', shop.name);
  expect(shown.stdout).toContain('CONFIG SET replica-read-only yes');
  expect(await fixture.run(replica, 'CONFIG', 'GET', 'replica-read-only')).toEqual([
    'replica-read-only',
    'no',
  ]);
  expect((await json('repair', '--yes')).repaired).toHaveLength(1);
  expect(await fixture.run(replica, 'CONFIG', 'GET', 'replica-read-only')).toEqual([
    'replica-read-only',
    'yes',
  ]);
  expect(await json('repair')).toEqual({ repaired: [], remaining: [] });
  expect((await json('diagnose')).report).toContain(`# ${shop.name}`);
});

test('a drill that is not as expected fails the job, with reports that say why', {
  tags: ['release'],
}, async () => {
  const [junit, markdown] = [join(folder, 'drill.xml'), join(folder, 'drill.md')];
  const limits = ['--max-outage', '100ms', '--max-lost', '1000'];
  const drill = await cli('drill', shop.name, ...limits, '--junit', junit, '--markdown', markdown);
  expect(drill).toMatchObject({ code: 1, stderr: expect.stringMatching(/^(… .*\n)+$/) });
  expect(drill.stdout).toContain('✖ Clients wait for 100 ms at most: they waited for ');
  expect(readFileSync(junit, 'utf8')).toMatch(
    /<testsuites tests="3" failures="1">.*<failure message="they waited/s,
  );
  expect(readFileSync(markdown, 'utf8')).toContain('## Impact on clients');

  // The editor shows it, too.
  const { activity } = createHeadlessApplication(fixture.monitor, 'a window', '1.1.0');
  fixture.monitor.setViewing('dashboard', shop.id);
  await expect.poll(() => activity.latestEntries(shop.id, 50).filter((entry) => entry.drill)).toHaveLength(1);

  const { comparison } = await json('drill', 'replica', '--fault', 'restart', '--compare');
  expect(comparison).toMatch(/kill.*restart/is);
});
