import { Failure } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import { type Text, text } from '../../../core/model/text';
import type { KeyBatch } from '../../compare-data/key-batch';
import {
  BULK_MS,
  type Command,
  readBatches,
  readingAhead,
  runIn,
  type Server,
  sum,
  tryIn,
} from '../../compare-data/keyspace';
import { settleAll } from '../../nodes/wait';
import { copyWithProtection, hasProtectedKeys, lostProtection, type Send } from './eviction-protection';
import { DATABASES, type LoadedServer } from './loaded-server';
import type { RestoreTarget } from './restore-target';
import { readKeys } from './scripts';

/** A batch ends with the value that reaches this size, and a larger value is read in pieces. That bounds our memory. */
const BATCH_BYTES = 1024 * 1024;

interface CopiedKeys {
  /** How many were sent. */
  readonly keys: number;
  readonly hasModuleValues: boolean;
  /** How many were rejected for lack of memory. */
  readonly rejected: number;
  /** A remark if keys have lost their protection from eviction. */
  readonly unprotected: Text | undefined;
}

/**
 * Copies every key of a server to the master that owns it, with its database, expiry and protection from eviction. Existing
 * keys are replaced.
 * @param copied called with the number of keys in each batch
 * @throws Failure naming the server that failed to return or accept them; LockLost and Cancelled between two batches
 */
export async function restoreKeys(
  from: LoadedServer,
  to: RestoreTarget,
  copied: (keys: number) => void,
  { signal, proveLock }: OperationContext,
): Promise<CopiedKeys> {
  let keys = 0;
  let hasModuleValues = false;
  let rejected = 0;
  let unprotected: Text | undefined;
  const protects = await hasProtectedKeys(from.connection);
  const parking = parkingOf(from);
  const commandsOf = (batch: KeyBatch): AsyncIterable<Buffer> =>
    batch.restoreCommands((name, bytes) => unpark(from, parking ?? 0, name, bytes));
  const write = (master: Server, batch: KeyBatch): Promise<number> =>
    send(master, commandsOf(batch), batch.count + 1);
  const copy = (master: Server, batch: KeyBatch): Promise<number> => {
    if (!protects) return write(master, batch);
    const source: Send = (commands) => tryIn(from, batch.db, commands);
    // Other sources may be piping keys through the same connection.
    const target: Send = (commands) =>
      master.connection.pipe(
        [encode([['SELECT', String(batch.db)], ...commands])],
        commands.length + 1,
        BULK_MS,
      );
    return copyWithProtection(
      batch.keys(),
      { source, target },
      () => write(master, batch),
      (why) => {
        unprotected ??= lostProtection(master.name, why);
      },
    );
  };
  await readingAhead(batches(from, signal), async (batch) => {
    await proveLock?.();
    rejected += sum(await settleAll(batch.groupBy(to.ownerOf).map(([master, own]) => copy(master, own))));
    keys += batch.count;
    hasModuleValues ||= batch.hasModuleValues();
    copied(batch.count);
  });
  return { keys, hasModuleValues, rejected, unprotected };
}

/** Reads the first batch, to know that reading works before anything is deleted. @throws Failure, Cancelled */
export async function proveReadable(from: LoadedServer, signal: AbortSignal): Promise<void> {
  await batches(from, signal).next();
  const parking = parkingOf(from);
  if (parking === undefined) return;
  // FLUSHDB would also drop the search indexes.
  const [parked] = await runIn(from, parking, [['RANDOMKEY']]);
  if (Buffer.isBuffer(parked)) await runIn(from, parking, [['UNLINK', parked]]);
}

/** Keys that have expired in the meantime are left out. */
const batches = (from: LoadedServer, signal: AbortSignal): AsyncGenerator<KeyBatch> =>
  readBatches(from, readKeys(parkingOf(from)), String(BATCH_BYTES), signal);

/** A database without keys. */
const parkingOf = ({ keys }: LoadedServer): number | undefined =>
  Array.from({ length: DATABASES }, (_, db) => db).find((db) => !keys.has(db));

/** Reads a parked DUMP, and deletes it. */
async function* unpark(from: Server, db: number, name: Buffer, bytes: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes; at += BATCH_BYTES) {
    const end = Math.min(bytes, at + BATCH_BYTES);
    const [piece] = await runIn(from, db, [
      ['GETRANGE', name, String(at), String(end - 1)],
      ...(end === bytes ? [['UNLINK', name]] : []),
    ]);
    if (!Buffer.isBuffer(piece) || piece.length !== end - at) throw new Error('a parked value is incomplete');
    yield piece;
  }
}

function encode(commands: readonly Command[]): Buffer {
  const bulk = (word: string | Buffer) => [`$${Buffer.byteLength(word)}\r\n`, word, '\r\n'];
  const parts = commands.flatMap((words) => [`*${words.length}\r\n`, ...words.flatMap(bulk)]);
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}

/** @returns the number of commands that were rejected for lack of memory */
async function send(master: Server, commands: AsyncIterable<Buffer>, count: number): Promise<number> {
  const errors = await master.connection.pipe(commands, count, BULK_MS);
  const other = errors.find(({ code }) => code !== 'OOM');
  if (other)
    throw new Failure(text('{0} rejected the keys', master.name), {
      why: other.message,
      remedies: ['showLog'],
    });
  return errors.length;
}
