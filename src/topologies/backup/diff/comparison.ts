/** A backup on temporary servers, beside a topology whose clients keep working. */

import type { Backup } from '../../../core/model/backup';
import { text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import { ServerError } from '../../../core/redis/reply';
import { readDigestsWithoutScript } from '../../compare-data/client-side-digests';
import {
  compareKeyDigests,
  type KeyComparisonVerdict,
  probeComparisonSupport,
  readServerTime,
} from '../../compare-data/compare-keys';
import {
  type ComparedServer,
  type DigestLine,
  digestLinesIn,
  formatDigestLine,
  parseDigestLine,
  readDigestBuffer,
} from '../../compare-data/key-digests';
import { type KeyPage, keyToBuffer } from '../../compare-data/key-pages';
import { type ConnectedServer, runInDatabase, sum, tryInDatabase } from '../../nodes/keyspace';
import type { OperationScope } from '../../nodes/operation-scope';
import { awaitAllThenThrow } from '../../nodes/wait';
import { findDataMasters, oldestOrNewestMasterImage } from '../data-masters';
import { createBackupKeyComparer, INEXACT_EXPIRY_TOLERANCE_MS } from '../restore/compare-keys';
import { type LoadedBackupServer, withLoadedBackupServers } from '../restore/loaded-server';
import { readLoadedModules } from '../restore/modules';
import { removeDuplicatesInUnownedSlots } from '../restore/overlap';
import type { RestoreTarget, RestoreTargetMaster } from '../restore/restore-target';
import { MasterConnections, MastersChangedFailure } from './master-connections';

/** Fields that expire this soon are left out on both sides, so that they cannot expire between two reads. In ms. */
const EXPIRY_TOLERANCE_MS = 2000;

/** Up to this much memory for each key on average, a backup's strings are read many at once. */
const SMALL_KEY_BYTES = 1024;

const EMPTY_DIGEST_BUFFER = Buffer.alloc(0);

/**
 * Keeps a backup loaded while `action` runs.
 * @throws Failure, Cancelled; what `action` throws
 */
export async function withBackupComparison<T>(
  scope: OperationScope,
  backup: Backup,
  topologyId: string,
  action: (comparison: BackupComparison) => Promise<T>,
): Promise<T> {
  const { monitor, operation } = scope;
  const currentMasters = await findDataMasters(monitor, topologyId);
  using masters = new MasterConnections(scope, currentMasters);
  operation.reportStep(text('Loading {0}', backup.name));
  const engine = await monitor.connect();
  const modules = await readLoadedModules(masters.target.masters[0]);
  const image = await oldestOrNewestMasterImage(engine, currentMasters.masters, 'oldest');
  return await withLoadedBackupServers(
    engine,
    { image, modules },
    backup,
    operation.signal,
    async (loadedServers) => {
      const { from: sources } = await removeDuplicatesInUnownedSlots(
        loadedServers,
        backup.shards,
        operation.signal,
      );
      return action(new BackupComparison(sources, masters, operation.signal));
    },
  );
}

/** The keys of a page that one master owns. */
interface KeyPageOfMaster extends KeyPage {
  readonly master: RestoreTargetMaster;
}

/** Asks each master about its keys of a page. @returns the answers in the order of the page */
export async function queryOwningMasters<T>(
  target: RestoreTarget,
  page: KeyPage,
  query: (masterPage: KeyPageOfMaster) => Promise<readonly T[]>,
): Promise<T[]> {
  const { db, keys } = page;
  const master = target.masterOfKey(keys[0] ?? '');
  // Unless slots have moved, a page of one shard's backup belongs to one master.
  if (target.masters.length === 1 || keys.every((key) => target.masterOfKey(key) === master))
    return [...(await query({ ...page, master }))];
  const repliesInKeyOrder = new Array<T>(page.keys.length);
  await awaitAllThenThrow(
    Array.from(
      Map.groupBy(keys.keys(), (i) => target.masterOfKey(keys[i] ?? '')),
      async ([owner, indexes]) => {
        const ownerReplies = await query({ db, keys: indexes.map((i) => keys[i] ?? ''), master: owner });
        indexes.forEach((index, i) => {
          repliesInKeyOrder[index] = ownerReplies[i] as T;
        });
      },
    ),
  );
  return repliesInKeyOrder;
}

export class BackupComparison {
  readonly #comparedServers = new WeakMap<ConnectedServer, Promise<ComparedServer>>();
  readonly #clockOffsets = new Map<ConnectedServer, Promise<number>>();
  readonly #hasDatabaseByIndex = new Map<number, boolean>();

  constructor(
    /** The temporary servers, one for each shard of the backup. */
    readonly backupServers: readonly LoadedBackupServer[],
    readonly masters: MasterConnections,
    readonly signal: AbortSignal,
  ) {}

  /** See {@link MasterConnections.retryIfMastersChange}. */
  retryIfMastersChange<T>(action: (target: RestoreTarget) => Promise<T>): Promise<T> {
    return this.masters.retryIfMastersChange(
      action,
      () => !this.backupServers.some((source) => source.hasExited()),
    );
  }

  comparedServerOf(server: ConnectedServer): Promise<ComparedServer> {
    const side = this.#comparedServers.get(server) ?? probeComparisonSupport(server, false);
    this.#comparedServers.set(server, side);
    return side;
  }

  /** Clusters usually have only database 0. */
  async hasDatabase(db: number): Promise<boolean> {
    if (!this.#hasDatabaseByIndex.has(db)) {
      const select = async (master: RestoreTargetMaster) =>
        (await tryInDatabase(master, 0, [['SELECT', String(db)]]))[0];
      const replies = await awaitAllThenThrow(this.masters.target.masters.map(select));
      this.#hasDatabaseByIndex.set(db, !replies.some((reply) => reply instanceof ServerError));
    }
    return this.#hasDatabaseByIndex.get(db) === true;
  }

  /**
   * Compares the keys of a temporary server with the topology. `extra` is for a key that has expired on the temporary
   * server.
   * @param onPresent is called with how many of the keys a master certainly has
   * @throws MastersChangedFailure, Failure, Cancelled, and connection errors
   */
  async compare(
    target: RestoreTarget,
    source: LoadedBackupServer,
    page: KeyPage,
    onPresent?: (count: number) => void,
  ): Promise<KeyComparisonVerdict[]> {
    if (!(await this.hasDatabase(page.db))) return page.keys.map(() => 'missing');
    return queryOwningMasters(target, page, (masterPage) =>
      this.#compareOnMaster(source, masterPage, onPresent),
    );
  }

  /**
   * Digests of these keys on a master now, exact enough to notice a later change.
   * @throws as compare
   */
  async readKeyDigests(master: ConnectedServer, page: KeyPage): Promise<DigestLine[]> {
    const side = await this.comparedServerOf(master);
    const request = { db: page.db, expiryCutoff: 0, signal: this.signal };
    const lines = side.command
      ? digestLinesIn(await readDigestBuffer(side, side.command, page, request))
      : (await readDigestsWithoutScript(side, { ...request, keys: page.keys.map(keyToBuffer) })).map(
          formatDigestLine,
        );
    await this.#assertNoKeyRefused(master, page, lines);
    return lines;
  }

  /** A digest does not say why a key was refused. It may have moved, or our login may lack the permission. */
  async #assertNoKeyRefused(
    master: ConnectedServer,
    { db, keys }: KeyPage,
    lines: readonly DigestLine[],
  ): Promise<void> {
    const refusedKey = keys[lines.findIndex((line) => line.startsWith('refused '))];
    if (refusedKey === undefined) return;
    await runInDatabase(master, db, [['TYPE', keyToBuffer(refusedKey)]]);
    throw new MastersChangedFailure(this.masters.target.topology.name);
  }

  /** The later of two clocks, in ms since 1970. */
  async #latestServerTime(servers: readonly ConnectedServer[]): Promise<number> {
    const clockOffsetOf = (server: ConnectedServer): Promise<number> =>
      getOrCreate(this.#clockOffsets, server, async () => (await readServerTime(server)) - performance.now());
    return Math.ceil(Math.max(...(await Promise.all(servers.map(clockOffsetOf)))) + performance.now());
  }

  /** Only keys whose first reading leaves a doubt are read again, since a backup changes only by expiry. */
  async #compareOnMaster(
    source: LoadedBackupServer,
    masterPage: KeyPageOfMaster,
    onPresent?: (count: number) => void,
  ): Promise<KeyComparisonVerdict[]> {
    const { master, db, keys } = masterPage;
    const [backupSide, liveSide] = await Promise.all([
      this.comparedServerOf(source),
      this.comparedServerOf(master),
    ]);
    const compareSlowly = async (keysToCompare: readonly string[]): Promise<KeyComparisonVerdict[]> =>
      (await createBackupKeyComparer(source, master, this.signal))(db, keysToCompare.map(keyToBuffer));
    if (!backupSide.command || !liveSide.command) {
      const verdicts = await compareSlowly(keys);
      // That comparison takes a refused key for a missing one.
      const missing = keys.filter((_, i) => verdicts[i] === 'missing');
      await runInDatabase(
        master,
        db,
        missing.map((key) => ['TYPE', keyToBuffer(key)]),
      );
      return verdicts.map(treatChangingAsUnchecked);
    }
    const request = {
      expiryCutoff: (await this.#latestServerTime([source, master])) + EXPIRY_TOLERANCE_MS,
      signal: this.signal,
    };
    const usesMget = source.memoryBytes <= SMALL_KEY_BYTES * sum(source.keyCountByDatabase.values());
    const [backupDigests = EMPTY_DIGEST_BUFFER, masterDigests = EMPTY_DIGEST_BUFFER] =
      await awaitAllThenThrow([
        readDigestBuffer(backupSide, backupSide.command, masterPage, { ...request, usesMget }),
        readDigestBuffer(liveSide, liveSide.command, masterPage, request),
      ]);
    if (backupDigests.equals(masterDigests) && !masterDigests.includes('none ')) {
      onPresent?.(keys.length);
      return keys.map(() => 'same');
    }
    const backupLines = digestLinesIn(backupDigests);
    const masterLines = digestLinesIn(masterDigests);
    await this.#assertNoKeyRefused(master, masterPage, masterLines);
    onPresent?.(masterLines.filter((line) => !line.startsWith('none ')).length);
    const now = await this.#latestServerTime([source, master]);
    const toleranceMs =
      backupSide.hasExactExpiry && liveSide.hasExactExpiry ? 0 : INEXACT_EXPIRY_TOLERANCE_MS;
    const uncertainIndexes: number[] = [];
    const verdicts = backupLines.map((line, i): KeyComparisonVerdict => {
      if (line === masterLines[i]) return 'same';
      const backupDigest = parseDigestLine(line);
      const verdict = compareKeyDigests(backupDigest, parseDigestLine(masterLines[i] ?? ''), toleranceMs);
      const mayHaveExpired =
        now > request.expiryCutoff || (backupDigest.expiresAt > 0 && backupDigest.expiresAt <= now);
      if (mayHaveExpired || verdict === 'unchecked' || verdict === 'extra') uncertainIndexes.push(i);
      return verdict;
    });
    if (uncertainIndexes.length === 0) return verdicts;
    const secondVerdicts = await compareSlowly(uncertainIndexes.map((i) => keys[i] ?? ''));
    for (const [i, index] of uncertainIndexes.entries())
      verdicts[index] = treatChangingAsUnchecked(secondVerdicts[i] ?? 'unchecked');
    return verdicts;
  }
}

/** The key or some of its fields have expired in the backup between two readings, so nothing is known of the rest. */
const treatChangingAsUnchecked = (verdict: KeyComparisonVerdict): KeyComparisonVerdict =>
  verdict === 'changing' ? 'unchecked' : verdict;
