import { expect, test } from 'vitest';
import { outageOf } from '../../../../src/core/model/health/outage';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { topologyStructure } from '../../../../src/core/model/topology';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { slotRunsOf } from '../../../../webview-ui/slots/owners';
import type { RenderContext } from '../../../../webview-ui/state/render-context';
import {
  answering,
  changed,
  cluster,
  replication,
  replicaWith,
  rulesOf,
} from '../../../fixtures/offline/broken';
import { master } from '../../../fixtures/offline/observed';

/** As discovery shows a node of another engine: the others mention it, but nobody here can ask it. */
const elsewhere = (n: NodeSnapshot): NodeSnapshot => ({
  ...n,
  host: n.container?.ip,
  container: undefined,
  pollResult: { kind: 'notAsked', reason: 'elsewhere' },
  evidence: undefined,
});

/** One of three machines: it has a master (n4) and a replica (n1) of a master elsewhere. */
const oneOfThree = (peer?: (p: ClusterPeer) => ClusterPeer): TopologySnapshot =>
  changed(cluster(peer && { peer }), { n0: elsewhere, n2: elsewhere, n3: elsewhere, n5: elsewhere });

/** n0 runs without a container. */
const besideContainers = (link: 'up' | 'down') =>
  changed(replication(), {
    n0: elsewhere,
    n1: answering(replicaWith(0, { linkStatus: link, offset: 100 })),
    n2: answering(replicaWith(0, { linkStatus: link, offset: 100 })),
  });

const takeOver = (t: TopologySnapshot) =>
  planRepair({ kind: 'takeOver', replicas: ['t/n1'] }, t, new Map()).kind;

test.each<[string, TopologySnapshot, string]>([
  ['a cluster', oneOfThree(), 'All 16384 slots are served by 3 masters'],
  ['a replication', besideContainers('up'), 'n0 is master; 2 of 2 replicas in sync'],
])('%s whose masters on other engines are up is healthy', (_, t, sentence) => {
  expect(rulesOf(t)).toEqual([]);
  expect(outageOf(t)).toBeUndefined();
  expect(topologyHealth(t).level).toBe('ok');
  expect(render(topologyHealth(t).sentence)).toContain(sentence);
  expect(takeOver(t)).toBe('cannot');
});

test('the dashboard shows which slots masters on other engines serve', () => {
  const runs = (t: TopologySnapshot) =>
    slotRunsOf({ snapshot: t, structure: topologyStructure(t) } as RenderContext).map(
      (run) => run.owner?.name,
    );
  expect(runs(oneOfThree())).toEqual(['n0', 'n2', 'n4']);
  expect(runs(fails('a'))).toEqual([undefined, 'n2', 'n4']);
});

const fails = (...ids: string[]) =>
  oneOfThree((p) => (ids.includes(p.id) ? { ...p, flags: ['master', 'fail'] } : p));

test.each<[string, TopologySnapshot, string[], string]>([
  ['one of three', fails('a'), ['owner-away'], 'n0 is down'],
  ['two of three', fails('a', 'c'), ['lost-majority'], '2 masters are down'],
  ['the only one', besideContainers('down'), ['no-master'], 'n0 is down'],
])('a master on another engine is down if the others say so: %s', (_, t, rules, sentence) => {
  expect(rulesOf(t)).toEqual(rules);
  const outage = outageOf(t);
  expect(outage && render(outage.sentence)).toContain(sentence);
  expect(takeOver(t)).toBe('repair');
});

test('of two masters, a replica that was not asked is shown under the one that lists it', () => {
  const t = changed(replication(), {
    n0: answering(master(1, [])),
    n1: answering(master(1, [[2, 1]])),
    n2: elsewhere,
  });
  expect(topologyStructure(t).shards.find(({ replicas }) => replicas.length > 0)?.master?.name).toBe('n1');
});
