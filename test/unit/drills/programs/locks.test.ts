import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { ReplyMatcher } from '../../../../src/drills/forwarder/reply-matcher';
import { adviceForProgram } from '../../../../src/drills/programs/advice/program-advice';
import type { KeyTypeAndTtl } from '../../../../src/drills/programs/locks/watched-lock';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';
import { END, FAULT, programsBehind, scene, TAKEOVER } from './traffic-scene';

/** Each line is a command, and then its reply as the last word. */
type Round = readonly string[];

const ROUND_MS = 500;

/** Repeats a round before the fault, and another after the takeover. */
function play(before: (at: number) => Round, after: (at: number) => Round, until = END) {
  const stage = scene();
  const repeat = (round: (at: number) => Round, from: number, to: number): void => {
    const conversation = new ReplyMatcher(stage.connect());
    for (let at = from; at < to; at += ROUND_MS)
      for (const [i, line] of round(at).entries()) {
        const cut = line.lastIndexOf(' ');
        conversation.onClientData(Buffer.from(`${line.slice(0, cut)}\r\n`), at + 20 * i);
        conversation.onServerData(Buffer.from(`${line.slice(cut + 1)}\r\n`), at + 20 * i);
      }
  };
  repeat(before, 25_000, FAULT);
  stage.fail();
  stage.takeOver();
  repeat(after, TAKEOVER, until);
  return stage;
}

function judged(
  { log, verdict }: ReturnType<typeof scene>,
  observed: KeyTypeAndTtl = { type: 'string', expiresInMs: 540_000 },
) {
  for (const lock of log.lockDetector.watchedLocks) lock.keyState = observed;
  const impact = verdict();
  if (!impact) throw new Error('no program was seen');
  const advice = adviceForProgram(impact, 'sentinel').map(({ message: what }) => render(what));
  return { ...impact, advice, headline: render(summarizePrograms([impact])) };
}

const always =
  (...round: Round) =>
  (): Round =>
    round;

const SET = 'SET job me PX 600000 NX';
const LOCK = 'EVALSHA a 1 job me';
const UNLOCK = 'EVALSHA b 1 job me';
const RENEW = 'EVALSHA c 1 job me';

describe.for<[string, string, Round, Round]>([
  ['SET NX and DEL', `${SET} +OK`, [`${SET} $-1`], ['DEL job :1']],
  ['SETNX and a transaction', 'SETNX job me :1', ['SETNX job me :0'], ['DEL job +QUEUED']],
  ['SET NX and SET XX', `${SET} +OK`, [`${SET} _`], ['SET job me XX PX 100 +OK']],
  ['SET NX and scripts', `${SET} +OK`, [`${SET} $-1`], [`${RENEW} :1`, `${UNLOCK} :1`]],
  ['a script that returns the time to wait', `${LOCK} $-1`, [`${LOCK} :29000`], [`${UNLOCK} :1`]],
  ['scripts that also release when denied', `${LOCK} :1`, [`${LOCK} :0`, `${UNLOCK} :0`], [`${UNLOCK} :1`]],
  ['a script that returns a boolean', `${LOCK} #t`, [`${LOCK} #f`], ['UNLINK job :1']],
])('a lock of %s', ([, take, denied, release]) => {
  const contended = always(take, ...denied, ...release);

  test.for([always(take, ...release), contended])(
    'is named with its expiry if nobody gets it again',
    (before) => {
      expect(judged(play(before, always(...denied)))).toMatchObject({
        verdict: 'failed',
        headline:
          'shop no longer gets a lock. job has stayed locked since the fault, and it expires in 9 min.',
        advice: [expect.stringContaining('the lock job was left behind')],
      });
    },
  );

  test('passes if it goes on', () => {
    expect(judged(play(contended, contended)).verdict).toBe('survived');
  });

  test('passes if it expires, and the wait is an interruption', () => {
    const { verdict, silentMs } = judged(play(contended, (at) => (at < 45_000 ? denied : contended())));
    expect([verdict, Math.round(silentMs / 1000)]).toEqual(['survived', 15]);
  });
});

const inTurn = always(`${LOCK} $-1`, `${UNLOCK} :1`);
const REENTERED = [`${LOCK} $-1`, `${UNLOCK} :0`];

test.for<[Round, string, string]>([
  [[...REENTERED, `${LOCK} :29000`], 'monopolized', 'failed'],
  [REENTERED, 'held', 'unknown'],
])('a reentrant lock that answers %j is %s', ([after, state, verdict]) => {
  expect(judged(play(inTurn, always(...after)))).toMatchObject({
    verdict,
    stuckLocks: [{ key: 'job', state }],
    headline: expect.stringContaining('job stays locked by one client'),
  });
});

test('a program is interrupted for as long as it is locked out', () => {
  expect(judged(play(inTurn, always(`${LOCK} :29000`))).silentMs).toBe(END - FAULT);
});

test('a drill waits until a lock is released again', () => {
  const now = TAKEOVER + 2 * ROUND_MS;
  expect(programsBehind(play(inTurn, always(...REENTERED), now).log, now)).toHaveLength(1);
  expect(programsBehind(play(inTurn, inTurn, now).log, now)).toEqual([]);
});

test.for<[string, (at: number) => Round]>([
  ['a leader', (at) => [`${SET} ${at === 25_000 ? '+OK' : '$-1'}`, `${RENEW} :1`]],
  ['a leader by script', always(`${LOCK} :1`, `${LOCK} $-1`)],
  ['a key against duplicates', (at) => [`${SET} ${at < FAULT && at % 1000 === 0 ? '+OK' : '$-1'}`]],
  ['keys against duplicates', (at) => [`SETNX seen:${at} 1 :1`, `SETNX seen:${at} 1 :0`]],
  ['a lock in a lock', always(`${LOCK} $-1`, ...REENTERED, `${UNLOCK} :1`)],
  ['a gauge', (at) => (at < FAULT ? [`${LOCK} :1`, `${UNLOCK} :0`] : [`${LOCK} :2`, `${UNLOCK} :1`])],
])('there is no alarm for %s', ([, round]) => {
  expect(judged(play(round, round)).verdict).toBe('survived');
});

test.for(['list', 'none'])('a key of the type %s is no lock', (type) => {
  expect(judged(play(inTurn, always(`${LOCK} :5`)), { type, expiresInMs: -1 }).stuckLocks).toBeUndefined();
});

test('a token in the name of a lock is not shown', () => {
  const key = 'session:9f86d081884c7d659a2feaa0:lock';
  const stage = play(always(`SETNX ${key} 1 :1`, `DEL ${key} :1`), always(`SETNX ${key} 1 :0`));
  expect(judged(stage).stuckLocks).toMatchObject([{ key: 'session:*:lock' }]);
});
