import { describe, expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { mayHaveLastDataCopy, planNodeRemoval } from '../../../../src/topologies/scaling/plan-removal';
import { proposeNodeRemovals } from '../../../../src/topologies/scaling/scaling';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';
import { contextWith } from '../../ui/commands/context';

const ways = (snapshot: TopologySnapshot, id: string) => {
  const removal = planNodeRemoval(snapshot, id);
  if (removal.kind === 'cannot') throw new Error(render(removal.why));
  return removal.plans;
};
const refusal = (snapshot: TopologySnapshot, id: string) => {
  const removal = planNodeRemoval(snapshot, id);
  return removal.kind === 'cannot' ? render(removal.why) : undefined;
};
const summary = (snapshot: TopologySnapshot, name: string, strategy: string | number = 1) =>
  proposeNodeRemovals(contextWith(), snapshot, name, strategy)[0]
    ?.disruptionSummary?.map((sentence) => render(sentence))
    .join(' ');
const silent = { kind: 'unreachable', since: 0, cause: 'x', reason: 'timeout' } as const;
const watcher = (n: number, quorum = 2): NodeSnapshot =>
  observed(n, sentinel({ quorum }), { intendedRole: 'sentinel', shard: undefined, name: `s${n}` });

describe('replication', () => {
  const group = topology('replication', [
    observed(
      0,
      master(100, [
        [1, 100],
        [2, 90],
      ]),
    ),
    observed(1, replica(0, 'up', undefined, 100)),
    observed(2, replica(0, 'up', undefined, 90)),
  ]);

  test('a replica is removed alone, without a warning', () =>
    expect(ways(group, 't/n2')).toMatchObject([
      { strategy: 'leave', nodesToRemove: [{ name: 'n2' }], remarks: [] },
    ]));

  test('a master is handed over to the most up-to-date replica first', () =>
    expect(ways(group, 't/n0')).toMatchObject([{ strategy: 'failover', successor: { name: 'n1' } }]));

  test('the dialog says that the keys are kept', () => {
    const deletion = 'The container and its volume will be deleted. This cannot be undone.';
    expect(summary(group, 'n2')).toBe(`No keys are lost: the remaining nodes have them too. ${deletion}`);
    expect(summary(group, 'n0')).toBe(
      `No keys are lost: n1 has them too, and becomes master first. ${deletion}`,
    );
  });

  test('removing the last replica gives a warning, and removing the last node is refused', () => {
    const two = {
      ...group,
      nodes: [observed(0, master(1, [[1, 1]])), observed(1, replica(0, 'up', undefined, 1))],
    };
    expect(ways(two, 't/n1')[0]?.remarks.map((r) => render(r))).toEqual([
      'No replica will be left, so the data will be on only one node',
    ]);
    const one = { ...group, nodes: [observed(0, master())] };
    expect(refusal(one, 't/n0')).toContain('no replica can take over');
  });

  test('without a master no node is removed, because a replica may have the only copy', () => {
    const headless = { ...group, nodes: [observed(0, silent), ...group.nodes.slice(1)] };
    expect(refusal(headless, 't/n1')).toBe(
      '0 nodes claim to be master, but there must be exactly one master',
    );
  });

  test('removal is refused in a topology that is discovered, incomplete or still being added to', () => {
    expect(refusal({ ...group, origin: 'discovered' }, 't/n1')).toContain('not created by this extension');
    expect(refusal({ ...group, state: 'incomplete' }, 't/n1')).toContain('incomplete');
    const { pollResult: _, ...place } = observed(3, master());
    const joining = [{ ...place, additionId: 'a', plannedNodeCount: 1, state: 'abandoned' as const }];
    expect(refusal({ ...group, joiningNodes: joining }, 't/n1')).toContain('still being added');
  });
});

describe('sentinels', () => {
  const watched = (quorum: number, count: number) =>
    topology('sentinel', [
      observed(0, master(1, [[1, 1]])),
      observed(1, replica(0, 'up', undefined, 1)),
      ...Array.from({ length: count }, (_, i) => watcher(i + 2, quorum)),
    ]);

  test.each([
    [2, 3, undefined],
    [3, 4, 2],
    [3, 5, undefined],
    [5, 5, 4],
    [1, 3, undefined],
  ])('quorum %i of %i becomes %s', (quorum, count, after) =>
    expect(ways(watched(quorum, count), 't/n2')[0]?.newQuorum).toBe(after),
  );

  test('removing the last sentinel is refused', () =>
    expect(refusal(watched(1, 1), 't/n2')).toContain('the last sentinel'));

  test('every sentinel that stays is told, one after another, and one that cannot be told is named', () => {
    const snapshot = watched(2, 3);
    const deaf = {
      ...snapshot,
      nodes: snapshot.nodes.map((n) => (n.id === 't/n4' ? { ...n, pollResult: silent } : n)),
    };
    const [plan] = ways(deaf, 't/n1');
    expect(plan?.steps.map((s) => s.node)).toEqual(['n1', 's2', 's3', 'n1']);
    expect(plan?.remarks.map((r) => render(r)).join()).toContain('s4 is not responding');
  });
});

describe('cluster', () => {
  const owners = { a: [[0, 5460]], b: [[5461, 10922]], c: [[10923, 16383]] } as const;
  const held = { a: [...owners.a], b: [...owners.b], c: [...owners.c] };
  const masterOf = { d: 'a' };
  const seen = (me: string) => view(me, held, masterOf);
  const cluster = topology('cluster', [
    observed(0, master(1, [[3, 1]], seen('a'))),
    observed(1, master(1, [], seen('b')), { shard: 1, intendedRole: 'master' }),
    observed(2, master(1, [], seen('c')), { shard: 2, intendedRole: 'master' }),
    observed(3, replica(0, 'up', seen('d'), 1)),
  ]);

  test('a master with a replica can be removed in three ways, and the one that moves no slots comes first', () => {
    const plans = ways(cluster, 't/n0');
    expect(plans.map((p) => p.strategy)).toEqual(['failover', 'repoint', 'together']);
    expect(plans[0]?.slotMoves).toEqual([]);
    expect(plans[1]).toMatchObject({ nodesToRemove: [{ name: 'n0' }], replicasToReassign: [{ name: 'n3' }] });
    expect(plans[2]?.nodesToRemove.map((l) => l.name)).toEqual(['n0', 'n3']);
    expect(plans[1]?.slotMoves.map((m) => m.to).sort()).toEqual(['t/n1', 't/n2']);
    expect(plans[1]?.remarks.map((r) => render(r)).join()).toContain('with fewer than 3');
  });

  test('the dialog for a shard says that its keys are kept, and warns only of data that may be deleted', () => {
    const kept = 'The keys are kept: first, the slots of n0 move to other masters, with their keys.';
    const deletion = 'The containers and their volumes will be deleted. This cannot be undone.';
    expect(summary(cluster, 'n0', 'together')).toContain(`${kept} ${deletion}`);
    const replicaDown = { ...cluster, nodes: [...cluster.nodes.slice(0, 3), observed(3, silent)] };
    expect(summary(replicaDown, 'n0', 'together')).toContain(
      `${kept} n3 is not responding. If it has data that no other node has, that data will be lost. ${deletion}`,
    );
  });

  test('the dialog warns if the last copy of a shard’s data may be deleted', () => {
    const shardDown = {
      ...cluster,
      nodes: [observed(0, silent), ...cluster.nodes.slice(1, 3), observed(3, silent)],
    };
    expect(summary(shardDown, 'n3')).toMatch(
      /^n3 may have the last copy .* The container, its volume and all its data will be deleted\./,
    );
  });

  test('its slots move before anybody is stopped, and it is forgotten before its container goes', () => {
    const steps = ways(cluster, 't/n0')[2]?.steps.map((s) => render(s.what)) ?? [];
    const at = (words: string) => steps.findIndex((s) => s.includes(words));
    expect(at('slots move to')).toBeLessThan(at('is stopped'));
    expect(at('is stopped')).toBeLessThan(at('forgets'));
    expect(at('forgets')).toBeLessThan(at('are removed'));
  });

  test('the plan mentions the 60 s for which a forgotten node is banned', () =>
    expect(
      ways(cluster, 't/n3')[0]
        ?.remarks.map((r) => render(r))
        .join(),
    ).toContain('For 60 s'));

  test('no node is removed while slots are partly migrated', () => {
    const opened = { open: [{ slot: 6000, kind: 'migrating', peerId: 'c' }] };
    const open = { ...seen('b'), ...opened } as ReturnType<typeof view>;
    const moving = observed(1, master(1, [], open), { shard: 1, intendedRole: 'master' });
    const nodes = cluster.nodes.map((node) => (node.name === 'n1' ? moving : node));
    for (const { id } of nodes)
      expect(refusal({ ...cluster, nodes }, id)).toBe('Slots are being migrated, or were left open');
  });

  test.each(['10.0.0.2', undefined])(
    'a silent node that others list as the owner of slots is not removed (its address: %s)',
    (ip) => {
      const peers =
        seen('b')?.peers.map((p) => (p.id === 'a' ? { ...p, ip: '10.0.0.2', port: 6379 } : p)) ?? [];
      const said = { ...seen('b'), peers } as ReturnType<typeof view>;
      const nodes = [
        observed(0, silent, { container: { ip } }),
        observed(1, master(1, [], said), { shard: 1 }),
      ];
      expect(refusal({ ...cluster, nodes }, 't/n0')).toContain('owns slots 0–5460');
    },
  );
});

describe('a node that has not fully joined may have the only copy', () => {
  const at = observed(3, silent).port;

  test('in a replication group without a responding master', () => {
    const left = (answer: PollResult) =>
      mayHaveLastDataCopy(topology('replication', [observed(0, answer)]), at);
    expect([left(master()), left(replica(1)), left(silent)]).toEqual([false, true, true]);
  });

  test('in a cluster, if it owns slots or its master does not respond', () => {
    const left = (owners: Parameters<typeof view>[1], masterOf: Record<string, string> = {}) => {
      const seen = view('a', owners, masterOf);
      const peers = seen?.peers.map((p) => (p.id === 'new' ? { ...p, port: at } : p)) ?? [];
      const answer = master(1, [], seen && { ...seen, peers });
      return mayHaveLastDataCopy(topology('cluster', [observed(0, answer), observed(1, silent)]), at);
    };
    const a: SlotRange[] = [[0, 8191]];
    const b: SlotRange[] = [[8192, 16383]];
    expect(left({ a, b, new: [] })).toBe(false);
    expect(left({ a, b }, { new: 'a' })).toBe(false);
    expect(left({ a, b }, { new: 'b' })).toBe(true);
    expect(left({ a, b: [], new: b })).toBe(true);
  });
});
