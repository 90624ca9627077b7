import { describe, expect, test } from 'vitest';
import { toPublicTopology } from '../../../../src/api/core/public-topology';
import { statusLines } from '../../../../src/cli/diagnosis/status-lines';
import { describeNode, describeTopologyInRow } from '../../../../src/core/model/health/describe';
import { failoversInProgress } from '../../../../src/core/model/health/failover-progress';
import {
  topologyHealth,
  topologyHealthWithFindings,
} from '../../../../src/core/model/health/topology-health';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { evaluateFailoverConditions } from '../../../../src/diagnosis/findings/outlook/failover-conditions';
import type { PageSnapshot } from '../../../../src/protocol';
import { cluster } from '../../../page/snapshots/cluster';
import { hexOf, NOW } from '../../../page/snapshots/nodes';
import {
  clusterSplitBrain,
  cutOffReplica,
  cutOffSentinel,
  majorityCutOff,
  partitioned,
  splitBrain,
  withPeers,
} from '../../../page/snapshots/partition';
import { replication, withNode } from '../../../page/snapshots/replication';
import { withRoles } from '../../../page/snapshots/roles';
import { sentinel } from '../../../page/snapshots/sentinel';
import { stopped } from '../../../page/snapshots/states';

const whole = (snapshot: PageSnapshot): TopologySnapshot => ({ ...snapshot, spec: undefined });
const unrecorded = (snapshot: PageSnapshot): TopologySnapshot => ({
  ...whole(snapshot),
  partition: undefined,
});

function told(snapshot: PageSnapshot): string {
  const topology = whole(snapshot);
  const { level, sentence } = topologyHealthWithFindings(topology, evaluateRulesWithoutDelay(topology, NOW));
  return `${level}: ${render(sentence)}`;
}

const nodesOf = (topology: TopologySnapshot): string[] =>
  topology.nodes.map((node) => render(describeNode(node, topology, { withLag: false })));

describe('a recorded partition', () => {
  test('is never green, even before a node has noticed, and names both sides', () => {
    expect(told(cutOffReplica())).toBe(
      'warning: Network partition: cache-6381 cannot reach cache-6379, cache-6380',
    );
    expect(nodesOf(whole(cutOffReplica()))).toEqual([
      'master',
      'replica of cache-6379',
      'replica of cache-6379 · cut off from its master',
    ]);
  });

  test('begins with the nodes that the user has cut off, but with the smaller side in JSON', () => {
    const snapshot = partitioned(replication(), 'cache-6379', 'cache-6380');
    expect(told(snapshot)).toBe('warning: Network partition: cache-6379, cache-6380 cannot reach cache-6381');
    expect(toPublicTopology(whole(snapshot), 'engine').partition?.sides[0]?.nodeIds).toEqual([
      'cache/cache-6381',
    ]);
  });

  test('names cluster-require-full-coverage only where a majority is down', () => {
    const why = (snapshot: PageSnapshot) =>
      evaluateRulesWithoutDelay(whole(snapshot), NOW)
        .map((one) => render(one.why))
        .join();
    expect(why(majorityCutOff())).toContain('slots of orders-7004, and cluster-require-full-coverage is yes');
    expect(why(clusterSplitBrain())).toContain('CLUSTERDOWN on orders-7000.');
  });

  test('shows two masters as two, and promises no demotion', () => {
    const topology = whole(splitBrain());
    expect(told(topology)).toMatch(/^error: Split brain: sessions-6379 and sessions-6380 are both master; /);
    expect(nodesOf(topology)[0]).toBe('master · does not know that sessions-6380 replaced it');
    expect(render(describeTopologyInRow(topology, 'error', []))).toBe('split brain');
  });

  test.each([splitBrain, clusterSplitBrain, cutOffSentinel])(
    'is the only finding, with no repair: %#',
    (make) => {
      const advice = evaluateRulesWithoutDelay(whole(make()), NOW).map(({ id, remedy }) => [
        id,
        remedy.kind === 'advice' && render(remedy.text),
      ]);
      expect(advice).toEqual([['partitioned/network', 'Use Heal Partition.']]);
    },
  );

  test('does not hide a node that has stopped', () => {
    expect(told(withNode(cutOffReplica(), 'cache-6379', stopped))).toMatch(
      /^error: .*; cache-6379: stopped$/,
    );
  });

  test('is not shown once all nodes are stopped', () => {
    const { nodes, ...rest } = cutOffReplica();
    expect(told({ ...rest, nodes: nodes.map(stopped) })).toBe('off: All 3 nodes are stopped');
  });

  test('has in JSON what each side believes', () => {
    const ids = (...ports: number[]): string[] => ports.map((port) => `orders/orders-${port}`);
    const others = ids(7001, 7002, 7003, 7004, 7005);
    expect(toPublicTopology(whole(clusterSplitBrain()), 'engine').partition).toEqual({
      since: '2026-11-22T12:04:08.000Z',
      sides: [
        { nodeIds: ids(7000), masterIds: ids(7000, 7002, 7004), downIds: others },
        { nodeIds: others, masterIds: ids(7001, 7002, 7004), downIds: ids(7000) },
      ],
    });
  });

  test('status promises no failover, and ends with the way to heal', () => {
    const cut = whole(partitioned(sentinel(), 'sessions-6381'));
    const topology = {
      ...cut,
      nodes: cut.nodes.map((node) => ({ ...node, evidence: { at: NOW } })),
    };
    const conditions = evaluateFailoverConditions(topology, []);
    const status = {
      topology,
      name: 'sessions',
      health: topologyHealth(topology),
      findings: [],
      failoverConditions: conditions,
    };
    expect(statusLines(status, true).slice(-3)).toEqual([
      'Would an automatic failover work? Unknown: the network is partitioned',
      '',
      'To heal the partition: redis-topology-lab heal sessions',
    ]);
  });
});

describe('without a record', () => {
  test.each([clusterSplitBrain, cutOffSentinel])(
    'the suspicion of a node that is cut off is no failover: %#',
    (make) => {
      expect(failoversInProgress(unrecorded(make()))).toEqual([]);
    },
  );

  test('a majority that gives up a master which still answers is a failover', () => {
    const { nodes, ...rest } = cluster();
    const agreed = nodes.map((node, i) =>
      withPeers(node, (peer) =>
        i > 0 && peer.id === hexOf('orders0', 40) ? { ...peer, flags: ['master', 'fail'] } : peer,
      ),
    );
    expect(
      failoversInProgress(whole({ ...rest, nodes: agreed })).map(({ masterName }) => masterName),
    ).toEqual(['orders-7000']);
  });

  test('an old master will become a replica only if a sentinel reaches it', () => {
    expect(render(topologyHealth(unrecorded(splitBrain())).sentence)).toContain('2 nodes claim to be master');
    const reached = withRoles('master', 'master', 0);
    expect(nodesOf(whole(reached))[1]).toBe('master · will become a replica shortly');
  });
});
