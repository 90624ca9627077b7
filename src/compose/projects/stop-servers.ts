/** A running server would take writes after its backup, which the next `up` then deletes. So it is stopped with the backup. */

import { basename } from 'node:path';
import { stopServer } from '../../core/docker/containers/stop-server';
import { text } from '../../core/model/text';
import { containerOf, observedRole } from '../../core/model/topology';
import { firstOfEach } from '../../core/model/util/collections';
import type { NodeControl } from '../../core/monitor/roles';
import { readStartup } from '../../core/startup/read-startup';
import { dumpFileOf } from '../../topologies/backup/snapshots/consistent-save';
import type { Server, Work } from '../../topologies/nodes/node-handle';
import { settleAll } from '../../topologies/nodes/wait';
import type { WriteBlocks } from '../../topologies/nodes/write-blocks';
import type { ContainerPlace } from './data-places';

export interface RunningServer extends Server {
  readonly place: ContainerPlace;
  /** Whether it has data that no master of its has. */
  readonly hasOwnData: boolean;
}

/**
 * The servers that take writes which the next `up` may delete, and the others at stake that could replace them, which
 * would then take such writes.
 * @throws Failure, NoRoute, NoReply
 */
export async function serversToStop(
  monitor: NodeControl,
  servers: readonly RunningServer[],
): Promise<RunningServer[]> {
  const endangered: RunningServer[] = [];
  for (const server of servers)
    if (server.hasOwnData && takesWrites(server) && !(await keepsItsKeys(monitor, server)))
      endangered.push(server);
  return servers.filter((server) =>
    endangered.some(
      (one) =>
        one.place === server.place ||
        (one.topology.id === server.topology.id && one.topology.shape !== 'replication'),
    ),
  );
}

function takesWrites({ node: { answer } }: Server): boolean {
  return answer.kind === 'data' && !(answer.replication.role === 'replica' && answer.replication.readOnly);
}

/** Whether the server that runs saves its data where, and in the way that, its next container will look for it. */
async function keepsItsKeys(monitor: NodeControl, { node, place }: RunningServer): Promise<boolean> {
  const { reloads, folders } = place.server;
  const [folder] = folders;
  if (!reloads || !folder || node.answer.kind !== 'data') return false;
  const mounted = (place.row.mountSources ?? []).map((source) => basename(source));
  if (!folder.kept.every(({ mount }) => mounted.includes(basename(mount.source)))) return false;
  const saving = await dumpFileOf({ name: node.name, connection: await monitor.connectionTo(node.id) });
  if (`${saving.folder}/${saving.file}` !== folder.snapshotFile) return false;
  if (reloads === 'aof') return node.answer.server.appendOnlyFile === true;
  // A shell may keep the stop signal from the server, which is then killed before it can save.
  const { runsOnlyServer } = await readStartup(await monitor.connect(), place.row.facts.id);
  return saving.itsOwn && runsOnlyServer === true;
}

/**
 * Stops the containers of servers that take no writes any more. Replicas go first, so that none is promoted.
 * @param stopped gets the name of each container before it is told to stop
 * @throws Failure
 */
export async function stopServers(
  { monitor, operation }: Work,
  servers: readonly RunningServer[],
  blocks: WriteBlocks,
  stopped: string[],
): Promise<void> {
  const engine = await monitor.connect();
  const withMaster = servers.filter(({ node }) => observedRole(node) === 'master').map(({ place }) => place);
  const containers = firstOfEach(servers, ({ node }) => containerOf(node).id);
  for (const hasMaster of [false, true]) {
    const wave = containers.filter(({ place }) => withMaster.includes(place) === hasMaster);
    blocks.confirm();
    await settleAll(
      wave.map(async ({ node, place }) => {
        operation.step(text('Stopping {0}, which may save its data first', place.name));
        stopped.push(place.name);
        await stopServer(engine, containerOf(node).id);
        for (const one of servers) if (one.place === place) await blocks.forget(one.node);
      }),
    );
  }
}
