/** A backup on temporary servers, beside a topology whose clients keep working. */

import type { Backup } from '../../../core/model/backup';
import { text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import { ServerError } from '../../../core/redis/reply';
import {
  compareDigests,
  type KeyVerdict,
  probeComparisonSide,
  readServerTime,
} from '../../compare-data/compare-keys';
import {
  type ComparisonSide,
  type DigestLine,
  digestLine,
  digestLinesIn,
  parseDigest,
  readDigestBuffer,
} from '../../compare-data/key-digests';
import { type KeyPage, keyBuffer } from '../../compare-data/key-pages';
import { readPlainDigests } from '../../compare-data/plain-digests';
import { type ConnectedServer, runInDatabase, sum, tryInDatabase } from '../../nodes/keyspace';
import type { Work } from '../../nodes/task';
import { settleAll } from '../../nodes/wait';
import { findDataMasters, mastersImage } from '../data-masters';
import { createSourceComparer, INEXACT_EXPIRY_TOLERANCE_MS } from '../restore/compare-keys';
import { type LoadedServer, withLoadedServers } from '../restore/loaded-server';
import { readLoadedModules } from '../restore/modules';
import { removeHiddenDuplicates } from '../restore/overlap';
import type { RestoreTarget, TargetMaster } from '../restore/restore-target';
import { CurrentMasters, MastersChanged } from './current-masters';

/** Fields that expire this soon are left out on both sides, so that they cannot expire between two reads. In ms. */
const EXPIRY_TOLERANCE_MS = 2000;

/** Up to this much memory for each key on average, a backup's strings are read many at once. */
const SMALL_KEY_BYTES = 1024;

const NO_LINES = Buffer.alloc(0);

/**
 * Keeps a backup loaded while `action` runs.
 * @throws Failure, Cancelled; what `action` throws
 */
export async function withBackupComparison<T>(
  work: Work,
  backup: Backup,
  topologyId: string,
  action: (comparison: BackupComparison) => Promise<T>,
): Promise<T> {
  const { monitor, operation } = work;
  const currentMasters = await findDataMasters(monitor, topologyId);
  using masters = new CurrentMasters(work, currentMasters);
  operation.step(text('Loading {0}', backup.name));
  const engine = await monitor.connect();
  const modules = await readLoadedModules(masters.target.masters[0]);
  const image = await mastersImage(engine, currentMasters.masters, 'oldest');
  return await withLoadedServers(engine, { image, modules }, backup, operation.signal, async (loaded) => {
    const { from: sources } = await removeHiddenDuplicates(loaded, backup.shards, operation.signal);
    return action(new BackupComparison(sources, masters, operation.signal));
  });
}

/** The keys of a page that one master owns. */
interface OwnedKeys extends KeyPage {
  readonly master: TargetMaster;
}

/** Asks each master about its keys of a page. @returns the answers in the order of the page */
export async function queryOwners<T>(
  target: RestoreTarget,
  page: KeyPage,
  query: (owned: OwnedKeys) => Promise<readonly T[]>,
): Promise<T[]> {
  const { db, keys } = page;
  const master = target.ownerOf(keys[0] ?? '');
  // Unless slots have moved, a page of one shard's backup belongs to one master.
  if (target.masters.length === 1 || keys.every((key) => target.ownerOf(key) === master))
    return [...(await query({ ...page, master }))];
  const answers = new Array<T>(page.keys.length);
  await settleAll(
    Array.from(
      Map.groupBy(keys.keys(), (i) => target.ownerOf(keys[i] ?? '')),
      async ([owner, indexes]) => {
        const ownerAnswers = await query({ db, keys: indexes.map((i) => keys[i] ?? ''), master: owner });
        indexes.forEach((index, i) => {
          answers[index] = ownerAnswers[i] as T;
        });
      },
    ),
  );
  return answers;
}

export class BackupComparison {
  readonly #sides = new WeakMap<ConnectedServer, Promise<ComparisonSide>>();
  readonly #clockOffsets = new Map<ConnectedServer, Promise<number>>();
  readonly #databases = new Map<number, boolean>();

  constructor(
    /** The temporary servers, one for each shard of the backup. */
    readonly sources: readonly LoadedServer[],
    readonly masters: CurrentMasters,
    readonly signal: AbortSignal,
  ) {}

  /** See {@link CurrentMasters.retry}. */
  retry<T>(action: (target: RestoreTarget) => Promise<T>): Promise<T> {
    return this.masters.retry(action, () => !this.sources.some((source) => source.hasEnded()));
  }

  sideOf(server: ConnectedServer): Promise<ComparisonSide> {
    const side = this.#sides.get(server) ?? probeComparisonSide(server, false);
    this.#sides.set(server, side);
    return side;
  }

  /** Clusters usually have only database 0. */
  async hasDatabase(db: number): Promise<boolean> {
    if (!this.#databases.has(db)) {
      const select = async (master: TargetMaster) =>
        (await tryInDatabase(master, 0, [['SELECT', String(db)]]))[0];
      const replies = await settleAll(this.masters.target.masters.map(select));
      this.#databases.set(db, !replies.some((reply) => reply instanceof ServerError));
    }
    return this.#databases.get(db) === true;
  }

  /**
   * Compares the keys of a temporary server with the topology. `extra` is for a key that has expired on the temporary
   * server.
   * @param onPresent is called with how many of the keys a master certainly has
   * @throws MastersChanged, Failure, Cancelled, and connection errors
   */
  async compare(
    target: RestoreTarget,
    source: LoadedServer,
    page: KeyPage,
    onPresent?: (count: number) => void,
  ): Promise<KeyVerdict[]> {
    if (!(await this.hasDatabase(page.db))) return page.keys.map(() => 'missing');
    return queryOwners(target, page, (owned) => this.#compareOwned(source, owned, onPresent));
  }

  /**
   * Digests of these keys on a master now, exact enough to notice a later change.
   * @throws as compare
   */
  async fingerprints(master: ConnectedServer, page: KeyPage): Promise<DigestLine[]> {
    const side = await this.sideOf(master);
    const request = { db: page.db, horizon: 0, signal: this.signal };
    const lines = side.command
      ? digestLinesIn(await readDigestBuffer(side, side.command, page, request))
      : (await readPlainDigests(side, { ...request, keys: page.keys.map(keyBuffer) })).map(digestLine);
    await this.#assertServed(master, page, lines);
    return lines;
  }

  /** A digest does not say why a key was refused. It may have moved, or our login may lack the permission. */
  async #assertServed(
    master: ConnectedServer,
    { db, keys }: KeyPage,
    lines: readonly DigestLine[],
  ): Promise<void> {
    const refusedKey = keys[lines.findIndex((line) => line.startsWith('refused '))];
    if (refusedKey === undefined) return;
    await runInDatabase(master, db, [['TYPE', keyBuffer(refusedKey)]]);
    throw new MastersChanged(this.masters.target.topology.name);
  }

  /** The later of two clocks, in ms since 1970. */
  async #latestClock(servers: readonly ConnectedServer[]): Promise<number> {
    const clockOffsetOf = (server: ConnectedServer): Promise<number> =>
      getOrCreate(this.#clockOffsets, server, async () => (await readServerTime(server)) - performance.now());
    return Math.ceil(Math.max(...(await Promise.all(servers.map(clockOffsetOf)))) + performance.now());
  }

  /** Only keys whose first reading leaves a doubt are read again, since a backup changes only by expiry. */
  async #compareOwned(
    source: LoadedServer,
    owned: OwnedKeys,
    onPresent?: (count: number) => void,
  ): Promise<KeyVerdict[]> {
    const { master, db, keys } = owned;
    const [backupSide, liveSide] = await Promise.all([this.sideOf(source), this.sideOf(master)]);
    const compareSlowly = async (keysToCompare: readonly string[]): Promise<KeyVerdict[]> =>
      (await createSourceComparer(source, master, this.signal))(db, keysToCompare.map(keyBuffer));
    if (!backupSide.command || !liveSide.command) {
      const verdicts = await compareSlowly(keys);
      // That comparison takes a refused key for a missing one.
      const missing = keys.filter((_, i) => verdicts[i] === 'missing');
      await runInDatabase(
        master,
        db,
        missing.map((key) => ['TYPE', keyBuffer(key)]),
      );
      return verdicts.map(changingAsUnchecked);
    }
    const request = {
      horizon: (await this.#latestClock([source, master])) + EXPIRY_TOLERANCE_MS,
      signal: this.signal,
    };
    const usesMget = source.bytes <= SMALL_KEY_BYTES * sum(source.keys.values());
    const [backupDigests = NO_LINES, masterDigests = NO_LINES] = await settleAll([
      readDigestBuffer(backupSide, backupSide.command, owned, { ...request, usesMget }),
      readDigestBuffer(liveSide, liveSide.command, owned, request),
    ]);
    if (backupDigests.equals(masterDigests) && !masterDigests.includes('none ')) {
      onPresent?.(keys.length);
      return keys.map(() => 'same');
    }
    const backupLines = digestLinesIn(backupDigests);
    const masterLines = digestLinesIn(masterDigests);
    await this.#assertServed(master, owned, masterLines);
    onPresent?.(masterLines.filter((line) => !line.startsWith('none ')).length);
    const now = await this.#latestClock([source, master]);
    const toleranceMs =
      backupSide.hasExactExpiry && liveSide.hasExactExpiry ? 0 : INEXACT_EXPIRY_TOLERANCE_MS;
    const uncertainIndexes: number[] = [];
    const verdicts = backupLines.map((line, i): KeyVerdict => {
      if (line === masterLines[i]) return 'same';
      const backupDigest = parseDigest(line);
      const verdict = compareDigests(backupDigest, parseDigest(masterLines[i] ?? ''), toleranceMs);
      const mayHaveExpired =
        now > request.horizon || (backupDigest.expires > 0 && backupDigest.expires <= now);
      if (mayHaveExpired || verdict === 'unchecked' || verdict === 'extra') uncertainIndexes.push(i);
      return verdict;
    });
    if (uncertainIndexes.length === 0) return verdicts;
    const secondVerdicts = await compareSlowly(uncertainIndexes.map((i) => keys[i] ?? ''));
    for (const [i, index] of uncertainIndexes.entries())
      verdicts[index] = changingAsUnchecked(secondVerdicts[i] ?? 'unchecked');
    return verdicts;
  }
}

/** The key or some of its fields have expired in the backup between two readings, so nothing is known of the rest. */
const changingAsUnchecked = (verdict: KeyVerdict): KeyVerdict =>
  verdict === 'changing' ? 'unchecked' : verdict;
