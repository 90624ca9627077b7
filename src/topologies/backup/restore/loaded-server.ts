import type { Engine } from '../../../core/docker/engine';
import { readContainerFile, writeContainerFiles } from '../../../core/docker/files/files';
import type { BackupShard } from '../../../core/model/backup';
import { errorMessage, Failure } from '../../../core/model/failure';
import { parseInfo } from '../../../core/model/parse/info';
import { quoteConfigArg, quoteShellArg } from '../../../core/model/quoting';
import { type Text, text } from '../../../core/model/text';
import { generatePassword } from '../../create/new-secrets';
import { AOF_REPLAY_CONFIG, aofReplayFailure, aofReplayLosses } from '../../data-files/aof-replay';
import { deleteAllKeys, keyCountsByDatabase, runInDatabase } from '../../nodes/keyspace';
import { rdbLoadFailure } from '../../nodes/load-failure';
import { parseServerMemory } from '../../nodes/memory-limits';
import { ConditionNotMet, waitUntil } from '../../nodes/wait';
import { readServerVersion } from '../../servers/inspect-image';
import {
  DATA_LOAD_TIMEOUT_MS,
  startTemporaryServer,
  type TemporaryServer,
} from '../../servers/temporary-server';
import {
  APPEND_ONLY_FILE,
  BACKUP_MOUNT_DIR,
  backupShardPath,
  backupVolumeName,
  DUMP_FILE,
  type RestorableFiles,
} from '../backup-layout';
import { assertBackupVolumeExists } from '../backup-volume';
import type { LoadedModule } from './modules';
import { moduleArgsForDumpingRules } from './time-series';

const CONFIG_FILE = 'saved-data.conf';

/** The server's folder. It has a link to the snapshot, which SAVE replaces without touching the backup. */
const WORK_DIR = '/loaded';

export const LOADED_RDB_PATH = `${WORK_DIR}/${DUMP_FILE}`;

/** More than servers in use have; databases without keys cost next to nothing. */
export const BACKUP_SERVER_DATABASE_COUNT = 1024;

/** The image and modules that a temporary server runs. Without a module, its data types cannot be read. */
export interface ServerSoftware {
  readonly image: string;
  readonly modules: readonly LoadedModule[];
}

/** A temporary server that has loaded a snapshot, for reading from. */
export interface LoadedBackupServer extends TemporaryServer {
  /** Number of keys by database, without those that had expired when it loaded them. */
  readonly keyCountByDatabase: ReadonlyMap<number, number>;
  /** The number of keys that had expired. Servers before 7.0 do not report it. */
  readonly expiredCount: number;
  /** The parts of an append-only file that the server could not replay, in whole sentences. */
  readonly aofReplayLosses: readonly Text[];
  /** The memory that the data takes. */
  readonly memoryBytes: number;
  /** The size of the file that it has loaded. */
  readonly fileBytes: number;
  /** A snapshot of everything but the keys. A second server makes it, so this one keeps them. */
  createRdbWithoutKeys(): Promise<Buffer>;
}

/**
 * Loads a snapshot into a temporary server that uses the image of the restore's target, so we know whether that version
 * can read the file before anything is changed. The server has a new password.
 * @throws Failure with the server's own message if it cannot load the file; Cancelled. Nothing is left behind then
 */
async function loadShard(
  engine: Engine,
  software: ServerSoftware,
  volume: string,
  shard: BackupShard,
  index: number,
  signal: AbortSignal,
): Promise<LoadedBackupServer> {
  const { image, modules } = software;
  const loadAgain = (): Promise<LoadedBackupServer> =>
    loadShard(engine, software, volume, shard, index, signal);
  const { product } = await readServerVersion(engine, image, signal);
  const password = generatePassword();
  const isAof = shard.file === APPEND_ONLY_FILE;
  const file = quoteShellArg(backupShardPath(shard, index));
  // A server writes to its append-only file.
  const provideFileCommand = isAof ? `cp ${file} ${WORK_DIR}` : `ln -s ${file} ${WORK_DIR}/${DUMP_FILE}`;
  const conf = { path: CONFIG_FILE, mode: 0o600, uid: 0, gid: 0 };
  const options = {
    name: shard.node,
    image,
    volume: { name: volume, target: BACKUP_MOUNT_DIR, readOnly: true },
    // Without its file, a server would start empty.
    setupScript: `ls ${file} && mkdir ${WORK_DIR} && ${provideFileCommand}`,
    command: `${product}-server /${CONFIG_FILE}`,
    waitMessage: text('Loading the backup of {0}', shard.node),
    copyFilesInto: (id: string, port: number) =>
      writeContainerFiles(
        engine,
        id,
        '/',
        [{ ...conf, content: loadedServerConfig(port, password, modules, isAof) }],
        {
          signal,
        },
      ),
    readLogin: async () => ({ password }),
    startFailureFrom: (output: string) =>
      aofReplayFailure(shard.node, image, output) ?? rdbLoadFailure(shard.node, image, output),
  };
  const server = await startTemporaryServer(engine, options, signal);
  try {
    // On a busy engine, the first tunnels to many servers can time out.
    const pollInfo = () =>
      server.connection.run(['INFO']).then(String, (error: unknown) => {
        if (server.hasExited()) throw options.startFailureFrom(server.output());
        return new ConditionNotMet(errorMessage(error));
      });
    const info = parseInfo(
      await waitUntil(options.waitMessage, pollInfo, { signal, timeoutMs: DATA_LOAD_TIMEOUT_MS }),
    );
    return {
      ...server,
      keyCountByDatabase: keyCountsByDatabase(info),
      expiredCount:
        Number(info.get('rdb_last_load_keys_expired') ?? 0) + Number(info.get('expired_keys') ?? 0),
      aofReplayLosses: isAof ? aofReplayLosses(shard.node, image, server.output()) : [],
      memoryBytes: parseServerMemory(info).data,
      fileBytes: shard.bytes,
      createRdbWithoutKeys: async () => saveWithoutKeys(engine, await loadAgain(), signal),
    };
  } catch (error) {
    await server.stopAndRemove();
    throw error;
  }
}

function loadedServerConfig(
  port: number,
  password: string,
  modules: readonly LoadedModule[],
  isAof: boolean,
): string {
  return [
    `port ${port}`,
    `requirepass ${password}`,
    `dir ${WORK_DIR}`,
    `databases ${BACKUP_SERVER_DATABASE_COUNT}`,
    ...(isAof ? AOF_REPLAY_CONFIG : ['appendonly no']),
    'save ""',
    ...modules
      .filter(({ loadArgs }) => loadArgs.length > 0)
      .map((module) =>
        ['loadmodule', ...module.loadArgs, ...moduleArgsForDumpingRules(module)]
          .map(quoteConfigArg)
          .join(' '),
      ),
    '',
  ].join('\n');
}

/** Ends the server afterwards. */
async function saveWithoutKeys(
  engine: Engine,
  server: LoadedBackupServer,
  signal: AbortSignal,
): Promise<Buffer> {
  try {
    await deleteAllKeys(server, signal);
    await runInDatabase(server, 0, [['SAVE']]);
    const snapshot = await readContainerFile(engine, server.containerId, LOADED_RDB_PATH, signal);
    if (!snapshot) throw new Failure(text('The backup could not be read'));
    return snapshot;
  } finally {
    await server.stopAndRemove();
  }
}

/**
 * Loads each snapshot into a temporary server while `action` runs.
 * @throws Failure, Cancelled; no server is left behind
 */
export async function withLoadedBackupServers<T>(
  engine: Engine,
  software: ServerSoftware,
  backup: RestorableFiles,
  signal: AbortSignal,
  action: (servers: LoadedBackupServer[]) => Promise<T>,
): Promise<T> {
  await assertBackupVolumeExists(engine, backup);
  const results = await Promise.allSettled(
    backup.shards.map((shard, i) => loadShard(engine, software, backupVolumeName(backup), shard, i, signal)),
  );
  const loadedServers = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  try {
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    return await action(loadedServers);
  } finally {
    await Promise.all(loadedServers.map((server) => server.stopAndRemove()));
  }
}
