// What the model in every-state.test.ts leaves out: nodes that do not respond, open slots, and missing logs.
import { expect, test } from 'vitest';
import { UNKNOWN_COPY } from '../../../src/domain/newest-copy/copies';
import { decide } from '../../../src/domain/newest-copy/decide';
import type { Action } from '../../../src/domain/newest-copy/decision';
import { type Copy, keyOf, type Member } from '../../../src/domain/newest-copy/shard';

const details = { history: undefined, changedAt: undefined, isAppendOnly: false };
const copy = (content: Copy['content'], kind: Copy['kind'] = 'whole'): Copy => ({
  ...UNKNOWN_COPY,
  kind,
  content,
  details,
});
const master = (more: Partial<Member> = {}): Member => ({
  id: 'm',
  state: 'running',
  copy: copy('keys'),
  follows: undefined,
  afterStop: { keepsData: false, follows: undefined },
  ...more,
});
const replica = (more: Partial<Member> = {}) => master({ id: 'r', follows: 'm', ...more });
const silent = { state: 'silent', copy: UNKNOWN_COPY, follows: undefined } as const;
const wiped = { state: 'stopped', copy: copy('blank', 'stale') } as const;
const saves = { afterStop: { keepsData: true, follows: undefined } };

/** No comparison finds the same keys. */
function outcome(kind: Action['kind'], node: string, ...members: Member[]): string[] {
  const answers = new Map<string, boolean>();
  const shard = {
    shape: 'sentinel',
    members,
    named: 'm',
    isWatched: true,
    savesRoles: true,
    answers,
  } as const;
  for (;;) {
    const decision = decide(shard, { kind, node, nodes: [node], acceptsLoss: false } as Action);
    if (!('question' in decision))
      return [...decision.losses, ...decision.steps].map((one) => `${one.kind} ${one.node}`);
    answers.set(keyOf(decision.question), false);
  }
}

test('a node that runs but does not respond may have the only copy of the data', () => {
  expect(outcome('restart', 'm', master(silent), replica(wiped))).toEqual(['dropped m']);
  expect(outcome('restart', 'm', master(silent), replica({ copy: copy('blank') }))).toEqual(['dropped m']);
  expect(outcome('restart', 'm', master(silent), replica())).toEqual([]);
});

test('a node without keys has nothing to lose', () => {
  expect(outcome('restart', 'm', master({ copy: copy('empty') }), replica(wiped))).toEqual([]);
  expect(outcome('restart', 'm', master(), replica(wiped))).toEqual(['dropped m']);
});

test('a replica that does not respond is not counted on, and not overwritten', () => {
  expect(outcome('stop', 'm', master(), replica(silent))).toEqual(['dropped m']);
  expect(outcome('start', 'm', master(wiped), replica(silent))).toEqual(['unasked r']);
});

test('a replica with all keys is held back if it does not know of open slots', () => {
  const blank = { copy: copy('blank') };
  expect(outcome('stop', 'm', master({ ...saves, ...blank }), replica(blank))).toEqual(['trust r']);
  expect(
    outcome('stop', 'm', master({ ...saves, ...blank }), replica({ ...blank, isUnfit: true })),
  ).toContain('hold r');
});

test('without logs, a replica that differs is held back at a stop, and backed up at its start', () => {
  expect(outcome('stop', 'm', master(saves), replica())).toEqual(['hold r']);
  expect(outcome('start', 'r', master(), replica({ state: 'stopped', copy: copy('unknown') }))).toEqual([
    'backUp r',
  ]);
});
