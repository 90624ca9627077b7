import { errorMessage, Failure } from '../../domain/failure';
import type { NodeSnapshot } from '../../domain/snapshot';
import type { ServerAccess } from '../../monitor/roles';
import { ServerError } from '../../redis/reply';
import { coversValue, digestsOf } from '../keys/key-digests';
import { runIn, type Server, scanKeys, tryIn } from '../keys/keyspace';
import { ownConnection } from '../node-handle';

/** How many keys of a node another one lacks or has with another value, or why that is unknown. */
export type Comparison = { readonly ownKeys: number } | { readonly unknown: string };

/** Compares the keys in all databases, but not when they expire. @throws Cancelled, NoRoute, NoReply */
export async function compareData(
  monitor: ServerAccess,
  node: NodeSnapshot,
  other: NodeSnapshot,
  signal: AbortSignal,
): Promise<Comparison> {
  try {
    return await reading(monitor, node, (source) =>
      reading(monitor, other, async (target) => {
        let ownKeys = 0;
        for await (const { db, keys } of scanKeys(source, signal))
          for (let i = 0; i < keys.length; i += AT_ONCE)
            ownKeys += await countOwn(source, target, db, keys.slice(i, i + AT_ONCE));
        return { ownKeys };
      }),
    );
  } catch (error) {
    if (error instanceof Failure || error instanceof ServerError) return { unknown: errorMessage(error) };
    throw error;
  }
}

/** Limits how many values are in memory together. */
const AT_ONCE = 100;

async function countOwn(
  source: Server,
  target: Server,
  db: number,
  keys: readonly Buffer[],
): Promise<number> {
  const dumps = keys.map((key) => ['DUMP', key]);
  const own = await runIn(source, db, dumps);
  const theirs = await tryIn(target, db, dumps);
  let count = 0;
  const doubtful: Buffer[] = [];
  for (const [i, key] of keys.entries()) {
    const a = own[i];
    const b = theirs[i];
    if (b instanceof ServerError && !/^MOVED|slot not served/.test(b.message)) throw b;
    if (!Buffer.isBuffer(a)) continue;
    if (!Buffer.isBuffer(b)) count++;
    else if (!a.equals(b)) doubtful.push(key);
  }
  // Equal values can be serialized in another order or encoding.
  const left = await digestsOf(source, db, doubtful);
  const right = await digestsOf(target, db, doubtful);
  return count + left.filter((digest, i) => !coversValue(digest) || digest.value !== right[i]?.value).length;
}

/** A node whose cluster is down allows reads only for as long as this takes. */
export async function reading<T>(
  monitor: ServerAccess,
  node: NodeSnapshot,
  read: (server: Server) => Promise<T>,
): Promise<T> {
  const connection = ownConnection(monitor, node);
  const cluster = node.answer.kind === 'data' ? node.answer.cluster : undefined;
  const setting = 'cluster-allow-reads-when-down';
  try {
    if (cluster) await connection.run(['READONLY']);
    const refusesReads =
      cluster?.state === 'fail' &&
      String(await connection.run(['CONFIG', 'GET', setting])) === `${setting},no`;
    if (refusesReads) await connection.run(['CONFIG', 'SET', setting, 'yes']);
    try {
      return await read({ name: node.name, connection });
    } finally {
      if (refusesReads) await connection.run(['CONFIG', 'SET', setting, 'no']);
    }
  } finally {
    connection.close();
  }
}
