import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { toEngineFailure } from '../../../../src/core/docker/engine-errors';
import { type Lease, LeaseLostError, LeaseTakenError, takeLease } from '../../../../src/core/locks/lease';
import { Failure } from '../../../../src/core/model/failure';
import type { Text } from '../../../../src/core/model/text';
import { setTimeoutScale, setTimeoutScaleFromEnvironment } from '../../../../src/core/time-limits';

/** Time is simulated: hours of takeovers pass in a second. */
beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  setTimeoutScaleFromEnvironment();
});

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Numbers that are the same in each run. */
function randomFrom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}

/** What all processes see. */
type Volumes = Map<string, Readonly<Record<string, string>>>;

/** An engine as one process sees it: every request takes its time on the way there, and on the way back. */
function engineWith(volumes: Volumes, delay: () => number): Engine {
  const request = async <T>(act: () => T): Promise<T> => {
    await sleep(delay());
    const reply = act();
    await sleep(delay());
    return reply;
  };
  const docker = {
    createVolume: ({ Name, Labels }: { Name: string; Labels: Record<string, string> }) =>
      request(() => void volumes.set(Name, Labels)),
    listVolumes: () => request(() => ({ Volumes: [...volumes].map(([Name, Labels]) => ({ Name, Labels })) })),
    getVolume: (name: string) => ({ remove: () => request(() => void volumes.delete(name)) }),
  };
  const name = 'simulated';
  const failure = async (what: Text, error: unknown) => toEngineFailure({ name }, what, error);
  return { name, docker, toFailure: failure } as unknown as Engine;
}

const quick = () => 5;

test('a second process is told who holds the lease, which can be taken again once it is released', async () => {
  const volumes: Volumes = new Map();
  const engine = engineWith(volumes, quick);
  const first = takeLease(engine, 'a', 'first');
  await vi.advanceTimersByTimeAsync(100);
  const second = takeLease(engine, 'a', 'second').catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(3000);
  expect(await second).toMatchObject({ name: 'LeaseTaken', holder: 'first' });
  const released = first.then((lease) => lease.release());
  await vi.advanceTimersByTimeAsync(100);
  await released;
  expect(volumes.size).toBe(0);
  const third = takeLease(engine, 'a', 'third');
  await vi.advanceTimersByTimeAsync(100);
  await (await third).assertHeld();
});

test('a prune does not take the lease from a holder that renews it, unless another has come meanwhile', async () => {
  const volumes: Volumes = new Map();
  const engine = engineWith(volumes, quick);
  const first = takeLease(engine, 'a', 'first');
  const proof = async (): Promise<unknown> => {
    await vi.advanceTimersByTimeAsync(6000);
    return (await first).assertHeld().catch((error: unknown) => error);
  };
  await vi.advanceTimersByTimeAsync(100);
  volumes.clear();
  expect(await proof()).toBeUndefined();
  volumes.clear();
  volumes.set('of another', {});
  expect(await proof()).toBeInstanceOf(LeaseLostError);
});

/** What follows is done by a process with this factor for its time limits. */
const actWith = (factor: number): void => setTimeoutScale(factor, 'the factor');

test.each([
  [10, 1],
  [1, 10],
])('a live holder with factor %d keeps its lease from a process with factor %d', async (holders, others) => {
  actWith(holders);
  const engine = engineWith(new Map(), quick);
  void takeLease(engine, 'a', 'first');
  await vi.advanceTimersByTimeAsync(100);
  actWith(others);
  const second = takeLease(engine, 'a', 'second').catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(100_000);
  expect(await second).toMatchObject({ name: 'LeaseTaken', holder: 'first' });
});

test.each([
  [10, 1, 8000],
  [1, 3, 24_000],
])(
  'a holder with factor %d that stands still loses its lease to factor %d after %d ms, and knows it',
  async (holders, others, waitMs) => {
    actWith(holders);
    const volumes: Volumes = new Map();
    let standsUntil = 0;
    const standing = engineWith(volumes, () => Math.max(5, standsUntil - Date.now()));
    const first = takeLease(standing, 'a', 'first');
    await vi.advanceTimersByTimeAsync(100);
    standsUntil = Date.now() + waitMs + 2000;
    const onTaken = vi.fn();
    actWith(others);
    void takeLease(engineWith(volumes, quick), 'a', 'second').then(onTaken);
    await vi.advanceTimersByTimeAsync(waitMs);
    expect(onTaken).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1000);
    expect(onTaken).toHaveBeenCalled();
    actWith(holders);
    const proof = (await first).assertHeld().catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(2000);
    expect(await proof).toMatchObject({ name: 'LeaseLost' });
  },
);

/** What comes to pass in one life of a process. */
interface Outcome {
  held: number;
  refused: number;
  lost: number;
}

/**
 * A process that wants the lease again and again, works under it, and stands still now and then, also for so long that
 * others take it for dead.
 */
async function live(
  volumes: Volumes,
  random: (below: number) => number,
  isBusy: { by: string | undefined },
  name: string,
  until: number,
  outcome: Outcome,
): Promise<void> {
  const delay = () => (random(40) === 0 ? random(20_000) : random(30));
  const engine = engineWith(volumes, delay);
  while (Date.now() < until) {
    let lease: Lease | undefined;
    try {
      lease = await takeLease(engine, 'a', name);
      outcome.held++;
      for (let step = random(20); step >= 0; step--) {
        await lease.assertHeld();
        // What cannot be undone.
        if (isBusy.by) throw new Error(`${name} works while ${isBusy.by} does`);
        isBusy.by = name;
        await sleep(random(2000));
        isBusy.by = undefined;
        await sleep(delay());
      }
    } catch (error) {
      if (error instanceof LeaseTakenError) outcome.refused++;
      else if (error instanceof LeaseLostError) outcome.lost++;
      // Two delays in a row are more than an engine is given to answer; what was asked for happens all the same.
      else if (!(error instanceof Failure)) throw error;
    }
    // Some die.
    if (random(4) > 0) await lease?.release().catch(() => {});
    await sleep(random(3000));
  }
}

test('no two processes ever hold the lease at once, however many compete, stall or die', {
  tags: ['long'],
  timeout: 60_000,
}, async () => {
  const outcome: Outcome = { held: 0, refused: 0, lost: 0 };
  for (let seed = 1; seed <= 12; seed++) {
    const volumes: Volumes = new Map();
    const random = randomFrom(seed);
    const isBusy = { by: undefined };
    const until = Date.now() + 600_000;
    const lives = ['a', 'b', 'c', 'd'].map((name) => live(volumes, random, isBusy, name, until, outcome));
    const all = Promise.all(lives);
    let isOver = false;
    const over = all.finally(() => {
      isOver = true;
    });
    over.catch(() => {});
    while (!isOver) await vi.advanceTimersByTimeAsync(10_000);
    await over;
  }
  // Each of these has happened, and often.
  expect(Math.min(outcome.held, outcome.refused, outcome.lost)).toBeGreaterThan(20);
});
