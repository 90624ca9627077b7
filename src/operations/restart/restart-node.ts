import { nameBefore } from '../../docker/container-row';
import { listTopologyContainers, removeContainer, renameContainer } from '../../docker/containers';
import type { Engine } from '../../docker/engine';
import { putFiles, readFile } from '../../docker/files';
import { exitReport } from '../../docker/logs';
import type { ContainerDifference } from '../../docker/replace-container';
import { DATA_DIR } from '../../domain/create/plan-topology';
import { errorMessage, Failure } from '../../domain/failure';
import { NEVER, type OperationContext } from '../../domain/operation-context';
import { parseInfo } from '../../domain/parse/info';
import { isDataNode, type NodeChange, needsImage } from '../../domain/restart/restart-plan';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { text } from '../../domain/text';
import { masterOf } from '../../domain/topology';
import { isDouble } from '../../monitor/discovery/discovery';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { dumpFileOf, idle, type SavingMaster, tidy } from '../backup/consistent-save';
import { LOADED_MS } from '../backup/loaded-server';
import { serverStartOf } from '../create/inspect-image';
import { roleOf } from '../node-handle';
import { type Changes, replaceNode } from '../repair/recreate-node';
import { NotYet, waitUntil } from '../wait';
import {
  changedConfig,
  configFiles,
  type NodeConfig,
  readConfig,
  saveConfig,
  serverCommand,
  serverFile,
} from './node-config';

/** Both containers share the configuration file. The old one keeps these copies of it, outside the volume. */
const BEFORE = '.topology-conf-before';

const AFTER = '.topology-conf-after';

/** A snapshot without keys or replication id: the header, the end mark, and a checksum of 0, which is not verified. */
const EMPTY_SNAPSHOT = `REDIS0009\xff${'\0'.repeat(8)}`;

/**
 * Gives a node a new container with the change. If its server does not start, the old container and configuration are
 * restored. Once the node saves its data, this cannot be canceled.
 * @throws Failure, Cancelled, and connection errors
 */
export async function restartNode(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  change: NodeChange,
  operation: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  const oldId = node.container.id;
  const master = masterOf(node, topology);
  const server = async (): Promise<SavingMaster> => ({
    name: node.name,
    connection: await monitor.connectionTo(node.id),
  });
  const dump = isDataNode(node) ? await dumpFileOf(await server()) : undefined;
  // A server refuses to exit while it writes its first append-only file.
  if (dump) await idle(await server(), operation.signal);
  // A replica skips commands that it does not know: Redis 8 sends HINCRBYFLOAT as HSETEX. With its snapshot, it would
  // continue from there and differ for good.
  const mayHaveSkipped = master && needsImage(node, change) && !needsImage(master, change);
  const discarded = dump && mayHaveSkipped ? [serverFile(dump.file, EMPTY_SNAPSHOT)] : [];
  let before: NodeConfig | undefined;
  const changes: Changes = {
    difference: await differenceFor(engine, node, change),
    beforeStop: async () => {
      await saveConfig(monitor, node);
      if (master) await demandRoles(monitor, node, master);
    },
    fill: async (newId) => {
      before = await readConfig(engine, node);
      const after = await changedConfig(engine, topology.spec, node, before, change);
      await putFiles(engine, oldId, '/', [serverFile(BEFORE, before.conf), serverFile(AFTER, after.conf)]);
      await operation.proveLock?.();
      if (master && mayHaveSkipped) await (await monitor.connectionTo(master.id)).run(['PING']);
      await putFiles(engine, newId, DATA_DIR, [...configFiles(node, after), ...discarded]);
    },
    undo: async () => before && putFiles(engine, oldId, DATA_DIR, configFiles(node, before)),
    confirm: (newId) => untilLoaded(monitor, node, newId),
  };
  const newId = await replaceNode(monitor, topology.id, node, changes, { ...operation, signal: NEVER });
  // A replica may be receiving a snapshot under the same name.
  if (dump && !master) await tidy(engine, newId, await server(), dump, monitor.log);
}

async function differenceFor(
  engine: Engine,
  node: NodeSnapshot,
  change: NodeChange,
): Promise<ContainerDifference> {
  // Also if the image stays: the container's own options name a tag, which may have moved to another version.
  const name = change.image ?? node.container.image;
  const { runsAs, entryPoint } = await serverStartOf(engine, name, NEVER);
  const command = await serverCommand(engine, node, name, DATA_DIR);
  return { image: { name, command, entryPoint: isDataNode(node) ? entryPoint : undefined, ...runsAs } };
}

/** A replica must not stop if it has been elected meanwhile, or is about to be needed. */
async function demandRoles(
  monitor: EngineMonitor,
  replica: NodeSnapshot,
  master: NodeSnapshot,
): Promise<void> {
  const role = async ({ id }: NodeSnapshot): Promise<string> =>
    roleOf({ connection: await monitor.connectionTo(id) }).catch(errorMessage);
  const [ofMaster, ofReplica] = [await role(master), await role(replica)];
  if (ofMaster !== 'master' || ofReplica !== 'slave')
    throw new Failure(text('{0} was not restarted, because its master has changed or failed', replica.name), {
      why: `${master.name}: ${ofMaster}; ${replica.name}: ${ofReplica}`,
      remedies: ['retry'],
    });
}

/** A server responds while it loads its data, and may still exit over it. */
async function untilLoaded(monitor: EngineMonitor, node: NodeSnapshot, containerId: string): Promise<void> {
  const hasLoaded = async (): Promise<true | NotYet> => {
    const exit = await exitReport(await monitor.connect(), containerId);
    if (exit !== undefined) throw new Failure(text('{0}: its server exited', node.name), { why: exit });
    return (await monitor.connectionTo(node.id)).run(['INFO']).then(
      (info) => parseInfo(String(info)).get('loading') !== '1' || new NotYet('loading:1'),
      (error: unknown) => new NotYet(errorMessage(error)),
    );
  };
  await waitUntil(text('{0} is loading its data', node.name), hasLoaded, {
    signal: NEVER,
    timeoutMs: LOADED_MS,
    everyMs: 200,
  });
}

/**
 * Leaves each node of an interrupted restart with one container: the new one if that was started, and otherwise the old
 * one, with its name and configuration.
 * @throws Failure
 */
export async function settleContainers(
  engine: Engine,
  topology: TopologySnapshot,
  { proveLock }: OperationContext,
): Promise<void> {
  const rows = (await listTopologyContainers(engine)).filter(
    ({ labels }) => labels?.topology === topology.id,
  );
  for (const { facts } of rows.filter((row) => isDouble(row, rows))) {
    await proveLock?.();
    await removeContainer(engine, facts.id, undefined, true);
  }
  for (const row of rows.filter((one) => !isDouble(one, rows))) {
    const { id } = row.facts;
    const name = nameBefore(row.facts.name, id);
    const node = topology.nodes.find(({ container }) => container.id === id);
    if (name === undefined || !node) continue;
    const [before, after] = [
      await readFile(engine, id, `/${BEFORE}`),
      await readFile(engine, id, `/${AFTER}`),
    ];
    const { conf } = await readConfig(engine, node);
    await proveLock?.();
    if (before && after?.toString('latin1') === conf)
      await putFiles(
        engine,
        id,
        DATA_DIR,
        configFiles(node, { conf: before.toString('latin1'), nodesConf: undefined }),
      );
    await renameContainer(engine, id, name);
  }
}
