import { posix } from 'node:path';
import { readLogTail } from '../../core/docker/containers/logs';
import { writeContainerFiles } from '../../core/docker/files/files';
import { readServerStartup, type ServerStartup } from '../../core/docker/servers/read-startup';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { awaitAllThenThrow } from '../nodes/wait';
import { SERVER_ONLY_FILE_ATTRIBUTES } from '../servers/inspect-image';
import { readDumpFileLocation, removeDumpUnlessSavePoints, type ServerToSave } from './consistent-save';
import { readRdbHeader } from './decode-snapshot';
import { EMPTY_RDB, isRdbLeftBySync } from './sync-snapshot';

/** A replica logs several lines a second while its master is away. */
export const MAX_SYNC_LOG_LINES = 20_000;

/**
 * Runs before stopped nodes start. Masters and replicas synchronize through a snapshot even without persistence, and a
 * server loads any snapshot that it finds: keys that were deleted since would be back.
 * @throws Failure
 */
export async function discardLeftoverSyncRdbs(
  monitor: ServerAndContainerAccess,
  nodeIds: readonly string[],
): Promise<void> {
  const engine = await monitor.connect();
  const discard = async (nodeId: string): Promise<void> => {
    const { node, topology } = monitor.store.findNode(nodeId) ?? {};
    if (
      topology?.origin !== 'created' ||
      node?.container?.state !== 'exited' ||
      node.intendedRole === 'sentinel'
    )
      return;
    const { id } = node.container;
    const startup = await readServerStartup(engine, id);
    if (!(await hasLeftoverSyncRdb(monitor, { node, topology }, startup))) return;
    const { snapshotFile } = startup;
    // No file can be deleted in a stopped container.
    const content = Buffer.from(EMPTY_RDB, 'latin1');
    const file = { path: posix.basename(snapshotFile), content, ...SERVER_ONLY_FILE_ATTRIBUTES };
    await writeContainerFiles(engine, id, posix.dirname(snapshotFile), [file]);
  };
  await awaitAllThenThrow(nodeIds.map(discard));
}

/** Whether {@link discardLeftoverSyncRdbs} would discard a node's snapshot. @throws Failure */
export async function hasLeftoverSyncRdb(
  monitor: ServerAndContainerAccess,
  { node, topology }: { readonly node: NodeSnapshot; readonly topology: TopologySnapshot },
  { persistence, snapshotFile }: ServerStartup,
): Promise<boolean> {
  if (topology.origin !== 'created' || node.container?.state !== 'exited' || persistence !== 'none')
    return false;
  const engine = await monitor.connect();
  const { id } = node.container;
  const { bytes, whyUnreadable } = (await readRdbHeader(engine, id, snapshotFile)) ?? {};
  if (whyUnreadable)
    monitor.log.warn(
      `${node.name}: ${snapshotFile} is kept, though a synchronization may have left it: ${whyUnreadable}`,
    );
  return bytes !== undefined && isRdbLeftBySync(bytes, await readLogTail(engine, id, MAX_SYNC_LOG_LINES));
}

/**
 * Deletes the snapshots of those running servers that write none on their own, so that they find no outdated one, whoever
 * starts them next.
 * @throws Failure, NoRouteError, NoReplyError
 */
export async function removeDumpsUnlessSavePoints(
  monitor: EngineAccess,
  servers: readonly (ServerToSave & { readonly containerId: string })[],
): Promise<void> {
  const engine = await monitor.connect();
  await awaitAllThenThrow(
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
