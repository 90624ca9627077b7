import { startHelperContainer } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { COMPLETION_MARKER_FILE, DATA_DIR } from '../../core/model/config/node-paths';
import {
  parseServerVersion,
  type ServerVersion,
  serverVersionOf,
} from '../../core/model/images/server-version';
import type { OperationContext } from '../../core/model/operation-context';
import { readRdbAuxField } from '../../core/model/rdb/snapshot-fields';
import { text } from '../../core/model/text';
import { parseServerConfiguration } from '../../core/startup/configuration';
import type { NodeVolume } from '../../core/stored/node-volumes';
import type { NodeVolumeWithFiles } from '../../core/stored/recover-labels';
import { readRdbHeader } from '../data-files/decode-snapshot';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { confFileName } from '../server-config/server-config';

/** A node without a container, as its volume shows it. */
export interface OrphanedNode extends NodeVolumeWithFiles {
  /** The id of a container that mounts the node's volume. */
  readonly volumeContainerId: string;
  readonly hasCompletionMarker: boolean;
  /** The server that wrote its data; undefined if it has none. */
  readonly dataWriterVersion: ServerVersion | undefined;
  /** Whether the node has no persistence, but a snapshot that a synchronization may have left. */
  readonly hasSyncRdb: boolean;
}

export const nodeConfigFilePath = (isSentinel: boolean): string => `${DATA_DIR}/${confFileName(isSentinel)}`;

export const NODES_CONF_PATH = `${DATA_DIR}/nodes.conf`;

/** @throws Failure, Cancelled */
export async function readOrphanedNode(
  engine: Engine,
  volume: NodeVolume,
  volumeContainerId: string,
  signal: AbortSignal,
): Promise<OrphanedNode> {
  const readText = async (path: string) =>
    (await readContainerFile(engine, volumeContainerId, path, signal))?.toString() ?? '';
  const configuration = await readText(nodeConfigFilePath(volume.isSentinel));
  const {
    port,
    tls,
    clusterConfigFile: clusterFile,
    persistence,
    rdbFileName: snapshotFile,
    appendOnlyManifest,
  } = parseServerConfiguration(configuration);
  const manifest = persistence === 'aof' ? await readText(`${DATA_DIR}/${appendOnlyManifest}`) : '';
  const baseFile = /^file (\S+) seq \d+ type b\b/m.exec(manifest)?.[1];
  const dataFile = baseFile ? appendOnlyManifest.replace(/[^/]+$/, baseFile) : snapshotFile;
  const { bytes, whyUnreadable } =
    (await readRdbHeader(engine, volumeContainerId, `${DATA_DIR}/${dataFile}`, signal)) ?? {};
  const mayBeReplicated = bytes
    ? readRdbAuxField(bytes, 'repl-id') !== undefined
    : whyUnreadable !== undefined;
  return {
    ...volume,
    port: volume.port ?? tls?.port ?? port,
    volumeContainerId,
    configuration,
    clusterFile: clusterFile ? await readText(NODES_CONF_PATH) : '',
    hasCompletionMarker: (await readText(`${DATA_DIR}/${COMPLETION_MARKER_FILE}`)) !== '',
    dataWriterVersion: whyUnreadable ? parseServerVersion(FIRST_COMPRESSING_VERSION) : writerVersionOf(bytes),
    hasSyncRdb: persistence === 'none' && dataFile === 'dump.rdb' && mayBeReplicated,
  };
}

/** A file that cannot be decoded does not name its writer, but no earlier release compresses a file as a whole. */
const FIRST_COMPRESSING_VERSION = 'valkey server v=9.2.0';

function writerVersionOf(snapshot: Buffer | undefined): ServerVersion | undefined {
  for (const product of ['valkey', 'redis'] as const) {
    const version = snapshot && readRdbAuxField(snapshot, `${product}-ver`);
    if (version) return serverVersionOf({ product, version });
  }
  return undefined;
}

const RENAME_TIMEOUT_MS = 30_000;

/**
 * Keeps a node without persistence from loading keys that were deleted long ago. Only its log could tell whether somebody
 * saved the snapshot on purpose, so the file is kept under another name.
 * @throws Failure, Cancelled
 */
export async function renameSyncRdb(
  engine: Engine,
  { node, volume, hasSyncRdb: hasSyncSnapshot }: OrphanedNode,
  image: string,
  { signal, reportStep: step }: OperationContext,
): Promise<void> {
  if (!hasSyncSnapshot) return;
  const what = text(
    '{0} has no persistence, so its old snapshot is set aside as {1}',
    node,
    'dump.rdb.before-rebuild',
  );
  step(what);
  const script = `cd ${DATA_DIR} && mv dump.rdb dump.rdb.before-rebuild && echo renamed; read -r _`;
  const options = { image, script, volume: { name: volume, target: DATA_DIR, readOnly: false } };
  const helper = await startHelperContainer(engine, options, undefined, signal);
  try {
    const isDone = async () => helper.output().startsWith('renamed') || new ConditionNotMet(helper.output());
    await waitUntil(what, isDone, { signal, timeoutMs: RENAME_TIMEOUT_MS, pollIntervalMs: 50 });
  } finally {
    await helper.release();
  }
}
