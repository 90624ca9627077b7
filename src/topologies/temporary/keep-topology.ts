import type { Application } from '../../core/application';
import type { Engine } from '../../core/docker/engine';
import {
  readTemporaryTopologies,
  removeRunMarkerContainer,
  removeTemporaryMarkers,
} from '../../core/docker/records/temporary-marks';
import { type Lease, LeaseTakenError } from '../../core/locks/lease';
import { requireTopologyExists } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { scaleTimeout } from '../../core/time-limits';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { RUN_LEASE_HOLDER, takeOverRunLease } from './run-lease';

/** How long another process may take to remove the topology, or to make it an ordinary one. */
const LEASE_WAIT_TIMEOUT_MS = 60_000;

/**
 * Makes a topology that a run has left behind an ordinary one, which no run empties or removes, and says so. Call it
 * before anything that may put the user's data there. One that a run is using stays that run's, since its program may be
 * the caller.
 * @throws Failure, also if a run has just removed it; Cancelled
 */
export async function makeTopologyPermanent(
  { monitor, activity, notify }: Pick<Application, 'monitor' | 'activity' | 'notify'>,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  if (!topology.temporaryState) return;
  const { id, name } = topology;
  const engine = await monitor.connect();
  const { lease } = await waitUntil(
    text('Checking {0}', name),
    () => tryTakeLease(engine, topology, operation),
    {
      signal: operation.signal,
      reportStep: operation.reportStep,
      timeoutMs: scaleTimeout(LEASE_WAIT_TIMEOUT_MS),
    },
  );
  if (!lease) return;
  try {
    if ((await readTemporaryTopologies(engine)).has(id)) {
      const what = text('{0} is now a permanent topology, so later runs will not reuse or remove it', name);
      await removeTemporaryMarkers(engine, id);
      await removeRunMarkerContainer(engine, id);
      await lease.assertHeld();
      (operation.onRemark ?? notify)(what);
      activity.addEvent(id, { severity: 'info', what, nodes: [] });
    }
  } finally {
    await lease.release();
  }
  await monitor.relistTopologies();
  if (topology.nodes.length > 0) requireTopologyExists(monitor.store.get(id));
}

/** @returns no lease if a run has it */
async function tryTakeLease(
  engine: Engine,
  { id, name }: TopologySnapshot,
  { signal, reportStep: step }: OperationContext,
): Promise<{ readonly lease?: Lease } | ConditionNotMet> {
  const onWait = (): void => step(text('Checking whether a run still uses {0}', name));
  try {
    return { lease: await takeOverRunLease(engine, id, 'keep', { signal, onWaitForHolder: onWait }) };
  } catch (error) {
    if (!(error instanceof LeaseTakenError)) throw error;
    return error.holder === RUN_LEASE_HOLDER
      ? {}
      : new ConditionNotMet('another process is removing or keeping it');
  }
}
