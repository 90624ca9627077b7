import { expect, test } from 'vitest';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import { render } from '../../../../src/core/model/text';
import { withRateLimitExcused } from '../../../../src/drills/drill/drill-program';
import { endsRateLimited } from '../../../../src/drills/drill/with-programs/request-load';
import { adviceForProgram } from '../../../../src/drills/programs/advice/program-advice';
import { programVerdict } from '../../../../src/drills/programs/program-impact';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';

const STOPPED: ClientProgramImpact = {
  name: 'shop',
  library: '',
  user: '',
  host: '127.0.0.1',
  connections: 1,
  perSecond: 8,
  outcome: 'gone',
  ending: 'stopped',
  silentMs: 30_000,
  fromMs: 0,
  node: undefined,
  refusals: [],
  lostWrites: 0,
  missingWork: ['SET sess:*'],
};

test('work behind a rate limit is not judged, and gets no advice', () => {
  const program = withRateLimitExcused(STOPPED, 4000);
  expect([programVerdict(program), program.silentMs]).toEqual(['unknown', 4000]);
  expect(render(summarizePrograms([program]))).toContain('SET sess:* was not judged');
  expect(adviceForProgram(program, 'sentinel')).toEqual([]);
});

test.for<Partial<ClientProgramImpact>>([
  { lostWrites: 3 },
  { hung: true },
  { hasExited: true },
  { ending: 'refused' },
  { ending: 'silent' },
  { missingWork: ['BLPOP jobs'] },
])('a rate limit does not excuse %j', (more) => {
  expect(programVerdict(withRateLimitExcused({ ...STOPPED, ...more }, 4000))).toBe('failed');
});

test('only a limit that turns most of the last requests away counts', () => {
  const ends = (isLimited: (i: number) => boolean): boolean =>
    endsRateLimited(
      Array.from({ length: 100 }, (_, i) => ({
        sentAt: 250 * i,
        endedAt: 250 * i,
        error: undefined,
        isRateLimited: isLimited(i),
      })),
    );
  expect([ends((i) => i > 70), ends((i) => i < 70), ends((i) => i % 4 === 0)]).toEqual([true, false, false]);
});
