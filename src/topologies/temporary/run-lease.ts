/**
 * A run holds a lease (lease.ts) on its temporary topology, and only the holder of that lease may empty the topology,
 * remove it or make it an ordinary one.
 *
 * A lease lapses when its holder stands still. An operation can then stop at its next step, but a test that waits in a
 * debugger would lose its data. So a run pins its lease with a small container that exits when the run's connection to
 * the engine closes, and a pinned lease is never taken over.
 */

import { startHelperContainer } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { isConflictError } from '../../core/docker/engine-errors';
import { readRunMarkerContainers } from '../../core/docker/records/run-pins';
import { type Lease, type LeaseOptions, LeaseTakenError, takeLease } from '../../core/locks/lease';
import { LABEL } from '../../core/stored/labels';

/** How a run describes itself as the holder of a lease. Others hold it only for a moment. */
export const RUN_LEASE_HOLDER = 'run';

const leaseName = (topology: string): string => `${topology}-run`;

/** Exits with 0 when its input closes, and also when the engine stops it. */
const WAIT_FOR_DISCONNECT_SCRIPT = 'exec 3<&0; trap "exit 0" TERM; cat <&3 >/dev/null & wait';

export interface RunLease extends Pick<Lease, 'assertHeld' | 'release'> {
  /** Gives the lease up, but leaves its pin as a killed run would, so that the next run cleans up. @throws Failure */
  abandon(): Promise<void>;
}

/**
 * Takes the lease on a topology for a run, and pins it.
 * @param image any image with a shell
 * @param onTaken is called as soon as the lease is ours, so that work can begin while the pin starts
 * @throws LeaseTaken, Failure, Cancelled; what `onTaken` throws. The lease is not held then
 */
export async function takeRunLease(
  engine: Engine,
  { topology, imageId: image }: { readonly topology: string; readonly imageId: string },
  signal: AbortSignal,
  onTaken: () => Promise<void>,
): Promise<RunLease> {
  let takenLease: Lease | undefined;
  const options = {
    name: `redis-topology-lab-run-${topology}`,
    image,
    script: WAIT_FOR_DISCONNECT_SCRIPT,
    networkDisabled: true,
    labels: { [LABEL.pinnedTopology]: topology },
  };
  const take = async (): Promise<void> => {
    takenLease = await takeLease(engine, leaseName(topology), RUN_LEASE_HOLDER, { signal });
    await onTaken();
  };
  const pinContainer = await startHelperContainer(engine, options, take, signal).catch(
    async (error: unknown) => {
      await takenLease?.release();
      // The engine refuses a second container of that name.
      throw !takenLease && isConflictError(error) ? new LeaseTakenError(RUN_LEASE_HOLDER) : error;
    },
  );
  const lease = takenLease as Lease;
  return {
    assertHeld: () => lease.assertHeld(),
    release: () => lease.release().finally(() => pinContainer.release()),
    abandon() {
      pinContainer.disconnect();
      return lease.release();
    },
  };
}

/**
 * Takes the lease on a temporary topology that no run uses, without pinning it.
 * @throws LeaseTaken, Failure, Cancelled
 */
export async function takeOverRunLease(
  engine: Engine,
  topology: string,
  holder: string,
  options: LeaseOptions = {},
): Promise<Lease> {
  const assertUnpinned = async (): Promise<void> => {
    if ((await readRunMarkerContainers(engine)).get(topology)?.state === 'connected')
      throw new LeaseTakenError(RUN_LEASE_HOLDER);
  };
  await assertUnpinned();
  const lease = await takeLease(engine, leaseName(topology), holder, options);
  try {
    await assertUnpinned();
    return lease;
  } catch (error) {
    await lease.release();
    throw error;
  }
}
