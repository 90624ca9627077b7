import { expect, test } from 'vitest';
import {
  topologyHealth,
  topologyHealthWithFindings,
} from '../../../../src/core/model/health/topology-health';
import { findCurrentFinding, findingToRepair } from '../../../../src/core/model/rules/rule';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import {
  answering,
  changed,
  findingsOf,
  inContainer,
  peersOf,
  replication,
  replicaWith,
  sentinelSays,
  watched,
} from '../../../fixtures/offline/broken';

const bare = inContainer({ mounts: [] });
const withoutVolumes = changed(replication(), { n0: bare, n1: bare, n2: bare });
const otherSentinels = [
  ...peersOf(3),
  { ip: '10.0.0.99', port: 1, runId: 'gone', flags: ['s_down'], msSinceLastHello: 1 },
];

test.each<[string, TopologySnapshot]>([
  ['no-volume', withoutVolumes],
  ['chained-replica', changed(replication(), { n2: answering(replicaWith(1, {})) })],
  ['differing-images', changed(replication(), { n2: inContainer({ imageId: 'sha256:2' }) })],
  ['settings-differ', changed(watched(), { n3: answering(sentinelSays(3, { downAfterMs: 6000 })) })],
  ['stale-sentinels', changed(watched(), { n3: answering(sentinelSays(3, { otherSentinels })) })],
])('%s is said once, and is neither an alarm nor the headline', (rule, t) => {
  const found = findingsOf(t);
  expect(found.map((f) => [f.rule, f.severity])).toEqual([[rule, 'info']]);
  expect(topologyHealthWithFindings(t, found)).toEqual({ ...topologyHealth(t), level: 'ok' });
});

test('advice becomes an error when it stops a failover', () => {
  const t = changed(watched(), {
    n3: answering(sentinelSays(3, { otherSentinels, ckquorumReply: 'NOQUORUM' })),
  });
  expect(findingsOf(t)[0]).toMatchObject({ rule: 'stale-sentinels', severity: 'error' });
});

test('the id for one node still repairs that node alone', () => {
  const found = findingsOf(withoutVolumes);
  expect(found.map(({ what }) => render(what))).toEqual(['The data of n0, n1, n2 is not on a volume']);
  expect(found[0]?.id).toBe('no-volume/nodes');
  for (const find of [findingToRepair, findCurrentFinding])
    expect(find(found, 'no-volume/t/n1')?.remedy).toMatchObject({ repair: { nodes: ['t/n1'] } });
});
