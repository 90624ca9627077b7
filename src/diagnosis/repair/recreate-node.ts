import { posix } from 'node:path';
import { nameBeforeSetAside } from '../../core/docker/containers/container-row';
import { inspectContainer, removeContainer } from '../../core/docker/containers/containers';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { removeSetAsideContainers } from '../../core/docker/containers/replace-container';
import { stopServerContainer } from '../../core/docker/containers/stop-server';
import type { Engine } from '../../core/docker/engine';
import { isNotFound } from '../../core/docker/engine-errors';
import { copyBetweenContainers, putFiles, readContainerFile } from '../../core/docker/files/files';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, warnOnError } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { isWithinPath } from '../../core/model/observed/evidence';
import { LockLost, NEVER_ABORTED } from '../../core/model/operation-context';
import { keyCountIn } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, requireContainer } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { restoreOldContainer } from '../../topologies/apply/rolling-restart/put-back';
import { type ReplacementOptions, replaceNode } from '../../topologies/apply/rolling-restart/replace-node';
import type { Remark, Task } from '../../topologies/nodes/node-handle';
import { readInfo } from '../../topologies/nodes/node-state';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { SERVER_GID, SERVER_UID } from '../../topologies/servers/inspect-image';
import { waitUntilLoaded } from '../../topologies/servers/temporary-server';
import { startNodes } from '../../topologies/start-stop/lifecycle';
import { takeDown } from '../../topologies/start-stop/take-down';
import { noteRestart } from '../../topologies/temporary-changes/note-changes';
import {
  describeRefusedSettings,
  describeUndoProblems,
} from '../../topologies/temporary-changes/undo-changes';
import { type RecreateStep, recreatedVolumeName, type SettleContainersStep } from './plans/repair-step';
import { rewriteSentinelFile } from './plans/sentinels';
import { nodeOfStep, type StepContext } from './repair-context';

const SENTINEL_CONFIG_FILE = 'sentinel.conf';

/**
 * Replaces a node's container by a new one with the same data. No acknowledged write is lost, even on failure or
 * cancellation: the data is saved first, and the old container is kept until the new one responds, or takes its place
 * again if the new one cannot have accepted writes.
 * @param remarks receives remarks for the result, also after a failure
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
  const changes = await planContainerChanges(engine, node, step);
  const notedSettings = node.answer.kind === 'data' ? await noteRestart(monitor, node) : undefined;
  const restoreSettings = async (): Promise<void> => {
    const results = (await notedSettings?.undo()) ?? [];
    remarks.push(...results.flatMap(describeRefusedSettings), ...describeUndoProblems(results));
  };
  const restore = async (newId: string): Promise<void> => {
    if (!notedSettings) return;
    await waitUntilLoaded(monitor, node, newId);
    await restoreSettings();
  };
  try {
    await replaceNode(task, node, { ...changes, restore }, remarks);
  } catch (error) {
    // The old container may have been started again, which loses the same settings.
    if (error instanceof LockLost) await notedSettings?.abandon();
    else await restoreSettings().catch(warnOnError(monitor.log, `the settings of ${node.name}`));
    throw error;
  }
}

/** How the new container differs from the old one, and what is copied into it. */
async function planContainerChanges(
  engine: Engine,
  node: NodeSnapshot,
  { change }: RecreateStep,
): Promise<ReplacementOptions> {
  const oldId = requireContainer(node).id;
  const folder = node.evidence?.config?.dir || DATA_DIR;
  const copyData = (newId: string, signal: AbortSignal) =>
    copyToNewContainer(engine, oldId, newId, folder, signal);
  // Newer official images declare no volume, so the data may be in the container itself and would be lost with it.
  const copyDataUnlessMounted = async (newId: string, signal: AbortSignal) => {
    const { Mounts } = await inspectContainer(engine, oldId, signal);
    if ((Mounts ?? []).some((m) => isWithinPath(folder, m.Destination))) return;
    await copyData(newId, signal).catch((error: unknown) => {
      if (node.intended !== 'sentinel' || !isNotFound(error)) throw error;
    });
  };
  switch (change.kind) {
    case 'sentinelFile':
      return planSentinelFileMove(engine, node, change.path);
    case 'volume':
      return { difference: { volume: { name: recreatedVolumeName(node), target: folder } }, fill: copyData };
    case 'modules': {
      const { modules } = change;
      return {
        difference: { modules },
        fill: async (newId, signal) => {
          await copyDataUnlessMounted(newId, signal);
          await copyUnmountedFile(engine, node, newId, modules.configFile, signal);
        },
      };
    }
    case 'fixedAddress':
      return { difference: { fixedAddress: true }, fill: copyDataUnlessMounted };
    case 'publish':
      return {
        difference: { publish: { port: node.port, hostIp: '127.0.0.1' } },
        fill: copyDataUnlessMounted,
      };
  }
}

/**
 * Copies a configuration file that is in the container's own file system. The image's version would lack what the
 * server has written to it.
 */
async function copyUnmountedFile(
  engine: Engine,
  { container, evidence }: NodeSnapshot,
  newId: string,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  if (!container || evidence?.container?.mounts.some((m) => path.startsWith(`${m.destination}/`))) return;
  await copyToNewContainer(engine, container.id, newId, path, signal);
}

/** Copies a file or folder to the same place in the new container. */
const copyToNewContainer = (
  engine: Engine,
  oldId: string,
  newId: string,
  path: string,
  signal: AbortSignal,
) =>
  copyBetweenContainers(
    engine,
    { container: oldId, path },
    { container: newId, folder: posix.dirname(path) },
    signal,
  );

/**
 * Moves the configuration file, completed with what the sentinel could not save, to the server's own folder on a
 * volume.
 */
async function planSentinelFileMove(
  engine: Engine,
  node: NodeSnapshot,
  path: string,
): Promise<ReplacementOptions> {
  const content = await readContainerFile(engine, requireContainer(node).id, path);
  if (!content)
    throw new Failure(text('{0} no longer has a file {1}', node.name, path), { remedies: ['showLog'] });
  const { Mounts } = await inspectContainer(engine, requireContainer(node).id);
  const hasPersistentDataDir = (Mounts ?? []).some(
    (m) => m.Destination === DATA_DIR && (m.Type === 'bind' || !/^[0-9a-f]{64}$/.test(m.Name ?? '')),
  );
  const unsavedState = node.answer.kind === 'sentinel' ? node.answer : undefined;
  const file = {
    path: SENTINEL_CONFIG_FILE,
    content: rewriteSentinelFile(content.toString('utf8'), unsavedState),
    mode: 0o600,
    uid: SERVER_UID,
    gid: SERVER_GID,
  };
  return {
    difference: {
      replaceArguments: new Map([[path, `${DATA_DIR}/${SENTINEL_CONFIG_FILE}`]]),
      unmount: path,
      ...(hasPersistentDataDir ? {} : { volume: { name: recreatedVolumeName(node), target: DATA_DIR } }),
    },
    fill: (newId, signal) => putFiles(engine, newId, DATA_DIR, [file], { signal }),
  };
}

/**
 * Leaves a node whose recreation was interrupted with one container.
 * @throws Failure, Cancelled, and connection errors
 */
export async function settleInterruptedRecreation(
  context: StepContext,
  step: SettleContainersStep,
): Promise<void> {
  const { monitor, topology, operation } = context;
  const engine = await monitor.connect();
  const node = findNodeByName(topology, step.node.id);
  const { id, name } = requireContainer(node);
  if (step.keep === 'new') {
    await removeSetAsideContainers(engine, name);
    return;
  }
  const remarks: Remark[] = [];
  const rows = await listAllContainers(engine);
  const oldContainer = rows.find(({ facts }) => nameBeforeSetAside(facts.name, facts.id) === name)?.facts;
  const start = async (): Promise<void> => {
    await restoreOldContainer(
      engine,
      oldContainer?.id ?? id,
      topology.origin === 'created' ? node : undefined,
      operation,
    );
    await waitUntilListed(monitor, node, oldContainer?.id ?? id);
    remarks.push(
      ...(await startNodes(monitor, [node.id], { ...operation, signal: NEVER_ABORTED }, { comesBack: true })),
    );
    await waitUntilLoaded(monitor, node, oldContainer?.id ?? id);
  };
  const stop = async (beforeStop: () => Promise<void>): Promise<void> => {
    await beforeStop();
    // Its writes are paused by now.
    if (keyCountIn(await readInfo(monitor, node, 'keyspace')) > 0)
      throw new Failure(
        text('{0} has data of its own now, so its previous container cannot take its place.', node.name),
      );
    await stopServerContainer(engine, id);
    await removeContainer(engine, id, undefined, true);
  };
  if (oldContainer)
    await takeDown(context, [{ node, topology }], { comesBack: true }, { stop, start }, remarks);
  else await start();
  const messages = remarks.map(({ what }) => what);
  if (node.intended !== 'sentinel') {
    const keys = formatCount(keyCountIn(await readInfo(monitor, node, 'keyspace')));
    messages.push(text('{0} runs in its previous container again (keys: {1}).', node.name, keys));
  }
  context.remarks.push(...messages);
}

/** A discovered container has to be discovered again. */
const REDISCOVERY_TIMEOUT_MS = 30_000;

async function waitUntilListed(
  monitor: Provisioner,
  { id, name }: NodeSnapshot,
  containerId: string,
): Promise<void> {
  const checkListed = async (): Promise<true | NotYet> => {
    await monitor.relist();
    return (
      monitor.store.findNode(id)?.node.container?.id === containerId || new NotYet(`${name} is not listed`)
    );
  };
  await waitUntil(text('Checking which nodes are stopped'), checkListed, {
    signal: NEVER_ABORTED,
    timeoutMs: REDISCOVERY_TIMEOUT_MS,
    everyMs: 200,
  });
}
