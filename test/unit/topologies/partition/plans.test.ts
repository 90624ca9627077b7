import { describe, expect, test } from 'vitest';
import type {
  Answer,
  NodeSnapshot,
  SentinelView,
  TopologySnapshot,
} from '../../../../src/core/model/snapshot';
import { planHeal } from '../../../../src/topologies/partition/plan-heal';
import { planPartition } from '../../../../src/topologies/partition/plan-partition';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';

const pair = topology('replication', [observed(0, master()), observed(1, replica(0))]);

const withSecond = (node: NodeSnapshot): TopologySnapshot => ({
  ...pair,
  nodes: [observed(0, master()), node],
});

test.each<[string, TopologySnapshot, string[]]>([
  ['needs nodes on both sides', pair, []],
  ['needs nodes on both sides', pair, ['t/n0', 't/n1']],
  ['was created elsewhere', { ...pair, origin: 'discovered' }, ['t/n0']],
  ['is partitioned', { ...pair, partition: { nodes: ['t/n1'], since: 1 } }, ['t/n0']],
  ['is on a Swarm', withSecond(observed(1, replica(0), { container: { machine: 'b' } })), ['t/n0']],
  ['not responding: n1', withSecond(observed(1, { kind: 'pending' })), ['t/n0']],
])('a partition is refused: %s', (reason, given, ids) => {
  expect(() => planPartition(given, ids)).toThrow(reason);
});

describe('what healing a Sentinel topology puts at stake', () => {
  const MOVED = { masterIp: '10.0.0.3', masterPort: 6380, configEpoch: 1 };
  const promoted = {
    ip: '10.0.0.3',
    port: 6380,
    runId: '',
    flags: ['slave', 'promoted'],
    linkOk: true,
    offset: 0,
  };

  /** The first sentinel has this view, and the other two still name n0. @returns `node>winner` of each stake */
  function stakes(second: Answer, view: Partial<SentinelView>, cut: readonly number[]): string[] {
    const sentinels = [view, {}, {}].map((one, i) =>
      observed(2 + i, sentinel(one), { intended: 'sentinel' }),
    );
    const whole = topology('sentinel', [observed(0, master(200)), observed(1, second), ...sentinels]);
    const partition = { nodes: cut.map((n) => `t/n${n}`), since: 1 };
    return planHeal({ ...whole, partition })
      .stakes.filter(({ needsBackup }) => needsBackup)
      .map(({ node, winner }) => `${node.name}>${winner?.name ?? '?'}`);
  }

  test('a master only if the other side has a replica and a majority', () => {
    expect(stakes(replica(0), {}, [0])).toEqual(['n0>?']);
    expect(stakes(replica(0), {}, [1, 2, 3])).toEqual(['n0>?']);
    expect(stakes(replica(0), {}, [1, 2])).toEqual([]);
    expect(stakes(replica(0), {}, [2, 3, 4])).toEqual([]);
  });

  test('no replica is told to follow a master that it may be about to replace', () => {
    const sentinels = [2, 3, 4].map((n) => observed(n, sentinel(), { intended: 'sentinel' }));
    const whole = topology('sentinel', [observed(0, master(200)), observed(1, replica(0)), ...sentinels]);
    const plan = planHeal({ ...whole, partition: { nodes: ['t/n0'], since: 1 } });
    expect(plan.stakes.filter(({ isDecided }) => isDecided)).toEqual([]);
    expect(plan.stakes.map(({ node }) => node.name)).toEqual(['n0']);
  });

  test('the highest epoch wins, also if only one sentinel has it', () => {
    // The majority is with n0, and could still elect it again.
    expect(stakes(master(), MOVED, [1, 2])).toEqual(['n0>n1', 'n1>?']);
  });

  test('a replica that is being promoted is not demoted, and wins once its promotion was seen', () => {
    const during = (failoverState: string) => stakes(master(), { replicas: [promoted], failoverState }, [0]);
    expect(during('wait_promotion')).toEqual(['n0>?']);
    expect(during('reconf_slaves')).toEqual(['n0>n1']);
  });
});
