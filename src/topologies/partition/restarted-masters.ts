/**
 * A server forgets its replication id when it restarts, so no reply and no log tells that a master which was cut off has
 * discarded writes afterwards. Only the record of the partition knows that master and its stream.
 */

import type { Application } from '../../core/application';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import {
  type PartitionRecord,
  readPartitionRecord,
  removePartitionRecord,
} from '../../core/docker/records/partition-records';
import { startableNodes } from '../../core/model/capabilities';
import { ignoreErrors } from '../../core/model/failure';
import type { DataLoss } from '../../core/model/losses/data-loss';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, replicationOf } from '../../core/model/topology';
import { TopologyBusyFailure } from '../../core/sessions/topology-locks';
import { awaitAllThenThrow } from '../nodes/wait';
import { runOperation } from '../run-operation';
import { listNodeBackupsSince, type NodeBackup } from './heal-backups';
import { planHeal } from './plan-heal';

/** A master whose server has exited since the cut was made. */
export interface ExitedMaster {
  readonly id: string;
  readonly replicationId: string;
  /** Whether the master has not run since, so that its files are as it left them. */
  readonly hasNotRestarted: boolean;
}

/** Must be called before those masters are started. @throws Failure */
export async function findExitedMasters(
  engine: Engine,
  { masters }: PartitionRecord,
): Promise<ExitedMaster[]> {
  const results = await awaitAllThenThrow(
    masters.map(async ({ id, stream, container, startedAt }): Promise<ExitedMaster[]> => {
      const state = (await inspectContainer(engine, container).catch(ignoreNotFound))?.State;
      const hasNotRestarted = state?.StartedAt === startedAt;
      return hasNotRestarted && state?.Running ? [] : [{ id, replicationId: stream, hasNotRestarted }];
    }),
  );
  return results.flat();
}

/**
 * The losses of those masters that are replicas now. Nobody can count their writes.
 * @param identicalNodeIds the ids of the nodes that were found to have nothing of their own after their restart
 */
export function lossesOfExitedMasters(
  masters: readonly ExitedMaster[],
  topology: TopologySnapshot,
  evidence: {
    readonly backups: readonly NodeBackup[];
    readonly identicalNodeIds: readonly string[];
    readonly at: number;
  },
): DataLoss[] {
  return masters.flatMap(({ id, replicationId: stream, hasNotRestarted }): DataLoss[] => {
    const node = topology.nodes.find((one) => one.id === id);
    const successor = node && masterOf(node, topology);
    if (!node || !successor) return [];
    const backup = evidence.backups.findLast((one) => one.node === node.name)?.backup;
    // A start backs up all files that may have writes of their own, but only an append-only file has every write.
    const wasChecked =
      topology.spec?.persistence === 'aof' && (hasNotRestarted || evidence.identicalNodeIds.includes(id));
    // A full synchronization would have cleared its former replication id.
    const hadPartialResync =
      replicationOf(node)?.formerHistory !== undefined && topology.spec?.persistence === 'aof';
    if (backup === undefined && (wasChecked || hadPartialResync)) return [];
    return [
      {
        kind: 'discarded',
        node: id,
        heir: successor.id,
        stream,
        at: evidence.at,
        writes: { least: 0 },
        backup,
      },
    ];
  });
}

/** Returns once the losses are stored, because the record from which they were worked out is removed next. */
export async function storeDataLosses(
  { activity }: Application,
  topologyId: string,
  losses: readonly DataLoss[],
): Promise<void> {
  for (const loss of losses) await activity.addLoss(topologyId, loss);
  // Reading the stored activity also writes the new entries to it.
  if (losses.length > 0) await activity.mergeStoredEntries();
}

/**
 * A kill ends the cut of a node, so `start` can take the place of `heal`. Call this before the start.
 * @returns a function to run after the start, which stores the losses, and removes the record if nothing is left to
 * heal
 * @throws Failure
 */
export async function prepareEndOfPartition(
  app: Application,
  topologyBefore: TopologySnapshot,
): Promise<((operation: OperationContext) => Promise<void>) | undefined> {
  const { monitor } = app;
  if (!topologyBefore.unhealedPartition || topologyBefore.partition) return undefined;
  const engine = await monitor.connect();
  const record = await readPartitionRecord(engine, topologyBefore);
  if (!record) return undefined;
  const masters = await findExitedMasters(engine, record);
  const finishPartition = async (operation: OperationContext): Promise<void> => {
    const topology = await monitor.queryNodesOrThrow(topologyBefore.id, { relist: true, retry: true });
    const backups = await listNodeBackupsSince(engine, topology, record.since);
    await storeDataLosses(
      app,
      topologyBefore.id,
      lossesOfExitedMasters(masters, topology, { backups, identicalNodeIds: [], at: monitor.now() }),
    );
    const { nodesAtRisk: dataAtRisk, unresponsiveNodes: unresponsive } = planHeal(topology);
    if (
      topology.partition ||
      [dataAtRisk, unresponsive, startableNodes(topology)].some(({ length }) => length > 0)
    )
      return;
    await operation.assertLockHeld?.();
    await removePartitionRecord(engine, topology);
  };
  const options = {
    progressTitle: text('Removing the record of the partition'),
    isAllowedDuringPartition: true,
  };
  // The record then stays for a later start or heal.
  const ignoreBusy = ignoreErrors((error) => error instanceof TopologyBusyFailure);
  return (operation) =>
    runOperation(app, topologyBefore, options, operation, finishPartition).catch(ignoreBusy);
}
