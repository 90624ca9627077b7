/** Finds the keys that a partial restore has to write, and checks that the topology can take them. */

import { inspectContainer } from '../../../core/docker/containers/containers';
import { Failure } from '../../../core/model/failure';
import { formatCount } from '../../../core/model/format';
import type { ByteString } from '../../../core/model/slots/key-names';
import { type Text, text } from '../../../core/model/text';
import { hasContainer } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import type { EngineAccess, TopologyReader } from '../../../core/monitor/monitor-interfaces';
import { type DigestLine, formatDigestLine, NO_KEY_DIGEST } from '../../compare-data/key-digests';
import {
  checkKeysExist,
  decodeMsgpackStrings,
  encodeMsgpackStrings,
  type KeyPage,
  keyToBuffer,
  scanKeyPages,
} from '../../compare-data/key-pages';
import { type ConnectedServer, runInDatabase, sum } from '../../nodes/keyspace';
import { describeContainerMemoryShortage, describeMemoryShortage } from '../../nodes/memory-limits';
import type { OperationScope } from '../../nodes/operation-scope';
import { readServerMemory } from '../../nodes/read-memory';
import { type BackupComparison, queryOwningMasters } from '../diff/comparison';
import type { KeyDifference } from '../diff/find-differences';
import type { LoadedBackupServer } from '../restore/loaded-server';
import { createProgressCounter } from '../restore/progress';
import type { RestoreTarget, RestoreTargetMaster } from '../restore/restore-target';

/** Which keys of a backup to restore. With both `missing` and `pattern`, only the missing keys that match are added. */
export interface KeySelection {
  /** Adds the keys that the topology lacks, and replaces none. */
  readonly onlyMissing?: boolean | undefined;
  /** A glob, as in SCAN. Without `missing`, the keys that match are added or replaced. */
  readonly pattern?: string | undefined;
  /** Further keys, from a list of differences. Each is restored only if the topology still has what that list showed. */
  readonly listedKeys?: readonly Pick<KeyDifference, 'db' | 'key' | 'topologyDigest'>[];
}

export const ABSENT_KEY_DIGEST: DigestLine = formatDigestLine(NO_KEY_DIGEST);

/** Keys to write. They stay packed, because there may be millions. */
export class KeyPageToRestore {
  readonly #keys: Buffer;
  readonly #fingerprints: Buffer;
  readonly count: number;
  /** How many of the keys replace a value. */
  readonly replacementCount: number;

  constructor(
    readonly source: LoadedBackupServer,
    readonly db: number,
    entries: readonly (readonly [key: ByteString, fingerprint: DigestLine])[],
  ) {
    this.#keys = encodeMsgpackStrings(entries.map(([key]) => key));
    this.#fingerprints = encodeMsgpackStrings(entries.map(([, fingerprint]) => fingerprint));
    this.count = entries.length;
    this.replacementCount = entries.filter(([, fingerprint]) => fingerprint !== ABSENT_KEY_DIGEST).length;
  }

  unpack(): KeyPage & { readonly fingerprints: readonly DigestLine[] } {
    return {
      db: this.db,
      keys: decodeMsgpackStrings(this.#keys),
      fingerprints: decodeMsgpackStrings(this.#fingerprints),
    };
  }
}

export interface KeysToRestore {
  readonly pages: readonly KeyPageToRestore[];
  /** How many keys of the backup were selected, including those that need no restore. */
  readonly selectedCount: number;
  /** How many of the listed keys have expired in the backup since the list was made. */
  readonly expiredCount: number;
}

const KEYS_PER_PAGE = 1000;

/** @throws Failure if the topology lacks the database of a key; Cancelled */
export async function findKeysToRestore(
  { operation }: OperationScope<TopologyReader>,
  comparison: BackupComparison,
  { onlyMissing: missing, pattern, listedKeys: listed = [] }: KeySelection,
): Promise<KeysToRestore> {
  const pages: KeyPageToRestore[] = [];
  let selectedCount = listed.length;
  let expiredCount = listed.length;
  const onChecked = createProgressCounter(operation, (count) =>
    text('Looking for keys to restore: {0} checked', formatCount(count)),
  );
  for (const source of comparison.backupServers) {
    const side = await comparison.comparedServerOf(source);
    const databases = missing || pattern !== undefined ? source.keyCountByDatabase.keys() : [];
    for await (const page of scanKeyPages(side, databases, operation.signal, pattern)) {
      const entries = await comparison.retryIfMastersChange(async (target) => {
        await assertDatabaseExists(comparison, page.db);
        return missing
          ? findAbsentKeys(comparison, target, page)
          : findDifferingKeys(comparison, target, source, page);
      });
      pages.push(new KeyPageToRestore(source, page.db, entries));
      selectedCount += page.keys.length;
      onChecked(page.keys.length);
    }
    for (const group of groupBy(listed, ({ db }) => db))
      for (let offset = 0; offset < group.length; offset += KEYS_PER_PAGE) {
        const { db } = group[0];
        const listedPage = group.slice(offset, offset + KEYS_PER_PAGE);
        await assertDatabaseExists(comparison, db);
        const existsInSource = await checkKeysExist(
          side,
          { db, keys: listedPage.map(({ key }) => key) },
          'together',
        );
        const entries = listedPage
          .filter((_, i) => existsInSource[i])
          .map(({ key, topologyDigest: fingerprint = ABSENT_KEY_DIGEST }) => [key, fingerprint] as const);
        pages.push(new KeyPageToRestore(source, db, entries));
        expiredCount -= entries.length;
      }
  }
  return { pages: pages.filter(({ count }) => count > 0), selectedCount, expiredCount };
}

async function assertDatabaseExists(comparison: BackupComparison, db: number): Promise<void> {
  if (await comparison.hasDatabase(db)) return;
  const { name } = comparison.masters.target.topology;
  throw new Failure(text('{0} has no database {1}, but the data has keys in it', name, db), {
    next: text(
      'Nothing was changed. Choose a topology that has this database; most clusters have only database 0.',
    ),
  });
}

async function findAbsentKeys(
  comparison: BackupComparison,
  target: RestoreTarget,
  page: KeyPage,
): Promise<[ByteString, DigestLine][]> {
  const mode = target.topology.shape === 'cluster' ? 'singly' : 'together';
  const exists = await queryOwningMasters(target, page, async (masterPage) =>
    checkKeysExist(await comparison.comparedServerOf(masterPage.master), masterPage, mode),
  );
  return page.keys.filter((_, i) => !exists[i]).map((key) => [key, ABSENT_KEY_DIGEST]);
}

async function findDifferingKeys(
  comparison: BackupComparison,
  target: RestoreTarget,
  source: LoadedBackupServer,
  page: KeyPage,
): Promise<[ByteString, DigestLine][]> {
  // The fingerprints come first. Otherwise, a client's write after the comparison would pass for the value to replace.
  const fingerprints = await queryOwningMasters(target, page, (masterPage) =>
    comparison.readKeyDigests(masterPage.master, masterPage),
  );
  const verdicts = await comparison.compare(target, source, page);
  return page.keys.flatMap((key, i): [ByteString, DigestLine][] =>
    verdicts[i] === 'same' || verdicts[i] === 'extra' ? [] : [[key, fingerprints[i] ?? ABSENT_KEY_DIGEST]],
  );
}

/** A sentence for each shard that would have to evict or refuse keys to take the chosen ones. @throws Failure, Cancelled */
export async function findKeyRestoreMemoryProblems(
  { monitor }: OperationScope<EngineAccess>,
  target: RestoreTarget,
  pages: readonly KeyPageToRestore[],
): Promise<Text[]> {
  const engine = await monitor.connect();
  const problems: Text[] = [];
  for (const master of target.masters) {
    const memory = await readServerMemory(master.connection);
    const containers = await Promise.all(
      [master.node, ...master.replicas].filter(hasContainer).map(async ({ name, container }) => ({
        name,
        limit: (await inspectContainer(engine, container.id)).HostConfig.Memory ?? 0,
      })),
    );
    if (memory.maxmemoryBytes === 0 && containers.every(({ limit }) => limit === 0)) continue;
    const bytes = await estimateGrowthBytes(master, target, pages);
    const problem =
      describeMemoryShortage(master.name, memory, bytes) ??
      containers.flatMap(
        ({ name, limit }) => describeContainerMemoryShortage(name, memory, bytes, limit) ?? [],
      )[0];
    if (problem) problems.push(problem);
  }
  return problems;
}

/** By how many bytes a master's data grows. */
async function estimateGrowthBytes(
  master: RestoreTargetMaster,
  target: RestoreTarget,
  pages: readonly KeyPageToRestore[],
): Promise<number> {
  let bytes = 0;
  for (const page of pages) {
    const { db, keys } = page.unpack();
    const commands = keys
      .filter((key) => target.masterOfKey(key) === master)
      .map((key) => ['MEMORY', 'USAGE', keyToBuffer(key)]);
    const usageOn = async (server: ConnectedServer, ...options: string[]): Promise<number> =>
      sum(
        (
          await runInDatabase(
            server,
            db,
            commands.map((command) => [...command, ...options]),
          )
        ).map(Number),
      );
    // Measuring every element would hold up the clients of the master.
    bytes +=
      (await usageOn(page.source, 'SAMPLES', '0')) - (page.replacementCount > 0 ? await usageOn(master) : 0);
  }
  return Math.max(0, bytes);
}
