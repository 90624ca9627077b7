import type { Application } from '../../core/application';
import { readReuseOffers } from '../../core/docker/records/reuse-offers';
import { LeaseTaken } from '../../core/locks/lease';
import { errorMessage } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { createNodeHandles } from '../nodes/node-handle';
import { isExpectedError } from '../nodes/server-errors';
import { assertDataUntouched, clearReadsFromStatistics } from './reset-topology';
import { takeOverRunLease } from './run-lease';

/**
 * Runs something that reads from a topology. If the topology is waiting for reuse, the next run must not take these
 * reads for those of a program that still works with it, and replace it.
 * @throws what `read` throws
 */
export async function withUncountedReads<T>(
  { monitor, log }: Pick<Application, 'monitor' | 'log'>,
  topology: TopologySnapshot,
  read: () => Promise<T>,
): Promise<T> {
  if (topology.temporary !== 'reusable') return read();
  const engine = await monitor.connect();
  const readOfferVolume = async (): Promise<string | undefined> =>
    (await readReuseOffers(engine)).find((offer) => offer.topology === topology.id)?.volume;
  /** The next run checks the topology itself, and says why it replaces it. */
  const logExpectedError = (error: unknown): undefined => {
    if (!(error instanceof LeaseTaken || isExpectedError(error))) throw error;
    log.info(`reads from ${topology.name} stay in its statistics: ${errorMessage(error)}`);
  };
  const readOfferIfUntouched = async (): Promise<string | undefined> => {
    const offerVolume = await readOfferVolume();
    await assertDataUntouched(await createNodeHandles(monitor, topology));
    return offerVolume;
  };
  const clearReadStatistics = async (offerVolume: string): Promise<void> => {
    const lease = await takeOverRunLease(engine, topology.id, 'read');
    try {
      // Otherwise, a run has used the topology meanwhile, or it has become permanent.
      if ((await readOfferVolume()) === offerVolume)
        await clearReadsFromStatistics(await createNodeHandles(monitor, topology));
    } finally {
      await lease.release();
    }
  };
  const offer = await readOfferIfUntouched().catch(logExpectedError);
  try {
    return await read();
  } finally {
    if (offer !== undefined) await clearReadStatistics(offer).catch(logExpectedError);
  }
}
