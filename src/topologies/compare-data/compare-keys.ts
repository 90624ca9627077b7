/** The one way to compare keys: each server digests them, and only those that differ are looked at again. */

import { ServerError } from '../../core/redis/reply';
import { type DigestRequest, digestsOf, type KeyDigest, NO_KEY, type Side } from './key-digests';
import { infoOf, listOf, type ScriptCommand, type Server, tryIn } from './keyspace';
import { dumpDigestsOf, plainDigestsOf } from './plain-digests';

/**
 * How a copy has a key of the original. `extra`: only the copy has it. `changing`: it has changed on the original meanwhile.
 * `unchecked`: type and expiry are the same, and the values may be.
 */
export type Verdict = 'same' | 'missing' | 'extra' | 'different' | 'changing' | 'unchecked';

export interface CompareOptions {
  readonly signal: AbortSignal;
  /** Before Redis 7.0, a script would wait for the end of such a pause. */
  readonly mayWritesBePaused?: boolean;
  /** By how much two expiry times may differ if a server tells only what is left, as before Redis 7.0. In ms. */
  readonly inexactMs?: number;
  /** Waits until the copy has received what the original has done so far. */
  readonly caughtUp?: () => Promise<void>;
}

/** @throws Failure, Cancelled, and connection errors */
export type Comparer = (db: number, keys: readonly Buffer[]) => Promise<Verdict[]>;

/** Before Redis 7, a replica counts a time to live from when it gets the command. In ms. */
const INEXACT_MS = 2000;

/** Finds out which commands a server offers for a comparison. @throws connection errors */
export async function sideOf(server: Server, mayWritesBePaused: boolean): Promise<Side> {
  const isExact = Number.parseInt((await infoOf(server, 'server')).get('redis_version') ?? '', 10) >= 7;
  const commands: ScriptCommand[] = isExact ? ['EVAL_RO'] : [];
  if (!mayWritesBePaused) commands.push('EVAL');
  for (const command of commands) {
    const [reply] = await tryIn(server, 0, [[command, 'return 1', '0']]);
    if (!(reply instanceof ServerError)) return { ...server, isExact, command };
  }
  return { ...server, isExact, command: undefined };
}

/** @param toleranceMs by how much the times of expiry may differ */
export function compareDigests(original: KeyDigest, copy: KeyDigest, toleranceMs: number): Verdict {
  if (original.kind === 'refused') return 'unchecked';
  const isAbsent = copy.kind === 'none' || copy.kind === 'refused';
  if (original.kind === 'none') return isAbsent ? 'same' : 'extra';
  if (isAbsent) return 'missing';
  const isSameExpiry =
    original.expires === copy.expires ||
    (original.expires > 0 && copy.expires > 0 && Math.abs(original.expires - copy.expires) <= toleranceMs);
  if (original.kind !== copy.kind || !isSameExpiry) return 'different';
  if (original.value === copy.value) return 'same';
  return original.isOpaque || copy.isOpaque ? 'unchecked' : 'different';
}

/** @throws Failure, and connection errors */
export async function comparerOf(original: Server, copy: Server, options: CompareOptions): Promise<Comparer> {
  const { signal, mayWritesBePaused = false, inexactMs = INEXACT_MS, caughtUp } = options;
  const [own, its] = await Promise.all([
    sideOf(original, mayWritesBePaused),
    sideOf(copy, mayWritesBePaused),
  ]);
  const toleranceMs = own.isExact && its.isExact ? 0 : inexactMs;
  const read = async (side: Side, request: DigestRequest): Promise<KeyDigest[]> => {
    const digests = await (side.command && own.command && its.command
      ? digestsOf(side, side.command, request)
      : plainDigestsOf(side, request));
    return digests.map((one) => (one.expires > 0 && one.expires <= request.horizon ? NO_KEY : one));
  };
  const verdictOf = (a = NO_KEY, b = NO_KEY): Verdict => compareDigests(a, b, toleranceMs);

  /** Keys and fields expire and change between two replies, so a difference counts only if the original stays as it was. */
  const judge: Comparer = async (db, keys) => {
    const request = { db, keys, horizon: 0, signal };
    const [first, copies] = await Promise.all([read(own, request), read(its, request)]);
    const verdicts = keys.map((_, i) => verdictOf(first[i], copies[i]));
    return rejudged(keys, verdicts, async (suspects, indexes) => {
      await caughtUp?.();
      const horizon = Math.max(...(await Promise.all([original, copy].map(timeOf))));
      const again = { ...request, keys: suspects, horizon };
      const copiesNow = await read(its, again);
      const last = await read(own, again);
      return indexes.map((index, i) => {
        const verdict = verdictOf(last[i], copiesNow[i]);
        const isSettled =
          verdict === 'same' || verdict === 'unchecked' || verdictOf(first[index], last[i]) === 'same';
        return isSettled ? verdict : 'changing';
      });
    });
  };
  if (own.command && its.command) return judge;
  return async (db, keys) => {
    const request = { db, keys, horizon: 0, signal };
    const [dumps, copies] = await Promise.all([dumpDigestsOf(own, request), dumpDigestsOf(its, request)]);
    const verdicts = keys.map((_, i) => verdictOf(dumps[i], copies[i]));
    return rejudged(keys, verdicts, (suspects) => judge(db, suspects));
  };
}

/** The verdicts, with a second opinion on those keys that were not the same. */
async function rejudged(
  keys: readonly Buffer[],
  verdicts: Verdict[],
  judge: (suspects: Buffer[], indexes: number[]) => Promise<Verdict[]>,
): Promise<Verdict[]> {
  const indexes = [...verdicts.keys()].filter((i) => verdicts[i] !== 'same');
  if (indexes.length === 0) return verdicts;
  const second = await judge(
    keys.filter((_, i) => verdicts[i] !== 'same'),
    indexes,
  );
  for (const [i, index] of indexes.entries()) verdicts[index] = second[i] ?? 'unchecked';
  return verdicts;
}

/** In ms since 1970. The clocks of two machines may disagree about what has expired. 0 if the server does not tell. */
export async function timeOf(server: Server): Promise<number> {
  const [seconds = 0, microseconds = 0] = listOf((await tryIn(server, 0, [['TIME']]))[0]).map(Number);
  return seconds * 1000 + Math.floor(microseconds / 1000);
}
