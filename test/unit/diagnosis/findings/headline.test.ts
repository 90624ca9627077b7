import { expect, test } from 'vitest';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import { failoversInProgress } from '../../../../src/core/model/health/failover-progress';
import { outageOf } from '../../../../src/core/model/health/outage';
import { topologyHealthWithFindings } from '../../../../src/core/model/health/topology-health';
import type {
  ClusterPeer,
  NodeSnapshot,
  SentinelView,
  TopologySnapshot,
} from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { topologyRow } from '../../../../src/ui/core/tree/topology-rows';
import {
  answering,
  changed,
  cluster,
  findingsOf,
  replicaWith,
  sentinelSays,
  stopped,
  watched,
} from '../../../fixtures/offline/broken';
import { master, replica } from '../../../fixtures/offline/observed';

function sentinelsSay(view: Partial<SentinelView>): Record<string, (node: NodeSnapshot) => NodeSnapshot> {
  return Object.fromEntries([3, 4, 5].map((n) => [`n${n}`, answering(sentinelSays(n, view))]));
}

function headline(topology: TopologySnapshot): string[] {
  const outage = outageOf(topology);
  return outage
    ? [render(outage.sentence), render(outage.whatToDo), topologyRow(topology).appearance.description ?? '']
    : [];
}

test('when the old master returns, clients are still sent to the master of the sentinels', () => {
  const old = { ip: '10.0.0.2', port: 6379, runId: '', flags: ['slave'], isMasterLinkUp: false, offset: 0 };
  const topology = changed(watched(), {
    n0: answering(master()),
    n1: answering(master(100, [[2, 100]])),
    n2: answering(replica(1)),
    ...sentinelsSay({ masterIp: '10.0.0.3', masterPort: 6380, replicas: [old] }),
  });
  expect(buildConnectionInfo(topology, 'host', false).nodes[0]?.port).toBe(6380);
  const { level, sentence } = topologyHealthWithFindings(topology, findingsOf(topology));
  expect(level).toBe('warning');
  expect(render(sentence)).toMatch(/^n1 is master; .*n0: will become a replica shortly/);
});

const flagged = (flags: Record<string, string>): TopologySnapshot =>
  cluster({
    state: 'fail',
    peer: (peer): ClusterPeer => ({ ...peer, flags: peer.flags.concat(flags[peer.id] ?? []) }),
  });

test('no replica is taking over if all are down, and the stopped nodes are the ones in error', () => {
  const topology = changed(flagged({ a: 'fail', b: 'fail' }), { n0: stopped, n1: stopped });
  expect(headline(topology)).toEqual(['n0 and its replica are both down', 'Start n0', 'slots not served']);
  const rows = topologyRow(topology, findingsOf(topology)).children;
  expect(rows.slice(0, 3).map(({ appearance }) => appearance.level)).toEqual(['error', 'error', 'warning']);
});

test('a cluster replica is taking over only if it may', () => {
  expect(headline(changed(flagged({ a: 'fail' }), { n0: stopped }))[0]).toBe('n0 is down, n1 is taking over');
  expect(headline(changed(flagged({ a: 'fail', b: 'nofailover' }), { n0: stopped }))[0]).toBe('n0 is down');
});

test('sentinels are not said to promote a replica if none may be promoted', () => {
  const topology = changed(watched(), {
    n0: stopped,
    n1: stopped,
    n2: answering(replicaWith(0, { priority: 0 })),
    ...sentinelsSay({ flags: ['master', 's_down', 'o_down'] }),
  });
  expect(headline(topology)).toEqual(['n0 is down', 'Start n0, or use Failover…', 'no master']);
});

test('sentinels that wait before they try again are not said to promote a replica', () => {
  const after = (downForMs: number, failoverState?: string) =>
    headline(
      changed(watched(), {
        n0: stopped,
        ...sentinelsSay({ flags: ['master', 's_down', 'o_down'], downForMs, failoverState }),
      }),
    );
  expect(after(20_000)).toEqual([
    'n0 is down',
    'Sentinels retry only after twice failover-timeout. Start n0, or use Failover…',
    'no master',
  ]);
  expect(after(200)[0]).toBe('n0 is down, a replica is taking over');
  expect(after(20_000, 'select_slave')[0]).toBe('n0 is down, a replica is taking over');
});

const downForLong = sentinelsSay({ flags: ['master', 's_down', 'o_down'], downForMs: 20_000 });

test('no failover is listed as running while the sentinels wait to try again', () => {
  expect(failoversInProgress(changed(watched(), { n0: stopped, ...downForLong }))).toEqual([]);
});

test('no manual failover is advised while a sentinel that only the others reach may lead one', () => {
  const { nodes, ...topology } = changed(watched(), { n0: stopped, ...downForLong });
  const [, advice] = headline({ ...topology, nodes: nodes.filter(({ name }) => name !== 'n5') });
  expect(advice).toMatch(/^Wait/);
});
