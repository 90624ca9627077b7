import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { changed, findingsOf, watched } from '../../../fixtures/offline/broken';

function remedyIf(getsIdAtStart: boolean) {
  const twin = (node: NodeSnapshot): NodeSnapshot => ({
    ...node,
    pollResult: node.pollResult.kind === 'sentinel' ? { ...node.pollResult, myId: 'same' } : node.pollResult,
    evidence: { at: 1, ...node.evidence, getsSameIdAtStart: getsIdAtStart, container: undefined },
  });
  const t = changed(watched(), { n3: twin, n4: twin });
  const { remedy } = findingsOf(t).find(({ rule }) => rule === 'same-sentinel-id') ?? expect.unreachable();
  return remedy.kind === 'advice' ? render(remedy.text) : remedy.repair.kind;
}

test('sentinels are not restarted for a new id if their start would give them the old one again', () => {
  expect(remedyIf(false)).toBe('renewSentinelIds');
  expect(remedyIf(true)).toMatch(/^n4 gets this id again at every start/);
});
