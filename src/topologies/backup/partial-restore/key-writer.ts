import { formatCount } from '../../../core/model/format';
import { parseInfo } from '../../../core/model/parse/info';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { poll } from '../../../core/wait';
import type { DumpedKeyBatch } from '../../compare-data/key-batch';
import { checkKeysExist, encodeMsgpackStrings } from '../../compare-data/key-pages';
import { type ConnectedServer, queryInfo, sum, tryInDatabase } from '../../nodes/keyspace';
import { describeEvictions, type ServerMemory } from '../../nodes/memory-limits';
import type { OperationScope } from '../../nodes/operation-scope';
import { readServerMemory } from '../../nodes/read-memory';
import { isServerRequestError } from '../../nodes/server-errors';
import { awaitAllThenThrow } from '../../nodes/wait';
import type { BackupComparison } from '../diff/comparison';
import {
  copyKeepingEvictionProtection,
  hasEvictionProtectedKeys,
  lostEvictionProtectionRemark,
  type SendBatch,
} from '../restore/eviction-protection';
import { unconfirmedReplicasRemark } from '../restore/load-snapshot';
import type { LoadedBackupServer } from '../restore/loaded-server';
import { createProgressCounter } from '../restore/progress';
import { readKeyBatches } from '../restore/restore-keys';
import type { RestoreTarget, RestoreTargetMaster } from '../restore/restore-target';
import { ABSENT_KEY_DIGEST, type KeyPageToRestore } from './find-keys-to-restore';
import { writeKeysUnlessChanged } from './write-unless-changed';

/** The numbers of keys, as they were read back from the masters. */
export interface KeyWriteResult {
  readonly addedCount: number;
  readonly replacedCount: number;
  /** Left as they were, because a client had written them since they were chosen. */
  readonly skippedCount: number;
  /** Written, but changed, deleted or evicted since. */
  readonly changedAfterWriteCount: number;
  /** Keys whose time to live had run out. */
  readonly expiredCount: number;
  /** Remarks on evictions, replicas and values that could not be checked, in whole sentences. */
  readonly remarks: readonly Text[];
}

/** A position in the replication stream of a shard. */
interface ReplicationPosition {
  readonly replicationId: string;
  readonly offset: number;
}

/** The progress of each key of a page. */
interface PageWriteState {
  readonly page: KeyPageToRestore;
  readonly isWritten: Uint8Array;
  /** Where its master's stream was once the key had been written or skipped. Undefined while it has to be tried. */
  readonly positions: (ReplicationPosition | undefined)[];
}

/**
 * How long to wait for replicas, ms. It is enough for a replica that is connected, but not for a full synchronization.
 */
const REPLICA_ACK_TIMEOUT_MS = 10_000;

/** Writes the chosen keys. After a failover, it writes again what the new master had not received. */
export class RestoredKeyWriter {
  readonly totalKeyCount: number;
  readonly #pageStates: readonly PageWriteState[];
  /** The memory of each master before the first write, by node id. */
  readonly #memoryBefore = new Map<string, ServerMemory>();
  #lostProtectionRemark: Text | undefined;

  constructor(
    private readonly scope: OperationScope,
    private readonly comparison: BackupComparison,
    pages: readonly KeyPageToRestore[],
  ) {
    this.totalKeyCount = sum(pages.map(({ count }) => count));
    this.#pageStates = pages.map((page) => ({
      page,
      isWritten: new Uint8Array(page.count),
      positions: Array.from({ length: page.count }),
    }));
  }

  countWritten(): number {
    return sum(this.#pageStates.map(({ isWritten }) => sum(isWritten)));
  }

  /** @throws Failure, Cancelled, and connection errors */
  run(): Promise<KeyWriteResult> {
    const { operation } = this.scope;
    return this.comparison.retryIfMastersChange(async (target) => {
      await this.#forgetLostWrites(target);
      for (const { node, connection } of target.masters)
        if (!this.#memoryBefore.has(node.id))
          this.#memoryBefore.set(node.id, await readServerMemory(connection));
      const onCopied = createProgressCounter(operation, (count) =>
        text('Restoring keys: {0} of {1}', formatCount(count), formatCount(this.totalKeyCount)),
      );
      for (const state of this.#pageStates) {
        await this.#writePage(target, state);
        onCopied(state.page.count);
      }
      const remarks =
        this.totalKeyCount === 0
          ? []
          : await awaitAllThenThrow(target.masters.map((one) => this.#waitForReplicas(one)));
      const result = await this.#verifyWrites(target);
      await this.comparison.masters.assertUnchanged();
      const protectionRemarks = this.#lostProtectionRemark ? [this.#lostProtectionRemark] : [];
      return { ...result, remarks: [...result.remarks, ...remarks.flat(), ...protectionRemarks] };
    });
  }

  /**
   * Marks the writes that the current masters lack as pending. Writing the other keys again would bring back a key that
   * a client has deleted since.
   */
  async #forgetLostWrites({ masters }: RestoreTarget): Promise<void> {
    const offsetByReplicationId = new Map<string | undefined, number>();
    for (const info of await awaitAllThenThrow(masters.map((master) => queryInfo(master, 'replication')))) {
      offsetByReplicationId.set(info.get('master_replid2'), Number(info.get('second_repl_offset')) - 1);
      offsetByReplicationId.set(info.get('master_replid'), Number(info.get('master_repl_offset')));
    }
    for (const { positions, isWritten } of this.#pageStates)
      positions.forEach((position, i) => {
        if (!position || position.offset <= (offsetByReplicationId.get(position.replicationId) ?? -1)) return;
        positions[i] = undefined;
        isWritten[i] = 0;
      });
  }

  async #writePage(target: RestoreTarget, { page, positions, isWritten }: PageWriteState): Promise<void> {
    const { operation } = this.scope;
    const { source } = page;
    const { db, keys, fingerprints } = page.unpack();
    const pendingKeys = keys.filter((_, i) => positions[i] === undefined);
    if (pendingKeys.length === 0) return;
    const indexOf = new Map(keys.map((key, i) => [key, i]));
    const write = async (master: RestoreTargetMaster, batch: DumpedKeyBatch): Promise<void> => {
      const names = batch.keys();
      const indexes = names.map((key) => indexOf.get(key.toString('latin1')) ?? 0);
      await writeKeysUnlessChanged(this.scope, this.comparison, {
        source,
        master,
        batch,
        expectedDigests: indexes.map((i) => fingerprints[i] ?? ABSENT_KEY_DIGEST),
        onWritten(index) {
          isWritten[indexes[index] ?? 0] = 1;
        },
      });
      const writtenKeys = names.filter((_, at) => isWritten[indexes[at] ?? 0]);
      await this.#copyEvictionProtection(source, master, db, writtenKeys);
      const position = await readStreamPosition(master);
      for (const i of indexes) positions[i] = position;
    };
    for await (const batch of readKeyBatches(
      source,
      db,
      encodeMsgpackStrings(pendingKeys),
      operation.signal,
    )) {
      await operation.assertLockHeld?.();
      await awaitAllThenThrow(
        batch.groupBy(target.masterOfKey).map(([master, ownedKeys]) => write(master, ownedKeys)),
      );
    }
  }

  async #copyEvictionProtection(
    source: LoadedBackupServer,
    master: RestoreTargetMaster,
    db: number,
    keys: readonly Buffer[],
  ): Promise<void> {
    if (!(await hasEvictionProtectedKeys(source.connection))) return;
    const sendTo =
      (server: ConnectedServer): SendBatch =>
      (commands) =>
        tryInDatabase(server, db, commands);
    await copyKeepingEvictionProtection(
      keys,
      { source: sendTo(source), target: sendTo(master) },
      async () => {},
      (why) => {
        this.#lostProtectionRemark ??= lostEvictionProtectionRemark(master.name, why);
      },
    );
  }

  /**
   * Waits for the master's replicas, and returns remarks on them and on evictions. WAIT cannot do that, because large
   * keys went over other connections.
   */
  async #waitForReplicas(master: RestoreTargetMaster): Promise<Text[]> {
    const { monitor, operation } = this.scope;
    const { replicationId, offset } = await readStreamPosition(master);
    const hasReceived = async ({ id }: NodeSnapshot): Promise<boolean> => {
      try {
        const info = parseInfo(String(await (await monitor.connectionTo(id)).run(['INFO', 'replication'])));
        return (
          info.get('master_replid') === replicationId && Number(info.get('master_repl_offset')) >= offset
        );
      } catch (error) {
        if (isServerRequestError(error)) return false;
        throw error;
      }
    };
    const replicaCount = master.replicas.length;
    const confirmedCount = await poll(
      async () => sum((await awaitAllThenThrow(master.replicas.map(hasReceived))).map(Number)),
      (count) => count === replicaCount,
      { timeoutMs: REPLICA_ACK_TIMEOUT_MS, intervalMs: 20, signal: operation.signal },
    );
    const memoryBefore = this.#memoryBefore.get(master.node.id);
    const evictions =
      memoryBefore && describeEvictions(master.name, memoryBefore, await readServerMemory(master.connection));
    return [
      ...(evictions ? [evictions] : []),
      ...(confirmedCount < replicaCount
        ? [unconfirmedReplicasRemark(master, confirmedCount, replicaCount)]
        : []),
    ];
  }

  async #verifyWrites(target: RestoreTarget): Promise<KeyWriteResult> {
    const { comparison } = this;
    const counts = {
      addedCount: 0,
      replacedCount: 0,
      skippedCount: 0,
      changedAfterWriteCount: 0,
      expiredCount: 0,
    };
    let uncheckedCount = 0;
    const onChecked = createProgressCounter(this.scope.operation, (count) =>
      text('Checking keys: {0} of {1}', formatCount(count), formatCount(this.totalKeyCount)),
    );
    for (const { page, isWritten } of this.#pageStates) {
      const { fingerprints, ...keys } = page.unpack();
      const verdicts = await comparison.compare(target, page.source, keys);
      const existsInBackup = await checkKeysExist(
        await comparison.comparedServerOf(page.source),
        keys,
        'together',
      );
      for (const [i, verdict] of verdicts.entries()) {
        const isWrittenButUnchecked = verdict === 'unchecked' && isWritten[i] === 1;
        if (isWrittenButUnchecked) uncheckedCount++;
        if (!existsInBackup[i]) counts.expiredCount++;
        else if (verdict === 'same' || isWrittenButUnchecked)
          counts[fingerprints[i] === ABSENT_KEY_DIGEST ? 'addedCount' : 'replacedCount']++;
        else counts[isWritten[i] ? 'changedAfterWriteCount' : 'skippedCount']++;
      }
      onChecked(page.count);
    }
    const remark = text(
      'For {0} keys with module data types, only the type and expiry could be checked.',
      formatCount(uncheckedCount),
    );
    return { ...counts, remarks: uncheckedCount > 0 ? [remark] : [] };
  }
}

async function readStreamPosition(master: ConnectedServer): Promise<ReplicationPosition> {
  const info = await queryInfo(master, 'replication');
  return { replicationId: info.get('master_replid') ?? '', offset: Number(info.get('master_repl_offset')) };
}
