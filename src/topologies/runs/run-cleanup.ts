/** Removes the topologies that earlier runs have left behind. */

import type { Application } from '../../core/application';
import { readRunMarkerContainers } from '../../core/docker/records/run-pins';
import {
  readTemporaryTopologies,
  removeRunMarkerContainer,
  type TemporaryTopologyStatus,
} from '../../core/docker/records/temporary-marks';
import { listAllLeaseVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { parseOperationAnnouncement } from '../../core/locks/announcement';
import { LeaseTakenError } from '../../core/locks/lease';
import { ignoreErrors, isInstanceOf } from '../../core/model/failure';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { LABEL } from '../../core/stored/labels';
import { scaleTimeout } from '../../core/time-limits';
import { tearDownTopology } from '../create/create';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { removeTopologyResources } from '../removal/remove-topology';
import { takeOverRunLease } from '../temporary/run-lease';

/** A cleanup must not be canceled together with the operation that it cleans up after. */
export const UNCANCELABLE_OPERATION: OperationContext = { signal: NEVER_ABORTED, reportStep() {} };

/** Whether any run removes a topology: its run is gone, or it has waited too long for the next one. */
export const isDueForRemoval = ({ state, idleMarker }: TemporaryTopologyStatus, now: number): boolean =>
  state === 'abandoned' || (idleMarker !== undefined && idleMarker.expiresAt <= now);

/** Removes a temporary topology whose lease the caller holds. @throws Failure */
export async function removeTemporaryTopology(
  app: Application,
  id: string,
  operation: OperationContext,
): Promise<void> {
  const { monitor } = app;
  if (!monitor.store.get(id)) await monitor.relistTopologies();
  const topology = monitor.store.get(id);
  // The removal would otherwise make it an ordinary topology first.
  if (topology) await tearDownTopology(app, { ...topology, temporaryState: undefined }, operation, true);
  // Without containers, a topology is not listed at once.
  else await removeTopologyResources(await monitor.connect(), id, operation.assertLockHeld);
}

/** How long another run may take to remove its topology. */
const REMOVAL_TIMEOUT_MS = 60_000;

/** Waits for the runs that are removing their topologies now, as the library does after its test. @throws Failure, Cancelled */
export async function waitForOtherRunsRemovals(
  { monitor }: Application,
  { signal, reportStep: step }: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  const listIdsBeingRemoved = async (): Promise<string[]> => {
    const [leases, pins] = await Promise.all([listAllLeaseVolumes(engine), readRunMarkerContainers(engine)]);
    return leases.flatMap(({ labels }) => {
      const { topology = '', effects } = parseOperationAnnouncement(labels[LABEL.leaseHolder]) ?? {};
      return effects?.removesAll && pins.get(topology)?.state === 'connected' ? topology : [];
    });
  };
  const awaitedIds = await listIdsBeingRemoved();
  if (awaitedIds.length === 0) return;
  await waitUntil(
    text('Waiting until an earlier run has removed its topology'),
    async () =>
      (await listIdsBeingRemoved()).some((id) => awaitedIds.includes(id))
        ? new ConditionNotMet('it is still being removed')
        : true,
    { signal, reportStep: step, timeoutMs: scaleTimeout(REMOVAL_TIMEOUT_MS) },
  );
  await monitor.relistTopologies();
}

type TemporaryTopologyFilter = (temporary: TemporaryTopologyStatus, id: string) => boolean;

/** Removes the chosen temporary topologies, except those that a run uses. @throws Failure; the next run tries again */
export async function removeLeftoverTopologies(
  app: Application,
  shouldRemove: TemporaryTopologyFilter,
): Promise<void> {
  const temporaryTopologies = await readTemporaryTopologies(await app.monitor.connect());
  await awaitAllThenThrow(
    [...temporaryTopologies]
      .filter(([id, one]) => shouldRemove(one, id))
      .map(([id]) => removeLeftoverTopology(app, id, shouldRemove)),
  );
}

async function removeLeftoverTopology(
  app: Application,
  id: string,
  shouldRemove: TemporaryTopologyFilter,
): Promise<void> {
  const engine = await app.monitor.connect();
  const lease = await takeOverRunLease(engine, id, 'cleanup').catch(
    ignoreErrors(isInstanceOf(LeaseTakenError)),
  );
  if (!lease) return;
  try {
    // Until we had the lease, it could be reused or become an ordinary topology.
    const temporary = (await readTemporaryTopologies(engine)).get(id);
    if (!temporary || !shouldRemove(temporary, id)) return;
    // A removal that is interrupted must not leave half a topology marked as idle.
    if (temporary.idleMarker) await removeVolume(engine, temporary.idleMarker.volume);
    await removeTemporaryTopology(app, id, {
      ...UNCANCELABLE_OPERATION,
      assertLockHeld: () => lease.assertHeld(),
    });
    await removeRunMarkerContainer(engine, id);
  } finally {
    await lease.release();
  }
}
