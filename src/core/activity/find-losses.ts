/** Asks the servers which writes they have discarded. That needs no memory, so every process finds the same. */

import type { Backup } from '../model/backup';
import { hasRunNoWrite } from '../model/copies/running-copy';
import { debugOf } from '../model/failure';
import { writesInRange } from '../model/losses/background-traffic';
import type { DataLoss } from '../model/losses/data-loss';
import { type DiscardedRange, findDiscardedRanges, wasLinkAlive } from '../model/losses/discarded-ranges';
import { lossesAfterRestart } from '../model/losses/restarted-masters';
import { type Info, parseInfo } from '../model/parse/info';
import { fieldsOf } from '../model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { observedRole, sentinelNodes } from '../model/topology';
import type { NodeConnection } from '../redis/connection';
import { type LogSource, readMatchingLines, readReplicationLogs } from './replication-logs';

export interface LossSource extends LogSource {
  now(): number;
  connectionTo?(nodeId: string): Promise<NodeConnection>;
}

export interface FoundLosses {
  readonly losses: readonly DataLoss[];
  /** The replication ids of the streams of which nothing but pings and the sentinels' messages was discarded. */
  readonly harmlessStreams: ReadonlySet<string>;
}

const DEFAULT_PING_SECONDS = 10;

/** What is assumed of a split brain whose times no log tells. */
const ASSUMED_SPLIT_SECONDS = 60;

/** A sentinel promotes a replica within this time of the request. */
const REQUEST_WINDOW_MS = 15_000;

/** Never rejects. @param backups newest first */
export async function findLosses(
  source: LossSource,
  topology: TopologySnapshot,
  backups: readonly Backup[],
): Promise<FoundLosses> {
  const logs = await readReplicationLogs(source, topology);
  const ranges = findDiscardedRanges(topology, logs, backups);
  const requests = ranges.length > 0 ? await requestedFailovers(source, topology) : [];
  const losses: DataLoss[] = [];
  const harmlessStreams = new Set<string>();
  for (const range of ranges) {
    const amount =
      countInBackup(range) ?? (await judgeBySize(source, topology, range, wasLinkAlive(range, logs)));
    const stream = range.end.replicationId;
    if (!amount || amount.writes.most === 0) {
      harmlessStreams.add(stream);
      continue;
    }
    const { node, heir, backup, promotion } = range;
    const at =
      range.at === undefined
        ? (backup?.at ?? source.now())
        : Math.min(source.now(), range.at + clockOffset(topology));
    const promotedAt = promotion?.at ?? Number.NaN;
    const wasRequested = requests.some((one) => one <= promotedAt && promotedAt - one <= REQUEST_WINDOW_MS);
    const hasOverflowed = !('listedAfter' in amount) && backup?.ownWrites?.overflowedBacklog !== undefined;
    const loss = { node, heir, stream, at, ...amount };
    losses.push(
      range.wasMaster
        ? { ...loss, kind: 'discarded', backup: backup?.name, hasOverflowed, wasRequested }
        : { ...loss, kind: 'crashed' },
    );
  }
  const explained = ranges.map(({ end }) => end.replicationId);
  return {
    losses: [...losses, ...lossesAfterRestart(topology, logs, explained, source.now())],
    harmlessStreams,
  };
}

type Amount = Pick<Extract<DataLoss, { kind: 'discarded' }>, 'writes' | 'bytes' | 'listedAfter'>;

function countInBackup({ backup, after }: DiscardedRange): Amount | undefined {
  const count = backup?.ownWrites?.after.find(({ offset }) => offset === after)?.count;
  return count === undefined ? undefined : { writes: { least: count, most: count }, listedAfter: after };
}

/** @returns undefined if it had no writes */
async function judgeBySize(
  source: LossSource,
  topology: TopologySnapshot,
  range: DiscardedRange,
  wasLinkAlive: boolean,
): Promise<Amount | undefined> {
  const { after, end, promotion } = range;
  const master = topology.nodes.find(({ id }) => id === range.node);
  const { info, pingSeconds = DEFAULT_PING_SECONDS } = (master && (await askMaster(source, master))) ?? {};
  const endedAt = range.at ?? (range.backup?.at ?? source.now()) - clockOffset(topology);
  const beganAt = promotion?.linkLostAt ?? endedAt - ASSUMED_SPLIT_SECONDS * 1000;
  const startedAt =
    Number(info?.get('server_time_usec')) / 1000 - Number(info?.get('uptime_in_seconds')) * 1000;
  // A server that has restarted since knows nothing of that time. Its uptime is rounded down to seconds.
  const sameRunInfo = startedAt <= Math.min(beganAt + 1000, endedAt) ? info : undefined;
  if (sameRunInfo && hasRunNoWrite(sameRunInfo)) return undefined;
  const bytes = end.offset - after;
  const seconds = Math.max(0, endedAt - beganAt) / 1000;
  const verdict = writesInRange(topology, { bytes, seconds, wasLinkAlive, pingSeconds, info: sameRunInfo });
  return verdict === 'none' ? undefined : { writes: { least: verdict === 'certain' ? 1 : 0 }, bytes };
}

async function askMaster(
  source: LossSource,
  node: NodeSnapshot,
): Promise<{ info: Info; pingSeconds: number | undefined } | undefined> {
  if (!observedRole(node)) return undefined;
  const ask = async () => {
    const setting = 'repl-ping-replica-period';
    const [info, config] =
      (await (
        await source.connectionTo?.(node.id)
      )?.batch([
        ['INFO', 'all'],
        ['CONFIG', 'GET', setting],
      ])) ?? [];
    if (typeof info !== 'string') return undefined;
    return { info: parseInfo(info), pingSeconds: Number(fieldsOf(config)?.get(setting)) || undefined };
  };
  return ask().catch(debugOf(source.log, `asking ${node.name} what it has discarded`));
}

/** What to add to a time in a server's log to get ours, in ms. */
function clockOffset({ nodes }: TopologySnapshot): number {
  const offsets = nodes.flatMap(({ answer }) =>
    answer.kind === 'data' && answer.server.time ? answer.at - answer.server.time : [],
  );
  // A reply that took long only makes the difference larger.
  return offsets.length > 0 ? Math.min(...offsets) : 0;
}

/** When sentinels were sent SENTINEL FAILOVER, by their clock. */
async function requestedFailovers(source: LossSource, topology: TopologySnapshot): Promise<number[]> {
  const logs = sentinelNodes(topology).map((node) =>
    readMatchingLines(source, node, /Executing user requested FAILOVER/),
  );
  return (await Promise.all(logs)).flat().flatMap(({ at }) => at ?? []);
}
