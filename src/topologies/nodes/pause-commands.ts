import { serverSupports } from '../../core/model/images/server-capabilities';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { RedisCommand } from './commands';

/**
 * How writes are held. `pause`: CLIENT PAUSE WRITE, which expires by itself. `refuse`: min-replicas-to-write set out of
 * reach, so writers get an error instead of waiting. `server`: the server does it itself.
 */
export type WritePauseMethod = 'pause' | 'refuse' | 'server';

/**
 * The server resumes writes by itself after this time, even if this process is gone. It is much longer than a switch
 * takes.
 */
export const WRITE_PAUSE_DURATION_MS = 2000;

/** A master refuses writes without this many replicas, which is more than any has. A lag of 0 s would disable the rule. */
export const REFUSE_WRITES_SETTINGS = {
  'min-replicas-max-lag': '10',
  'min-replicas-to-write': '1000',
} as const;

/** The commands that pause writes on a master. @param durationMs the time after which a pause expires by itself */
export function writePauseCommands(
  method: WritePauseMethod,
  durationMs = WRITE_PAUSE_DURATION_MS,
): RedisCommand[] {
  if (method === 'pause') return [['CLIENT', 'PAUSE', String(durationMs), 'WRITE']];
  return method === 'refuse'
    ? Object.entries(REFUSE_WRITES_SETTINGS).map((one) => ['CONFIG', 'SET', ...one])
    : [];
}

export const CLIENT_UNPAUSE_COMMAND: RedisCommand = ['CLIENT', 'UNPAUSE'];

/**
 * How writes can be held on a server: with CLIENT PAUSE WRITE from Redis 6.2 on, by refusing them on older ones;
 * undefined if neither works.
 */
export function writePauseMethodOf({
  pollResult,
}: Pick<NodeSnapshot, 'pollResult'>): WritePauseMethod | undefined {
  if (pollResult.kind !== 'data') return undefined;
  if (serverSupports(pollResult.server, 'clientPauseWrite')) return 'pause';
  return serverSupports(pollResult.server, 'replicaTerminology') ? 'refuse' : undefined;
}
