import type { Cluster, Redis } from 'ioredis';
import { startTopologyInProcess } from '../../../../../src/cli/library/start-topology';
import type { ProgramResult } from '../../../../../src/cli/library-types';
import { quickFailover } from '../../../../fixtures/fixture';
import { dataClient, type Variables } from '../own-log';

export const IMAGE = 'redis:8.6';

export const SHAPES = {
  // With one replica, no WAIT could succeed until the old master is back.
  sentinel: { shape: 'sentinel', replicas: 2, ...quickFailover(2000) },
  cluster: { shape: 'cluster', nodeTimeoutMs: 2000 },
} as const;

export type Setting = [shape: keyof typeof SHAPES, fault: 'freeze' | 'kill', seen: 'forwarded' | 'sampled'];

export const HOLD_MS = 8000;

export const TOLERANCE_MS = 1000;

/** Times are in ms since 1970. */
export interface Drilled {
  readonly programs: readonly ProgramResult[];
  readonly forward: boolean;
  /** When the fault began, and when the drill stopped watching programs. */
  readonly from: number;
  readonly to: number;
  /** A program that still waited then has hung until the fault was undone. */
  readonly hungAt: number;
  readonly data: Redis | Cluster;
}

/**
 * Runs one drill on a new topology.
 * @param start starts programs, and resolves when they work. The signal ends them
 * @param read is called while the topology is still there
 */
export async function drillSideBySide<Started, Result>(
  [shape, fault, seen]: Setting,
  start: (variables: Variables, signal: AbortSignal) => Promise<Started>,
  read: (started: Started, drilled: Drilled) => Promise<Result>,
): Promise<Result> {
  let [from, undoneAt, to] = [0, 0, 0];
  const onStep = (step: string): void => {
    if (/^(Killing|Freezing)/.test(step)) from = Date.now();
    if (/^(Starting \S+ again|Unpausing)/.test(step)) undoneAt ||= Date.now();
    if (step === 'Checking the written keys') to = Date.now();
  };
  const forward = seen === 'forwarded';
  await using redis = await startTopologyInProcess({ ...SHAPES[shape], image: IMAGE, forward, onStep });
  const over = new AbortController();
  try {
    const started = await start(redis.env, over.signal);
    const { programs, longestOutageMs } = await redis.drill({ fault, holdMs: HOLD_MS });
    if (!(from && undoneAt && to)) throw new Error('a step of the drill was not recognized by its wording');
    // Otherwise, the fault was undone as soon as the last program had moved, which may be before it could log that.
    const hasHoldRunOut = undoneAt >= from + longestOutageMs + HOLD_MS - TOLERANCE_MS;
    const hungAt = hasHoldRunOut ? undoneAt : undoneAt + TOLERANCE_MS;
    const data = dataClient(redis.env).on('error', () => {});
    return await read(started, { programs, forward, from, to, hungAt, data }).finally(() =>
      data.disconnect(),
    );
  } finally {
    over.abort();
  }
}
