/** Asks a master that came back from a restart and was demoted whether clients wrote to it in between. */

import { hasRunNoWrite } from '../model/copies/running-copy';
import { errorMessage } from '../model/failure';
import type { DataLoss } from '../model/losses/data-loss';
import { countClientWrites, type ReturnedMaster } from '../model/losses/returned-masters';
import { isRunningOrPaused } from '../model/node-presence';
import { parseWriteCommands } from '../model/parse/command-flags';
import { hasStatsSinceStart, type InfoFields, parseInfo, serverStartTimeOf } from '../model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { observedRole } from '../model/topology';
import type { WriteCount } from '../model/write-count';
import { BacklogReader } from '../redis/replication-stream';
import { ServerError } from '../redis/reply';
import { timeLimits } from '../time-limits';
import type { LossSearchSource } from './loss-source';

/** The servers no longer know, or the server cannot be asked at the moment. */
type NoCountReason = 'forgotten' | 'askLater';

/** Sentinels leave a returned master alone for 8 s (sentinel.c, sentinelRefreshInstanceInfo). Our own starts demote it at once. */
const SENTINEL_DEMOTION_DELAY_MS = 7000;

/** A backlog that has dropped its beginning is at least as long as its size was then, which is this by default. */
const DEFAULT_BACKLOG_BYTES = 1024 * 1024;

/** The uptime is rounded down, and the first line of a log comes a moment after the start. */
const START_TIME_TOLERANCE_MS = 2000;

/** Never rejects. @returns undefined if there is nothing to enter, or not yet */
export async function lossOfReturnedMaster(
  source: LossSearchSource,
  topology: TopologySnapshot,
  returnedMaster: ReturnedMaster,
): Promise<DataLoss | undefined> {
  const { node, successor, interimReplicationId: stream, startedAt, demotedAt } = returnedMaster;
  const server = topology.nodes.find(({ id }) => id === node);
  const writes =
    server && isRunningOrPaused(server) ? await tryCountWrites(source, server, returnedMaster) : 'forgotten';
  if (writes === 'askLater') return undefined;
  const loss = { kind: 'discarded', node, heir: successor, stream, at: demotedAt } as const;
  if (writes !== 'forgotten' && writes.most !== 0) return { ...loss, writes };
  if (demotedAt - startedAt < SENTINEL_DEMOTION_DELAY_MS) return undefined;
  // The proof is entered too, because a later process may find that the server has forgotten it.
  return writes === 'forgotten'
    ? { ...loss, writes: { least: 0 } }
    : { ...loss, writes, wasIdleAfterRestart: true };
}

async function tryCountWrites(
  source: LossSearchSource,
  server: NodeSnapshot,
  returnedMaster: ReturnedMaster,
): Promise<WriteCount | NoCountReason> {
  if (!observedRole(server)) return 'askLater';
  return countWritesSinceRestart(source, server, returnedMaster).catch((error: unknown) => {
    source.log.debug(`counting the writes of ${server.name} since its restart: ${errorMessage(error)}`);
    return error instanceof ServerError && !['NOMASTERLINK', 'LOADING'].includes(error.code)
      ? 'forgotten'
      : 'askLater';
  });
}

async function countWritesSinceRestart(
  source: LossSearchSource,
  { id }: NodeSnapshot,
  { startedAt, hasSameDataSinceDemotion: hasSameCopy }: ReturnedMaster,
): Promise<WriteCount | NoCountReason> {
  const connection = await source.connectionTo?.(id);
  const target = source.targetTo?.(id);
  if (!connection || !target) return 'forgotten';
  const info = parseInfo(String(await connection.run(['INFO', 'all'])));
  if (serverStartTimeOf(info) > startedAt + START_TIME_TOLERANCE_MS || !hasStatsSinceStart(info))
    return 'forgotten';
  if (hasRunNoWrite(info)) return { least: 0, most: 0 };
  if (!hasSameCopy || info.get('role') === 'master') return 'forgotten';
  if (info.get('master_link_status') !== 'up') return 'askLater';
  if (!hasWholeBacklog(info)) return 'forgotten';
  const writeCommands = parseWriteCommands(await connection.run(['COMMAND'], timeLimits.slowReply));
  using reader = await BacklogReader.open(target);
  const latest = await reader.readInfo(0);
  if (!hasWholeBacklog(latest) || latest.get('master_replid') !== info.get('master_replid'))
    return 'askLater';
  return countClientWrites(latest, writeCommands, await countReplicatedCommands(reader, latest));
}

/**
 * Whether the backlog has all that a replica has received since it copied its master. Half of it has to be free, so that it can be
 * read without a pause: if its beginning were pushed out meanwhile, the server would start a full synchronization.
 */
const hasWholeBacklog = (info: InfoFields): boolean =>
  info.get('repl_backlog_active') === '1' &&
  Number(info.get('repl_backlog_histlen')) <=
    Math.min(Number(info.get('repl_backlog_size')), DEFAULT_BACKLOG_BYTES) / 2;

async function countReplicatedCommands(
  reader: BacklogReader,
  info: InfoFields,
): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  const after = Number(info.get('repl_backlog_first_byte_offset')) - 1;
  const until = Number(info.get('master_repl_offset'));
  if (after < until)
    await reader.read(info.get('master_replid') ?? '', after, until, ({ name }) => {
      const command = name.toLowerCase();
      counts.set(command, (counts.get(command) ?? 0) + 1);
    });
  return counts;
}
