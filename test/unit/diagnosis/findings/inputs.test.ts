import { expect, test } from 'vitest';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { ALL_RULES } from '../../../../src/diagnosis/findings/evaluate-rules';
import { describeUncheckedInputs, findUncheckedInputs } from '../../../../src/diagnosis/findings/inputs';
import {
  type ClusterChange,
  changed,
  cluster,
  rulesOf,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { undeclaredReads } from './undeclared-reads';

function notChecked(t: TopologySnapshot) {
  const line = describeUncheckedInputs(findUncheckedInputs(t, ALL_RULES));
  return line && render(line);
}

function throughOneNode(change?: ClusterChange): TopologySnapshot {
  const t = cluster(change);
  const nodes = t.nodes.map(
    (n, i): NodeSnapshot => ({
      ...n,
      host: n.container?.ip,
      container: undefined,
      evidence: undefined,
      pollResult: i === 0 ? n.pollResult : { kind: 'notAsked', reason: 'outOfReach' },
    }),
  );
  return { ...t, origin: 'address', nodes };
}

test('a rule that reads what it does not declare is caught', () => {
  const rules = ALL_RULES.filter(({ id }) => id === 'no-volume').map((rule) => ({
    ...rule,
    requiredInputs: [],
  }));
  expect(undeclaredReads(watched(), rules)).toEqual(['no-volume reads config', 'no-volume reads container']);
});

test('a node that refuses CONFIG is named, with the rules that need it', () => {
  const whole = withEvidence({ deniedCommands: [] });
  const t = changed(watched(), { n0: whole, n1: whole, n2: whole });
  expect(notChecked(t)).toBeUndefined();
  const refusing = changed(t, { n1: withEvidence({ deniedCommands: [], config: undefined }) });
  expect(notChecked(refusing)).toBe('Not checked: the settings of n1 (CONFIG GET is not available)');
  expect(findUncheckedInputs(refusing, ALL_RULES)[0]?.rules).toContain('failover-login');
});

test('a healthy cluster seen through one node raises no alarm, and claims nothing about its replicas', () => {
  const t = throughOneNode();
  expect(rulesOf(t)).toEqual([]);
  const { level, sentence } = topologyHealth(t);
  expect([level, render(sentence)]).toEqual([
    'ok',
    'All 16384 slots are served by 3 masters (5 of 6 nodes not checked)',
  ]);
  expect(notChecked(t)).toBe(
    'Not checked: n1, n2, n3, … (not reachable from here); containers, files and logs (the servers are watched only by address)',
  );
});

test.each<[string, ClusterChange]>([
  ['bare-master', { peer: (p) => (p.id === 'f' ? undefined : p) }],
  ['equal-epochs', { epoch: (id) => (id === 'e' ? 2 : undefined) }],
  ['unassigned-slots', { slots: (id) => (id === 'e' ? [[10_923, 16_000]] : undefined) }],
  ['owner-away', { peer: (p) => (p.id === 'e' ? { ...p, flags: ['master', 'fail'] } : p) }],
])('%s is found in the lines about nodes that were not asked', (rule, change) => {
  expect(rulesOf(throughOneNode(change))).toEqual([rule]);
});
