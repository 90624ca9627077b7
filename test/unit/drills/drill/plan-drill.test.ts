import { describe, expect, test } from 'vitest';
import type { Fault } from '../../../../src/core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Persistence } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import {
  type DrillPlan,
  expectedRecoveryOf,
  planDrill as plan,
  possibleFaults,
} from '../../../../src/drills/drill/plan-drill';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

const planDrill = (t: TopologySnapshot, node: NodeSnapshot, fault: Fault, persistence: Persistence = 'aof') =>
  plan(t, node, fault, persistence);

const first = ({ nodes }: TopologySnapshot): NodeSnapshot => {
  const [node] = nodes;
  if (!node) throw new Error('no node');
  return node;
};
const planned = (plan: ReturnType<typeof planDrill>): DrillPlan => {
  if (!('steps' in plan)) throw new Error(render(plan));
  return plan;
};
const refusal = (plan: ReturnType<typeof planDrill>): string => {
  if ('steps' in plan) throw new Error('the drill is possible');
  return render(plan);
};
const replicated = [observed(0, master(100, [[1, 100]])), observed(1, replica(0))];
const watcher = (number: number, verdict = 'OK 1 usable Sentinels.') =>
  observed(number, sentinel({ ckquorumReply: verdict, downAfterMs: 3000 }), { intendedRole: 'sentinel' });

/** A cluster of so many masters, each with a replica unless told otherwise. */
function cluster(masters: number, replicas = true): TopologySnapshot {
  const ids = Array.from({ length: masters }, (_, i) => `m${i}`);
  const owners = Object.fromEntries(ids.map((id, i) => [id, [[i * 100, i * 100 + 99] as const]]));
  const following = Object.fromEntries(replicas ? ids.map((id, i) => [`r${i}`, id]) : []);
  const nodes = ids.flatMap((id, i) => [
    observed(i, master(100, replicas ? [[masters + i, 100]] : [], view(id, owners, following)), { shard: i }),
    ...(replicas
      ? [observed(masters + i, replica(i, 'up', view(`r${i}`, owners, following)), { shard: i })]
      : []),
  ]);
  return topology('cluster', nodes);
}

describe('who helps when a node goes away', () => {
  test('no replica takes over in plain replication', () => {
    const t = topology('replication', replicated);
    expect(expectedRecoveryOf(t, first(t)).kind).toBe('none');
  });

  test('a replica takes over after the sentinels’ timeout, if they can reach their quorum', () => {
    const t = topology('sentinel', [...replicated, watcher(5)]);
    expect(expectedRecoveryOf(t, first(t))).toMatchObject({ kind: 'failover', silenceMs: 3000 });
    const lonely = topology('sentinel', [...replicated, watcher(5, 'NOQUORUM 1 usable Sentinels.')]);
    expect(render(expectedRecoveryOf(lonely, first(lonely)).expect)).toBe(
      'No replica takes over: the sentinels cannot reach their quorum.',
    );
  });

  test('in a cluster, a replica takes over if there is one and enough masters are left to vote', () => {
    const [three, two, bare] = [cluster(3), cluster(2), cluster(3, false)];
    expect(expectedRecoveryOf(three, first(three))).toMatchObject({ kind: 'failover', silenceMs: 15_000 });
    expect(render(expectedRecoveryOf(two, first(two)).expect)).toMatch(/too few masters/);
    expect(render(expectedRecoveryOf(bare, first(bare)).expect)).toMatch(
      /n0 has no replica that could take over/,
    );
  });

  test('a replica and a sentinel are not needed for writing', () => {
    const t = topology('sentinel', [...replicated, watcher(5)]);
    for (const node of t.nodes.slice(1)) expect(expectedRecoveryOf(t, node).kind).toBe('unneeded');
  });
});

describe('a plan', () => {
  test('writes first to the master of the affected shard, and also to two others', () => {
    const t = cluster(5);
    const third = t.nodes.find((n) => n.name === 'n7');
    if (!third) throw new Error('no replica');
    expect(planned(planDrill(t, third, 'kill')).mastersToWrite.map((p) => p.name)).toEqual([
      'n2',
      'n0',
      'n1',
    ]);
  });

  test('lasts long enough for a failover, and only a moment where there is none', () => {
    const t = cluster(3);
    expect(planned(planDrill(t, first(t), 'freeze')).maxFaultMs).toBe(50_000);
    expect(planned(planDrill(t, first(t), 'restart')).maxFaultMs).toBe(5000);
  });

  test('is refused for a paused node, which is not called stopped', () => {
    const paused = observed(1, { kind: 'notRunning', since: 1 }, { container: { state: 'paused' } });
    const t = topology('replication', [observed(0, master()), paused]);
    expect(refusal(planDrill(t, paused, 'kill'))).toBe('n1 is paused');
  });

  test('is refused for a stopped node, and if no master responds', () => {
    const stopped = observed(1, { kind: 'notRunning', since: 1 }, { container: { state: 'exited' } });
    const t = topology('replication', [observed(0, master()), stopped]);
    expect(possibleFaults(stopped, t)).toEqual([]);
    expect(refusal(planDrill(t, stopped, 'kill'))).toBe('n1 is not running');
    const headless = topology('replication', [observed(1, replica(0, 'down'))]);
    expect(refusal(planDrill(headless, first(headless), 'kill'))).toMatch(/no master is responding/);
  });

  test('is refused if no sentinel can tell clients where the master is', () => {
    const withoutViews = { ...sentinel(), masterViews: [] };
    const idle = observed(5, withoutViews, { intendedRole: 'sentinel' });
    const stopped = observed(6, { kind: 'notRunning', since: 1 }, { intendedRole: 'sentinel' });
    const lost = topology('sentinel', [...replicated, idle, stopped]);
    expect(refusal(planDrill(lost, first(lost), 'kill'))).toBe(
      'no sentinel names a master, so clients already cannot write',
    );
    const found = topology('sentinel', [...replicated, idle, stopped, watcher(7)]);
    expect(planned(planDrill(found, first(found), 'kill')).mastersToWrite.map(({ name }) => name)).toEqual([
      'n0',
    ]);
  });

  test('writes only to the master that the sentinels name, whichever node fails', () => {
    const stray = observed(2, master());
    const t = topology('sentinel', [...replicated, stray, watcher(5), watcher(6), watcher(7)]);
    for (const victim of [first(t), stray])
      expect(planned(planDrill(t, victim, 'freeze')).mastersToWrite.map(({ name }) => name)).toEqual(['n0']);
  });

  test('refuses to kill the only node with the data, unless it has an append-only file', () => {
    const lone = topology('replication', [observed(0, master())]);
    for (const persistence of ['none', 'rdb'] as const)
      expect(refusal(planDrill(lone, first(lone), 'kill', persistence))).toMatch(
        /no connected replica has a copy/,
      );
    expect(refusal(planDrill(lone, first(lone), 'cannotSave', 'rdb'))).toMatch(
      /no connected replica has a copy/,
    );
    expect(planDrill(lone, first(lone), 'kill', 'aof')).toHaveProperty('steps');
  });

  test('is refused while slots are partly migrated: a replica that is promoted knows nothing of them', () => {
    const t = cluster(3);
    const opened = { open: [{ slot: 5, kind: 'migrating', peerId: 'm1' }] };
    const open = { ...view('m0', { m0: [[0, 99]] }), ...opened } as ReturnType<typeof view>;
    const moving = observed(0, master(100, [], open));
    const now = { ...t, nodes: [moving, ...t.nodes.slice(1)] };
    for (const fault of possibleFaults(moving, now))
      expect(refusal(planDrill(now, moving, fault))).toBe(
        'some slots are partly migrated: finish or undo the migration first',
      );
  });

  test('no master is restarted that would come back empty', () => {
    const t = topology('replication', replicated);
    expect(refusal(planDrill(t, first(t), 'restart', 'none'))).toMatch(/it would restart empty/);
  });

  test('only a master can be full, and nobody takes over from one that responds', () => {
    const t = topology('sentinel', [...replicated, watcher(5)]);
    expect(planned(planDrill(t, first(t), 'full')).expectedRecovery.kind).toBe('none');
    for (const node of t.nodes.slice(1)) {
      expect(possibleFaults(node, t)).not.toContain('full');
      expect(refusal(planDrill(t, node, 'full'))).toBe('this fault can only be applied to a master');
    }
  });

  test('a master that cannot save refuses PING too, which only sentinels take for down', () => {
    const t = topology('sentinel', [...replicated, watcher(5)]);
    expect(planned(planDrill(t, first(t), 'cannotSave')).expectedRecovery).toMatchObject({
      kind: 'failover',
    });
    expect(planned(planDrill(cluster(3), first(cluster(3)), 'cannotSave')).expectedRecovery.kind).toBe(
      'none',
    );
    expect(refusal(planDrill(t, first(t), 'cannotSave', 'none'))).toMatch(/the node keeps no data on disk/);
    for (const node of t.nodes.slice(1))
      expect(refusal(planDrill(t, node, 'cannotSave'))).toBe('this fault can only be applied to a master');
    const onBuiltIn = { ...first(t), container: { ...requireContainer(first(t)), ip: '127.18.0.2' } };
    expect(refusal(planDrill(t, onBuiltIn, 'cannotSave'))).toMatch(/built-in engine/);
  });

  test('a busy master is replaced like one that hangs, a slow one is not; a sentinel runs no scripts', () => {
    const t = topology('sentinel', [...replicated, watcher(5)]);
    expect(planned(planDrill(t, first(t), 'busy')).expectedRecovery.kind).toBe('failover');
    expect(planned(planDrill(t, first(t), 'slow')).expectedRecovery.kind).toBe('none');
    for (const fault of ['busy', 'slow'] as const)
      expect(t.nodes.map((node) => possibleFaults(node, t).includes(fault))).toEqual([true, true, false]);
  });

  test('a bad connection lasts for three interruptions, and is no reason for a failover', () => {
    const t = topology('sentinel', [...replicated, watcher(5)]);
    const flaky = planned(planDrill(t, first(t), 'flaky'));
    expect(flaky.expectedRecovery.kind).toBe('none');
    expect(flaky.maxFaultMs).toBe(9000);
  });

  test('a machine is frozen with all its nodes; what clients notice depends on its masters and voters', () => {
    const on = (t: TopologySnapshot, machines: string): TopologySnapshot => {
      const place = (node: NodeSnapshot, i: number) => ({
        ...requireContainer(node),
        machine: machines[i] ?? '',
      });
      return { ...t, nodes: t.nodes.map((node, i) => ({ ...node, container: place(node, i) })) };
    };
    // Each master is followed by its replica.
    const spread = on(cluster(3), 'abbcca');
    const [, replicaOfFirst] = spread.nodes;
    if (!replicaOfFirst) throw new Error('no replica');
    const {
      victim,
      mastersToWrite,
      expectedRecovery: rescue,
    } = planned(planDrill(spread, replicaOfFirst, 'machine'));
    expect([victim.name, mastersToWrite[0]?.name, rescue.kind]).toEqual(['n3', 'n1', 'failover']);
    expect(planned(planDrill(on(cluster(3), 'ababcc'), first(spread), 'machine')).expectedRecovery.kind).toBe(
      'none',
    );
    expect(refusal(planDrill(on(cluster(3), 'abcdef'), first(spread), 'machine'))).toMatch(/no other node/);
    expect(possibleFaults(first(cluster(3)), cluster(3))).not.toContain('machine');

    const watched = topology('sentinel', [...replicated, watcher(5), watcher(6), watcher(7)]);
    const rescued = (machines: string) => {
      const t = on(watched, machines);
      return planned(planDrill(t, first(t), 'machine')).expectedRecovery.kind;
    };
    expect([rescued('ababc'), rescued('abaab')]).toEqual(['failover', 'none']);
  });

  test('offers no network cut for a discovered node, whose address might change, or on the built-in engine', () => {
    const t = topology('replication', replicated);
    expect(possibleFaults(first(t), t)).toContain('cutOff');
    const found = { ...t, origin: 'discovered' } as const;
    for (const fault of ['cutOff', 'flaky'] as const)
      expect(possibleFaults(first(t), found)).not.toContain(fault);
    const onBuiltIn = { ...first(t), container: { ...requireContainer(first(t)), ip: '127.18.0.2' } };
    expect(possibleFaults(onBuiltIn, t)).toEqual(['kill', 'freeze', 'restart', 'full', 'busy', 'slow']);
    expect(refusal(planDrill(t, onBuiltIn, 'cutOff'))).toMatch(/built-in engine/);
    expect(refusal(planDrill(found, first(t), 'cutOff'))).toMatch(/different address/);
  });
});

test('a drill on a cluster waits for the node timeout that the node has now', () => {
  const t = cluster(3);
  expect(planned(plan(t, first(t), 'freeze', 'aof', 60_000)).maxFaultMs).toBe(140_000);
});

test('the plan warns if the keys of the drill may not fit into a master', () => {
  const expected = (freeBytes: number): string => {
    const t = cluster(3);
    const node = first(t);
    if (node.pollResult.kind !== 'data') throw new Error('no answer');
    const server = { ...node.pollResult.server, usedMemory: 1e6, maxMemory: 1e6 + freeBytes };
    const limited = { ...node, pollResult: { ...node.pollResult, server } };
    return render(
      planned(planDrill({ ...t, nodes: t.nodes.with(0, limited) }, limited, 'freeze')).expectedRecovery
        .expect,
    );
  };
  expect(expected(1000)).toContain('cause other keys to be evicted');
  expect(expected(1e8)).not.toContain('cause other keys to be evicted');
});
