import { expect, test } from 'vitest';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import { render } from '../../../../src/core/model/text';
import { isProgramImpact } from '../../../../src/core/stored/program-reports';
import { latestFaultEndTime } from '../../../../src/drills/drill/deadline';
import { programVerdict } from '../../../../src/drills/programs/program-impact';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';

test.each([
  ['never without a deadline', undefined, 'freeze', Number.POSITIVE_INFINITY],
  ['in time for the recovery', { at: 60_000 }, 'freeze', 35_000],
  ['earlier if sentinels may be paused too', { at: 60_000 }, 'machine', 15_000],
  ['as early if a program has failed by then', { at: 60_000, maxProgramOutageMs: 5000 }, 'freeze', 35_000],
  ['later if a program could still pass', { at: 40_000, maxProgramOutageMs: 15_000 }, 'freeze', 19_500],
  [
    'before the deadline in any case',
    { at: 40_000, maxProgramOutageMs: Number.POSITIVE_INFINITY },
    'kill',
    37_000,
  ],
] as const)('a hold has to end %s', (_, deadline, fault, end) => {
  expect(latestFaultEndTime(deadline, { fault }, 2000)).toBe(end);
});

const BACK: ClientProgramImpact = {
  name: 'shop',
  library: '',
  user: 'default',
  host: '10.0.0.1',
  connections: 1,
  perSecond: 10,
  outcome: 'back',
  silentMs: 4000,
  fromMs: 0,
  node: 'b',
  ending: undefined,
  refusals: [],
  lostWrites: 0,
};

test.each<[string, Partial<ClientProgramImpact>, string, string]>([
  ['is back', {}, 'survived', 'unknown'],
  ['is not back', { outcome: 'gone', ending: 'silent' }, 'failed', 'unknown'],
  ['hung for the whole hold', { hung: true }, 'failed', 'failed'],
  ['lost writes', { lostWrites: 1 }, 'failed', 'failed'],
])(
  'if the time was cut short, a program that %s is unknown unless it hung or lost writes',
  (_, facts, whole, shortened) => {
    const cutShort = { ...BACK, ...facts, cutShort: true };
    expect([programVerdict({ ...BACK, ...facts }), programVerdict(cutShort)]).toEqual([whole, shortened]);
    expect(isProgramImpact(cutShort)).toBe(true);
  },
);

test('a program that was not given its time is not said to have stayed away', () => {
  expect(render(summarizePrograms([{ ...BACK, outcome: 'gone', cutShort: true }]))).toBe(
    'It is not certain that shop came back without losing anything.',
  );
});
