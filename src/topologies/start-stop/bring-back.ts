import { readTakeDownRecords } from '../../core/docker/records/take-down-records';
import { errorMessage, Failure, warnOf } from '../../core/model/failure';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import type { NodeControl } from '../../core/monitor/roles';
import type { Remark } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { topologiesOf } from './newest-copy/find-shards';
import type { StartOptions } from './newest-copy/prepare-starts';
import { BACK_MS, Return } from './topology-return';

/** Starts, unpauses or reconnects the containers of some nodes. A paused one may have been ended meanwhile. */
type Start = (nodeIds: readonly string[], operation: OperationContext) => Promise<unknown>;

/**
 * The counterpart of take-down.ts, and the one way in which nodes that are stopped, paused or cut off become reachable again. It
 * follows the steps of topologies/start-stop/newest-copy, and lets no client write to a node before that has its role. The
 * caller has the topology's lock, or else gives `withLock`.
 *
 * Without the lock, it looks first, and takes the lock only to change other nodes than these. Under the lock it looks again,
 * since any other operation may have run in between.
 * @throws LossRefused, Failure, Cancelled
 */
export async function bringBack(
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
  start: Start,
  options: StartOptions = {},
): Promise<Remark[]> {
  const engine = await monitor.connect();
  const returns = await settleAll(
    topologiesOf(monitor, nodeIds).map(async (one) => {
      const containers = one.nodes.flatMap(({ container }) => container?.id ?? []);
      const records = await readTakeDownRecords(engine, one.id, containers);
      return new Return(monitor, one, nodeIds, records, operation, options);
    }),
  );
  const { withLock } = operation;
  if (!withLock) return runReturns(monitor, returns, nodeIds, operation, start);
  let hasLock = false;
  const underLock = async (locked: OperationContext): Promise<Remark[]> => {
    hasLock = true;
    await monitor.relist();
    return bringBack(monitor, nodeIds, locked, start, options);
  };
  try {
    for (const one of returns) if (await one.wantsLock()) return await withLock(underLock);
  } catch (error) {
    // A master that has crashed during another operation must still be able to start.
    if (hasLock || !(error instanceof Failure)) throw error;
    monitor.log.warn(`starting without a hold on the sentinels: ${errorMessage(error)}`);
  }
  for (const one of returns) if (await one.needsLock()) return withLock(underLock);
  return runReturns(monitor, returns, nodeIds, operation, start);
}

/** Without the lock, each return must have answered `needsLock` with false, which plans it. @throws LossRefused, Failure, Cancelled */
async function runReturns(
  monitor: NodeControl,
  returns: readonly Return[],
  nodeIds: readonly string[],
  operation: OperationContext,
  start: Start,
): Promise<Remark[]> {
  const startAll = async (ids: readonly string[]): Promise<void> => {
    if (ids.length === 0) return;
    for (const one of returns) await one.beforeStart(ids);
    await start(ids, operation);
    // Not cancellable: a replica that has started has to be held back.
    await settleAll(returns.map((one) => one.started(ids)));
  };
  const end = async (waitMs: number): Promise<Remark[]> =>
    (await settleAll(returns.map((one) => one.end(waitMs)))).flat();
  try {
    if (!operation.withLock) for (const one of returns) await one.plan();
    for (const one of returns) await one.prepare();
    const first = returns.flatMap((one) => one.first);
    await startAll(first);
    const voters = returns.flatMap((one) => one.voters).filter((id) => !first.includes(id));
    await startAll(voters);
    for (const one of returns) await one.settleRoles();
    // A sentinel exits if it cannot resolve the name of a master that was still stopped.
    const isDone = (id: string): boolean =>
      first.includes(id) ||
      (voters.includes(id) && monitor.store.findNode(id)?.node.container?.state === 'running');
    for (const one of returns) await one.startReplaced(startAll);
    const replaced = returns.flatMap((one) => one.replaced);
    const others = nodeIds.filter((id) => !isDone(id) && !replaced.includes(id));
    // Each of these accepts writes until it is told not to, so it does not wait for the start of others.
    const demoted = others.filter((id) => returns.some((one) => one.demoted.includes(id)));
    for (const id of demoted) await startAll([id]);
    await startAll(others.filter((id) => !demoted.includes(id)));
    for (const one of returns) await one.finishRoles();
  } catch (error) {
    if (!(error instanceof LockLost)) await end(0).catch(warnOf(monitor.log, 'releasing holds'));
    throw error;
  }
  return end(BACK_MS);
}
