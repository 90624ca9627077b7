/** A running server would take writes after its backup, which the next `up` then deletes. So it is stopped with the backup. */

import { basename } from 'node:path';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { stopServerContainer } from '../../core/docker/servers/stop-server';
import { text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { firstOfEach } from '../../core/model/util/collections';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readDumpFileLocation } from '../../topologies/data-files/consistent-save';
import type { NodeInTopology } from '../../topologies/nodes/node-handle';
import type { OperationScope } from '../../topologies/nodes/operation-scope';
import { awaitAllThenThrow } from '../../topologies/nodes/wait';
import type { WriteBlocks } from '../../topologies/write-pause/write-blocks';
import type { ContainerDataLocation } from './data-locations';

export interface RunningProjectServer extends NodeInTopology {
  readonly location: ContainerDataLocation;
  /** Whether the server has data that its master, if any, does not have. */
  readonly hasUnreplicatedData: boolean;
}

/**
 * The servers that take writes which the next `up` may delete, and the others at stake that could replace them, which
 * would then take such writes.
 * @throws Failure, NoRouteError, NoReplyError
 */
export async function selectServersToStop(
  monitor: ServerAndContainerAccess,
  servers: readonly RunningProjectServer[],
): Promise<RunningProjectServer[]> {
  const endangeredServers: RunningProjectServer[] = [];
  for (const server of servers)
    if (
      server.hasUnreplicatedData &&
      takesWrites(server) &&
      !(await keepsKeysInNextContainer(monitor, server))
    )
      endangeredServers.push(server);
  return servers.filter((server) =>
    endangeredServers.some(
      (endangeredServer) =>
        endangeredServer.location === server.location ||
        (endangeredServer.topology.id === server.topology.id &&
          endangeredServer.topology.shape !== 'replication'),
    ),
  );
}

function takesWrites({ node: { pollResult } }: NodeInTopology): boolean {
  return (
    pollResult.kind === 'data' &&
    !(pollResult.replication.role === 'replica' && pollResult.replication.readOnly)
  );
}

/** Whether the server that runs saves its data where, and in the way that, its next container will look for it. */
async function keepsKeysInNextContainer(
  monitor: ServerAndContainerAccess,
  { node, location }: RunningProjectServer,
): Promise<boolean> {
  const { reloadsFrom, folders } = location.server;
  const [folder] = folders;
  if (!reloadsFrom || !folder || node.pollResult.kind !== 'data') return false;
  const mountedNames = (location.row.mountSources ?? []).map((source) => basename(source));
  if (!folder.kept.every(({ mount }) => mountedNames.includes(basename(mount.source)))) return false;
  const dumpFile = await readDumpFileLocation({
    name: node.name,
    connection: await monitor.connectionTo(node.id),
  });
  if (`${dumpFile.folder}/${dumpFile.file}` !== folder.snapshotFile) return false;
  if (reloadsFrom === 'aof') return node.pollResult.server.isAofEnabled === true;
  // A shell may keep the stop signal from the server, which is then killed before it can save.
  const { runsOnlyServer } = await readServerStartup(await monitor.connect(), location.row.facts.id);
  return dumpFile.hasSavePoints && runsOnlyServer === true;
}

/**
 * Stops the containers of servers that take no writes any more. Replicas go first, so that none is promoted.
 * @param stoppedNames gets the name of each container before it is told to stop
 * @throws Failure
 */
export async function stopProjectServers(
  { monitor, operation }: OperationScope,
  servers: readonly RunningProjectServer[],
  writeBlocks: WriteBlocks,
  stoppedNames: string[],
): Promise<void> {
  const engine = await monitor.connect();
  const masterLocations = servers
    .filter(({ node }) => observedRole(node) === 'master')
    .map(({ location }) => location);
  const containers = firstOfEach(servers, ({ node }) => requireContainer(node).id);
  for (const hasMaster of [false, true]) {
    const containersToStop = containers.filter(
      ({ location }) => masterLocations.includes(location) === hasMaster,
    );
    writeBlocks.assertNoBlockLapsed();
    await awaitAllThenThrow(
      containersToStop.map(async ({ node, location }) => {
        operation.reportStep(text('Stopping {0}, which may save its data first', location.name));
        stoppedNames.push(location.name);
        await stopServerContainer(engine, requireContainer(node).id);
        for (const server of servers)
          if (server.location === location) await writeBlocks.endForStoppedNode(server.node);
      }),
    );
  }
}
