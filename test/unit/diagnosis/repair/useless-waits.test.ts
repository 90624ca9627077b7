import { expect, test } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import {
  recheckAfterRepair,
  repairEffectTimeoutMs,
} from '../../../../src/diagnosis/findings/repairs/recheck';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { repairPlansIn } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { changed, sentinelSays, watched } from '../../../fixtures/offline/broken';

const REPLICAS = [1, 2].map((n) => ({
  ip: `10.0.0.${n + 2}`,
  port: 6379 + n,
  runId: '',
  flags: ['slave'],
  isMasterLinkUp: true,
  offset: 100,
}));

/** Sentinels that monitor the master, and know no other sentinel. */
function apart(announced: string): TopologySnapshot {
  const change = (node: NodeSnapshot): NodeSnapshot => ({
    ...node,
    pollResult: sentinelSays(node.index, { otherSentinels: [], replicas: REPLICAS }),
    evidence: { ...node.evidence, at: 1, settings: { 'sentinel announce-ip': announced } },
  });
  return changed(watched(), { n3: change, n4: change, n5: change });
}

function lackingAfterMonitoringAnew(t: TopologySnapshot): string | undefined {
  const repair = { kind: 'monitorMaster', sentinels: ['t/n3', 't/n4', 't/n5'], masterName: 't' } as const;
  const until = repairPlansIn(planRepair(repair, t, new Map()))[0]?.steps.at(-1)?.until;
  return until ? until.describeUnmet(t) : 'no wait';
}

const timeToSettle = (t: TopologySnapshot): number =>
  repairEffectTimeoutMs(recheckAfterRepair(t, t, evaluateRulesWithoutDelay(t, 1000), []), []);

test('sentinels that can find each other get time to do so', () => {
  expect(lackingAfterMonitoringAnew(apart(''))).toContain('0 of 2 sentinels');
  expect(timeToSettle(apart(''))).toBe(40_000);
});

test('sentinels that announce 127.0.0.1 are not waited for, and are reported at once', () => {
  const t = apart('127.0.0.1');
  expect(lackingAfterMonitoringAnew(t)).toBeUndefined();
  expect(recheckAfterRepair(t, t, evaluateRulesWithoutDelay(t, 1000), []).remainingProblems[0]?.rule).toBe(
    'sentinel-cannot-reach',
  );
  expect(timeToSettle(t)).toBe(0);
});
