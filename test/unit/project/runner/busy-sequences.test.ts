import { describe, expect, test } from 'vitest';
import type { Persistence } from '../../../../src/core/model/spec';
import { Ledger } from '../../../search/sequences/busy/ledger';
import { planBusySequence } from '../../../search/sequences/busy/plan-busy-sequence';
import type { Data } from '../../../search/sequences/data';
import { countFindings, regressions } from '../../../search/sequences/report';
import type { Finding, SequenceResult } from '../../../search/sequences/result';
import { describeSetup, describeStep, type Step } from '../../../search/sequences/sequence';

/** Each letter is a write. */
const dataOf = (writes: string): Data =>
  new Map([...writes].map((name) => [name, { value: '', expiresAt: -1 }]));

/** `ab*` is the master that clients find, with two writes; `ab!` is another master, `ab` a replica, `-` stopped, `~` paused. */
type NodeState = string;

/** A pair under sentinels, in which both nodes have the write `a`. Each step takes ten seconds, its command five. */
function pair(persistence: Persistence = 'aof', usesLibrary = false) {
  const ledger = new Ledger({ persistence: [persistence, persistence], ...(usesLibrary && { usesLibrary }) });
  let index = 0;
  const now = (): number => index * 10_000;
  const story = {
    /** @param ms since the next step began */
    write(name: string, node: number, ms = 1, kind = name) {
      const write = { kind, db: 0, commands: [], isIn: (data: Data) => data.has(name) };
      ledger.enter({ write, client: 'fixed', node, at: now() + ms });
      return story;
    },
    step(words: string, states: readonly NodeState[], isDone = true) {
      const [by, command, node] = words.split(' ');
      if (command) ledger.noteCommand({ began: now(), ended: now() + 5000, isDone });
      const running = states.flatMap((state, node) => {
        const isMaster = /[*!]/.test(state);
        const role = { isMaster, follows: isMaster ? undefined : 1 - node, isHeld: false };
        return /[-~]/.test(state) ? [] : [{ node, ...role, data: dataOf(state) }];
      });
      ledger.observe(index, { by, ...(command && { command, nodes: [Number(node)] }) } as Step, {
        ...{ readAt: now() + 9000, running, unsettled: undefined },
        paused: states.flatMap((state, node) => (state === '~' ? [node] : [])),
        serving: running.find(({ node }) => states[node]?.includes('*')),
      });
      index++;
      return story;
    },
    findings(backup = '', said = 'saved'): string[] {
      const found = ledger.close([{ name: 'saved', data: dataOf(backup) }], said);
      return found.map(({ kind, what, writes }) =>
        writes ? `${kind} ${/\((.*?)\)/.exec(what)?.[1]}` : kind,
      );
    },
  };
  return story.write('a', 0).step('time', ['a*', 'a']);
}

const replaced = () => pair().step('us kill 0', ['-', 'a']).step('election', ['-', 'a*']);

describe('the ledger of a busy sequence', () => {
  test('excuses what a killed master had not replicated, but not what its replica had', () => {
    const story = pair().write('b', 0).write('c', 0).step('docker kill 0', ['-', 'ab']);
    expect(story.step('us start 0', ['a*', 'a']).findings()).toEqual(['silentLoss b', 'excusedLoss c']);
  });

  test('does not excuse what a restarted old master accepted, even if it is killed again', () => {
    const story = replaced().write('b', 0).step('us start 0', ['ab!', 'a*']);
    story.step('docker kill 0', ['-', 'a*']).step('us start 0', ['a', 'a*']);
    expect(story.findings()).toEqual(['silentLoss b']);
  });

  test.for([
    ['aof', '', '', ['silentLoss b', 'excusedLoss c']],
    ['aof', 'ab', 'saved', ['backedUpLoss b', 'excusedLoss c']],
    ['aof', 'ab', '', ['silentLoss b', 'excusedLoss c']],
    ['rdb', '', '', ['excusedLoss b, c']],
  ] as const)(
    'beside a stopped replica, excuses only what the %s of a removed master may lack (backup “%s”, said “%s”)',
    ([persistence, backup, said, expected]) => {
      const story = pair(persistence).step('us stop 1', ['a*', '-']).write('b', 0).step('time', ['ab*', '-']);
      story.write('c', 0).step('docker rm 0', ['-', '-']).step('us start 1', ['-', 'a']);
      story.step('election', ['-', 'a*']).step('us start 0', ['a', 'a*']);
      expect(story.findings(backup, said)).toEqual(expected);
    },
  );

  test.for([
    ['us', 'silentLoss a'],
    ['docker', 'excusedLoss a'],
  ])('a stop of the last copy in memory by %s is a %s', ([by, expected]) => {
    const story = pair('none').step('us stop 1', ['a*', '-']).step(`${by} stop 0`, ['-', '-']);
    expect(story.step('us start 0', ['*', '']).findings()).toEqual([expected]);
  });

  test('forgets an excuse once the write has survived', () => {
    const story = pair().write('b', 0).step('us kill 0', ['-', 'a']).step('us start 0', ['ab*', 'ab']);
    expect(story.step('us restart 0', ['a*', 'a']).findings()).toEqual(['silentLoss b']);
  });

  test.for([
    ['docker', ['excusedLoss b', 'silentLoss c']],
    ['us', ['silentLoss b', 'silentLoss c']],
  ] as const)(
    'judges what a replaced master accepts when %s unpauses it, and afterwards',
    ([by, expected]) => {
      const story = pair().step('us pause 0', ['~', 'a']).step('election', ['~', 'a*']);
      story
        .write('b', 0)
        .step(`${by} unpause 0`, ['a', 'a*'])
        .write('c', 0)
        .step('us restart 0', ['a', 'a*']);
      expect(story.findings()).toEqual(expected);
    },
  );

  test.for([
    ['us', 'stop', 'silentLoss b'],
    ['us', 'kill', 'silentLoss b'],
    ['docker', 'stop', 'excusedLoss b'],
  ])(
    'if %s unpauses a replica that lacks writes after a %s of its master, that is a %s',
    ([by, end, expected]) => {
      const story = pair('aof', true)
        .step('us pause 1', ['a*', '~'])
        .write('b', 0)
        .step('time', ['ab*', '~']);
      story.step(`us ${end} 0`, ['-', '~']).step(`${by} unpause 1`, ['-', 'a']);
      expect(story.step('election', ['-', 'a*']).step('us start 0', ['a', 'a*']).findings()).toEqual([
        expected,
      ]);
    },
  );

  test('lets a stop of the library lose what is only in memory', () => {
    const story = pair('none', true).step('us stop 1', ['a*', '-']).step('us stop 0', ['-', '-']);
    expect(story.step('us start 0', ['*', '']).findings()).toEqual(['excusedLoss a']);
  });

  /** `b` is written during the backup, `c` to `e` during the restore, and `f` after it. */
  test.for([
    ['completed', 'af', []],
    ['completed', 'abdef', []],
    ['completed', 'adf', ['silentLoss e']],
    ['completed', 'a', ['silentLoss f']],
    ['completed', 'f', ['silentLoss a']],
    ['canceled', 'abcdef', []],
    ['canceled', 'abef', ['silentLoss c, d']],
  ] as const)('judges a %s restore that leaves %s', ([end, left, expected]) => {
    const story = pair().write('b', 0).step('us backup', ['ab*', 'ab']);
    story.write('c', 0, 1000).write('d', 0, 2000).write('e', 0, 3000).write('f', 0, 6000);
    expect(story.step('us restore', [`${left}*`, left], end === 'completed').findings()).toEqual(expected);
  });

  test('does not let a restore hide an earlier loss', () => {
    const story = pair().step('us backup', ['a*', 'a']).step('us restart 0', ['*', '']);
    expect(story.step('us restore', ['a*', 'a']).findings()).toEqual(['silentLoss a']);
  });

  test('wants keys and earlier libraries on the master that has received the slot', () => {
    const story = pair().write('b', 0, 1, 'function').step('time', ['ab*', 'ab']);
    story.write('c', 0).write('d', 0, 2, 'function').step('us drain 0', ['-', '-', 'a*']);
    expect(story.findings()).toEqual(['silentLoss function, c', 'excusedLoss function']);
  });

  test('tells a master that lacks the writes of a stopped node from a loss', () => {
    const story = pair().step('us stop 1', ['a*', '-']).write('b', 0).step('us stop 0', ['-', '-']);
    expect(story.step('us start 1', ['-', 'a']).findings()).toEqual(['notWhole']);
    expect(story.step('election', ['-', 'a*']).findings()).toEqual(['outdatedMaster b', 'notWhole']);
  });

  test('does not pass a sequence without writes', () => {
    const ledger = new Ledger({ persistence: ['aof'] });
    ledger.observe(
      0,
      { by: 'election' },
      { readAt: 1, running: [], paused: [], serving: undefined, unsettled: undefined },
    );
    expect(() => ledger.close([], '')).toThrow('no write was acknowledged');
  });
});

test.for([
  ['a replaced master is started', /^sentinel.*; (docker )?kill 0; election; start 0;/],
  [
    'a killed master is started during an election',
    /^sentinel.*ours, aof.*kill 0; start 0, \d+ ms before an election/,
  ],
  [
    'a removed master has writes that its replica lacks',
    /^sentinel.*ours, aof.*; stop 1; 3000 ms; docker rm 0; start 1; election/,
  ],
  ['we wake a replaced master', /^sentinel.*; pause 0; election; unpause 0/],
  ['we wake a replaced master that Docker has paused', /; docker pause 0; election; unpause 0/],
  ['a repair wakes a replaced master', /pause 0; election; repair/],
  ['Docker wakes a master that we have paused', /; pause 0; [^;]*; docker unpause 0/],
  [
    'a restore is canceled after its deletion',
    /write everything.*restore --yes, canceled after its deletion/,
  ],
  [
    'a master with functions is drained key by key',
    /^cluster of redis:[78]\.0.*write (everything|functions).*drain/,
  ],
  [
    'the library wakes an outdated replica',
    /library, aof.*pause 1; links time out; 3000 ms; stop 0; unpause 1; election/,
  ],
] as const)('in the first 50 busy sequences, %s', ([, story]) => {
  const plans = Array.from({ length: 50 }, (_, i) => planBusySequence(i + 1)).map(({ setup, steps }) =>
    [describeSetup(setup), ...steps.map(describeStep)].join('; '),
  );
  expect(plans).toContainEqual(expect.stringMatching(story));
});

describe('the results of busy sequences', () => {
  const resultWith = (...findings: Finding[]): SequenceResult => ({
    ...{ build: 'any', sequence: planBusySequence(1), again: '', outcomes: ['done'] },
    ...{ findings, backups: 2, writes: 100, seconds: 1 },
  });
  const lost = (kind: Finding['kind']): Finding => ({ kind, step: 0, what: '', writes: 7 });

  test('are no worse for an excused loss, which depends on chance', () => {
    expect(regressions(resultWith(lost('excusedLoss')), resultWith())).toEqual([]);
    expect(regressions(resultWith(lost('backedUpLoss')), resultWith(lost('excusedLoss')))).toHaveLength(1);
  });

  test('count sequences, and add up backups and writes', () => {
    const text = countFindings([[resultWith(lost('silentLoss'), lost('silentLoss')), resultWith()]]);
    expect(text).toMatch(
      /^Lost silently +1$.*^Losses without an excuse +2$.*^Refusals +0$.*^Backups +4$.*^Acknowledged writes +200$.*^ +Lost silently +14$/ms,
    );
  });
});
