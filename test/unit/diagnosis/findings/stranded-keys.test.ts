import { expect, test } from 'vitest';
import type { KeysOutsideOwnSlots } from '../../../../src/core/model/observed/evidence/cluster';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import {
  type ClusterChange,
  changed,
  cluster,
  rulesOf,
  saidOf,
  stopped,
  withEvidence,
} from '../../../fixtures/offline/broken';

const SEEN: KeysOutsideOwnSlots = {
  kind: 'found',
  keys: 5,
  slots: [
    { slot: 7, keys: 3 },
    { slot: 16_000, keys: 2 },
  ],
};

const HIDDEN: KeysOutsideOwnSlots = { kind: 'found', keys: 5, slots: undefined };

const holding = (strandedKeys: KeysOutsideOwnSlots, change?: ClusterChange): TopologySnapshot =>
  changed(cluster(change), { n2: withEvidence({ keysOutsideOwnSlots: strandedKeys }) });

function planned(t: TopologySnapshot): string[] {
  const plan = planRepair({ kind: 'returnKeys', node: t.nodes[2]?.id ?? '' }, t, new Map());
  if (plan.kind === 'choose') throw new Error('there is nothing to choose');
  return plan.kind === 'cannot' ? [render(plan.why)] : plan.steps.map(({ what }) => render(what));
}

test('stranded keys are reported with their slots, and go to each owner', () => {
  expect(saidOf(holding(SEEN))).toEqual(['n2 has 5 keys in slots that it does not own: 7, 16000']);
  expect(planned(holding(SEEN))).toEqual(['n2 transfers 3 keys to n0', 'n2 transfers 2 keys to n4']);
});

test('keys whose slots the server hides are looked for among the slots of every other master', () => {
  expect(saidOf(holding(HIDDEN))).toEqual(['n2 has 5 keys in slots that it does not own']);
  expect(planned(holding(HIDDEN))).toEqual([
    'n2 looks for keys that belong to n0, and transfers them',
    'n2 looks for keys that belong to n4, and transfers them',
  ]);
});

test('keys are no longer stranded once their master owns or imports their slots', () => {
  const t = holding(SEEN, {
    open: { c: [{ slot: 7, kind: 'importing', peerId: 'a' }] },
    slots: (id) => ({ c: [[5461, 16_383] as const], e: [] })[id],
  });
  expect(rulesOf(t)).not.toContain('stranded-keys');
});

test.each([SEEN, HIDDEN])(
  'keys are sent to no owner that is migrating their slot, silent or disputed (%#)',
  (keys) => {
    expect(planned(holding(keys, { open: { a: [{ slot: 7, kind: 'migrating', peerId: 'd' }] } }))).toEqual([
      'The open slot 7 must be closed first.',
    ]);
    expect(planned(changed(holding(keys), { n0: stopped }))).toEqual([
      expect.stringContaining('No responding master owns slot'),
    ]);
    const slots: ClusterChange['slots'] = (id, by) => (id === 'a' && by === 'e' ? [[8, 5460]] : undefined);
    expect(planned(holding(keys, { slots }))).toEqual([expect.stringContaining('must first agree')]);
  },
);
