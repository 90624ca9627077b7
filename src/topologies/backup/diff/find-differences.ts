import type { Backup } from '../../../core/model/backup';
import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { formatCount } from '../../../core/model/format';
import { keyCountIn } from '../../../core/model/parse/info';
import { eachSlot, SLOT_COUNT, type SlotRange } from '../../../core/model/slot-ranges';
import { type ByteString, slotOfByteString } from '../../../core/model/slots/key-names';
import { text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/collections';
import type { KeyComparisonVerdict } from '../../compare-data/compare-keys';
import type { DigestLine } from '../../compare-data/key-digests';
import { checkKeysExist, type KeyPage, scanKeyPages } from '../../compare-data/key-pages';
import { readValuePreviews, type ValuePreview } from '../../compare-data/value-previews';
import { forEachWithReadAhead, keyCountsByDatabase, queryInfo, sum } from '../../nodes/keyspace';
import type { OperationScope } from '../../nodes/operation-scope';
import { wrapServerError } from '../../nodes/server-errors';
import { awaitAllThenThrow } from '../../nodes/wait';
import type { LoadedBackupServer } from '../restore/loaded-server';
import { createProgressCounter } from '../restore/progress';
import type { RestoreTarget, RestoreTargetMaster } from '../restore/restore-target';
import { isSingleShardBackup } from '../single-shard-backup';
import { type BackupComparison, queryOwningMasters, withBackupComparison } from './comparison';

/** `unchecked`: type and expiry are the same, but equal values of this type may look different, as those of modules do. */
export const KEY_DIFFERENCE_KINDS = ['onlyInBackup', 'different', 'unchecked', 'onlyInTopology'] as const;

export type KeyDifferenceKind = (typeof KEY_DIFFERENCE_KINDS)[number];

export interface KeyDifference {
  readonly kind: KeyDifferenceKind;
  readonly db: number;
  readonly key: ByteString;
  readonly backupValue: ValuePreview | undefined;
  readonly topologyValue: ValuePreview | undefined;
  /**
   * The digest of the topology's value. A restore of this key replaces no other value than that. Undefined if it had
   * none.
   */
  readonly topologyDigest: DigestLine | undefined;
}

export interface BackupDiff {
  readonly counts: Readonly<Record<KeyDifferenceKind | 'same', number>>;
  /** Up to the limit for each kind, ordered by kind, database and name. */
  readonly keys: readonly KeyDifference[];
}

const KIND_BY_VERDICT: Readonly<Partial<Record<KeyComparisonVerdict, KeyDifferenceKind | 'same'>>> = {
  same: 'same',
  missing: 'onlyInBackup',
  different: 'different',
  unchecked: 'unchecked',
};

/**
 * Compares all keys of a backup with a topology, and changes nothing there. Each key is judged as it is when its turn
 * comes. After a failover or a slot move, it begins again.
 * @param limit how many keys of each kind are listed; all are counted
 * @throws Failure, Cancelled
 */
export function findKeyDifferences(
  scope: OperationScope,
  backup: Backup,
  topologyId: string,
  limit: number,
): Promise<BackupDiff> {
  return withBackupComparison(scope, backup, topologyId, (comparison) =>
    comparison.retryIfMastersChange((target) =>
      new KeyDifferenceSearch(scope, comparison, target, backup, limit).run(),
    ),
  ).catch((error: unknown) => {
    throw wrapServerError(text('"{0}" could not be compared', backup.name), error);
  });
}

const WRITE_COUNTERS = ['rdb_changes_since_last_save', 'rdb_last_save_time', 'master_repl_offset'];

/** Keeps both servers busy while this process handles their replies. */
const MAX_CONCURRENT_PAGES = 3;

interface ListedKey extends Pick<KeyDifference, 'kind' | 'db' | 'key'> {
  readonly source: LoadedBackupServer | undefined;
}

class KeyDifferenceSearch {
  readonly #counts = { same: 0, onlyInBackup: 0, different: 0, unchecked: 0, onlyInTopology: 0 };
  readonly #listedKeys: ListedKey[] = [];
  /** How many keys of the backup the masters were seen to have. */
  #presentKeyCount = 0;
  /** For each temporary server, a 1 for each slot in which it has keys. */
  readonly #slotsBySource: readonly Uint8Array[];

  constructor(
    private readonly scope: OperationScope,
    private readonly comparison: BackupComparison,
    private readonly target: RestoreTarget,
    private readonly backup: Backup,
    private readonly limit: number,
  ) {
    this.#slotsBySource = comparison.backupServers.map(() => new Uint8Array(SLOT_COUNT));
  }

  async run(): Promise<BackupDiff> {
    const { backupServers, masters } = this.comparison;
    const { operation } = this.scope;
    const total = formatCount(sum(backupServers.map(({ keyCountByDatabase: keys }) => sum(keys.values()))));
    const onCompared = createProgressCounter(operation, (count) =>
      text('Checking keys: {0} of {1}', formatCount(count), total),
    );
    const stateBefore = await this.#readKeyCountAndWriteCounters();
    await awaitAllThenThrow(backupServers.map((source, i) => this.#compareBackupKeys(source, i, onCompared)));
    const onScanned = createProgressCounter(operation, (count) =>
      text('Looking for keys that the backup lacks: {0} checked', formatCount(count)),
    );
    const coveredSlotFlags = this.#coveredSlotFlags();
    // If nobody has written, and every key of the topology was found in the backup, the topology has no other keys.
    const hasNoExtraKeys =
      this.#presentKeyCount === stateBefore.keys &&
      (await this.#readKeyCountAndWriteCounters()).writes === stateBefore.writes;
    if (!hasNoExtraKeys)
      await awaitAllThenThrow(
        this.target.masters.map((master) =>
          this.#findKeysOnlyInTopology(master, coveredSlotFlags, onScanned),
        ),
      );
    const keys = await this.#readListedDifferences();
    await masters.assertUnchanged();
    return { counts: this.#counts, keys };
  }

  /** The masters' number of keys, and a text that changes with every write. */
  async #readKeyCountAndWriteCounters(): Promise<{ readonly keys: number; readonly writes: string }> {
    const infos = await awaitAllThenThrow(this.target.masters.map((master) => queryInfo(master)));
    const writes = infos.flatMap((info) => WRITE_COUNTERS.map((field) => info.get(field))).join();
    return { keys: sum(infos.map(keyCountIn)), writes };
  }

  #recordKey(
    kind: KeyDifferenceKind | 'same',
    db: number,
    key: ByteString,
    source?: LoadedBackupServer,
  ): void {
    if (++this.#counts[kind] <= this.limit && kind !== 'same')
      this.#listedKeys.push({ kind, db, key, source });
  }

  async #compareBackupKeys(
    source: LoadedBackupServer,
    index: number,
    onCompared: (keys: number) => void,
  ): Promise<void> {
    const { comparison, target } = this;
    const slots = this.#slotsBySource[index] ?? [];
    const pages = scanKeyPages(
      await comparison.comparedServerOf(source),
      source.keyCountByDatabase.keys(),
      comparison.signal,
    );
    await forEachWithReadAhead(
      pages,
      async (page) => {
        const verdicts = await comparison.compare(target, source, page, (count) => {
          this.#presentKeyCount += count;
        });
        page.keys.forEach((key, i) => {
          slots[slotOfByteString(key)] = 1;
          const kind = KIND_BY_VERDICT[verdicts[i] ?? 'unchecked'];
          if (kind) this.#recordKey(kind, page.db, key, source);
        });
        onCompared(page.keys.length);
      },
      MAX_CONCURRENT_PAGES,
    );
  }

  /** A 1 for each slot that the backup covers. Call it once the backup's keys have been read. */
  #coveredSlotFlags(): Uint8Array {
    if (!isSingleShardBackup(this.backup)) return new Uint8Array(SLOT_COUNT).fill(1);
    const coveredSlotFlags = Uint8Array.from(this.#slotsBySource[0] ?? []);
    for (const slot of eachSlot(coveredSlots(this.backup, this.target))) coveredSlotFlags[slot] = 1;
    return coveredSlotFlags;
  }

  async #findKeysOnlyInTopology(
    master: RestoreTargetMaster,
    coveredSlotFlags: Uint8Array,
    onScanned: (keys: number) => void,
  ): Promise<void> {
    const { comparison, target } = this;
    const isCluster = target.topology.shape === 'cluster';
    if (isCluster && !eachSlot(claimedSlotsOf(master.node)).some((slot) => coveredSlotFlags[slot] === 1))
      return;
    const side = await comparison.comparedServerOf(master);
    const databases = keyCountsByDatabase(await queryInfo(master, 'keyspace')).keys();
    await forEachWithReadAhead(
      scanKeyPages(side, databases, comparison.signal),
      async ({ db, keys }) => {
        // No client sees the keys that a master has left in the slots of another.
        const visibleKeys = keys.filter(
          (key) => coveredSlotFlags[slotOfByteString(key)] === 1 && target.masterOfKey(key) === master,
        );
        const notInBackup = await this.#withoutBackupKeys({ db, keys: visibleKeys });
        // A key that is in neither place by now has expired in both.
        const exists = await checkKeysExist(
          side,
          { db, keys: notInBackup },
          isCluster ? 'singly' : 'together',
        );
        for (const [i, key] of notInBackup.entries())
          if (exists[i]) this.#recordKey('onlyInTopology', db, key);
        onScanned(keys.length);
      },
      MAX_CONCURRENT_PAGES,
    );
  }

  async #withoutBackupKeys({ db, keys }: KeyPage): Promise<readonly ByteString[]> {
    let notInBackup = keys;
    for (const [i, source] of this.comparison.backupServers.entries()) {
      if (!source.keyCountByDatabase.has(db)) continue;
      const slots = this.#slotsBySource[i] ?? [];
      const { yes = [], no = [] } = Object.groupBy(notInBackup, (key) =>
        slots[slotOfByteString(key)] ? 'yes' : 'no',
      );
      const exists = await checkKeysExist(
        await this.comparison.comparedServerOf(source),
        { db, keys: yes },
        'together',
      );
      notInBackup = no.concat(yes.filter((_, index) => !exists[index]));
    }
    return notInBackup;
  }

  async #readListedDifferences(): Promise<KeyDifference[]> {
    const { backupServers } = this.comparison;
    const groups = groupBy(
      this.#listedKeys,
      ({ kind, db, source }) => `${kind} ${db} ${source && backupServers.indexOf(source)}`,
    );
    const differences: KeyDifference[][] = [];
    for (const group of groups)
      for (let offset = 0; offset < group.length; offset += KEYS_PER_PAGE)
        differences.push(
          await this.#readDifferences(
            group[0],
            group.slice(offset, offset + KEYS_PER_PAGE).map(({ key }) => key),
          ),
        );
    return differences.flat().sort(compareDifferences);
  }

  async #readDifferences(
    { kind, db, source }: ListedKey,
    keys: readonly ByteString[],
  ): Promise<KeyDifference[]> {
    const { comparison, target } = this;
    const page = { db, keys };
    // The fingerprints come first, so that they are never newer than what the user sees.
    const fingerprints =
      kind === 'different' || kind === 'unchecked'
        ? await queryOwningMasters(target, page, (masterPage) =>
            comparison.readKeyDigests(masterPage.master, masterPage),
          )
        : [];
    const backupPreviews = source
      ? await readValuePreviews(await comparison.comparedServerOf(source), page, comparison.signal)
      : [];
    const livePreviews =
      kind === 'onlyInBackup'
        ? []
        : await queryOwningMasters(target, page, async (masterPage) =>
            readValuePreviews(
              await comparison.comparedServerOf(masterPage.master),
              masterPage,
              comparison.signal,
            ),
          );
    return keys.map((key, i) => ({
      kind,
      db,
      key,
      backupValue: backupPreviews[i],
      topologyValue: livePreviews[i],
      topologyDigest: fingerprints[i],
    }));
  }
}

const KEYS_PER_PAGE = 1000;

const compareDifferences = (a: KeyDifference, b: KeyDifference): number =>
  KEY_DIFFERENCE_KINDS.indexOf(a.kind) - KEY_DIFFERENCE_KINDS.indexOf(b.kind) ||
  a.db - b.db ||
  (a.key < b.key ? -1 : 1);

/** The slots that the backup has recorded, or else those that the shard of its node serves now. */
function coveredSlots({ shards: [shard] }: Backup, { masters }: RestoreTarget): readonly SlotRange[] {
  const master = masters.find(({ node, replicas }) =>
    [node, ...replicas].some(({ name }) => name === shard?.node),
  );
  return shard?.slots ?? (master ? claimedSlotsOf(master.node) : []);
}
