import type { Engine } from '../../../core/docker/engine';
import { putFiles, readFile } from '../../../core/docker/files/files';
import type { BackupShard } from '../../../core/model/backup';
import { errorMessage, Failure } from '../../../core/model/failure';
import { memoryOf } from '../../../core/model/memory-limits';
import { parseInfo } from '../../../core/model/parse/info';
import { configWord, shellWord } from '../../../core/model/quoting';
import { loadFailure } from '../../../core/model/rdb/load-failure';
import { type Text, text } from '../../../core/model/text';
import { deleteKeys, keyCounts, runIn } from '../../compare-data/keyspace';
import { generatePassword } from '../../create/new-secrets';
import { NotYet, waitUntil } from '../../nodes/wait';
import { serverVersionOf } from '../../servers/inspect-image';
import { LOADED_MS, startTemporaryServer, type TemporaryServer } from '../../servers/temporary-server';
import {
  APPEND_ONLY_FILE,
  backupVolume,
  DUMP_FILE,
  SAVED_DIR,
  type Snapshots,
  shardPath,
} from '../backup-layout';
import { assertVolume } from '../backup-volume';
import { REPLAY_LINES, replayFailure, replayLosses } from '../snapshots/replay';
import type { Module } from './modules';
import { argumentsForDump } from './time-series';

const CONFIG = 'saved-data.conf';

/** The server's folder. It has a link to the snapshot, which SAVE replaces without touching the backup. */
const WORK_DIR = '/loaded';

export const SAVED_SNAPSHOT = `${WORK_DIR}/${DUMP_FILE}`;

/** More than servers in use have; databases without keys cost next to nothing. */
export const DATABASES = 1024;

/** What a temporary server runs. Without a module, its data types cannot be read. */
export interface Software {
  readonly image: string;
  readonly modules: readonly Module[];
}

/** A temporary server that has loaded a snapshot, for reading from. */
export interface LoadedServer extends TemporaryServer {
  /** Number of keys by database, without those that had expired when it loaded them. */
  readonly keys: ReadonlyMap<number, number>;
  /** The number of keys that had expired. Servers before 7.0 do not report it. */
  readonly expired: number;
  /** What it could not replay of an append-only file, in whole sentences. */
  readonly losses: readonly Text[];
  /** The memory that the data takes. */
  readonly bytes: number;
  /** The size of the file that it has loaded. */
  readonly fileBytes: number;
  /** A snapshot of everything but the keys. A second server makes it, so this one keeps them. */
  snapshotWithoutKeys(): Promise<Buffer>;
}

/**
 * Loads a snapshot into a temporary server that uses the image of the restore's target, so we know whether that version
 * can read the file before anything is changed. The server has a new password.
 * @throws Failure with the server's own words if it cannot load the file; Cancelled. Nothing is left behind then
 */
async function loadShard(
  engine: Engine,
  software: Software,
  volume: string,
  shard: BackupShard,
  index: number,
  signal: AbortSignal,
): Promise<LoadedServer> {
  const { image, modules } = software;
  const loadAgain = (): Promise<LoadedServer> => loadShard(engine, software, volume, shard, index, signal);
  const { product } = await serverVersionOf(engine, image, signal);
  const password = generatePassword();
  const isLog = shard.file === APPEND_ONLY_FILE;
  const file = shellWord(shardPath(shard, index));
  // A server writes to its append-only file.
  const provide = isLog ? `cp ${file} ${WORK_DIR}` : `ln -s ${file} ${WORK_DIR}/${DUMP_FILE}`;
  const conf = { path: CONFIG, mode: 0o600, uid: 0, gid: 0 };
  const options = {
    name: shard.node,
    image,
    volume: { name: volume, target: SAVED_DIR, readOnly: true },
    // Without its file, a server would start empty.
    setup: `ls ${file} && mkdir ${WORK_DIR} && ${provide}`,
    command: `${product}-server /${CONFIG}`,
    waitingFor: text('Loading the backup of {0}', shard.node),
    fill: (id: string, port: number) =>
      putFiles(engine, id, '/', [{ ...conf, content: configuration(port, password, modules, isLog) }], {
        signal,
      }),
    login: async () => ({ password }),
    failure: (output: string) =>
      replayFailure(shard.node, image, output) ?? loadFailure(shard.node, image, output),
  };
  const server = await startTemporaryServer(engine, options, signal);
  try {
    // On a busy engine, the first tunnels to many servers can time out.
    const ask = () =>
      server.connection.run(['INFO']).then(String, (error: unknown) => {
        if (server.hasEnded()) throw options.failure(server.output());
        return new NotYet(errorMessage(error));
      });
    const info = parseInfo(await waitUntil(options.waitingFor, ask, { signal, timeoutMs: LOADED_MS }));
    return {
      ...server,
      keys: keyCounts(info),
      expired: Number(info.get('rdb_last_load_keys_expired') ?? 0) + Number(info.get('expired_keys') ?? 0),
      losses: isLog ? replayLosses(shard.node, image, server.output()) : [],
      bytes: memoryOf(info).data,
      fileBytes: shard.bytes,
      snapshotWithoutKeys: async () => saveWithoutKeys(engine, await loadAgain(), signal),
    };
  } catch (error) {
    await server.end();
    throw error;
  }
}

function configuration(port: number, password: string, modules: readonly Module[], isLog: boolean): string {
  return [
    `port ${port}`,
    `requirepass ${password}`,
    `dir ${WORK_DIR}`,
    `databases ${DATABASES}`,
    ...(isLog ? REPLAY_LINES : ['appendonly no']),
    'save ""',
    ...modules
      .filter(({ load }) => load.length > 0)
      .map((module) => ['loadmodule', ...module.load, ...argumentsForDump(module)].map(configWord).join(' ')),
    '',
  ].join('\n');
}

/** Ends the server afterwards. */
async function saveWithoutKeys(engine: Engine, server: LoadedServer, signal: AbortSignal): Promise<Buffer> {
  try {
    await deleteKeys(server, signal);
    await runIn(server, 0, [['SAVE']]);
    const snapshot = await readFile(engine, server.containerId, SAVED_SNAPSHOT, signal);
    if (!snapshot) throw new Failure(text('The backup could not be read'));
    return snapshot;
  } finally {
    await server.end();
  }
}

/**
 * Loads each snapshot into a temporary server while `act` runs.
 * @throws Failure, Cancelled; no server is left behind
 */
export async function withLoaded<T>(
  engine: Engine,
  software: Software,
  backup: Snapshots,
  signal: AbortSignal,
  act: (from: LoadedServer[]) => Promise<T>,
): Promise<T> {
  await assertVolume(engine, backup);
  const loading = await Promise.allSettled(
    backup.shards.map((shard, i) => loadShard(engine, software, backupVolume(backup), shard, i, signal)),
  );
  const loaded = loading.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  try {
    for (const one of loading) if (one.status === 'rejected') throw one.reason;
    return await act(loaded);
  } finally {
    await Promise.all(loaded.map((server) => server.end()));
  }
}
