// @module-tag docker

import { afterAll, beforeAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { startLoopbackRelay } from '../../../../src/core/docker/networks/loopback-relay';
import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { findUnreachableSearchPorts } from '../../../../src/diagnosis/evidence/container-evidence';
import { searchCannotReachMastersRule } from '../../../../src/diagnosis/findings/cluster/modules';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { interactiveRedisCliCommand } from '../../../../src/topologies/nodes/cli-command';
import { succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';
import { run } from '../../../lab/run';

const fixture = new Fixture();
let id = '';

beforeAll(async () => {
  const changes = { clients: 'host', replicasPerMaster: 0, tls: true } as const;
  ({ id } = await fixture.create(await fixture.spec('cluster', 'redis:8.0', changes)));
}, 300_000);

afterAll(() => fixture.dispose());

function nodeAt(index: number): NodeSnapshot {
  const found = fixture.get(id).nodes[index];
  if (!found) throw new Error(`no node ${index}`);
  return found;
}

const shell = async ({ container }: NodeSnapshot, script: string, ...args: string[]): Promise<string> =>
  (
    await execInContainer(await fixture.engine(), container?.id ?? '', ['sh', '-c', script, 'sh', ...args])
  ).stdout.trim();

/** Dials a node as the search module does. @returns the port of the server that responds, if any does */
const dial = (from: NodeSnapshot, to: NodeSnapshot): Promise<string> =>
  shell(from, 'timeout 5 "$@" CONFIG GET tls-port | tail -n 1', ...interactiveRedisCliCommand(to, false));

const relays = (node: NodeSnapshot): Promise<string> =>
  shell(node, "grep -l '^loopback-relay' /proc/[0-9]*/cmdline | wc -l");

/** The module in the images that can be built is older. */
const missedBySearch = async (node: NodeSnapshot, searchVersion = 80_213): Promise<number[] | undefined> =>
  findUnreachableSearchPorts(await fixture.engine(), node, {
    searchVersion,
    settings: { 'cluster-preferred-endpoint-type': 'hostname' },
  });

test('every node reaches every other one at 127.0.0.1 from the start', async () => {
  for (const from of fixture.get(id).nodes) {
    for (const to of fixture.get(id).nodes) expect(await dial(from, to)).toBe(String(to.port));
    expect(await missedBySearch(from)).toEqual([]);
  }
});

test('large values pass unchanged in both directions, for several clients at once', {
  tags: ['release'],
}, async () => {
  const script = `for i in 1 2 3 4; do (
    head -c 8000000 /dev/urandom > /tmp/$i; "$@" -x SET {a}$i < /tmp/$i > /dev/null
    [ "$("$@" GET {a}$i | head -c 8000000 | cksum)" = "$(cksum < /tmp/$i)" ] && echo same; rm /tmp/$i
  ) & done; wait`;
  expect(await shell(nodeAt(0), script, ...interactiveRedisCliCommand(nodeAt(2), false))).toBe(
    'same\nsame\nsame\nsame',
  );
});

test('a node that is disconnected is out of reach until it is connected again', {
  tags: ['release'],
}, async () => {
  const { id: container, networkName = '', ip = '' } = requireContainer(nodeAt(1));
  await run('docker', ['network', 'disconnect', networkName, container], { timeoutMs: 30_000 });
  expect(await dial(nodeAt(0), nodeAt(1))).toBe('');
  expect(await dial(nodeAt(0), nodeAt(2))).toBe(String(nodeAt(2).port));
  await run('docker', ['network', 'connect', '--ip', ip, networkName, container], { timeoutMs: 30_000 });
  await expect.poll(() => dial(nodeAt(0), nodeAt(1)), { timeout: 30_000 }).toBe(String(nodeAt(1).port));
});

test('the relay runs again after an outside restart, and reaches a node that is added', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  await run('docker', ['restart', requireContainer(nodeAt(0)).id], { timeoutMs: 60_000 });
  await succeed('up', fixture.get(id).name);
  await succeed('add', id, 'replica', '--of', nodeAt(1).name);
  await fixture.see(id, 'the new node', 30_000, ({ nodes }) => nodes.length === 4);
  const added =
    fixture.get(id).nodes.find(({ intendedRole: intended }) => intended === 'replica') ?? nodeAt(3);
  await expect.poll(() => dial(nodeAt(0), added), { timeout: 30_000 }).toBe(String(added.port));
  expect(await dial(added, nodeAt(0))).toBe(String(nodeAt(0).port));
});

test('without the relay, as in clusters of earlier releases, search is reported as cut off, and “cli” starts one', {
  tags: ['release'],
}, async () => {
  const node = nodeAt(0);
  await shell(node, "kill $(grep -l '^loopback-relay' /proc/[0-9]*/cmdline | cut -d/ -f3)");
  await expect.poll(() => relays(node)).toBe('0');
  const searchMisses = await missedBySearch(node);
  expect(searchMisses).toHaveLength(2);
  const topology = await fixture.monitor.queryNodesOrThrow(id);
  const nodes = topology.nodes.map((one) =>
    one.id === node.id
      ? { ...one, evidence: { portsUnreachableBySearch: searchMisses } as NodeEvidence }
      : one,
  );
  expect(evaluateRulesWithoutDelay({ ...topology, nodes }, 0, [searchCannotReachMastersRule])).toMatchObject([
    { rule: 'search-cut-off', nodes: [node.id] },
  ]);
  expect(await missedBySearch(node, 81_000)).toBeUndefined();
  expect(await succeed('cli', id, '--node', node.name, 'SET', 'a', '1')).toBe('OK\n');
  expect(await startLoopbackRelay(await fixture.engine(), requireContainer(node).id, NEVER_ABORTED)).toBe(
    true,
  );
  expect(await relays(node)).toBe('1');
});
