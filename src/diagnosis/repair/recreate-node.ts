import { posix } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { isNotFoundError } from '../../core/docker/engine-errors';
import { copyBetweenContainers, readContainerFile, writeContainerFiles } from '../../core/docker/files/files';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, warnOnError } from '../../core/model/failure';
import { LockLostFailure } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { isWithinPath } from '../../core/model/util/is-within-path';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import {
  type NodeReplacementOptions,
  replaceNodeContainer,
} from '../../topologies/apply/rolling-restart/replace-node';
import type { TopologyOperationScope } from '../../topologies/nodes/operation-scope';
import { SERVER_GID, SERVER_UID } from '../../topologies/servers/inspect-image';
import { waitUntilLoaded } from '../../topologies/servers/temporary-server';
import { recordSettingsBeforeRestart } from '../../topologies/temporary-changes/note-changes';
import {
  describeRefusedSettings,
  describeUndoProblems,
} from '../../topologies/temporary-changes/undo-changes';
import { type RecreateStep, recreatedVolumeName } from '../repair-plans/repair-step';
import { rewriteSentinelFile } from '../repair-plans/sentinel-file';
import { nodeOfStep } from './repair-context';

const SENTINEL_CONFIG_FILE = 'sentinel.conf';

/**
 * Replaces a node's container by a new one with the same data. No acknowledged write is lost, even on failure or
 * cancellation: the data is saved first, and the old container is kept until the new one responds, or takes its place
 * again if the new one cannot have accepted writes.
 * @param remarks receives remarks for the result, also after a failure
 * @throws Failure, Cancelled
 */
export async function recreateNode(
  scope: TopologyOperationScope<NodeProvisioner>,
  step: RecreateStep,
  remarks: Text[],
): Promise<void> {
  const { monitor, topology } = scope;
  const engine = await monitor.connect();
  const node = nodeOfStep(topology, step);
  const changes = await planContainerChanges(engine, node, step);
  const settingsToRestore =
    node.pollResult.kind === 'data' ? await recordSettingsBeforeRestart(monitor, node) : undefined;
  const restoreSettings = async (): Promise<void> => {
    const results = (await settingsToRestore?.undo()) ?? [];
    remarks.push(...results.flatMap(describeRefusedSettings), ...describeUndoProblems(results));
  };
  const restoreSettingsOnceLoaded = async (newId: string): Promise<void> => {
    if (!settingsToRestore) return;
    await waitUntilLoaded(monitor, node, newId);
    await restoreSettings();
  };
  try {
    await replaceNodeContainer(scope, node, { ...changes, afterCommit: restoreSettingsOnceLoaded }, remarks);
  } catch (error) {
    // The old container may have been started again, which loses the same settings.
    if (error instanceof LockLostFailure) await settingsToRestore?.leaveForLaterUndo();
    else await restoreSettings().catch(warnOnError(monitor.log, `the settings of ${node.name}`));
    throw error;
  }
}

/** How the new container differs from the old one, and what is copied into it. */
async function planContainerChanges(
  engine: Engine,
  node: NodeSnapshot,
  { change }: RecreateStep,
): Promise<NodeReplacementOptions> {
  const oldId = requireContainer(node).id;
  const folder = node.evidence?.config?.dir || DATA_DIR;
  const copyData = (newId: string, signal: AbortSignal) =>
    copyToNewContainer(engine, oldId, newId, folder, signal);
  // Newer official images declare no volume, so the data may be in the container itself and would be lost with it.
  const copyDataUnlessMounted = async (newId: string, signal: AbortSignal) => {
    const { Mounts } = await inspectContainer(engine, oldId, signal);
    if ((Mounts ?? []).some((m) => isWithinPath(folder, m.Destination))) return;
    await copyData(newId, signal).catch((error: unknown) => {
      if (node.intendedRole !== 'sentinel' || !isNotFoundError(error)) throw error;
    });
  };
  switch (change.kind) {
    case 'sentinelFile':
      return planSentinelFileMove(engine, node, change.path);
    case 'volume':
      return {
        containerChanges: { volume: { name: recreatedVolumeName(node), target: folder } },
        prepareNewContainer: copyData,
      };
    case 'modules': {
      const { modules } = change;
      return {
        containerChanges: { bundledModules: modules },
        prepareNewContainer: async (newId, signal) => {
          await copyDataUnlessMounted(newId, signal);
          await copyUnmountedFile(engine, node, newId, modules.configFile, signal);
        },
      };
    }
    case 'fixedAddress':
      return { containerChanges: { staticAddress: true }, prepareNewContainer: copyDataUnlessMounted };
    case 'publish':
      return {
        containerChanges: { portToPublish: { port: node.port, hostIp: '127.0.0.1' } },
        prepareNewContainer: copyDataUnlessMounted,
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
): Promise<NodeReplacementOptions> {
  const content = await readContainerFile(engine, requireContainer(node).id, path);
  if (!content)
    throw new Failure(text('{0} no longer has a file {1}', node.name, path), { remedies: ['showLog'] });
  const { Mounts } = await inspectContainer(engine, requireContainer(node).id);
  const hasPersistentDataDir = (Mounts ?? []).some(
    (m) => m.Destination === DATA_DIR && (m.Type === 'bind' || !/^[0-9a-f]{64}$/.test(m.Name ?? '')),
  );
  const unsavedState = node.pollResult.kind === 'sentinel' ? node.pollResult : undefined;
  const file = {
    path: SENTINEL_CONFIG_FILE,
    content: rewriteSentinelFile(content.toString('utf8'), unsavedState),
    mode: 0o600,
    uid: SERVER_UID,
    gid: SERVER_GID,
  };
  return {
    containerChanges: {
      replaceArguments: new Map([[path, `${DATA_DIR}/${SENTINEL_CONFIG_FILE}`]]),
      mountToRemove: path,
      ...(hasPersistentDataDir ? {} : { volume: { name: recreatedVolumeName(node), target: DATA_DIR } }),
    },
    prepareNewContainer: (newId, signal) => writeContainerFiles(engine, newId, DATA_DIR, [file], { signal }),
  };
}
