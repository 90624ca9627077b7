import { posix } from 'node:path';
import { nameBefore } from '../../core/docker/containers/container-row';
import { inspectContainer, removeContainer } from '../../core/docker/containers/containers';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { removeSetAside } from '../../core/docker/containers/replace-container';
import { stopServer } from '../../core/docker/containers/stop-server';
import type { Engine } from '../../core/docker/engine';
import { isNotFound } from '../../core/docker/engine-errors';
import { copyFile, putFiles, readFile } from '../../core/docker/files/files';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, warnOf } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { isBelow } from '../../core/model/observed/evidence';
import { LockLost, NEVER } from '../../core/model/operation-context';
import { keysIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf, findNodeByName } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { putBack } from '../../topologies/apply/rolling-restart/put-back';
import { type Changes, replaceNode } from '../../topologies/apply/rolling-restart/replace-node';
import type { Remark, Task } from '../../topologies/nodes/node-handle';
import { readInfo } from '../../topologies/nodes/node-state';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { SERVER_GID, SERVER_UID } from '../../topologies/servers/inspect-image';
import { waitUntilLoaded } from '../../topologies/servers/temporary-server';
import { startNodes } from '../../topologies/start-stop/lifecycle';
import { takeDown } from '../../topologies/start-stop/take-down';
import { noteRestart } from '../../topologies/temporary-changes/note-changes';
import { describeProblems, describeRefusals } from '../../topologies/temporary-changes/undo-changes';
import { type RecreateStep, type SettleStep, volumeNameFor } from './plans/repair-step';
import { moveSentinelFile } from './plans/sentinels';
import { nodeOfStep, type StepContext } from './repair-context';

const FILE = 'sentinel.conf';

/**
 * Replaces a node's container by a new one with the same data. No acknowledged write is lost, even on failure or
 * cancellation: the data is saved first, and the old container is kept until the new one responds, or takes its place
 * again if the new one cannot have accepted writes.
 * @param remarks gets what the result has to mention, also after a failure
 * @throws Failure, Cancelled
 */
export async function recreateNode(
  task: Task<Provisioner>,
  step: RecreateStep,
  remarks: Text[],
): Promise<void> {
  const { monitor, topology } = task;
  const engine = await monitor.connect();
  const node = nodeOfStep(topology, step);
  const changes = await changesFor(engine, node, step);
  const noted = node.answer.kind === 'data' ? await noteRestart(monitor, node) : undefined;
  const keepSettings = async (): Promise<void> => {
    const results = (await noted?.undo()) ?? [];
    remarks.push(...results.flatMap(describeRefusals), ...describeProblems(results));
  };
  const restore = async (newId: string): Promise<void> => {
    if (!noted) return;
    await waitUntilLoaded(monitor, node, newId);
    await keepSettings();
  };
  try {
    await replaceNode(task, node, { ...changes, restore }, remarks);
  } catch (error) {
    // The old container may have been started again, which loses the same settings.
    if (error instanceof LockLost) await noted?.abandon();
    else await keepSettings().catch(warnOf(monitor.log, `the settings of ${node.name}`));
    throw error;
  }
}

/** How the new container differs from the old one, and what is copied into it. */
async function changesFor(engine: Engine, node: NodeSnapshot, { change }: RecreateStep): Promise<Changes> {
  const oldId = containerOf(node).id;
  const folder = node.evidence?.config?.dir || DATA_DIR;
  const copy = (newId: string, signal: AbortSignal) => copyOver(engine, oldId, newId, folder, signal);
  // Newer official images declare no volume, so the data may be in the container itself and would be lost with it.
  const keep = async (newId: string, signal: AbortSignal) => {
    const { Mounts } = await inspectContainer(engine, oldId, signal);
    if ((Mounts ?? []).some((m) => isBelow(folder, m.Destination))) return;
    await copy(newId, signal).catch((error: unknown) => {
      if (node.intended !== 'sentinel' || !isNotFound(error)) throw error;
    });
  };
  switch (change.kind) {
    case 'sentinelFile':
      return sentinelChanges(engine, node, change.path);
    case 'volume':
      return { difference: { volume: { name: volumeNameFor(node), target: folder } }, fill: copy };
    case 'modules': {
      const { modules } = change;
      return {
        difference: { modules },
        fill: async (newId, signal) => {
          await keep(newId, signal);
          await keepFile(engine, node, newId, modules.configFile, signal);
        },
      };
    }
    case 'fixedAddress':
      return { difference: { fixedAddress: true }, fill: keep };
    case 'publish':
      return { difference: { publish: { port: node.port, hostIp: '127.0.0.1' } }, fill: keep };
  }
}

/**
 * Copies a configuration file that is in the container's own file system. The image's version would lack what the
 * server has written to it.
 */
async function keepFile(
  engine: Engine,
  { container, evidence }: NodeSnapshot,
  newId: string,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  if (!container || evidence?.container?.mounts.some((m) => path.startsWith(`${m.destination}/`))) return;
  await copyOver(engine, container.id, newId, path, signal);
}

/** Copies a file or folder to the same place in the new container. */
const copyOver = (engine: Engine, oldId: string, newId: string, path: string, signal: AbortSignal) =>
  copyFile(engine, { container: oldId, path }, { container: newId, folder: posix.dirname(path) }, signal);

/**
 * Moves the configuration file, completed with what the sentinel could not save, to the server's own folder on a
 * volume.
 */
async function sentinelChanges(engine: Engine, node: NodeSnapshot, path: string): Promise<Changes> {
  const content = await readFile(engine, containerOf(node).id, path);
  if (!content)
    throw new Failure(text('{0} no longer has a file {1}', node.name, path), { remedies: ['showLog'] });
  const { Mounts } = await inspectContainer(engine, containerOf(node).id);
  const kept = (Mounts ?? []).some(
    (m) => m.Destination === DATA_DIR && (m.Type === 'bind' || !/^[0-9a-f]{64}$/.test(m.Name ?? '')),
  );
  const unsaved = node.answer.kind === 'sentinel' ? node.answer : undefined;
  const file = {
    path: FILE,
    content: moveSentinelFile(content.toString('utf8'), unsaved),
    mode: 0o600,
    uid: SERVER_UID,
    gid: SERVER_GID,
  };
  return {
    difference: {
      replaceArguments: new Map([[path, `${DATA_DIR}/${FILE}`]]),
      unmount: path,
      ...(kept ? {} : { volume: { name: volumeNameFor(node), target: DATA_DIR } }),
    },
    fill: (newId, signal) => putFiles(engine, newId, DATA_DIR, [file], { signal }),
  };
}

/**
 * Leaves a node whose recreation was interrupted with one container.
 * @throws Failure, Cancelled, and connection errors
 */
export async function settleNode(context: StepContext, step: SettleStep): Promise<void> {
  const { monitor, topology, operation } = context;
  const engine = await monitor.connect();
  const node = findNodeByName(topology, step.node.id);
  const { id, name } = containerOf(node);
  if (step.keep === 'new') {
    await removeSetAside(engine, name);
    return;
  }
  const remarks: Remark[] = [];
  const rows = await listAllContainers(engine);
  const old = rows.find(({ facts }) => nameBefore(facts.name, facts.id) === name)?.facts;
  const start = async (): Promise<void> => {
    await putBack(engine, old?.id ?? id, topology.origin === 'created' ? node : undefined, operation);
    await listed(monitor, node, old?.id ?? id);
    remarks.push(
      ...(await startNodes(monitor, [node.id], { ...operation, signal: NEVER }, { comesBack: true })),
    );
    await waitUntilLoaded(monitor, node, old?.id ?? id);
  };
  const stop = async (beforeStop: () => Promise<void>): Promise<void> => {
    await beforeStop();
    // Its writes are paused by now.
    if (keysIn(await readInfo(monitor, node, 'keyspace')) > 0)
      throw new Failure(
        text('{0} has data of its own now, so its previous container cannot take its place.', node.name),
      );
    await stopServer(engine, id);
    await removeContainer(engine, id, undefined, true);
  };
  if (old) await takeDown(context, [{ node, topology }], { comesBack: true }, { stop, start }, remarks);
  else await start();
  const said = remarks.map(({ what }) => what);
  if (node.intended !== 'sentinel') {
    const keys = formatCount(keysIn(await readInfo(monitor, node, 'keyspace')));
    said.push(text('{0} runs in its previous container again (keys: {1}).', node.name, keys));
  }
  context.remarks.push(...said);
}

/** A discovered container has to be discovered again. ms */
const LISTED_MS = 30_000;

async function listed(monitor: Provisioner, { id, name }: NodeSnapshot, containerId: string): Promise<void> {
  const look = async (): Promise<true | NotYet> => {
    await monitor.relist();
    return (
      monitor.store.findNode(id)?.node.container?.id === containerId || new NotYet(`${name} is not listed`)
    );
  };
  await waitUntil(text('Checking which nodes are stopped'), look, {
    signal: NEVER,
    timeoutMs: LISTED_MS,
    everyMs: 200,
  });
}
