import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { explained } from '../nodes/node-handle';
import type { MigrationNode } from './migration-node';

/** If this process dies, clients wait for this long at most. In ms. */
const PAUSE_MS = 8000;

const RENEW_MS = 1000;

const ANSWER_MS = 5000;

type PausedNode = Pick<MigrationNode, 'name' | 'control'>;

/** How many callers need the pause of each node, which has only one. */
const holders = new WeakMap<PausedNode, number>();

/** A server does not let us pause its clients. */
export class PauseRefused extends Failure {}

/**
 * Runs `act` while a master holds back the writes of its clients.
 * @param act gets a function that says whether the pause has lasted without a gap
 * @throws PauseRefused; Failure if the master does not respond; whatever `act` throws
 */
export async function withWritesPaused<T>(
  node: PausedNode,
  act: (isUnbroken: () => boolean) => Promise<T>,
): Promise<T> {
  const { name, control } = node;
  let endsAt = Number.POSITIVE_INFINITY;
  let hasLapsed = false;
  const isUnbroken = (): boolean => !hasLapsed && performance.now() < endsAt;
  const pause = async (): Promise<void> => {
    const sentAt = performance.now();
    await control.run(['CLIENT', 'PAUSE', String(PAUSE_MS), 'WRITE'], ANSWER_MS);
    hasLapsed = !isUnbroken();
    endsAt = sentAt + PAUSE_MS;
  };
  await pause().catch((error: unknown) => {
    const what = text('Writes could not be paused on {0}', name);
    throw error instanceof ServerError
      ? new PauseRefused(what, { why: error.message })
      : explained(what, error);
  });
  holders.set(node, (holders.get(node) ?? 0) + 1);
  // A renewal that fails shows in `isUnbroken`.
  const renewing = setInterval(() => void Promise.allSettled([pause()]), RENEW_MS);
  try {
    return await act(isUnbroken);
  } finally {
    clearInterval(renewing);
    holders.set(node, (holders.get(node) ?? 1) - 1);
    // If this fails, the pause ends by itself.
    if (holders.get(node) === 0) await Promise.allSettled([control.run(['CLIENT', 'UNPAUSE'], ANSWER_MS)]);
  }
}
