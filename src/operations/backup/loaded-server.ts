import { randomInt } from 'node:crypto';
import type { Engine } from '../../docker/engine';
import { putFiles, readFile } from '../../docker/files';
import { holdContainer } from '../../docker/helper-container';
import {
  APPEND_ONLY_FILE,
  type BackupShard,
  backupVolume,
  DUMP_FILE,
  SAVED_DIR,
  type Snapshots,
  shardPath,
} from '../../domain/backup';
import { errorMessage, Failure } from '../../domain/failure';
import { loadFailure } from '../../domain/load-failure';
import { parseInfo } from '../../domain/parse/info';
import { configWord, shellWord } from '../../domain/quoting';
import { memoryOf } from '../../domain/room';
import { randomPassword } from '../../domain/secrets';
import { type Text, text } from '../../domain/text';
import { serverTarget } from '../../monitor/server-target';
import { NodeConnection } from '../../redis/connection';
import { serverVersionOf } from '../create/inspect-image';
import { NotYet, waitUntil } from '../wait';
import { demandVolume } from './backup-volume';
import { deleteKeys, keyCounts, runIn, type Server } from './keyspace';
import type { Module } from './modules';
import { REPLAY_LINES, replayFailure, replayLosses } from './replay';
import { argumentsForDump } from './time-series';

const CONFIG = 'saved-data.conf';

/** The server's folder. It has a link to the snapshot, which SAVE replaces without touching the backup. */
const WORK_DIR = '/loaded';

/** Loading several gigabytes takes a while. In ms. */
export const LOADED_MS = 600_000;

/** More than servers in use have; databases without keys cost next to nothing. */
const DATABASES = 1024;

/** What a server says if another has its port: on the built-in engine, all containers share this machine's. */
const PORT_TAKEN = /address already in use.*failed listening on port/is;

/** Until a server has logged this, whoever answers on its port may be another one, with other data. */
const READY = /ready to accept connections/i;

/** What a temporary server runs. Without a module, its data types cannot be read. */
export interface Software {
  readonly image: string;
  readonly modules: readonly Module[];
}

/** A temporary server that has loaded a snapshot, for reading from. It ends when our process does. */
export interface LoadedServer extends Server {
  /** Number of keys by database, without those that had expired when it loaded them. */
  readonly keys: ReadonlyMap<number, number>;
  /** The number of keys that had expired. Servers before 7.0 do not report it. */
  readonly expired: number;
  /** What it could not replay of an append-only file, in whole sentences. */
  readonly losses: readonly Text[];
  /** The memory that the data takes. */
  readonly bytes: number;
  /** A snapshot of everything but the keys. A second server makes it, so this one keeps them. */
  snapshotWithoutKeys(): Promise<Buffer>;
  readonly containerId: string;
  /** Stops and removes it. @throws Failure */
  end(): Promise<void>;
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
  const password = randomPassword(randomInt);
  // Several servers run at once, and an engine may have a single network for all containers.
  const port = randomInt(10_000, 32_000);
  const isLog = shard.file === APPEND_ONLY_FILE;
  const conf = {
    path: CONFIG,
    content: configuration(port, password, modules, isLog),
    mode: 0o600,
    uid: 0,
    gid: 0,
  };
  const file = shellWord(shardPath(shard, index));
  // A server writes to its append-only file.
  const provide = isLog ? `cp ${file} ${WORK_DIR}` : `ln -s ${file} ${WORK_DIR}/${DUMP_FILE}`;
  // Without its file, a server would start empty.
  const link = `ls ${file} && mkdir ${WORK_DIR} && ${provide} || exit`;
  const helper = await holdContainer(
    engine,
    {
      image,
      // The shell turns into the server; a process beside it stops the server when the input closes.
      script: `${link}; exec 3<&0; (cat <&3 >/dev/null; kill -TERM $$ 2>/dev/null) & exec ${product}-server /${CONFIG}`,
      volume: { name: volume, target: SAVED_DIR, readOnly: true },
    },
    (id) => putFiles(engine, id, '/', [conf], { signal }),
    signal,
  );
  // It has no network and can only be reached through the engine.
  const container = { id: helper.id, ip: undefined, publishedPort: undefined };
  const target = serverTarget(engine, { name: shard.node, port, container }, async () => ({ password }));
  const connection = new NodeConnection(target);
  const end = async () => {
    connection.close();
    await helper.release();
  };
  try {
    const info = await waitUntil(
      text('Loading the backup of {0}', shard.node),
      async () => {
        if (helper.hasEnded())
          throw (
            replayFailure(shard.node, image, helper.words()) ?? loadFailure(shard.node, image, helper.words())
          );
        if (!READY.test(helper.words())) return new NotYet(`${shard.node}: still loading`);
        try {
          return parseInfo(String(await connection.run(['INFO'])));
        } catch (error) {
          return new NotYet(errorMessage(error));
        }
      },
      { signal, timeoutMs: LOADED_MS, everyMs: 50 },
    );
    return {
      name: shard.node,
      connection,
      containerId: helper.id,
      keys: keyCounts(info),
      expired: Number(info.get('rdb_last_load_keys_expired') ?? 0) + Number(info.get('expired_keys') ?? 0),
      losses: isLog ? replayLosses(shard.node, image, helper.words()) : [],
      bytes: memoryOf(info).data,
      snapshotWithoutKeys: async () => saveWithoutKeys(engine, await loadAgain(), signal),
      end,
    };
  } catch (error) {
    await end();
    if (PORT_TAKEN.test(helper.words())) return loadAgain();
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
    const snapshot = await readFile(engine, server.containerId, `${WORK_DIR}/${DUMP_FILE}`, signal);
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
  await demandVolume(engine, backup);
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
