import { errorMessage, throwIfCancelled } from '../../core/model/failure';
import { LockLostFailure } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { NodeInTopology } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { isServerRequestError, rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import {
  releasePromotionBlocks,
  releasePromotionBlocksAfterFailure,
} from '../promotion-blocks/release-promotion-blocks';
import { assertStoppable } from './assert-stoppable';
import { verifyDataAfterRestart } from './confirm-data';
import { MasterStopGuard, type ServerStopPolicy } from './master-stop-guard';
import { saveRdbWithoutWritePause } from './stopping-server';

/** The caller's actions on the container. */
interface ContainerStopCallbacks {
  /** Stops it, and calls `beforeStop` right before that. If it throws, the server is taken to be running. */
  stop(beforeStop: () => Promise<void>): Promise<void>;
  /** Starts it again, if the policy says that it comes back. */
  start?(): Promise<void>;
}

/** A cluster accepts a master that was marked as failed only after twice the node timeout. */
const MASTER_ACCEPTED_TIMEOUT_MS = 40_000;

/** If a server still runs this long after it was told to stop, it probably cannot, and its clients need not wait. */
const STUCK_STOP_TIMEOUT_MS = 30_000;

/**
 * Takes the servers of a container down on purpose. Stop, restart, apply, repair and rebuild all use it. For each
 * master that responds:
 *
 * 1. If it comes back, the sentinels are told to wait for it.
 * 2. Replicas that lack its writes or its open slots are kept from being promoted.
 * 3. Its writes are paused, and the replicas are checked again. The user has to accept a loss that is left.
 * 4. It is stopped, and perhaps started again.
 * 5. If it is back, it or its successor has to prove that it has the data.
 * 6. What steps 1 and 2 have changed is set back, as far as that is safe.
 *
 * @param nodes the servers in the container, as they replied a moment ago
 * @param remarks gets what the result has to mention, also after a failure
 * @returns whether a replica's promotion stays blocked until another one has taken over
 * @throws LossNotAcceptedFailure, DataNotLoadedFailure, Failure, Cancelled
 */
export async function shutDownServers(
  scope: OperationScope,
  nodes: readonly NodeInTopology[],
  policy: ServerStopPolicy,
  callbacks: ContainerStopCallbacks,
  remarks: Remark[],
): Promise<boolean> {
  const { monitor, operation } = scope;
  // Stopping several containers begins with this check of all their servers.
  if (policy.isPartOfRestart) await assertStoppable(scope, nodes);
  const guards = nodes
    .filter(({ node }) => observedRole(node) === 'master')
    .map(({ node, topology }) => new MasterStopGuard({ monitor, operation }, topology, node, policy));
  const topologyIds = new Set(guards.map(({ topology }) => topology.id));
  let isStopped = false;
  try {
    for (const guard of guards) await runGuardStep(guard, () => guard.prepare());
    for (const { node } of nodes)
      if (policy.savesBeforeStop && observedRole(node) === 'replica')
        await saveRdbWithoutWritePause(monitor, node).catch(
          rethrowAsFailure(text('{0} could not save its data', node.name)),
        );
    await stopAndResumeWritesIfStuck();
    isStopped = true;
    for (const guard of guards) guard.onStopped();
    if (!callbacks.start) {
      for (const { node, noSuccessorRemark } of guards)
        if (noSuccessorRemark) remarks.push({ node: node.id, what: noSuccessorRemark });
      return guards.some((guard) => guard.awaitsFailover);
    }
    await callbacks.start();
    for (const { topology, node, stateAtStop } of guards) {
      const what = stateAtStop && (await verifyDataAfterRestart({ ...scope, topology }, node, stateAtStop));
      if (what) remarks.push({ node: node.id, what });
    }
  } catch (error) {
    if (error instanceof LockLostFailure) for (const guard of guards) guard.abandon();
    else {
      if (!isStopped) await awaitAllThenThrow(guards.map((guard) => guard.resumeWritesUnlessReplaced()));
      for (const id of topologyIds) remarks.push(...(await releasePromotionBlocksAfterFailure(scope, id)));
    }
    throw error;
  }
  for (const id of topologyIds)
    remarks.push(...(await releasePromotionBlocks(scope, id, { waitMs: MASTER_ACCEPTED_TIMEOUT_MS })));
  return false;

  async function stopAndResumeWritesIfStuck(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    try {
      await callbacks.stop(async () => {
        // Checking the masters can make them save their data, which only the holder of the lock may do.
        await operation.assertLockHeld?.();
        for (const guard of guards) await runGuardStep(guard, () => guard.beforeStop());
        await operation.assertLockHeld?.();
        throwIfCancelled(operation.signal);
        if (!policy.savesBeforeStop)
          timer = setTimeout(
            () => void awaitAllThenThrow(guards.map((guard) => guard.resumeWritesUnlessReplaced())),
            STUCK_STOP_TIMEOUT_MS,
          );
      });
    } finally {
      clearTimeout(timer);
    }
  }

  /** A server that has died or hangs meanwhile must still be stoppable, unless its data has to be saved first. */
  async function runGuardStep({ node }: MasterStopGuard, step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      if (policy.savesBeforeStop || !isServerRequestError(error))
        throw wrapServerError(text('{0} could not save its data', node.name), error);
      monitor.log.warn(`${node.name} is stopped without a check of its replicas: ${errorMessage(error)}`);
      const what = text(
        '{0} did not respond, so whether its replicas have all of its writes was not checked',
        node.name,
      );
      if (!remarks.some((one) => one.node === node.id && one.what.key === what.key))
        remarks.push({ node: node.id, what });
    }
  }
}
