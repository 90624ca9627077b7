/** A backup on temporary servers, beside a topology whose clients keep working. */

import type { Backup } from '../../../core/model/backup';
import { text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import { ServerError } from '../../../core/redis/reply';
import { compareDigests, sideOf, timeOf, type Verdict } from '../../compare-data/compare-keys';
import {
  type DigestLine,
  digestBufferOf,
  digestLine,
  digestLinesIn,
  parseDigest,
  type Side,
} from '../../compare-data/key-digests';
import { type KeyPage, keyBuffer } from '../../compare-data/key-pages';
import { runIn, type Server, sum, tryIn } from '../../compare-data/keyspace';
import { plainDigestsOf } from '../../compare-data/plain-digests';
import type { Work } from '../../nodes/node-handle';
import { settleAll } from '../../nodes/wait';
import { dataMasters, imageOf } from '../data-masters';
import { type LoadedServer, withLoaded } from '../restore/loaded-server';
import { loadedModules } from '../restore/modules';
import { comparerWith, INEXACT_MS, removeHiddenDuplicates } from '../restore/overlap';
import type { Master, RestoreTarget } from '../restore/restore-target';
import { CurrentMasters, MastersChanged } from './current-masters';

/** Fields that expire this soon are left out on both sides, so that they cannot expire between two reads. In ms. */
const MARGIN_MS = 2000;

/** Up to this much memory for each key on average, a backup's strings are read many at once. */
const SMALL_KEY_BYTES = 1024;

const NO_LINES = Buffer.alloc(0);

/** Keeps a backup loaded while `act` runs. @throws Failure, Cancelled; what `act` throws */
export async function withComparison<T>(
  work: Work,
  backup: Backup,
  topologyId: string,
  act: (comparison: Comparison) => Promise<T>,
): Promise<T> {
  const { monitor, operation } = work;
  const found = await dataMasters(monitor, topologyId);
  using masters = new CurrentMasters(work, found);
  operation.step(text('Loading {0}', backup.name));
  const engine = await monitor.connect();
  const modules = await loadedModules(masters.target.masters[0]);
  const image = await imageOf(engine, found.masters, 'oldest');
  return await withLoaded(engine, { image, modules }, backup, operation.signal, async (loaded) => {
    const { from } = await removeHiddenDuplicates(loaded, backup.shards, operation.signal);
    return act(new Comparison(from, masters, operation.signal));
  });
}

/** The keys of a page that one master owns. */
interface OwnedKeys extends KeyPage {
  readonly master: Master;
}

/** Asks each master about its keys of a page. @returns the answers in the order of the page */
export async function askOwners<T>(
  target: RestoreTarget,
  page: KeyPage,
  ask: (owned: OwnedKeys) => Promise<readonly T[]>,
): Promise<T[]> {
  const { db, keys } = page;
  const master = target.ownerOf(keys[0] ?? '');
  // Unless slots have moved, a page of one shard's backup belongs to one master.
  if (target.masters.length === 1 || keys.every((key) => target.ownerOf(key) === master))
    return [...(await ask({ ...page, master }))];
  const answers = new Array<T>(page.keys.length);
  await settleAll(
    Array.from(
      Map.groupBy(keys.keys(), (i) => target.ownerOf(keys[i] ?? '')),
      async ([owner, indexes]) => {
        const own = await ask({ db, keys: indexes.map((i) => keys[i] ?? ''), master: owner });
        indexes.forEach((index, i) => {
          answers[index] = own[i] as T;
        });
      },
    ),
  );
  return answers;
}

export class Comparison {
  readonly #sides = new WeakMap<Server, Promise<Side>>();
  readonly #clocks = new Map<Server, Promise<number>>();
  readonly #databases = new Map<number, boolean>();

  constructor(
    /** The temporary servers, one for each shard of the backup. */
    readonly sources: readonly LoadedServer[],
    readonly masters: CurrentMasters,
    readonly signal: AbortSignal,
  ) {}

  /** See {@link CurrentMasters.retry}. */
  retry<T>(act: (target: RestoreTarget) => Promise<T>): Promise<T> {
    return this.masters.retry(act, () => !this.sources.some((source) => source.hasEnded()));
  }

  sideOf(server: Server): Promise<Side> {
    const side = this.#sides.get(server) ?? sideOf(server, false);
    this.#sides.set(server, side);
    return side;
  }

  /** Clusters usually have only database 0. */
  async hasDatabase(db: number): Promise<boolean> {
    if (!this.#databases.has(db)) {
      const select = async (master: Master) => (await tryIn(master, 0, [['SELECT', String(db)]]))[0];
      const replies = await settleAll(this.masters.target.masters.map(select));
      this.#databases.set(db, !replies.some((reply) => reply instanceof ServerError));
    }
    return this.#databases.get(db) === true;
  }

  /**
   * How the topology has the keys of a temporary server. `extra` is for one that has expired there.
   * @param onPresent is told how many of the keys a master certainly has
   * @throws MastersChanged, Failure, Cancelled, and connection errors
   */
  async compare(
    target: RestoreTarget,
    source: LoadedServer,
    page: KeyPage,
    onPresent?: (count: number) => void,
  ): Promise<Verdict[]> {
    if (!(await this.hasDatabase(page.db))) return page.keys.map(() => 'missing');
    return askOwners(target, page, (owned) => this.#compareOwned(source, owned, onPresent));
  }

  /** What a master has under these names now, exactly enough to notice a later change. @throws as compare */
  async fingerprints(master: Server, page: KeyPage): Promise<DigestLine[]> {
    const side = await this.sideOf(master);
    const request = { db: page.db, horizon: 0, signal: this.signal };
    const lines = side.command
      ? digestLinesIn(await digestBufferOf(side, side.command, page, request))
      : (await plainDigestsOf(side, { ...request, keys: page.keys.map(keyBuffer) })).map(digestLine);
    await this.#assertServed(master, page, lines);
    return lines;
  }

  /** A digest does not say why a key was refused. It may have moved, or our login may lack the permission. */
  async #assertServed(master: Server, { db, keys }: KeyPage, lines: readonly DigestLine[]): Promise<void> {
    const refused = keys[lines.findIndex((line) => line.startsWith('refused '))];
    if (refused === undefined) return;
    await runIn(master, db, [['TYPE', keyBuffer(refused)]]);
    throw new MastersChanged(this.masters.target.topology.name);
  }

  /** The later of two clocks, in ms since 1970. */
  async #now(servers: readonly Server[]): Promise<number> {
    const startOf = (server: Server): Promise<number> =>
      getOrCreate(this.#clocks, server, async () => (await timeOf(server)) - performance.now());
    return Math.ceil(Math.max(...(await Promise.all(servers.map(startOf)))) + performance.now());
  }

  /** Only keys whose first reading leaves a doubt are read again, since a backup changes only by expiry. */
  async #compareOwned(
    source: LoadedServer,
    owned: OwnedKeys,
    onPresent?: (count: number) => void,
  ): Promise<Verdict[]> {
    const { master, db, keys } = owned;
    const [saved, live] = await Promise.all([this.sideOf(source), this.sideOf(master)]);
    const compareSlowly = async (some: readonly string[]): Promise<Verdict[]> =>
      (await comparerWith(source, master, this.signal))(db, some.map(keyBuffer));
    if (!saved.command || !live.command) {
      const verdicts = await compareSlowly(keys);
      // That comparison takes a refused key for a missing one.
      const missing = keys.filter((_, i) => verdicts[i] === 'missing');
      await runIn(
        master,
        db,
        missing.map((key) => ['TYPE', keyBuffer(key)]),
      );
      return verdicts.map(withoutChanging);
    }
    const request = { horizon: (await this.#now([source, master])) + MARGIN_MS, signal: this.signal };
    const usesMget = source.bytes <= SMALL_KEY_BYTES * sum(source.keys.values());
    const [ofBackup = NO_LINES, ofMaster = NO_LINES] = await settleAll([
      digestBufferOf(saved, saved.command, owned, { ...request, usesMget }),
      digestBufferOf(live, live.command, owned, request),
    ]);
    if (ofBackup.equals(ofMaster) && !ofMaster.includes('none ')) {
      onPresent?.(keys.length);
      return keys.map(() => 'same');
    }
    const originals = digestLinesIn(ofBackup);
    const copies = digestLinesIn(ofMaster);
    await this.#assertServed(master, owned, copies);
    onPresent?.(copies.filter((line) => !line.startsWith('none ')).length);
    const now = await this.#now([source, master]);
    const toleranceMs = saved.isExact && live.isExact ? 0 : INEXACT_MS;
    const doubts: number[] = [];
    const verdicts = originals.map((line, i): Verdict => {
      if (line === copies[i]) return 'same';
      const original = parseDigest(line);
      const verdict = compareDigests(original, parseDigest(copies[i] ?? ''), toleranceMs);
      const mayHaveExpired = now > request.horizon || (original.expires > 0 && original.expires <= now);
      if (mayHaveExpired || verdict === 'unchecked' || verdict === 'extra') doubts.push(i);
      return verdict;
    });
    if (doubts.length === 0) return verdicts;
    const second = await compareSlowly(doubts.map((i) => keys[i] ?? ''));
    for (const [i, index] of doubts.entries()) verdicts[index] = withoutChanging(second[i] ?? 'unchecked');
    return verdicts;
  }
}

/** The key or some of its fields have expired in the backup between two readings, so nothing is known of the rest. */
const withoutChanging = (verdict: Verdict): Verdict => (verdict === 'changing' ? 'unchecked' : verdict);
