import { describe, expect, test } from 'vitest';
import { parsePartitionRules } from '../../../../src/core/docker/networks/partition-rules';
import { nodeCapabilities, topologyCapabilities } from '../../../../src/core/model/capabilities';
import { displayStateOf } from '../../../../src/core/model/health/shown-state';
import type {
  NodeSnapshot,
  PollResult,
  SentinelView,
  TopologySnapshot,
} from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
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
  ['is partitioned', { ...pair, partition: { cutOffNodeIds: ['t/n1'], since: 1 } }, ['t/n0']],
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
    isMasterLinkUp: true,
    offset: 0,
  };

  /** The first sentinel has this view, and the other two still name n0. @returns `node>winner` of each stake */
  function stakes(second: PollResult, view: Partial<SentinelView>, cut: readonly number[]): string[] {
    const sentinels = [view, {}, {}].map((one, i) =>
      observed(2 + i, sentinel(one), { intendedRole: 'sentinel' }),
    );
    const whole = topology('sentinel', [observed(0, master(200)), observed(1, second), ...sentinels]);
    const partition = { cutOffNodeIds: cut.map((n) => `t/n${n}`), since: 1 };
    return planHeal({ ...whole, partition })
      .nodesAtRisk.filter(({ needsBackup }) => needsBackup)
      .map(({ node, replacingMaster: winner }) => `${node.name}>${winner?.name ?? '?'}`);
  }

  test('the cut-off master is at stake only if the other side has a replica and a majority of sentinels', () => {
    expect(stakes(replica(0), {}, [0])).toEqual(['n0>?']);
    expect(stakes(replica(0), {}, [1, 2, 3])).toEqual(['n0>?']);
    expect(stakes(replica(0), {}, [1, 2])).toEqual([]);
    expect(stakes(replica(0), {}, [2, 3, 4])).toEqual([]);
  });

  test('no replica is told to follow a master that it may be about to replace', () => {
    const sentinels = [2, 3, 4].map((n) => observed(n, sentinel(), { intendedRole: 'sentinel' }));
    const whole = topology('sentinel', [observed(0, master(200)), observed(1, replica(0)), ...sentinels]);
    const plan = planHeal({ ...whole, partition: { cutOffNodeIds: ['t/n0'], since: 1 } });
    expect(plan.nodesAtRisk.filter(({ isSuccessorFinal: isDecided }) => isDecided)).toEqual([]);
    expect(plan.nodesAtRisk.map(({ node }) => node.name)).toEqual(['n0']);
  });

  test('the master is at stake if the sentinels name a killed node, which the plan then starts', () => {
    const sentinels = [2, 3, 4].map((n) => observed(n, sentinel(MOVED), { intendedRole: 'sentinel' }));
    const killed = observed(1, { kind: 'notRunning', since: 1 }, { container: { state: 'exited' } });
    const whole = topology('sentinel', [observed(0, master(200)), killed, ...sentinels]);
    const plan = planHeal({ ...whole, partition: { cutOffNodeIds: ['t/n0'], since: 1 } });
    expect(plan.nodesAtRisk).toMatchObject([
      { node: { name: 'n0' }, replacingMaster: killed, needsBackup: true, isSuccessorFinal: true },
    ]);
    expect(plan.stoppedNodes).toEqual([killed]);
  });

  test('a master that a sentinel is about to replace, even if a restart has ended its cut', () => {
    expect(stakes(replica(0), {}, [])).toEqual([]);
    expect(stakes(replica(0), { flags: ['master', 'failover_in_progress'] }, [])).toEqual(['n0>?']);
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

test('a cut is read from the rejecting routes and the listening sockets of a container', () => {
  const tables = [
    'Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT',
    'eth0\t00000000\t010012AC\t0003\t0\t0\t0\t00000000\t0\t0\t0',
    'eth0\t0C0012AC\t00000000\t0005\t0\t0\t0\tFFFFFFFF\t0\t0\t0',
    '*\t0B0012AC\t00000000\t0205\t0\t0\t0\tFFFFFFFF\t0\t0\t0',
    '  sl  local_address rem_address   st tx_queue rx_queue',
    '   0: 5600007F:18EB 00000000:0000 0A 00000000:00000000',
    '   1: 0100007F:18EC 00000000:0000 0A 00000000:00000000',
  ].join('\n');
  expect(parsePartitionRules(tables, 6379)).toEqual({ blocked: ['172.18.0.11'], usesBind: true });
  expect(parsePartitionRules(tables, 6380).usesBind).toBe(false);
});

describe('the views of a partition', () => {
  const cut: TopologySnapshot = { ...pair, partition: { cutOffNodeIds: ['t/n1'], since: 1 } };
  const unfinished: TopologySnapshot = {
    ...pair,
    partition: { cutOffNodeIds: ['t/n1'], since: 1, isUnfinished: true },
  };
  const headline = (snapshot: TopologySnapshot, diagnosed = snapshot): string =>
    render(displayStateOf(snapshot, evaluateRulesWithoutDelay(diagnosed, 1)).health.sentence);

  test('offer to heal and to kill, but not to stop', () => {
    const offered = (snapshot: TopologySnapshot): string[] => [
      ...topologyCapabilities(snapshot),
      ...nodeCapabilities('replica', observed(1, replica(0)), snapshot),
    ];
    expect(offered(pair)).toEqual(expect.arrayContaining(['stoppableAll', 'stoppable', 'canFailOver']));
    expect(offered(cut)).toEqual(expect.arrayContaining(['healable', 'killable', 'removable']));
    expect(offered(cut).filter((word) => /^(stoppable|canFailOver|pausable)/.test(word))).toEqual([]);
  });

  test('say that healing has not finished only if no heal is running', () => {
    expect(headline(unfinished)).toContain('has not finished');
    const healing = { doing: text('Healing the partition of {0}', 't'), effects: {}, since: 1 };
    expect(headline({ ...unfinished, runningOperations: [healing] }, unfinished)).toBe(
      'Healing the partition of t',
    );
  });

  test('do not show the finding of an earlier round once it is healed', () => {
    expect(headline(pair, unfinished)).toBe(headline(pair));
  });
});
