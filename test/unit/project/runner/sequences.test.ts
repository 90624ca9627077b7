import { describe, expect, test } from 'vitest';
import { Account } from '../../../search/sequences/account';
import type { Data } from '../../../search/sequences/data';
import { planSequence } from '../../../search/sequences/plan-sequence';
import { regressions } from '../../../search/sequences/report';
import type { FindingKind, SequenceResult } from '../../../search/sequences/result';
import type { Step } from '../../../search/sequences/sequence';
import type { RunningNode } from '../../../search/sequences/shard';

const counter = (value: number): Data => new Map([['0/visits', { value: `${value}`, expiresAt: -1 }]]);

const master = (node: number, value: number): RunningNode => ({
  ...{ node, data: counter(value) },
  ...{ isMaster: true, follows: undefined, isHeld: false },
});

const replica = (node: number, value: number, isHeld = false): RunningNode => ({
  ...{ node, data: counter(value) },
  ...{ isMaster: false, follows: 1 - node, isHeld },
});

/** A pair whose replica was stopped when the counter was 1, and whose master when it was `last`. */
function stoppedPair(last: number) {
  const account = new Account(['aof', 'aof']);
  let index = 0;
  const after = (step: Step, ...running: RunningNode[]): void =>
    account.observe(index++, step, {
      ...{ readAt: 0, running, paused: [] },
      serving: running.find((one) => one.isMaster),
      unsettled: undefined,
    });
  account.enter(new Map(), () => counter(1));
  after({ by: 'client', work: [] }, master(0, 1), replica(1, 1));
  after({ by: 'us', command: 'stop', nodes: [1] }, master(0, 1));
  account.enter(counter(1), () => counter(last));
  after({ by: 'client', work: [] }, master(0, last));
  after({ by: 'docker', command: 'stop', nodes: [0] });
  const start = (by: 'us' | 'docker', node: number, ...running: RunningNode[]): void =>
    after({ by, command: 'start', nodes: [node] }, ...running);
  const kinds = (backup?: number, said = 'saved'): FindingKind[] =>
    account.close(backup ? [{ name: 'saved', data: counter(backup) }] : [], said).map(({ kind }) => kind);
  return { start, kinds, elect: (node: RunningNode) => after({ by: 'election' }, node) };
}

describe('the account of a sequence', () => {
  test.for([
    ['without a backup', undefined, '', 'silentLoss'],
    ['with a backup that was announced', 2, 'saved', 'backedUpLoss'],
    ['with a backup that was not announced', 2, '', 'silentLoss'],
  ] as const)('blames our start of an outdated replica, %s', ([, backup, said, loss]) => {
    const { start, elect, kinds } = stoppedPair(2);
    start('us', 1, replica(1, 1));
    elect(master(1, 1));
    start('us', 0, replica(0, 1), master(1, 1));
    expect(kinds(backup, said)).toEqual([loss, 'outdatedMaster']);
  });

  test.for([
    ['docker', 'excusedLoss'],
    ['us', 'silentLoss'],
  ] as const)(
    'after Docker has started an outdated replica, a start of the master by %s is %s',
    ([by, loss]) => {
      const { start, elect, kinds } = stoppedPair(2);
      start('docker', 1, replica(1, 1));
      elect(master(1, 1));
      start(by, 0, replica(0, 1), master(1, 1));
      expect(kinds()).toEqual([loss]);
    },
  );

  test('excuses our start of the master beside an outdated one of Docker’s if it makes a backup', () => {
    const { start, elect, kinds } = stoppedPair(2);
    start('docker', 1, replica(1, 1));
    elect(master(1, 1));
    start('us', 0, replica(0, 1), master(1, 1));
    expect(kinds(2)).toEqual(['excusedLoss']);
  });

  test('accepts a hold that ends when the master returns, but no backup of the outdated replica', () => {
    const { start, kinds } = stoppedPair(2);
    start('us', 1, replica(1, 1, true));
    start('us', 0, master(0, 2), replica(1, 2));
    expect(kinds(1)).toEqual(['needlessBackup']);
  });

  test.for([
    [1, []],
    [2, ['needlessBackup']],
  ] as const)(
    'calls the backup of a former master with 4 keys needless only if at least half stay (%i stay)',
    ([left, expected]) => {
      const keys = (length: number): Data =>
        new Map(Array.from({ length }, (_, i) => [`0/${i}`, { value: '', expiresAt: -1 }]));
      const account = new Account(['aof', 'aof']);
      const observe = (step: Step, ...running: RunningNode[]): void =>
        account.observe(0, step, {
          readAt: 0,
          running,
          paused: [],
          serving: running[0],
          unsettled: undefined,
        });
      const having = (length: number, node: RunningNode): RunningNode => ({ ...node, data: keys(length) });
      account.enter(keys(0), () => keys(4));
      observe({ by: 'client', work: [] }, having(4, master(0, 0)), having(4, replica(1, 0)));
      observe({ by: 'election' }, having(4, master(1, 0)));
      account.enter(keys(4), () => keys(left));
      observe(
        { by: 'us', command: 'start', nodes: [0] },
        having(left, master(1, 0)),
        having(left, replica(0, 0)),
      );
      const findings = account.close([{ name: 'saved', data: keys(4) }], 'saved');
      expect(findings.map(({ kind }) => kind)).toEqual(expected);
    },
  );

  test('objects to a hold of a replica that has everything, and to one that is left over', () => {
    const { start, kinds } = stoppedPair(1);
    start('us', 1, replica(1, 1, true));
    start('us', 0, master(0, 1), replica(1, 1, true));
    expect(kinds()).toEqual(['needlessHold', 'leftoverHold']);
  });
});

test.for([
  ['silentLoss', 'backedUpLoss', true],
  ['backedUpLoss', 'silentLoss', false],
  ['backedUpLoss', undefined, true],
  ['refusal', undefined, true],
  ['refusal', 'refusal', false],
  ['refusal', 'silentLoss', false],
] as const)(
  '%s against %s of an older build is a regression only if it is more severe',
  ([now, old, isWorse]) => {
    const resultWith = (kind: FindingKind | undefined): SequenceResult => ({
      ...{ build: 'any', sequence: planSequence(1), again: '', backups: 0, seconds: 1 },
      outcomes: [kind === 'refusal' ? 'refused' : 'done'],
      findings: kind ? [{ kind, step: 0, what: '' }] : [],
    });
    expect(regressions(resultWith(now), resultWith(old))).toHaveLength(Number(isWorse));
  },
);
