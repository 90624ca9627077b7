import type { Backup } from '../../../core/model/backup';
import { ownSlots } from '../../../core/model/cluster-facts';
import { formatCount } from '../../../core/model/format';
import { keysIn } from '../../../core/model/parse/info';
import { eachSlot, SLOT_COUNT, type SlotRange } from '../../../core/model/slot-ranges';
import { type Bytes, slotOf } from '../../../core/model/slots/key-names';
import { text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/collections';
import type { Verdict } from '../../compare-data/compare-keys';
import type { DigestLine } from '../../compare-data/key-digests';
import { existingKeys, type KeyPage, scanPages } from '../../compare-data/key-pages';
import { infoOf, keyCounts, readingAhead, sum } from '../../compare-data/keyspace';
import { previewsOf, type ValuePreview } from '../../compare-data/value-previews';
import { explained, type Work } from '../../nodes/node-handle';
import { settleAll } from '../../nodes/wait';
import { isOneShard } from '../one-shard';
import type { LoadedServer } from '../restore/loaded-server';
import { type Master, progressCounter, type RestoreTarget } from '../restore/restore-target';
import { askOwners, type Comparison, withComparison } from './comparison';

/** `unchecked`: type and expiry are the same, but equal values of this type may look different, as those of modules do. */
export const DIFFERENCE_KINDS = ['onlyInBackup', 'different', 'unchecked', 'onlyInTopology'] as const;

export type DifferenceKind = (typeof DIFFERENCE_KINDS)[number];

export interface KeyDifference {
  readonly kind: DifferenceKind;
  readonly db: number;
  readonly key: Bytes;
  readonly inBackup: ValuePreview | undefined;
  readonly inTopology: ValuePreview | undefined;
  /** Of the topology's value. A restore of this key replaces no other value than that. Undefined if it had none. */
  readonly fingerprint: DigestLine | undefined;
}

export interface BackupDiff {
  readonly counts: Readonly<Record<DifferenceKind | 'same', number>>;
  /** Up to the limit for each kind, ordered by kind, database and name. */
  readonly keys: readonly KeyDifference[];
}

const KINDS: Readonly<Partial<Record<Verdict, DifferenceKind | 'same'>>> = {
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
export function findDifferences(
  work: Work,
  backup: Backup,
  topologyId: string,
  limit: number,
): Promise<BackupDiff> {
  return withComparison(work, backup, topologyId, (comparison) =>
    comparison.retry((target) => new DifferenceSearch(work, comparison, target, backup, limit).run()),
  ).catch((error: unknown) => {
    throw explained(text('"{0}" could not be compared', backup.name), error);
  });
}

const WRITE_COUNTERS = ['rdb_changes_since_last_save', 'rdb_last_save_time', 'master_repl_offset'];

/** Keeps both servers busy while this process handles their replies. */
const PAGES_AT_ONCE = 3;

interface ListedKey extends Pick<KeyDifference, 'kind' | 'db' | 'key'> {
  readonly source: LoadedServer | undefined;
}

class DifferenceSearch {
  readonly #counts = { same: 0, onlyInBackup: 0, different: 0, unchecked: 0, onlyInTopology: 0 };
  readonly #listed: ListedKey[] = [];
  /** How many keys of the backup the masters were seen to have. */
  #present = 0;
  /** For each temporary server, a 1 for each slot in which it has keys. */
  readonly #slots: readonly Uint8Array[];

  constructor(
    private readonly work: Work,
    private readonly comparison: Comparison,
    private readonly target: RestoreTarget,
    private readonly backup: Backup,
    private readonly limit: number,
  ) {
    this.#slots = comparison.sources.map(() => new Uint8Array(SLOT_COUNT));
  }

  async run(): Promise<BackupDiff> {
    const { sources, masters } = this.comparison;
    const { operation } = this.work;
    const total = formatCount(sum(sources.map(({ keys }) => sum(keys.values()))));
    const compared = progressCounter(operation, (count) =>
      text('Checking keys: {0} of {1}', formatCount(count), total),
    );
    const before = await this.#readState();
    await settleAll(sources.map((source, i) => this.#compareSavedKeys(source, i, compared)));
    const scanned = progressCounter(operation, (count) =>
      text('Looking for keys that the backup lacks: {0} checked', formatCount(count)),
    );
    const scope = this.#scope();
    // If nobody has written, and all keys of the topology were met, it has no others.
    const hasNoOthers = this.#present === before.keys && (await this.#readState()).writes === before.writes;
    if (!hasNoOthers)
      await settleAll(this.target.masters.map((master) => this.#findNewKeys(master, scope, scanned)));
    const keys = await this.#describeListed();
    await masters.assertUnchanged();
    return { counts: this.#counts, keys };
  }

  /** The masters' number of keys, and a text that changes with every write. */
  async #readState(): Promise<{ readonly keys: number; readonly writes: string }> {
    const infos = await settleAll(this.target.masters.map((master) => infoOf(master)));
    const writes = infos.flatMap((info) => WRITE_COUNTERS.map((field) => info.get(field))).join();
    return { keys: sum(infos.map(keysIn)), writes };
  }

  #add(kind: DifferenceKind | 'same', db: number, key: Bytes, source?: LoadedServer): void {
    if (++this.#counts[kind] <= this.limit && kind !== 'same') this.#listed.push({ kind, db, key, source });
  }

  async #compareSavedKeys(
    source: LoadedServer,
    index: number,
    compared: (keys: number) => void,
  ): Promise<void> {
    const { comparison, target } = this;
    const slots = this.#slots[index] ?? [];
    const pages = scanPages(await comparison.sideOf(source), source.keys.keys(), comparison.signal);
    await readingAhead(
      pages,
      async (page) => {
        const verdicts = await comparison.compare(target, source, page, (count) => {
          this.#present += count;
        });
        page.keys.forEach((key, i) => {
          slots[slotOf(key)] = 1;
          const kind = KINDS[verdicts[i] ?? 'unchecked'];
          if (kind) this.#add(kind, page.db, key, source);
        });
        compared(page.keys.length);
      },
      PAGES_AT_ONCE,
    );
  }

  /** A 1 for each slot that the backup covers. Call it once the backup's keys have been read. */
  #scope(): Uint8Array {
    if (!isOneShard(this.backup)) return new Uint8Array(SLOT_COUNT).fill(1);
    const scope = Uint8Array.from(this.#slots[0] ?? []);
    for (const slot of eachSlot(coveredSlots(this.backup, this.target))) scope[slot] = 1;
    return scope;
  }

  async #findNewKeys(master: Master, scope: Uint8Array, scanned: (keys: number) => void): Promise<void> {
    const { comparison, target } = this;
    const isCluster = target.topology.shape === 'cluster';
    if (isCluster && !eachSlot(ownSlots(master.node)).some((slot) => scope[slot] === 1)) return;
    const side = await comparison.sideOf(master);
    const databases = keyCounts(await infoOf(master, 'keyspace')).keys();
    await readingAhead(
      scanPages(side, databases, comparison.signal),
      async ({ db, keys }) => {
        // No client sees what a master has left in the slots of another.
        const visible = keys.filter((key) => scope[slotOf(key)] === 1 && target.ownerOf(key) === master);
        const unsaved = await this.#withoutSaved({ db, keys: visible });
        // A key that is in neither place by now has expired in both.
        const exists = await existingKeys(side, { db, keys: unsaved }, isCluster ? 'singly' : 'together');
        for (const [i, key] of unsaved.entries()) if (exists[i]) this.#add('onlyInTopology', db, key);
        scanned(keys.length);
      },
      PAGES_AT_ONCE,
    );
  }

  async #withoutSaved({ db, keys }: KeyPage): Promise<readonly Bytes[]> {
    let unsaved = keys;
    for (const [i, source] of this.comparison.sources.entries()) {
      if (!source.keys.has(db)) continue;
      const slots = this.#slots[i] ?? [];
      const { yes = [], no = [] } = Object.groupBy(unsaved, (key) => (slots[slotOf(key)] ? 'yes' : 'no'));
      const exists = await existingKeys(await this.comparison.sideOf(source), { db, keys: yes }, 'together');
      unsaved = no.concat(yes.filter((_, at) => !exists[at]));
    }
    return unsaved;
  }

  async #describeListed(): Promise<KeyDifference[]> {
    const { sources } = this.comparison;
    const groups = groupBy(
      this.#listed,
      ({ kind, db, source }) => `${kind} ${db} ${source && sources.indexOf(source)}`,
    );
    const described: KeyDifference[][] = [];
    for (const group of groups)
      for (let at = 0; at < group.length; at += PAGE_KEYS)
        described.push(
          await this.#describe(
            group[0],
            group.slice(at, at + PAGE_KEYS).map(({ key }) => key),
          ),
        );
    return described.flat().sort(inListOrder);
  }

  async #describe({ kind, db, source }: ListedKey, keys: readonly Bytes[]): Promise<KeyDifference[]> {
    const { comparison, target } = this;
    const page = { db, keys };
    // The fingerprints come first, so that they are never newer than what the user sees.
    const fingerprints =
      kind === 'different' || kind === 'unchecked'
        ? await askOwners(target, page, (owned) => comparison.fingerprints(owned.master, owned))
        : [];
    const saved = source ? await previewsOf(await comparison.sideOf(source), page, comparison.signal) : [];
    const live =
      kind === 'onlyInBackup'
        ? []
        : await askOwners(target, page, async (owned) =>
            previewsOf(await comparison.sideOf(owned.master), owned, comparison.signal),
          );
    return keys.map((key, i) => ({
      kind,
      db,
      key,
      inBackup: saved[i],
      inTopology: live[i],
      fingerprint: fingerprints[i],
    }));
  }
}

const PAGE_KEYS = 1000;

const inListOrder = (a: KeyDifference, b: KeyDifference): number =>
  DIFFERENCE_KINDS.indexOf(a.kind) - DIFFERENCE_KINDS.indexOf(b.kind) ||
  a.db - b.db ||
  (a.key < b.key ? -1 : 1);

/** The slots that the backup has recorded, or else those that the shard of its node serves now. */
function coveredSlots({ shards: [shard] }: Backup, { masters }: RestoreTarget): readonly SlotRange[] {
  const master = masters.find(({ node, replicas }) =>
    [node, ...replicas].some(({ name }) => name === shard?.node),
  );
  return shard?.slots ?? (master ? ownSlots(master.node) : []);
}
