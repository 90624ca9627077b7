import { randomInt } from 'node:crypto';
import type { Engine } from '../../docker/engine';
import { putFiles } from '../../docker/files';
import { holdContainer } from '../../docker/helper-container';
import { type Backup, type BackupShard, backupVolume, SAVED_DIR, shardFolder } from '../../domain/backup';
import { errorMessage, Failure } from '../../domain/failure';
import type { OperationContext } from '../../domain/operation-context';
import { parseInfo, serverFacts } from '../../domain/parse/info';
import { randomPassword } from '../../domain/secrets';
import { text } from '../../domain/text';
import { serverTarget } from '../../monitor/server-target';
import { NodeConnection } from '../../redis/connection';
import { serverVersionOf } from '../create/inspect-image';
import { NotYet, waitUntil } from '../wait';
import type { DataMasters } from './create-backup';

const CONFIG = 'saved-data.conf';

/** Loading several gigabytes takes a while. In ms. */
const LOADED_MS = 600_000;

/** More than servers in use have; databases without keys cost next to nothing. */
const DATABASES = 1024;

/** What a server says if another has its port: on the built-in engine, all containers share this machine's. */
const PORT_TAKEN = /address already in use.*failed listening on port/is;

/** Until a server has logged this, whoever answers on its port may be another one, with other data. */
const READY = /ready to accept connections/i;

/** A temporary server that has loaded a snapshot, for reading from. It ends when our process does. */
export interface LoadedServer {
  readonly connection: NodeConnection;
  /** Number of keys by database, without those that had expired when it loaded them. */
  readonly keys: ReadonlyMap<number, number>;
  /** Stops and removes it. @throws Failure */
  end(): Promise<void>;
}

/**
 * Loads a snapshot into a temporary server that uses the image of the restore's target, so we know whether that version
 * can read the file before anything is changed. The server writes nothing and has a new password.
 * @throws Failure with the server's own words if it cannot load the file; Cancelled. Nothing is left behind then
 */
async function loadShard(
  engine: Engine,
  image: string,
  volume: string,
  shard: BackupShard,
  index: number,
  modules: readonly string[],
  signal: AbortSignal,
): Promise<LoadedServer> {
  const { product } = await serverVersionOf(engine, image, signal);
  const password = randomPassword(randomInt);
  // Several servers run at once, and an engine may have a single network for all containers.
  const port = randomInt(10_000, 32_000);
  const lines = [
    `port ${port}`,
    `requirepass ${password}`,
    `dir ${SAVED_DIR}/${shardFolder(index)}`,
    `dbfilename ${shard.file}`,
    `databases ${DATABASES}`,
    'appendonly no',
    'save ""',
    ...modules.map((module) => `loadmodule ${module}`),
    '',
  ];
  const conf = { path: CONFIG, content: lines.join('\n'), mode: 0o600, uid: 0, gid: 0 };
  const helper = await holdContainer(
    engine,
    {
      image,
      // The shell turns into the server; a process beside it stops the server when the input closes.
      script: `exec 3<&0; (cat <&3 >/dev/null; kill -TERM $$) & exec ${product}-server /${CONFIG}`,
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
    const keys = await waitUntil(
      text('Loading the backup of {0}', shard.node),
      async () => {
        if (helper.hasEnded()) throw notLoaded(image, shard, helper.words());
        if (!READY.test(helper.words())) return new NotYet(`${shard.node}: still loading`);
        try {
          return loadedKeys(String(await connection.run(['INFO'])), shard);
        } catch (error) {
          return new NotYet(errorMessage(error));
        }
      },
      { signal, timeoutMs: LOADED_MS, everyMs: 50 },
    );
    return { connection, keys, end };
  } catch (error) {
    await end();
    if (PORT_TAKEN.test(helper.words()))
      return loadShard(engine, image, volume, shard, index, modules, signal);
    throw error;
  }
}

/**
 * The modules that a server has loaded from files, with their arguments, as written in a configuration file. Servers
 * before 7.0 do not report the files.
 * @throws NoRoute, NoReply, ServerError
 */
export async function loadedModules(connection: NodeConnection): Promise<string[]> {
  const [reply] = await connection.batch([['MODULE', 'LIST']]);
  if (!Array.isArray(reply)) return [];
  return reply.flatMap((module) => {
    const fields = Array.isArray(module) ? module : [];
    const field = (name: string): unknown => fields[fields.indexOf(name) + 1];
    const path = fields.includes('path') ? String(field('path')) : '';
    const args = field('args');
    return path.startsWith('/') ? [[path, ...(Array.isArray(args) ? args.map(String) : [])].join(' ')] : [];
  });
}

function loadedKeys(reply: string, shard: BackupShard): Map<number, number> | NotYet {
  const info = parseInfo(reply);
  if (serverFacts(info).loading) return new NotYet(`${shard.node}: still loading`);
  const keys = new Map<number, number>();
  for (const [field, value] of info) {
    const db = /^db(\d+)$/.exec(field);
    if (db) keys.set(Number(db[1]), Number(/keys=(\d+)/.exec(value)?.[1] ?? 0));
  }
  return keys;
}

/**
 * Builds a failure from the last log lines that mention an error. Servers finish their error output with a line about
 * exiting.
 */
function notLoaded(image: string, { node }: BackupShard, words: string): Failure {
  const lines = words
    .split('\n')
    .map((line) => line.replace(/^\d+:\w .*? [*#.-] /, '').trim())
    // The server and its modules begin by naming their versions.
    .filter((line) => line !== '' && !/version=\S+, bits=|^<\w+> .* version \d/.test(line));
  const telling = lines.filter((line) => /error|can't|fatal|unknown|invalid|version|short read/i.test(line));
  return new Failure(text('The backup of {0} could not be loaded by the image {1}', node, image), {
    why: (telling.length > 0 ? telling : lines).slice(-2).join('; '),
    next: text('Nothing was changed. Newer servers can read older snapshots, but not the other way round.'),
    remedies: ['showLog'],
  });
}

/**
 * Loads each snapshot of a backup into a temporary server that uses the target's image, while `act` runs.
 * @param modules the modules of the target's servers, without which their data types cannot be read
 * @throws Failure, Cancelled; no server is left behind
 */
export async function withLoaded<T>(
  engine: Engine,
  { masters }: DataMasters,
  backup: Backup,
  modules: readonly string[],
  { signal }: Pick<OperationContext, 'signal'>,
  act: (from: LoadedServer[]) => Promise<T>,
): Promise<T> {
  const image = masters[0]?.container.image ?? '';
  const loading = await Promise.allSettled(
    backup.shards.map((shard, i) =>
      loadShard(engine, image, backupVolume(backup), shard, i, modules, signal),
    ),
  );
  const loaded = loading.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  try {
    for (const one of loading) if (one.status === 'rejected') throw one.reason;
    return await act(loaded);
  } finally {
    await Promise.all(loaded.map((server) => server.end()));
  }
}
