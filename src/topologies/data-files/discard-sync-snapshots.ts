import { posix } from 'node:path';
import { readLogTail } from '../../core/docker/containers/logs';
import { putFiles } from '../../core/docker/files/files';
import { readStartup, type Startup } from '../../core/docker/servers/read-startup';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineAccess, NodeControl } from '../../core/monitor/roles';
import { settleAll } from '../nodes/wait';
import { PRIVATE_FILE } from '../servers/inspect-image';
import { readDumpFileLocation, removeUnwantedSnapshot, type SavingMaster } from './consistent-save';
import { readSnapshotHeader } from './decode-snapshot';
import { EMPTY_SNAPSHOT, isLeftBySync } from './sync-snapshot';

/** A replica logs several lines a second while its master is away. */
export const SYNC_LOG_LINES = 20_000;

/**
 * Runs before stopped nodes start. Masters and replicas synchronize through a snapshot even without persistence, and a
 * server loads any snapshot that it finds: keys that were deleted since would be back.
 * @throws Failure
 */
export async function discardSyncSnapshots(monitor: NodeControl, nodeIds: readonly string[]): Promise<void> {
  const engine = await monitor.connect();
  const discard = async (nodeId: string): Promise<void> => {
    const { node, topology } = monitor.store.findNode(nodeId) ?? {};
    if (topology?.origin !== 'created' || node?.container?.state !== 'exited' || node.intended === 'sentinel')
      return;
    const { id } = node.container;
    const startup = await readStartup(engine, id);
    if (!(await hasSyncSnapshot(monitor, { node, topology }, startup))) return;
    const { snapshotFile } = startup;
    // No file can be deleted in a stopped container.
    const content = Buffer.from(EMPTY_SNAPSHOT, 'latin1');
    const file = { path: posix.basename(snapshotFile), content, ...PRIVATE_FILE };
    await putFiles(engine, id, posix.dirname(snapshotFile), [file]);
  };
  await settleAll(nodeIds.map(discard));
}

/** Whether {@link discardSyncSnapshots} would discard a node's snapshot. @throws Failure */
export async function hasSyncSnapshot(
  monitor: NodeControl,
  { node, topology }: { readonly node: NodeSnapshot; readonly topology: TopologySnapshot },
  { persistence, snapshotFile }: Startup,
): Promise<boolean> {
  if (topology.origin !== 'created' || node.container?.state !== 'exited' || persistence !== 'none')
    return false;
  const engine = await monitor.connect();
  const { id } = node.container;
  const { bytes, unknown } = (await readSnapshotHeader(engine, id, snapshotFile)) ?? {};
  if (unknown)
    monitor.log.warn(
      `${node.name}: ${snapshotFile} is kept, though a synchronization may have left it: ${unknown}`,
    );
  return bytes !== undefined && isLeftBySync(bytes, await readLogTail(engine, id, SYNC_LOG_LINES));
}

/**
 * Deletes the snapshots of those running servers that write none on their own, so that they find no outdated one, whoever
 * starts them next.
 * @throws Failure, NoRoute, NoReply
 */
export async function removeUnwantedSnapshots(
  monitor: EngineAccess,
  servers: readonly (SavingMaster & { readonly containerId: string })[],
): Promise<void> {
  const engine = await monitor.connect();
  await settleAll(
    servers.map(async (server) =>
      removeUnwantedSnapshot(
        engine,
        server.containerId,
        server,
        await readDumpFileLocation(server),
        monitor.log,
      ),
    ),
  );
}
