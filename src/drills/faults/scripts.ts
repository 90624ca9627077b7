// Scripts that keep a server from doing anything else.
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeRef } from '../../core/model/node-ref';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import { openDedicatedConnection } from '../../topologies/nodes/node-handle';

type NamedNode = Pick<NodeRef, 'id' | 'name'>;

/**
 * A script that does nothing for the given number of seconds. It ends by itself then, whatever happens to us. A script that
 * has written anything could not be ended earlier (SCRIPT KILL). Older servers give scripts no `os.clock`, so there it
 * takes the processor time from INFO.
 */
const LONG_SCRIPT = `
local clock = rawget(_G, 'os') and os.clock or function()
  for _ = 1, 1e6 do end
  return tonumber(string.match(redis.call('INFO', 'cpu'), 'used_cpu_user:([%d.]+)'))
end
local deadline = clock() + ARGV[1]
while clock() < deadline do end`;

/** A script that is not refused within this time has begun. */
const REFUSAL_TIMEOUT_MS = 100;

/** Servers read no commands in the first 5 s of a script (busy-reply-threshold). */
const SCRIPT_KILL_TIMEOUT_MS = 15_000;

/** Runs a long script on a connection of its own. @throws Failure if the node is gone; ServerError if it is refused */
export async function startBlockingScript(
  monitor: RedisServerAccess,
  victim: NamedNode,
  forMs: number,
  onKilled?: () => void,
): Promise<void> {
  const connection = openDedicatedConnection(monitor, victim);
  // Opening a connection can take longer than a refusal is waited for.
  await connection.run(['PING']).catch((error: unknown) => {
    connection.close();
    throw error;
  });
  const scriptPromise = connection
    .run(['EVAL', LONG_SCRIPT, '0', String(forMs / 1000)], forMs + SCRIPT_KILL_TIMEOUT_MS)
    .finally(() => connection.close());
  scriptPromise.catch((error: unknown) => {
    // A refusal is thrown below, and the loss of the node shows in the drill.
    if (error instanceof ServerError && error.message.includes('Script killed')) onKilled?.();
  });
  await Promise.race([scriptPromise, sleep(REFUSAL_TIMEOUT_MS)]);
}

/** @throws NoRouteError, NoReplyError, ServerError */
export async function killBlockingScript(monitor: RedisServerAccess, nodeId: string): Promise<void> {
  const connection = await monitor.connectionTo(nodeId);
  await connection.run(['SCRIPT', 'KILL'], SCRIPT_KILL_TIMEOUT_MS).catch((error: unknown) => {
    // The script has ended by itself, or a sentinel has ended it.
    if (!(error instanceof ServerError && error.code === 'NOTBUSY')) throw error;
  });
}

/** Runs a short script to its end. @throws NoRouteError, NoReplyError, ServerError */
export async function runBlockingScript(
  monitor: RedisServerAccess,
  victim: NamedNode,
  forMs: number,
): Promise<void> {
  // The script gets a connection of its own, because any other caller that gets no reply in time closes a shared one.
  using connection = openDedicatedConnection(monitor, victim);
  await connection.run(['EVAL', LONG_SCRIPT, '0', String(forMs / 1000)], SCRIPT_KILL_TIMEOUT_MS);
}
