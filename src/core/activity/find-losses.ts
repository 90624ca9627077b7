/** Asks the servers which writes they have discarded. That needs no memory, so every process finds the same. */

import type { Backup } from '../model/backup';
import { hasReceivedNoKey, hasRunNoWrite } from '../model/copies/running-copy';
import { debugOnError } from '../model/failure';
import { likelihoodOfWritesInRange } from '../model/losses/background-traffic';
import { type DataLoss, isZeroLoss } from '../model/losses/data-loss';
import {
  type DiscardedStreamRange,
  findDiscardedRanges,
  wasLinkAliveUntilLost,
} from '../model/losses/discarded-ranges';
import {
  lossesOfRestartedCutOffMasters,
  type RestartRollback,
  rollbacksIn,
} from '../model/losses/restarted-masters';
import { findReturnedMasters, isRollbackUndoneBySuccessor } from '../model/losses/returned-masters';
import { lossesToUnrelatedMasters } from '../model/losses/unrelated-masters';
import { type InfoFields, parseInfo, serverStartTimeOf } from '../model/parse/info';
import { flatReplyToMap } from '../model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { observedRole, sentinelNodes } from '../model/topology';
import type { LossSearchSource } from './loss-source';
import { readMatchingLogLines, readReplicationLogs } from './replication-logs';
import { lossOfReturnedMaster } from './returned-master-losses';

export interface LossSearchResult {
  readonly losses: readonly DataLoss[];
  /** The replication ids of the streams of which nothing but pings and the sentinels' messages was discarded. */
  readonly losslessReplicationIds: ReadonlySet<string>;
}

const DEFAULT_PING_SECONDS = 10;

/** The assumed length of a split brain whose times no log tells. */
const ASSUMED_SPLIT_SECONDS = 60;

/** A sentinel promotes a replica within this time of the request. */
const MAX_PROMOTION_DELAY_MS = 15_000;

/**
 * Never rejects.
 * @param backups newest first
 * @param recordedStreams the replication ids of which the activity already says what was lost
 */
export async function findDataLosses(
  source: LossSearchSource,
  topology: TopologySnapshot,
  backups: readonly Backup[],
  recordedStreams: Promise<ReadonlySet<string>>,
): Promise<LossSearchResult> {
  const logs = await readReplicationLogs(source, topology);
  const ranges = findDiscardedRanges(topology, logs, backups);
  const requestTimes = ranges.length > 0 ? await readFailoverRequestTimes(source, topology) : [];
  const toLocalTime = (loggedAt: number): number =>
    Math.min(source.now(), loggedAt + serverClockOffsetMs(topology));
  const losses: DataLoss[] = [];
  const harmlessStreams = new Set<string>();
  for (const range of ranges) {
    const amount =
      lossAmountFromBackup(range) ??
      (await estimateLossFromSize(source, topology, range, wasLinkAliveUntilLost(range, logs)));
    const stream = range.end.replicationId;
    if (!amount || amount.writes.most === 0) {
      harmlessStreams.add(stream);
      continue;
    }
    const { node, successor, backup, promotion } = range;
    const at =
      range.discardedAt === undefined ? (backup?.at ?? source.now()) : toLocalTime(range.discardedAt);
    const promotedAt = promotion?.at ?? Number.NaN;
    const wasRequested = requestTimes.some(
      (one) => one <= promotedAt && promotedAt - one <= MAX_PROMOTION_DELAY_MS,
    );
    const hasOverflowed = !('listedAfter' in amount) && backup?.ownWrites?.overflowedBacklog !== undefined;
    const loss = { node, heir: successor, stream, at, ...amount };
    losses.push(
      range.wasDiscardedByMaster
        ? { ...loss, kind: 'discarded', backup: backup?.name, hasOverflowed, wasRequested }
        : { ...loss, kind: 'crashed' },
    );
  }
  const explainedStreams = ranges.map(({ end }) => end.replicationId);
  const partitionLosses = lossesOfRestartedCutOffMasters(topology, logs, explainedStreams, source.now());
  const unrelatedLosses = lossesToUnrelatedMasters(
    topology,
    logs,
    backups,
    explainedStreams,
    toLocalTime,
  ).filter(({ node }) => !partitionLosses.some((one) => one.node === node));
  const returnedMasters = findReturnedMasters(topology, logs);
  const rollbacks = rollbacksIn(logs).filter(
    (rollback) =>
      !returnedMasters.some((returnedMaster) => isRollbackUndoneBySuccessor(returnedMaster, rollback)),
  );
  for (const rollback of rollbacks)
    if (
      !explainedStreams.includes(rollback.loss.stream) &&
      (await mayHaveHadWrites(source, topology, rollback))
    )
      losses.push({ ...rollback.loss, at: toLocalTime(rollback.loss.at) });
  for (const returnedMaster of returnedMasters) {
    const { node, interimReplicationId: stream } = returnedMaster;
    const isAlreadyExplained =
      explainedStreams.includes(stream) || partitionLosses.some((one) => one.node === node);
    if (isAlreadyExplained || (await recordedStreams).has(stream)) continue;
    const loss = await lossOfReturnedMaster(source, topology, returnedMaster);
    if (!loss) continue;
    if (isZeroLoss(loss)) harmlessStreams.add(stream);
    losses.push({ ...loss, at: toLocalTime(loss.at) });
  }
  return {
    losses: [...losses, ...partitionLosses, ...unrelatedLosses],
    losslessReplicationIds: harmlessStreams,
  };
}

/** False if the replica shows that it had nothing which the restarted master lacks. */
async function mayHaveHadWrites(
  source: LossSearchSource,
  topology: TopologySnapshot,
  { loss, replica, lastSyncedAt: linkedAt, hadLoadedKeys, lostBytes: bytes }: RestartRollback,
): Promise<boolean> {
  const node = topology.nodes.find(({ id }) => id === replica);
  const { info, pingSeconds = DEFAULT_PING_SECONDS } =
    (node && (await readInfoAndPingPeriod(source, node))) ?? {};
  const sameRunInfo = serverStartTimeOf(info) <= linkedAt + 1000 ? info : undefined;
  if (loss.kind === 'restartedEmpty') return hadLoadedKeys || !(sameRunInfo && hasReceivedNoKey(sameRunInfo));
  if (sameRunInfo && hasRunNoWrite(sameRunInfo)) return false;
  const facts = {
    durationSeconds: (loss.at - linkedAt) / 1000,
    wasLinkAlive: true,
    pingPeriodSeconds: pingSeconds,
    info: undefined,
  };
  return bytes === undefined || likelihoodOfWritesInRange(topology, { ...facts, bytes }) !== 'none';
}

type LossAmount = Pick<Extract<DataLoss, { kind: 'discarded' }>, 'writes' | 'bytes' | 'listedAfter'>;

function lossAmountFromBackup({ backup, afterOffset: after }: DiscardedStreamRange): LossAmount | undefined {
  const count = backup?.ownWrites?.after.find(({ offset }) => offset === after)?.count;
  return count === undefined ? undefined : { writes: { least: count, most: count }, listedAfter: after };
}

/** @returns undefined if the range had no writes */
async function estimateLossFromSize(
  source: LossSearchSource,
  topology: TopologySnapshot,
  range: DiscardedStreamRange,
  wasLinkAlive: boolean,
): Promise<LossAmount | undefined> {
  const { afterOffset: after, end, promotion } = range;
  const master = topology.nodes.find(({ id }) => id === range.node);
  const { info, pingSeconds = DEFAULT_PING_SECONDS } =
    (master && (await readInfoAndPingPeriod(source, master))) ?? {};
  const endedAt = range.discardedAt ?? (range.backup?.at ?? source.now()) - serverClockOffsetMs(topology);
  const beganAt = promotion?.linkLostAt ?? endedAt - ASSUMED_SPLIT_SECONDS * 1000;
  // A server that has restarted since knows nothing of that time.
  const sameRunInfo = serverStartTimeOf(info) <= Math.min(beganAt + 1000, endedAt) ? info : undefined;
  if (sameRunInfo && hasRunNoWrite(sameRunInfo)) return undefined;
  const bytes = end.offset - after;
  const seconds = Math.max(0, endedAt - beganAt) / 1000;
  const verdict = likelihoodOfWritesInRange(topology, {
    bytes,
    durationSeconds: seconds,
    wasLinkAlive,
    pingPeriodSeconds: pingSeconds,
    info: sameRunInfo,
  });
  return verdict === 'none' ? undefined : { writes: { least: verdict === 'certain' ? 1 : 0 }, bytes };
}

async function readInfoAndPingPeriod(
  source: LossSearchSource,
  node: NodeSnapshot,
): Promise<{ info: InfoFields; pingSeconds: number | undefined } | undefined> {
  if (!observedRole(node)) return undefined;
  const query = async () => {
    const setting = 'repl-ping-replica-period';
    const [info, config] =
      (await (
        await source.connectionTo?.(node.id)
      )?.runAllSettled([
        ['INFO', 'all'],
        ['CONFIG', 'GET', setting],
      ])) ?? [];
    if (typeof info !== 'string') return undefined;
    return { info: parseInfo(info), pingSeconds: Number(flatReplyToMap(config)?.get(setting)) || undefined };
  };
  return query().catch(debugOnError(source.log, `asking ${node.name} what it has discarded`));
}

/** The offset to add to a time in a server's log to get our own, in ms. */
function serverClockOffsetMs({ nodes }: TopologySnapshot): number {
  const offsets = nodes.flatMap(({ pollResult }) =>
    pollResult.kind === 'data' && pollResult.server.serverTimeMs
      ? pollResult.at - pollResult.server.serverTimeMs
      : [],
  );
  // A reply that took long only makes the difference larger.
  return offsets.length > 0 ? Math.min(...offsets) : 0;
}

/** When sentinels were sent SENTINEL FAILOVER, by their clock. */
async function readFailoverRequestTimes(
  source: LossSearchSource,
  topology: TopologySnapshot,
): Promise<number[]> {
  const logs = sentinelNodes(topology).map((node) =>
    readMatchingLogLines(source, node, /Executing user requested FAILOVER/),
  );
  return (await Promise.all(logs)).flat().flatMap(({ at }) => at ?? []);
}
