import { expect, test } from 'vitest';
import { outageOf } from '../../../../src/core/model/health/outage';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import { assertAllNodesReady } from '../../../../src/topologies/apply/plan-apply';
import { planFailover } from '../../../../src/topologies/failover/plan-failover';
import { whyCannotAddNodes } from '../../../../src/topologies/scaling/plan-addition';
import { planNodeRemoval } from '../../../../src/topologies/scaling/plan-removal';
import {
  answering,
  changed,
  cluster,
  clusterPeer,
  findingsOf,
  replication,
  saidOf,
  sentinelSays,
  stopped,
  watched,
} from '../../../fixtures/offline/broken';
import { master, observed } from '../../../fixtures/offline/observed';

/** The topology with its nodes on machines, one letter for each node. */
const on = (machines: string, t: TopologySnapshot, away = ''): TopologySnapshot => ({
  ...t,
  nodes: t.nodes.map((node, i) => {
    const machine = machines[i] ?? '';
    return {
      ...node,
      container: { ...requireContainer(node), machine, isMachineUnreachable: machine === away },
    };
  }),
});

const advice = (t: TopologySnapshot): string[] =>
  findingsOf(t).map(({ remedy }) => (remedy.kind === 'advice' ? render(remedy.text) : remedy.repair.kind));

const silent = answering({ kind: 'unreachable', since: 1, cause: 'b is not responding', reason: 'timeout' });

// In a cluster, each master is followed by its replica.
test.each([
  ['every shard and the masters are spread', 'abbcca', cluster()],
  ['the sentinels are spread', 'abcabc', watched()],
  ['all nodes are on one machine', 'aaaaaa', cluster()],
])('nothing to report if %s', (_, machines, t) => {
  expect(saidOf(on(machines, t))).toEqual([]);
});

test('if most masters are on one machine, the repair fails one of them over to another machine', () => {
  const t = on('abacca', cluster());
  expect(saidOf(t)).toEqual(['If a fails, the cluster stops: 2 of 3 masters are on it']);
  expect(advice(t)).toEqual(['spreadMasters']);
  const planned = planRepair({ kind: 'spreadMasters' }, t, new Map());
  if (planned.kind !== 'repair') throw new Error(planned.kind);
  expect(planned.steps.map((step) => [step.kind, step.node.name, ...formatStepCommands(step)])).toEqual([
    ['failOver', 'n1', 'CLUSTER FAILOVER'],
  ]);
  expect(planned.sideEffects.map((text) => render(text))).toContain('No acknowledged write is lost');
});

test.each([
  [
    'abbcca',
    ['After the failover, machine b runs so many masters that the cluster stops if that machine fails'],
  ],
  ['adbcca', []],
  ['aaaaaa', []],
])('a failover warns only if it makes a machine vital (%s)', (machines, warnings) => {
  const t = on(machines, cluster());
  const plan = planFailover(t, t.nodes[1]?.id);
  if (plan.kind === 'cannot') throw new Error(render(plan.why));
  expect(plan.consequences.map((text) => render(text)).filter((line) => line.includes('masters'))).toEqual(
    warnings,
  );
});

function sevenSentinels(quorum: number): TopologySnapshot {
  const sentinels = [3, 4, 5, 6, 7, 8, 9].map((n) =>
    observed(n, sentinelSays(n, { quorum }), { intendedRole: 'sentinel', shard: undefined }),
  );
  return { ...watched(), nodes: [...replication().nodes, ...sentinels] };
}

test.each([
  ['a sentinel that a high quorum needs', on('abcaabcdef', sevenSentinels(5)), 9, ['a']],
  ['a sentinel that the majority can spare', on('abcaabcdef', sevenSentinels(4)), 9, []],
  ['the only replica on another machine', on('aab', replication()), 2, ['a']],
  ['a replica beside its master', on('aab', replication()), 1, []],
  ['a replica where all share a machine', on('aaa', replication()), 2, []],
  ['a master whose replica is beside another master', on('abbcca', cluster()), 0, ['b']],
  ['a master whose replica has its own machine', on('adbcca', cluster()), 0, []],
])('a removal warns only if it makes a machine vital: %s', (_, t, index, machines) => {
  const removal = planNodeRemoval(t, t.nodes[index]?.id ?? '');
  if (removal.kind === 'cannot') throw new Error(render(removal.why));
  const remarks = removal.plans[0]?.remarks.map((remark) => render(remark));
  expect(remarks?.filter((remark) => remark.includes('machines'))).toEqual(
    machines.map((machine) => `Afterwards, the other machines cannot take over if machine ${machine} fails`),
  );
});

test('with two machines, one of them always has most masters', () => {
  const t = on('abbaab', cluster());
  expect(saidOf(t)).toEqual(['If a fails, the cluster stops: 2 of 3 masters are on it']);
  expect(advice(t)).toEqual([
    'Failovers alone cannot spread the masters over more machines. Use at least 3 machines, and add shards or replicas on them.',
  ]);
});

test('a machine with no room for another master first hands one of its own masters on', () => {
  const planned = planRepair({ kind: 'spreadMasters' }, on('ababbc', cluster()), new Map());
  expect(planned.kind === 'repair' && planned.steps.map(({ node }) => node.name)).toEqual(['n5', 'n1']);
});

test('a master on the same machine as its replicas is reported, except in plain replication', () => {
  expect(saidOf(on('aabccb', cluster()))).toEqual(['If a fails, slots 0–5460 are not served']);
  expect(saidOf(on('aaabcd', watched()))).toEqual(['If a fails, no replica can take over']);
  expect(saidOf(on('aaa', replication()))).toEqual([]);
});

test('a machine with most of the sentinels is reported as vital for a failover', () => {
  expect(saidOf(on('abcaab', watched()))).toEqual([
    'If a fails, the sentinels cannot fail over: 2 of 3 sentinels are on that machine',
  ]);
});

test('while a machine is away, no other is reported as vital', () => {
  expect(findingsOf(on('abacca', cluster(), 'b')).map(({ rule }) => rule)).toEqual(['machine-away']);
});

test('a machine that does not respond is one finding, before and after others take over', () => {
  const said = 'b is not responding, and neither are its nodes: n1, n2';
  // Machine b had a replica and the master of slots 5461–10922.
  const before = on('abbcca', changed(cluster(), { n1: silent, n2: silent }), 'b');
  expect(saidOf(before)).toEqual([
    'Slots 5461–10922 are not served: their master n2 is not responding',
    said,
  ]);

  const promoted = cluster({
    peer: (peer) => {
      if (peer.id === 'c') return { ...peer, flags: ['master', 'fail'], slots: [] };
      if (peer.id !== 'd') return peer;
      const flags = peer.flags.map((flag) => (flag === 'slave' ? 'master' : flag));
      return { ...peer, flags, masterId: undefined, configEpoch: 9, slots: [[5461, 10_922]] };
    },
  });
  const lead = (n: NodeSnapshot): NodeSnapshot =>
    n.pollResult.kind === 'data' ? { ...n, pollResult: master(100, [], n.pollResult.cluster) } : n;
  const after = on('abbcca', changed(promoted, { n1: silent, n2: silent, n3: lead }), 'b');
  expect(saidOf(after)).toEqual([said]);
});

test('nodes on a machine that was down when we connected are not taken for gone', () => {
  const failed = clusterPeer('z', { ip: '10.0.0.99', flags: ['slave', 'fail'] });
  const absentMachines = [{ name: 'd', address: '192.168.0.4', state: 'down' }] as const;
  const t = {
    ...on('abbcca', cluster({ more: [failed] })),
    machinesDownAtConnect: ['d'],
    unreachableMachines: absentMachines,
  };
  expect(saidOf(t)).toEqual([
    'The machine d is not responding, and more nodes of this topology may be on it',
  ]);
  const obstacle = whyCannotAddNodes(
    { ...t, spec: defaultSpec('cluster', 't', 'redis:8.0') },
    { kind: 'shard', replicas: 0 },
  );
  expect(obstacle && render(obstacle)).toBe(saidOf(t)[0]);
});

test('in plain replication, a lost machine is named before the Swarm has marked it down', () => {
  const absentMachines = [{ name: 'c', address: '192.168.0.3', state: 'unreachable' }] as const;
  const whole = { ...on('abc', replication()), unreachableMachines: absentMachines };
  const without = (name: string) => ({ ...whole, nodes: whole.nodes.filter((node) => node.name !== name) });
  const said = 'The machine c is not responding, and more nodes of this topology may be on it';
  expect(saidOf(without('n2'))).toContain(said);
  expect(saidOf(without('n0'))).toContain(said);
  expect(saidOf(whole)).toEqual([]);
});

const contextless = [{ name: 'c', address: '192.168.0.3', state: 'unreachable' }] as const;

/** The master n0 and its replica n1 are listed. It has a further replica, which has a port like a server's default, or like ours. */
function withUnlistedReplica(port: number): TopologySnapshot {
  const { nodes, ...whole } = on('aba', replication());
  const listed = nodes.slice(0, 2).map((node): NodeSnapshot => {
    const { pollResult } = node;
    if (pollResult.kind !== 'data' || pollResult.replication.role !== 'master') return node;
    const replicas = pollResult.replication.replicas.map((one, i) => (i === 1 ? { ...one, port } : one));
    return { ...node, pollResult: { ...pollResult, replication: { ...pollResult.replication, replicas } } };
  });
  return { ...whole, nodes: listed, spec: defaultSpec('replication', 't', 'redis:8.0') };
}

test.each([
  ['is not ours, and a machine is down', 6379, 'down'],
  ['may be ours, on a machine without a Docker context', 6381, 'unreachable'],
] as const)('changes are refused beside an unlisted replica that %s', (_, port, state) => {
  const t = { ...withUnlistedReplica(port), unreachableMachines: [{ ...contextless[0], state }] };
  const obstacle = whyCannotAddNodes(t, { kind: 'replica', masterId: t.nodes[0]?.id ?? '' });
  expect(obstacle && render(obstacle)).toContain('The machine c');
  expect(() => assertAllNodesReady(t)).toThrow('while c is not responding');
});

test('a machine without a Docker context prevents no change beside a replica that is not ours', () => {
  const t = { ...withUnlistedReplica(6379), unreachableMachines: contextless };
  expect(whyCannotAddNodes(t, { kind: 'replica', masterId: t.nodes[0]?.id ?? '' })).toBeUndefined();
  expect(() => assertAllNodesReady(t)).not.toThrow();
});

test('a sentinel on a machine without a Docker context prevents a change', () => {
  const whole = {
    ...watched(),
    unreachableMachines: contextless,
    spec: defaultSpec('sentinel', 't', 'redis:8.0'),
  };
  expect(() => assertAllNodesReady(whole)).not.toThrow();
  expect(() => assertAllNodesReady({ ...whole, nodes: whole.nodes.slice(0, -1) })).toThrow(
    'while c is not responding',
  );
});

test('a machine that is back has its nodes started, unless nothing runs anywhere', () => {
  const t = on('abbcca', changed(cluster(), { n1: stopped, n2: stopped }));
  const found = findingsOf(t).find(({ rule }) => rule === 'machine-stopped');
  expect(found && render(found.what)).toBe('All nodes on b are stopped: n1, n2');
  expect(found?.remedy).toMatchObject({ repair: { kind: 'startNodes', nodes: found?.nodes } });
  const one = on('abbcca', changed(cluster(), { n1: stopped }));
  const all = { ...t, nodes: t.nodes.map(stopped) };
  for (const other of [one, all, on('abbcca', t, 'b')])
    expect(findingsOf(other).map(({ rule }) => rule)).not.toContain('machine-stopped');
});

test('an outage whose cause is a machine names it, not its nodes', () => {
  const outage = outageOf(on('babcca', changed(cluster(), { n0: silent, n2: silent }), 'b'));
  expect(outage && [render(outage.sentence), render(outage.cause)]).toEqual([
    '2 masters are down',
    'The machine b is not responding',
  ]);
});

test('a machine without a Docker context hides only those stale entries of sentinels that may be on it', () => {
  function staleWith(replicaPort: number, sentinelPort: number, state: 'down' | 'unreachable'): string[] {
    const ghost = { ip: '10.0.0.99', runId: 'gone', flags: ['s_down'] };
    const withGhosts = (node: NodeSnapshot): NodeSnapshot => {
      if (node.pollResult.kind !== 'sentinel') return node;
      const views = node.pollResult.masterViews.map((view) => ({
        ...view,
        replicas: [...view.replicas, { ...ghost, port: replicaPort, isMasterLinkUp: false, offset: 0 }],
        otherSentinels: [...view.otherSentinels, { ...ghost, port: sentinelPort, msSinceLastHello: 60_000 }],
      }));
      return { ...node, pollResult: { ...node.pollResult, masterViews: views } };
    };
    const absentMachines = [{ ...contextless[0], state }];
    const spec = defaultSpec('sentinel', 't', 'redis:8.0');
    return findingsOf({
      ...changed(watched(), { n4: withGhosts }),
      unreachableMachines: absentMachines,
      spec,
    })
      .map(({ rule }) => rule)
      .filter((rule) => rule.startsWith('stale-'))
      .sort();
  }
  expect(staleWith(6379, 6382, 'unreachable')).toEqual(['stale-replicas', 'stale-sentinels']);
  expect(staleWith(6390, 6391, 'unreachable')).toEqual([]);
  expect(staleWith(6379, 6382, 'down')).toEqual([]);
});
