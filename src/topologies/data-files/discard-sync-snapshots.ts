import { posix } from 'node:path';
import { readLogTail } from '../../core/docker/containers/logs';
import { writeContainerFiles } from '../../core/docker/files/files';
import { readServerStartup, type ServerStartup } from '../../core/docker/servers/read-startup';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { settleAll } from '../nodes/wait';
import { SERVER_ONLY_FILE_ATTRIBUTES } from '../servers/inspect-image';
import { readDumpFileLocation, removeDumpUnlessSavePoints, type SnapshotServer } from './consistent-save';
import { readSnapshotHeader } from './decode-snapshot';
import { EMPTY_SNAPSHOT, isSnapshotLeftBySync } from './sync-snapshot';

/** A replica logs several lines a second while its master is away. */
export const MAX_SYNC_LOG_LINES = 20_000;

/**
 * Runs before stopped nodes start. Masters and replicas synchronize through a snapshot even without persistence, and a
 * server loads any snapshot that it finds: keys that were deleted since would be back.
 * @throws Failure
 */
export async function discardLeftoverSyncSnapshots(
  monitor: ServerAndContainerAccess,
  nodeIds: readonly string[],
): Promise<void> {
  const engine = await monitor.connect();
  const discard = async (nodeId: string): Promise<void> => {
    const { node, topology } = monitor.store.findNode(nodeId) ?? {};
    if (topology?.origin !== 'created' || node?.container?.state !== 'exited' || node.intended === 'sentinel')
      return;
    const { id } = node.container;
    const startup = await readServerStartup(engine, id);
    if (!(await hasLeftoverSyncSnapshot(monitor, { node, topology }, startup))) return;
    const { snapshotFile } = startup;
    // No file can be deleted in a stopped container.
    const content = Buffer.from(EMPTY_SNAPSHOT, 'latin1');
    const file = { path: posix.basename(snapshotFile), content, ...SERVER_ONLY_FILE_ATTRIBUTES };
    await writeContainerFiles(engine, id, posix.dirname(snapshotFile), [file]);
  };
  await settleAll(nodeIds.map(discard));
}

/** Whether {@link discardLeftoverSyncSnapshots} would discard a node's snapshot. @throws Failure */
export async function hasLeftoverSyncSnapshot(
  monitor: ServerAndContainerAccess,
  { node, topology }: { readonly node: NodeSnapshot; readonly topology: TopologySnapshot },
  { persistence, snapshotFile }: ServerStartup,
): Promise<boolean> {
  if (topology.origin !== 'created' || node.container?.state !== 'exited' || persistence !== 'none')
    return false;
  const engine = await monitor.connect();
  const { id } = node.container;
  const { bytes, whyUnreadable } = (await readSnapshotHeader(engine, id, snapshotFile)) ?? {};
  if (whyUnreadable)
    monitor.log.warn(
      `${node.name}: ${snapshotFile} is kept, though a synchronization may have left it: ${whyUnreadable}`,
    );
  return (
    bytes !== undefined && isSnapshotLeftBySync(bytes, await readLogTail(engine, id, MAX_SYNC_LOG_LINES))
  );
}

/**
 * Deletes the snapshots of those running servers that write none on their own, so that they find no outdated one, whoever
 * starts them next.
 * @throws Failure, NoRoute, NoReply
 */
export async function removeDumpsUnlessSavePoints(
  monitor: EngineAccess,
  servers: readonly (SnapshotServer & { readonly containerId: string })[],
): Promise<void> {
  const engine = await monitor.connect();
  await settleAll(
    servers.map(async (server) =>
      removeDumpUnlessSavePoints(
        engine,
        server.containerId,
        server,
        await readDumpFileLocation(server),
        monitor.log,
      ),
    ),
  );
}
