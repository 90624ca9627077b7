import type { Application } from '../../core/application';
import { readOffers } from '../../core/docker/records/reuse-offers';
import { LeaseTaken } from '../../core/locks/lease';
import { takeOverRunLease } from '../../core/locks/run-lease';
import { errorMessage } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isForeseen, nodeHandles } from '../nodes/node-handle';
import { assertUntouched, forgetReads } from './reset-topology';

/**
 * Runs something that reads from a topology. If that waits for reuse, the next run must not take these reads for those of
 * a program that still works with it, and replace it.
 * @throws what `read` throws
 */
export async function whileReading<T>(
  { monitor, log }: Pick<Application, 'monitor' | 'log'>,
  topology: TopologySnapshot,
  read: () => Promise<T>,
): Promise<T> {
  if (topology.temporary !== 'reusable') return read();
  const engine = await monitor.connect();
  const currentOffer = async (): Promise<string | undefined> =>
    (await readOffers(engine)).find((offer) => offer.topology === topology.id)?.volume;
  /** The next run checks the topology itself, and says why it replaces it. */
  const leaveToNextRun = (error: unknown): undefined => {
    if (!(error instanceof LeaseTaken || isForeseen(error))) throw error;
    log.info(`reads from ${topology.name} stay in its statistics: ${errorMessage(error)}`);
  };
  const untouchedOffer = async (): Promise<string | undefined> => {
    const offer = await currentOffer();
    await assertUntouched(await nodeHandles(monitor, topology));
    return offer;
  };
  const forget = async (offer: string): Promise<void> => {
    const lease = await takeOverRunLease(engine, topology.id, 'read');
    try {
      // Otherwise, a run has had it meanwhile, or it has become permanent.
      if ((await currentOffer()) === offer) await forgetReads(await nodeHandles(monitor, topology));
    } finally {
      await lease.release();
    }
  };
  const offer = await untouchedOffer().catch(leaveToNextRun);
  try {
    return await read();
  } finally {
    if (offer !== undefined) await forget(offer).catch(leaveToNextRun);
  }
}
