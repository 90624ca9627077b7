/** The one way to compare keys: each server digests them, and only those that differ are looked at again. */

import { serverSupports } from '../../core/model/images/server-capabilities';
import { parseServerFacts } from '../../core/model/parse/info';
import { ServerError } from '../../core/redis/reply';
import {
  type ConnectedServer,
  type EvalCommandName,
  queryInfo,
  replyItems,
  tryInDatabase,
} from '../nodes/keyspace';
import { readDigestsWithoutScript, readDumpDigests } from './client-side-digests';
import {
  type ComparedServer,
  type DigestRequest,
  type KeyDigest,
  NO_KEY_DIGEST,
  readScriptDigests,
} from './key-digests';

/**
 * How a copy has a key of the original. `extra`: only the copy has it. `changing`: it has changed on the original meanwhile.
 * `unchecked`: type and expiry are the same, and the values may be.
 */
export type KeyComparisonVerdict = 'same' | 'missing' | 'extra' | 'different' | 'changing' | 'unchecked';

export interface KeyCompareOptions {
  readonly signal: AbortSignal;
  /** Whether writes may be paused. Before Redis 7.0, a script would wait for the end of such a pause. */
  readonly mayWritesBePaused?: boolean;
  /** By how much two expiry times may differ if a server tells only what is left, as before Redis 7.0. In ms. */
  readonly expiryToleranceMs?: number;
  /** Waits until the copy has received what the original has done so far. */
  readonly waitForCopy?: () => Promise<void>;
}

/** @throws Failure, Cancelled, and connection errors */
export type KeyComparer = (db: number, keys: readonly Buffer[]) => Promise<KeyComparisonVerdict[]>;

/** Before Redis 7, a replica counts a time to live from when it gets the command. In ms. */
const DEFAULT_EXPIRY_TOLERANCE_MS = 2000;

/** Finds out which commands a server offers for a comparison. @throws connection errors */
export async function probeComparisonSupport(
  server: ConnectedServer,
  mayWritesBePaused: boolean,
): Promise<ComparedServer> {
  const facts = parseServerFacts(await queryInfo(server, 'server'));
  const hasExactExpiry = serverSupports(facts, 'pexpireTime');
  const commands: EvalCommandName[] = serverSupports(facts, 'evalReadOnly') ? ['EVAL_RO'] : [];
  if (!mayWritesBePaused) commands.push('EVAL');
  for (const command of commands) {
    const [reply] = await tryInDatabase(server, 0, [[command, 'return 1', '0']]);
    if (!(reply instanceof ServerError)) return { ...server, hasExactExpiry, command };
  }
  return { ...server, hasExactExpiry, command: undefined };
}

/** @param toleranceMs by how much the times of expiry may differ */
export function compareKeyDigests(
  original: KeyDigest,
  copy: KeyDigest,
  toleranceMs: number,
): KeyComparisonVerdict {
  if (original.kind === 'refused') return 'unchecked';
  const isAbsent = copy.kind === 'none' || copy.kind === 'refused';
  if (original.kind === 'none') return isAbsent ? 'same' : 'extra';
  if (isAbsent) return 'missing';
  const isSameExpiry =
    original.expiresAt === copy.expiresAt ||
    (original.expiresAt > 0 &&
      copy.expiresAt > 0 &&
      Math.abs(original.expiresAt - copy.expiresAt) <= toleranceMs);
  if (original.kind !== copy.kind || !isSameExpiry) return 'different';
  if (original.valueDigest === copy.valueDigest) return 'same';
  return original.mayDifferForEqualValues || copy.mayDifferForEqualValues ? 'unchecked' : 'different';
}

/** @throws Failure, and connection errors */
export async function createKeyComparer(
  original: ConnectedServer,
  copy: ConnectedServer,
  options: KeyCompareOptions,
): Promise<KeyComparer> {
  const {
    signal,
    mayWritesBePaused = false,
    expiryToleranceMs = DEFAULT_EXPIRY_TOLERANCE_MS,
    waitForCopy,
  } = options;
  const [originalSide, copySide] = await Promise.all([
    probeComparisonSupport(original, mayWritesBePaused),
    probeComparisonSupport(copy, mayWritesBePaused),
  ]);
  const toleranceMs = originalSide.hasExactExpiry && copySide.hasExactExpiry ? 0 : expiryToleranceMs;
  const readDigests = async (side: ComparedServer, request: DigestRequest): Promise<KeyDigest[]> => {
    const digests = await (side.command && originalSide.command && copySide.command
      ? readScriptDigests(side, side.command, request)
      : readDigestsWithoutScript(side, request));
    return digests.map((one) =>
      one.expiresAt > 0 && one.expiresAt <= request.expiryCutoff ? NO_KEY_DIGEST : one,
    );
  };
  const verdictOf = (a = NO_KEY_DIGEST, b = NO_KEY_DIGEST): KeyComparisonVerdict =>
    compareKeyDigests(a, b, toleranceMs);

  /** Keys and fields expire and change between two replies, so a difference counts only if the original stays as it was. */
  const compareByDigest: KeyComparer = async (db, keys) => {
    const request = { db, keys, expiryCutoff: 0, signal };
    const [firstOriginals, copies] = await Promise.all([
      readDigests(originalSide, request),
      readDigests(copySide, request),
    ]);
    const verdicts = keys.map((_, i) => verdictOf(firstOriginals[i], copies[i]));
    return recheckDiffering(keys, verdicts, async (differingKeys, indexes) => {
      await waitForCopy?.();
      const expiryCutoff = Math.max(...(await Promise.all([original, copy].map(readServerTime))));
      const secondRequest = { ...request, keys: differingKeys, expiryCutoff };
      const secondCopies = await readDigests(copySide, secondRequest);
      const secondOriginals = await readDigests(originalSide, secondRequest);
      return indexes.map((index, i) => {
        const verdict = verdictOf(secondOriginals[i], secondCopies[i]);
        const isConclusive =
          verdict === 'same' ||
          verdict === 'unchecked' ||
          verdictOf(firstOriginals[index], secondOriginals[i]) === 'same';
        return isConclusive ? verdict : 'changing';
      });
    });
  };
  if (originalSide.command && copySide.command) return compareByDigest;
  return async (db, keys) => {
    const request = { db, keys, expiryCutoff: 0, signal };
    const [originals, copies] = await Promise.all([
      readDumpDigests(originalSide, request),
      readDumpDigests(copySide, request),
    ]);
    const verdicts = keys.map((_, i) => verdictOf(originals[i], copies[i]));
    return recheckDiffering(keys, verdicts, (differingKeys) => compareByDigest(db, differingKeys));
  };
}

/** The verdicts, after comparing once more the keys that were not the same. */
async function recheckDiffering(
  keys: readonly Buffer[],
  verdicts: KeyComparisonVerdict[],
  recheck: (differingKeys: Buffer[], indexes: number[]) => Promise<KeyComparisonVerdict[]>,
): Promise<KeyComparisonVerdict[]> {
  const indexes = [...verdicts.keys()].filter((i) => verdicts[i] !== 'same');
  if (indexes.length === 0) return verdicts;
  const secondVerdicts = await recheck(
    keys.filter((_, i) => verdicts[i] !== 'same'),
    indexes,
  );
  for (const [i, index] of indexes.entries()) verdicts[index] = secondVerdicts[i] ?? 'unchecked';
  return verdicts;
}

/**
 * A server's time in ms since 1970; 0 if it does not tell. The clocks of two machines may disagree about what has
 * expired.
 */
export async function readServerTime(server: ConnectedServer): Promise<number> {
  const [seconds = 0, microseconds = 0] = replyItems((await tryInDatabase(server, 0, [['TIME']]))[0]).map(
    Number,
  );
  return seconds * 1000 + Math.floor(microseconds / 1000);
}
