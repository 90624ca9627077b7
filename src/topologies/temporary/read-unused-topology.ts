import type { Application } from '../../core/application';
import { readIdleMarkers } from '../../core/docker/records/idle-markers';
import { LeaseTakenError } from '../../core/locks/lease';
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
  if (topology.temporaryState !== 'reusable') return read();
  const engine = await monitor.connect();
  const readIdleMarkerVolume = async (): Promise<string | undefined> =>
    (await readIdleMarkers(engine)).find((idleMarker) => idleMarker.topology === topology.id)?.volume;
  /** The next run checks the topology itself, and says why it replaces it. */
  const logExpectedError = (error: unknown): undefined => {
    if (!(error instanceof LeaseTakenError || isExpectedError(error))) throw error;
    log.info(`reads from ${topology.name} stay in its statistics: ${errorMessage(error)}`);
  };
  const readIdleMarkerIfUntouched = async (): Promise<string | undefined> => {
    const idleMarkerVolume = await readIdleMarkerVolume();
    await assertDataUntouched(await createNodeHandles(monitor, topology));
    return idleMarkerVolume;
  };
  const clearReadStatistics = async (idleMarkerVolume: string): Promise<void> => {
    const lease = await takeOverRunLease(engine, topology.id, 'read');
    try {
      // Otherwise, a run has used the topology meanwhile, or it has become permanent.
      if ((await readIdleMarkerVolume()) === idleMarkerVolume)
        await clearReadsFromStatistics(await createNodeHandles(monitor, topology));
    } finally {
      await lease.release();
    }
  };
  const idleMarker = await readIdleMarkerIfUntouched().catch(logExpectedError);
  try {
    return await read();
  } finally {
    if (idleMarker !== undefined) await clearReadStatistics(idleMarker).catch(logExpectedError);
  }
}
