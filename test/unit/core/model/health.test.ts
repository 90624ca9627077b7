import { describe, expect, test } from 'vitest';
import { describeNode } from '../../../../src/core/model/health/describe';
import { nodeHealth } from '../../../../src/core/model/health/node-health';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { lagBytes, topologyStructure } from '../../../../src/core/model/topology';
import { answering, cluster, watched, changed as withChanges } from '../../../fixtures/offline/broken';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

const says = (t: TopologySnapshot) => `${topologyHealth(t).level}: ${render(topologyHealth(t).sentence)}`;
const stopped = { kind: 'notRunning', since: 1 } as const;
const unreachable = {
  kind: 'unreachable',
  since: 1,
  cause: 'connect ECONNREFUSED',
  reason: 'refused',
} as const;
const exited = { container: { state: 'exited', status: 'Exited (0) 2 seconds ago' } } as const;

describe('replication', () => {
  test('a master with all replicas in sync is ok, and each replica shows its lag', () => {
    const t = topology('replication', [
      observed(
        0,
        master(100, [
          [1, 100],
          [2, 60],
        ]),
      ),
      observed(1, replica(0)),
      observed(2, replica(0, 'up', undefined, 60)),
    ]);
    expect(says(t)).toBe('ok: n0 is master; 2 of 2 replicas in sync');
    expect(t.nodes.map((n) => render(describeNode(n, t)))).toEqual([
      'master',
      'replica of n0 · lag 0 B',
      'replica of n0 · lag 40 B',
    ]);
  });
  test('a stopped replica is a warning, and stays in its shard', () => {
    const t = topology('replication', [
      observed(0, master(100, [[1, 100]])),
      observed(1, replica(0)),
      observed(2, stopped, exited),
    ]);
    expect(says(t)).toBe('warning: n0 is master; 1 of 2 replicas in sync; n2: stopped');
    expect(topologyStructure(t).shards[0]?.replicas.map((n) => n.name)).toEqual(['n1', 'n2']);
  });
  test('a master that does not respond is an error, and no other node is shown as master', () => {
    const t = topology('replication', [
      observed(0, unreachable),
      observed(1, replica(0, 'down')),
      observed(2, replica(0, 'down')),
    ]);
    expect(says(t)).toMatch(/^error: No master is responding; n0: not responding: connect ECONNREFUSED/);
    expect(topologyStructure(t).shards.map((s) => s.master)).toEqual([undefined]);
    expect(lagBytes(t.nodes[1] ?? observed(9, stopped), t)).toBeUndefined();
  });
  test('two masters are an error, and each is shown with its own replicas', () => {
    const t = topology('replication', [
      observed(0, master()),
      observed(1, master()),
      observed(2, replica(1)),
    ]);
    expect(says(t)).toBe('error: 2 nodes claim to be master: n0, n1');
    expect(
      topologyStructure(t).shards.map((s) => `${s.master?.name}>${s.replicas.map((r) => r.name)}`),
    ).toEqual(['n0>', 'n1>n2']);
  });
  test('a replica of a replica stands under the master at the root', () => {
    const t = topology('replication', [
      observed(0, master()),
      observed(1, replica(0)),
      observed(2, replica(1)),
    ]);
    expect(topologyStructure(t).shards[0]?.replicas.map((n) => n.name)).toEqual(['n1', 'n2']);
  });
  test('a ring of replicas is reported as having no master, without an endless loop', () => {
    const t = topology('replication', [
      observed(0, replica(1)),
      observed(1, replica(0)),
      observed(2, replica(1)),
    ]);
    expect(says(t)).toMatch(/^error: No master is responding/);
  });
  test('places do not change when another becomes master', () => {
    const before = topology('replication', [
      observed(0, master()),
      observed(1, replica(0)),
      observed(2, replica(0)),
    ]);
    const after = topology('replication', [
      observed(0, replica(1)),
      observed(1, master()),
      observed(2, replica(1)),
    ]);
    expect(topologyStructure(before).shards[0]?.replicas.map((n) => n.index)).toEqual([1, 2]);
    expect(topologyStructure(after).shards[0]?.replicas.map((n) => n.index)).toEqual([0, 2]);
  });
  test('a topology whose nodes are all stopped is off, not in error', () => {
    expect(says(topology('replication', [observed(0, stopped, exited), observed(1, stopped, exited)]))).toBe(
      'off: All 2 nodes are stopped',
    );
  });
});

describe('containers', () => {
  test.each([
    ['exited', 'Exited (0) 1 second ago', 'off', 'stopped'],
    ['exited', 'Exited (137) 1 second ago', 'off', 'stopped'],
    ['exited', 'Exited (1) 1 second ago', 'error', 'exited unexpectedly: Exited (1) 1 second ago'],
    ['paused', 'Up (Paused)', 'warning', 'paused'],
    ['restarting', 'Restarting (1)', 'error', 'keeps restarting (Restarting (1))'],
    ['created', 'Created', 'off', 'never started'],
  ] as const)('%s %s', (state, status, level, sentence) => {
    const n = observed(0, stopped, { container: { state, status } });
    const h = nodeHealth(n, topology('replication', [n]));
    expect([h.level, render(h.sentence)]).toEqual([level, sentence]);
  });
});

describe('sentinel', () => {
  const data = [observed(0, master(1, [[1, 1]])), observed(1, replica(0))];
  const s = (number: number, change = {}) =>
    observed(number, sentinel(change), { intendedRole: 'sentinel', shard: undefined });
  test('sentinels that all agree on the master are ok', () => {
    expect(says(topology('sentinel', [...data, s(2), s(3), s(4)]))).toBe(
      'ok: n0 is master; 1 of 1 replicas in sync; 3 of 3 sentinels agree',
    );
  });
  test('a sentinel that reports a different master is a warning', () => {
    const t = topology('sentinel', [...data, s(2), s(3), s(4, { masterIp: '10.0.0.9' })]);
    expect(says(t)).toBe(
      'warning: n0 is master; 1 of 1 replicas in sync; 2 of 3 sentinels agree; n4: reports a different master: 10.0.0.9:6379',
    );
  });
  test('no quorum is an error in the sentinel’s own words', () => {
    const t = topology('sentinel', [
      ...data,
      s(2, { ckquorumReply: 'NOQUORUM 1 usable Sentinels.' }),
      observed(3, stopped, { ...exited, intendedRole: 'sentinel' }),
      observed(4, stopped, { ...exited, intendedRole: 'sentinel' }),
    ]);
    expect(says(t)).toMatch(/^error: .*n2: NOQUORUM 1 usable Sentinels\./);
  });
});

describe('cluster', () => {
  const owners = { a: [[0, 8191]], b: [[8192, 16383]] } as Record<string, [number, number][]>;
  const masters = { c: 'a' };
  const shard = (n: number) => ({ shard: n });
  const make = (changed: Record<string, [number, number][]> = owners) =>
    topology('cluster', [
      observed(0, master(1, [[1, 1]], view('a', owners, masters)), shard(0)),
      observed(1, replica(0, 'up', view('c', owners, masters)), shard(0)),
      observed(2, master(1, [], view('b', changed, masters)), { ...shard(1), intendedRole: 'master' }),
    ]);
  test('a master without a replica is a warning, unless the user created the cluster that way', () => {
    expect(says({ ...make(), origin: 'discovered' })).toBe(
      'warning: No replica is in sync for n2; all 16384 slots are served',
    );
    expect(says(make())).toBe('ok: All 16384 slots are served by 2 masters');
  });
  test('unserved slots are an error that lists them', () => {
    expect(says(make({ ...owners, b: [[9000, 16383]] }))).toMatch(
      /^error: 808 of 16384 slots are not served: 8192–8999/,
    );
  });
  test('a disagreement about slot owners is an error that lists the slots', () => {
    expect(says(make({ a: [[0, 8000]], b: [[8001, 16383]] }))).toBe(
      'error: Nodes disagree about the owner of slots 8001–8191',
    );
  });
  test('a master that does not answer leaves its slots unserved, whatever others remember', () => {
    const t = make();
    const nodes = t.nodes.map((n) => (n.index === 2 ? { ...n, pollResult: unreachable } : n));
    expect(says({ ...t, nodes })).toMatch(
      /^error: 8192 of 16384 slots are not served: 8192–16383; n2: not responding/,
    );
  });
});

test.each([
  [-1, 'not connected to its master yet'],
  [0, 'disconnected from its master'],
  [12, 'disconnected from its master for 12 s'],
])('a link that has been down for %d seconds: %s', (linkDownSeconds, sentence) => {
  const answer = replica(0, 'down');
  if (answer.kind !== 'data' || answer.replication.role !== 'replica') throw new Error('not a replica');
  const node = observed(1, { ...answer, replication: { ...answer.replication, linkDownSeconds } });
  expect(render(nodeHealth(node, topology('replication', [node])).sentence)).toBe(sentence);
});

test.each([
  ['cluster', cluster()],
  ['sentinel', watched()],
])('in a healthy %s topology, no node raises an alarm by being the last to reply', (_, healthy) => {
  const levels = healthy.nodes.map(
    ({ name }) => topologyHealth(withChanges(healthy, { [name]: answering({ kind: 'pending' }) })).level,
  );
  expect(levels).toEqual(healthy.nodes.map(() => 'pending'));
});
