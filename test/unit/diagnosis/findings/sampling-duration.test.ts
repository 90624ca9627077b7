import { expect, test } from 'vitest';
import { requiredSamplingDurationMs } from '../../../../src/diagnosis/findings/sampling-duration';
import { cluster, findingsOf } from '../../../fixtures/offline/broken';

test.each([
  ['cut-peers', (by: string) => by === 'd'],
  ['bus-unreachable', (by: string) => by !== 'b'],
])('a single diagnosis outwaits the reconnection to a restarted node before it reports %s', (rule, isCut) => {
  const t = cluster({ peer: (peer, by) => ({ ...peer, linkConnected: !(peer.id === 'b' && isCut(by)) }) });
  const findings = findingsOf(t);
  expect(findings.map((finding) => finding.rule)).toEqual([rule]);
  expect(requiredSamplingDurationMs(t, t, findings)).toBeGreaterThan(1000);
});
