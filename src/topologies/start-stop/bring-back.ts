import { readTakeDownRecords } from '../../core/docker/records/take-down-records';
import { warnOnError } from '../../core/model/failure';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import type { TopologyReader } from '../../core/monitor/roles';
import { topologiesWithNodes } from '../newest-copy/find-shards';
import type { Remark } from '../nodes/remark';
import type { Work } from '../nodes/task';
import { settleAll } from '../nodes/wait';
import { type PreparedChange, runLockedIfNeeded } from '../operations/locks';
import type { StartNodesOptions } from './prepare-starts';
import { NODE_RETURN_TIMEOUT_MS, TopologyStarter } from './topology-starter';

/** Starts, unpauses or reconnects the containers of some nodes. A paused one may have been ended meanwhile. */
type StartContainers = (nodeIds: readonly string[], operation: OperationContext) => Promise<unknown>;

/**
 * The counterpart of take-down.ts, and the one way in which nodes that are stopped, paused or cut off become reachable
 * again. It follows the steps of topologies/start-stop/newest-copy, and lets no client write to a node before that node
 * has its role.
 * @throws LossRefused, Failure, Cancelled
 */
export function bringNodesBack(
  work: Work,
  nodeIds: readonly string[],
  start: StartContainers,
  options: StartNodesOptions = {},
): Promise<Remark[]> {
  return runLockedIfNeeded(work, (operation) =>
    prepareReturn({ ...work, operation }, nodeIds, start, options),
  );
}

/** Reads how the nodes went down. Their return needs the lock only to change other nodes than these. @throws Failure */
async function prepareReturn(
  work: Work,
  nodeIds: readonly string[],
  start: StartContainers,
  options: StartNodesOptions,
): Promise<PreparedChange<Remark[]>> {
  const { monitor, operation } = work;
  const engine = await monitor.connect();
  const starters = await settleAll(
    topologiesWithNodes(monitor, nodeIds).map(async (topology) => {
      const containers = topology.nodes.flatMap(({ container }) => container?.id ?? []);
      const records = await readTakeDownRecords(engine, topology.id, containers);
      return new TopologyStarter(monitor, topology, nodeIds, records, operation, options);
    }),
  );
  return {
    wantsLock: () => someInOrder(starters, (starter) => starter.wantsLock()),
    warningWithoutLock: 'starting without a hold on the sentinels',
    needsLock: () => someInOrder(starters, (starter) => starter.needsLock()),
    run: () => runStarters(work, starters, nodeIds, start),
  };
}

async function someInOrder<T>(items: readonly T[], test: (item: T) => Promise<boolean>): Promise<boolean> {
  for (const item of items) if (await test(item)) return true;
  return false;
}

/**
 * Without the lock, each starter must have answered `needsLock` with false, which plans it.
 * @throws LossRefused, Failure, Cancelled
 */
async function runStarters(
  { monitor, operation }: Work<TopologyReader>,
  starters: readonly TopologyStarter[],
  nodeIds: readonly string[],
  start: StartContainers,
): Promise<Remark[]> {
  const startAll = async (ids: readonly string[]): Promise<void> => {
    if (ids.length === 0) return;
    for (const starter of starters) await starter.beforeStart(ids);
    await start(ids, operation);
    // Not cancellable: a replica that has started has to be held back.
    await settleAll(starters.map((one) => one.afterStart(ids)));
  };
  const end = async (waitMs: number): Promise<Remark[]> =>
    (await settleAll(starters.map((one) => one.end(waitMs)))).flat();
  try {
    if (!operation.withLock) for (const starter of starters) await starter.plan();
    for (const starter of starters) await starter.prepare();
    const firstIds = starters.flatMap((one) => one.firstIds);
    await startAll(firstIds);
    const voterIds = starters.flatMap((one) => one.voterIds).filter((id) => !firstIds.includes(id));
    await startAll(voterIds);
    for (const starter of starters) await starter.settleRoles();
    // A sentinel exits if it cannot resolve the name of a master that was still stopped.
    const isStarted = (id: string): boolean =>
      firstIds.includes(id) ||
      (voterIds.includes(id) && monitor.store.findNode(id)?.node.container?.state === 'running');
    for (const starter of starters) await starter.startReplaced(startAll);
    const replacedIds = starters.flatMap((one) => one.replacedIds);
    const otherIds = nodeIds.filter((id) => !isStarted(id) && !replacedIds.includes(id));
    // Each of these accepts writes until it is told not to, so it does not wait for the start of others.
    const demotedIds = otherIds.filter((id) => starters.some((one) => one.demotedIds.includes(id)));
    for (const id of demotedIds) await startAll([id]);
    await startAll(otherIds.filter((id) => !demotedIds.includes(id)));
    for (const starter of starters) await starter.finishRoles();
  } catch (error) {
    if (!(error instanceof LockLost)) await end(0).catch(warnOnError(monitor.log, 'releasing holds'));
    throw error;
  }
  return end(NODE_RETURN_TIMEOUT_MS);
}
