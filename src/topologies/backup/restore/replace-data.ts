import { isDeepStrictEqual } from 'node:util';
import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { formatCount } from '../../../core/model/format';
import { evictedBetween, evictionReport, fullReport, type Memory } from '../../../core/model/memory-limits';
import { refuseLoss } from '../../../core/model/operation-context';
import { commandCounts } from '../../../core/model/parse/client-list';
import { keysIn } from '../../../core/model/parse/info';
import { type Text, text } from '../../../core/model/text';
import { type Libraries, librariesOf } from '../../compare-data/beside-keys';
import { infoOf, listOf, runIfKnown, runIn, type Server, sum } from '../../compare-data/keyspace';
import { memoryAfterEviction, readMemory } from '../../nodes/node-state';
import { settleAll } from '../../nodes/wait';
import { dataMasters } from '../data-masters';
import {
  type LoadedShard,
  loadSnapshot,
  noLongerMaster,
  REPLICAS_MS,
  unconfirmedReplicas,
} from './load-snapshot';
import { resetMaster } from './module-data';
import { compareKeys, type Differences, keysByDatabase } from './overlap';
import { isSameCache, type RestorePlan } from './prepare-restore';
import { restoreKeys } from './restore-keys';
import { type Master, progressCounter, type Restore } from './restore-target';
import type { StagedShard } from './stage-snapshots';

export interface Replaced {
  /** The number of keys that have arrived, as counted on the masters. */
  readonly keys: number;
  /** The number of keys that expired while they were copied. */
  readonly expired: number;
  /** Whether everything in the backup was found in the target, so that the previous data can be given up. */
  readonly isComplete: boolean;
  /** What was lost, differs or could not be checked, in whole sentences. */
  readonly remarks: readonly Text[];
}

/** A master, and its INFO from before its data was replaced. */
interface Baseline {
  readonly master: Master;
  readonly before: ReadonlyMap<string, string>;
}

interface Replacement extends RestorePlan {
  readonly baselines: readonly Baseline[];
}

/**
 * Replaces all data of the target, and compares the result with the source. If it fails halfway, the target has only
 * part of the data: the caller restores the previous data.
 * @param staged the snapshots that the masters load; without any, keys are copied
 * @throws Failure, Cancelled; LossRefused if memory ran out after all
 */
export async function replaceData(plan: RestorePlan, staged: readonly StagedShard[] = []): Promise<Replaced> {
  const { to, operation, moduleData } = plan;
  const baselines = await Promise.all(
    to.masters.map(async (master) => ({ master, before: await infoOf(master, 'all') })),
  );
  const replacement = { ...plan, baselines };
  operation.step(text('Deleting the current data'));
  await operation.proveLock?.();
  await settleAll(to.masters.map((master) => resetMaster(plan, master, moduleData)));
  // Only now: until its flush, a full cache evicts keys of the previous data.
  const emptied = await Promise.all(
    to.masters.map(async (master) => ({ master, before: await readMemory(master.connection) })),
  );
  const filled = await (staged.length > 0 ? loadSnapshots(replacement, staged) : copyKeys(replacement));
  const { rejected, differences } = filled;
  const { missing, different, extra, unchecked } = differences;
  await refuseOtherMasters(plan);
  const { shortage, evictions, evicted, areMany } = await memoryLosses(plan, emptied, rejected);
  refuseLoss(operation, shortage, text('Raise the memory limit.'));
  const unexplained = shortage.length > 0 ? 0 : Math.max(0, missing - evicted);
  await refuseDifferences(replacement, { ...differences, missing: unexplained });

  const remarks = [...plan.losses, ...shortage, ...evictions, ...filled.remarks];
  if (different + extra > 0)
    remarks.push(
      text(
        'Other clients wrote in the meantime: {0} keys differ from the backup.',
        formatCount(different + extra),
      ),
    );
  if (unchecked > 0)
    remarks.push(
      text(
        'For {0} keys with module data types, only the type and expiry could be checked.',
        formatCount(unchecked),
      ),
    );
  if (moduleData.kind === 'keep')
    remarks.push(text('Search indexes and other module data outside of keys were left as they were.'));
  const present = await keysByDatabase(to);
  const keys = Math.min(plan.keys - missing, sum(present.values()) - extra);
  // Restoring an empty backup is a way to reset a topology, but importing an empty dump.rdb is probably a mistake.
  // `savedLimit` tells them apart, since only our backups record maxmemory.
  const isEmptyImport = keys <= 0 && plan.savedLimit === undefined;
  const isComplete = plan.losses.length + shortage.length + different === 0 && !areMany && !isEmptyImport;
  return { keys, expired: Math.max(0, plan.keys - Math.max(missing, evicted) - keys), isComplete, remarks };
}

/** What the emptied masters have received. */
interface Filled {
  /** The number of keys that were rejected for lack of memory. */
  readonly rejected: number;
  /** On replicas that lag behind, and on keys that have lost their protection from eviction. */
  readonly remarks: readonly Text[];
  readonly differences: Differences;
}

async function copyKeys(plan: Replacement): Promise<Filled> {
  const { from, to, operation, baselines } = plan;
  await operation.proveLock?.();
  await settleAll(to.masters.map((master) => restoreFunctions(master, plan.libraries)));
  const copied = progressCounter(operation, (count) =>
    text('Restoring keys: {0} of {1}', formatCount(count), formatCount(plan.keys)),
  );
  const restored = await settleAll(from.map((server) => restoreKeys(plan, server, copied)));
  const rejected = sum(restored.map((one) => one.rejected));
  const unprotected = restored.flatMap((one) => one.unprotected ?? []).slice(0, 1);
  const lagging = (await settleAll(baselines.map((baseline) => waitForReplicas(baseline)))).flat();
  const differences = await differencesOf(plan, async () => {
    // RESTORE verifies the checksum of each value. What a module makes of its value, only a comparison shows.
    const present = await keysByDatabase(to);
    return (
      restored.every((one) => one.rejected === 0 && !one.hasModuleValues) &&
      sum(present.values()) === sum(restored.map((one) => one.keys)) &&
      sum(present.values()) === plan.keys
    );
  });
  return { rejected, remarks: [...lagging, ...unprotected], differences };
}

async function loadSnapshots(plan: Replacement, staged: readonly StagedShard[]): Promise<Filled> {
  const { operation, baselines } = plan;
  const loaded = await settleAll(staged.map((shard) => loadSnapshot(plan, shard)));
  const loadedOn = (master: Master): LoadedShard | undefined => loaded.find((one) => one.master === master);
  await operation.proveLock?.();
  const lagging = await settleAll(
    baselines.map(async (baseline) => {
      // A snapshot has only the functions of its own shard.
      await restoreFunctions(baseline.master, plan.libraries);
      return waitForReplicas(baseline, loadedOn(baseline.master));
    }),
  );
  // A master has verified the checksum of its snapshot if it has counts.
  const isWhole = async ({ master, before }: Baseline): Promise<boolean> => {
    const { counts } = loadedOn(master) ?? {};
    const { savedKeys } = staged.find((one) => one.master === master) ?? {};
    const info = await infoOf(master);
    const keys = keysIn(info);
    if (savedKeys === undefined) return keys === 0;
    const expiredSince = Number(info.get('expired_keys')) - Number(before.get('expired_keys'));
    return (
      counts !== undefined &&
      counts.keys + counts.expired === savedKeys &&
      keys <= counts.keys &&
      keys + expiredSince >= counts.keys
    );
  };
  const differences = await differencesOf(plan, async () =>
    (await Promise.all(baselines.map(isWhole))).every(Boolean),
  );
  return { rejected: 0, remarks: lagging.flat(), differences };
}

/**
 * Compares each key, unless the servers have proven that they have the data.
 * @param isWhole whether they have verified the checksums of all that they were sent, and have as many keys
 */
async function differencesOf(plan: Replacement, isWhole: () => Promise<boolean>): Promise<Differences> {
  const { from, to, operation } = plan;
  const compared = progressCounter(operation, (count) =>
    text('Checking keys: {0} of {1}', formatCount(count), formatCount(plan.keys)),
  );
  compared(0);
  throwIfCancelled(operation.signal);
  if ((await isWhole()) && !(await haveOtherWrites(plan)))
    return { missing: 0, different: 0, extra: 0, unchecked: 0 };
  operation.step(text('The checksums do not prove that the data is complete, so each key is compared'));
  return compareKeys(from, to, compared, operation.signal);
}

/** Waits until a master's replicas have received what was written. @returns a remark if some have not */
async function waitForReplicas({ master, before }: Baseline, loaded?: LoadedShard): Promise<Text[]> {
  const replicas = loaded?.replicas ?? Number(before.get('connected_slaves') ?? 0);
  const awaited = loaded?.synchronized ?? replicas;
  const [reply] = await runIn(master, 0, [['WAIT', String(awaited), String(REPLICAS_MS)]]);
  const confirmed = Math.min(Number(reply), awaited);
  if (confirmed >= replicas) return [];
  return [unconfirmedReplicas(master, confirmed, replicas)];
}

/** After a failover, what was compared is about to be replaced by the data of the new master. */
async function refuseOtherMasters({ monitor, to }: Restore): Promise<void> {
  const now = await dataMasters(monitor, to.topology.id);
  const former = to.masters.find(({ node }) => !now.masters.some(({ id }) => id === node.id));
  if (former) throw noLongerMaster(former.name);
}

/** What copying and checking take on a master besides the data: buffers, scripts and statistics. In bytes. */
const WORKING_BYTES = 2 ** 20;

/** The same keys take a little more or less when they are written in another order. */
const LAYOUT_SHARE = 0.05;

/**
 * @returns `evictions`: those that are normal for a full cache; `evicted`: the number of all evicted keys; `areMany`:
 *   whether more were evicted than any client's buffers would displace
 */
async function memoryLosses(
  plan: RestorePlan,
  emptied: readonly { master: Master; before: Memory }[],
  rejected: number,
): Promise<{ shortage: Text[]; evictions: Text[]; evicted: number; areMany: boolean }> {
  const shortage =
    rejected > 0 ? [text('{0} keys were rejected for lack of memory.', formatCount(rejected))] : [];
  const evictions: Text[] = [];
  const bytesPerKey = sum(plan.from.map(({ bytes }) => bytes)) / Math.max(1, plan.keys);
  let evicted = 0;
  let areMany = false;
  for (const { master, before } of emptied) {
    const after = await memoryAfterEviction(master.connection);
    const count = evictedBetween(before, after);
    const report = evictionReport(master.name, before, after);
    evicted += count;
    areMany ||= (count - 1) * bytesPerKey > WORKING_BYTES + LAYOUT_SHARE * after.limit;
    if (isSameCache(plan, before) && !fullReport(master.name, after))
      evictions.push(...(report ? [report] : []));
    else if (report) shortage.push(report);
    else if (after.limit > 0 && after.used > after.limit)
      shortage.push(text('With this data, {0} exceeds its maxmemory.', master.name));
  }
  return { shortage, evictions, evicted, areMany };
}

/** Keys that other clients have written are no reason to undo a restore: the same would happen to the previous data. */
async function refuseDifferences(plan: Replacement, differences: Differences): Promise<void> {
  const { missing, different, extra, example } = differences;
  if (missing + different + extra === 0) return;
  const othersWrote = await haveOtherWrites(plan);
  if (othersWrote && missing === 0) return;
  const what =
    missing > 0
      ? text('{0} of {1} keys are missing', formatCount(missing), formatCount(plan.keys))
      : text('{0} keys differ from the backup', formatCount(different + extra));
  throw new Failure(what, {
    why: example,
    next: othersWrote
      ? text('Stop the programs that write to the topology, then try again.')
      : text('Check that no server has restarted.'),
    remedies: ['retry', 'showLog'],
  });
}

const haveOtherWrites = async ({ baselines }: Replacement): Promise<boolean> =>
  (await Promise.all(baselines.map(hasOtherWrites))).includes(true);

const OWN_WRITES = /^(restore|flushall|unlink|bless(\|set)?|function\|.*)$/;

async function hasOtherWrites({ master, before }: Baseline): Promise<boolean> {
  const earlier = commandCounts(before);
  const used = [...commandCounts(await infoOf(master, 'commandstats'))]
    .filter(([name, { done }]) => done !== (earlier.get(name)?.done ?? 0))
    .map(([name]) => name)
    .filter((name) => !OWN_WRITES.test(name));
  const [commands] = await runIn(master, 0, [['COMMAND', 'INFO', ...used]]);
  return listOf(commands)
    .map(listOf)
    .some(([, , flags]) => listOf(flags).map(String).includes('write'));
}

/** Replaces a master's functions, and reads them back. @throws Failure naming the master */
async function restoreFunctions(master: Server, libraries: Libraries): Promise<void> {
  await runIfKnown(master, ['FUNCTION', 'FLUSH', 'SYNC']);
  await runIn(
    master,
    0,
    [...libraries.values()].map((code) => ['FUNCTION', 'LOAD', 'REPLACE', Buffer.from(code, 'latin1')]),
  );
  if (!isDeepStrictEqual(await librariesOf(master), libraries))
    throw new Failure(text('The functions of {0} differ from those in the backup', master.name));
}
