import { posix } from 'node:path';
import type { Engine } from '../../../core/docker/engine';
import { writeContainerFiles } from '../../../core/docker/files/files';
import type { ContainerChanges } from '../../../core/docker/servers/replace-container';
import { DATA_DIR } from '../../../core/model/config/node-paths';
import { errorMessage, Failure } from '../../../core/model/failure';
import { NEVER_ABORTED } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf, requireContainer } from '../../../core/model/topology';
import type { NodeProvisioner } from '../../../core/monitor/monitor-interfaces';
import {
  readDumpFileLocation,
  removeDumpUnlessSavePoints,
  type ServerToSave,
  waitUntilNotSaving,
} from '../../data-files/consistent-save';
import { compactAppendOnlyFile, removeAppendOnlyFile } from '../../data-files/data-files';
import { EMPTY_RDB } from '../../data-files/sync-snapshot';
import { STOP_WRITE_PAUSE_DURATION_MS, writePauseMethodForStop } from '../../nodes/master-data';
import { readRole } from '../../nodes/node-handle';
import { writePauseCommands } from '../../nodes/pause-commands';
import { blockPromotion, hasAutomaticFailover } from '../../promotion-blocks/promotion-blocks';
import { serverStartCommand } from '../../server-config/server-config';
import { readImageStartOptions, readServerVersion } from '../../servers/inspect-image';
import { isDataNode, needsImageChange } from '../../servers/node-change';
import {
  configAfterChange,
  type NodeConfigFiles,
  nodeConfigTarFiles,
  readConfigValues,
  readNodeConfig,
  saveNodeConfig,
  serverOwnedTarFile,
} from '../../servers/node-config';
import { imageIdOf, readContainerImageName } from '../../servers/running-image';
import { waitUntilLoaded } from '../../servers/temporary-server';
import { DataNotLoadedFailure } from '../../start-stop/confirm-data';
import { countRejectedCommands, readLastRejectedCommandError } from './compare-replicas';
import { type NodeReplacementOptions, replaceNodeContainer } from './replace-node';
import { CONF_AFTER_FILE, CONF_BEFORE_FILE } from './restore-containers';
import {
  findRollbackStateForImage,
  type ReplicaRollbackState,
  readRollbackState,
  writeRollbackState,
} from './rollback-state';
import type { RollingRestartScope } from './rolling-restart-scope';

interface NodeRestart extends RollingRestartScope<NodeProvisioner> {
  readonly pendingNodeIds: ReadonlySet<string>;
  /** For a replica: it gives up its files, and copies its master. */
  readonly startsEmpty?: boolean;
  /** For a replica: the image and configuration that it goes back to. */
  readonly rollbackState?: ReplicaRollbackState;
}

/**
 * Gives a node a new container with the change. If its server does not start, the old container and configuration are
 * restored. Once the node saves its data, this cannot be canceled.
 * @returns remarks for the user
 * @throws Failure, Cancelled, and connection errors
 */
export async function restartNodeWithChange(node: NodeSnapshot, restart: NodeRestart): Promise<Text[]> {
  const { monitor, topology, change, operation, pendingNodeIds: pendingIds } = restart;
  const engine = await monitor.connect();
  const oldId = requireContainer(node).id;
  const master = masterOf(node, topology);
  const connectToServer = async (): Promise<ServerToSave> => ({
    name: node.name,
    connection: await monitor.connectionTo(node.id),
  });
  const dump = isDataNode(node) ? await readDumpFileLocation(await connectToServer()) : undefined;
  // A server refuses to exit while it writes its first append-only file.
  if (dump) await waitUntilNotSaving(await connectToServer(), operation.signal);
  // Also if the image stays: the container's own options name a tag, which may have moved to another version.
  const image = await readContainerImageName(engine, oldId);
  const rollbackTarget =
    restart.rollbackState ?? (await findRollbackStateForImage(engine, topology, node, change));
  const startsEmpty = master && (restart.startsEmpty || rollbackTarget !== undefined);
  // A replica skips commands that it does not know: Redis 8 sends HINCRBYFLOAT as HSETEX. With its snapshot, it would
  // continue from there and differ for good.
  const mayHaveSkippedCommands =
    master && needsImageChange(node, change) && !needsImageChange(master, change);
  const needsFullSync =
    startsEmpty || mayHaveSkippedCommands || (master && (await countRejectedCommands(monitor, node)) > 0);
  const emptySnapshotFiles = dump && needsFullSync ? [serverOwnedTarFile(dump.file, EMPTY_RDB)] : [];
  const isAheadOfMaster = master && pendingIds.has(master.id) && !rollbackTarget;
  const existingRollbackState = isAheadOfMaster ? await readRollbackState(engine, topology, node) : undefined;
  const loadsAppendOnlyFile = async (): Promise<boolean> =>
    !change.config &&
    (await readConfigValues((await connectToServer()).connection, ['appendonly'])).get('appendonly') ===
      'yes';
  let configBefore: NodeConfigFiles | undefined;
  const options: NodeReplacementOptions = {
    containerChanges: await containerDifferenceFor(engine, node, change.image ?? image),
    skipsRdbSave: master !== undefined && (needsFullSync || (await loadsAppendOnlyFile())),
    beforeStop: async () => {
      await saveNodeConfig(monitor, node);
      const pause =
        writePauseMethodForStop(node) === 'pause'
          ? writePauseCommands('pause', STOP_WRITE_PAUSE_DURATION_MS)
          : [];
      if (dump && !startsEmpty) await compactAppendOnlyFile(await connectToServer(), pause);
      if (master) await assertRolesUnchanged(restart, node, master);
      if (!startsEmpty) return;
      await operation.assertLockHeld?.();
      await removeAppendOnlyFile(engine, oldId, await connectToServer());
    },
    prepareNewContainer: async (newId) => {
      configBefore = await readNodeConfig(engine, node);
      const writerImage = rollbackTarget?.image ?? image;
      const configAfter = await configAfterChange(
        engine,
        topology.spec,
        node,
        rollbackTarget ?? configBefore,
        change,
        writerImage,
      );
      await writeContainerFiles(engine, oldId, '/', [
        serverOwnedTarFile(CONF_BEFORE_FILE, configBefore.conf),
        serverOwnedTarFile(CONF_AFTER_FILE, configAfter.conf),
      ]);
      if (existingRollbackState) await writeRollbackState(engine, newId, existingRollbackState);
      else if (isAheadOfMaster && pendingIds.has(node.id)) {
        const imageId = (await imageIdOf(engine, image)) ?? image;
        await writeRollbackState(engine, newId, {
          ...configBefore,
          image,
          imageId,
          master: requireContainer(master).id,
        });
      }
      await operation.assertLockHeld?.();
      if (master && needsFullSync) await (await monitor.connectionTo(master.id)).run(['PING']);
      await writeContainerFiles(engine, newId, DATA_DIR, [
        ...nodeConfigTarFiles(node, configAfter),
        ...emptySnapshotFiles,
      ]);
    },
    undoPreparation: async () =>
      configBefore && writeContainerFiles(engine, oldId, DATA_DIR, nodeConfigTarFiles(node, configBefore)),
    async verifyNewServer(newId) {
      // Until it was compared with its master, it must not replace one that crashes. restart-all.ts releases it.
      if (master && hasAutomaticFailover(topology)) await blockPromotion(monitor, topology, node);
      await waitUntilLoaded(monitor, node, newId);
    },
  };
  const dataNotLoadedFailure = (why: string | undefined): DataNotLoadedFailure =>
    new DataNotLoadedFailure(text('{0} has restarted, but did not load all of its data', node.name), {
      why,
      next: text(
        'The node’s previous data is in the file {0} in the container {1}. Copy that file out now with docker cp, and import it.',
        posix.join(dump?.folder ?? DATA_DIR, dump?.file ?? ''),
        requireContainer(node).name,
      ),
      remedies: ['showLog'],
    });
  const remarks: Text[] = [];
  const uncancelable = { ...operation, signal: NEVER_ABORTED };
  // The container is replaced even if only a setting changes, so that rollback and recovery need only one code path.
  const newId = await replaceNodeContainer(
    { ...restart, operation: uncancelable },
    node,
    options,
    remarks,
  ).catch((error: unknown) => {
    throw error instanceof DataNotLoadedFailure ? dataNotLoadedFailure(error.why) : error;
  });
  // A replica is compared with its master instead, and may be receiving a snapshot under the same name.
  if (!dump || master) return remarks;
  const why = await readLastRejectedCommandError(monitor, node, newId);
  if (why !== undefined) throw dataNotLoadedFailure(why);
  await removeDumpUnlessSavePoints(engine, newId, await connectToServer(), dump, monitor.log);
  return remarks;
}

async function containerDifferenceFor(
  engine: Engine,
  node: NodeSnapshot,
  image: string,
): Promise<ContainerChanges> {
  const { runsAs, entryPoint } = await readImageStartOptions(engine, image, NEVER_ABORTED);
  const command = serverStartCommand(
    await readServerVersion(engine, image, NEVER_ABORTED),
    !isDataNode(node),
  );
  return {
    image: { name: image, command, entryPoint: isDataNode(node) ? entryPoint : undefined, ...runsAs },
  };
}

/** A replica must not stop if it has been elected meanwhile, or is about to be needed. */
async function assertRolesUnchanged(
  { monitor }: RollingRestartScope,
  replica: NodeSnapshot,
  master: NodeSnapshot,
): Promise<void> {
  const queryRole = async ({ id }: NodeSnapshot): Promise<string> =>
    readRole({ connection: await monitor.connectionTo(id) }).catch(errorMessage);
  const masterRole = await queryRole(master);
  const replicaRole = await queryRole(replica);
  if (masterRole !== 'master' || replicaRole !== 'slave')
    throw new Failure(text('{0} was not restarted, because its master has changed or failed', replica.name), {
      why: `${master.name}: ${masterRole}; ${replica.name}: ${replicaRole}`,
      remedies: ['retry'],
    });
}
