import { readLogTail } from '../../../core/docker/containers/logs';
import { maskedEntries } from '../../../core/known-passwords';
import { MAX_LOG_LINES } from '../../../core/logs/parse-log';
import { Failure } from '../../../core/model/failure';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerOf } from '../../../core/model/topology';
import type { NodeControl, ServerAccess } from '../../../core/monitor/roles';
import { infoOf } from '../../compare-data/keyspace';

/** A replica does not have what its master has, so it must not take over. */
export class ReplicaDiffers extends Failure {}

/** A replica differs because it cannot run some of its master's writes. */
export class ReplicaRejects extends ReplicaDiffers {}

const COUNTER = 'unexpected_error_replies';

/** Logged for each command that is counted there (networking.c, afterErrorReply). */
const REJECTED = /== CRITICAL == This (?:replica|server) is sending an error to its [\w-]+: (.*)/;

/**
 * How many commands of its master or its append-only file a server has failed to run since it started. It goes on after
 * each, and its offset and link look as if nothing had happened.
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function countRejected(monitor: ServerAccess, { id, name }: NodeSnapshot): Promise<number> {
  const info = await infoOf({ name, connection: await monitor.connectionTo(id) }, 'stats');
  return Number(info.get(COUNTER) ?? 0);
}

/**
 * The last such command in the server's words; undefined if there is none. Its log still has it after CONFIG RESETSTAT.
 * @param containerId by default the one in the snapshot
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function lastRejected(
  monitor: NodeControl,
  node: NodeSnapshot,
  containerId: string = containerOf(node).id,
): Promise<string | undefined> {
  const count = await countRejected(monitor, node);
  const log = maskedEntries(await readLogTail(await monitor.connect(), containerId, MAX_LOG_LINES));
  const start = log.findLastIndex(({ message }) => /^Server initialized/.test(message));
  const said = log.slice(start + 1).flatMap(({ message }) => REJECTED.exec(message)?.[1] ?? []);
  // The arguments of an unknown command are the user's data, or a password.
  const reason = said.at(-1)?.replace(/, with args beginning with:.*/, "'");
  return reason ?? (count > 0 ? `${COUNTER}:${count}` : undefined);
}
