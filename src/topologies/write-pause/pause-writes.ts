import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, requireTopologyExists } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { parseInfo } from '../../core/model/parse/info';
import { text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import type { FailoverNode } from '../nodes/node-handle';
import {
  CLIENT_UNPAUSE_COMMAND,
  REFUSE_WRITES_SETTINGS,
  WRITE_PAUSE_DURATION_MS,
  type WritePauseMethod,
  writePauseCommands,
} from '../nodes/pause-commands';
import { changeSettingsTemporarily } from '../temporary-changes/note-changes';

/** Resuming writes must not fail, so it is retried. */
const MAX_RESUME_ATTEMPTS = 20;

const RESUME_RETRY_DELAY_MS = 100;

/** A pause of the writes on a master. It lasts until released, or until it expires. */
export interface WritePause {
  /** When the pause began (performance.now(), ms). */
  readonly startedAtMs: number;
  /** When the pause may expire (performance.now(), ms). Counted from before the request, so it is never too late. */
  readonly expiresAtMs: number;
  /** The master's replication offset after writes stopped, in bytes. */
  readonly offset: number;
  readonly replicationId: string;
  /**
   * Resumes writes; harmless when they are not paused. Never throws: if it fails, the pause expires by itself or the
   * failure is logged.
   */
  release(): Promise<void>;
}

type PausedMaster = Pick<FailoverNode, 'name' | 'connection'>;

/** How to hold a master's writes: with CLIENT PAUSE, or with a function that makes it refuse them for a while. */
export type WritePauseStrategy = Exclude<WritePauseMethod, 'refuse'> | (() => Promise<AsyncDisposable>);

export function writePauseStrategyFor(
  monitor: ServerAndContainerAccess,
  nodeId: string,
  method: WritePauseMethod,
): WritePauseStrategy {
  if (method !== 'refuse') return method;
  return () =>
    changeSettingsTemporarily(
      monitor,
      [requireTopologyExists(monitor.store.findNode(nodeId)).node],
      REFUSE_WRITES_SETTINGS,
    );
}

/**
 * Pauses writes on a master.
 * @param durationMs the time after which the pause expires by itself
 * @throws NoRouteError, NoReplyError, ServerError; writes are then not paused, or the pause expires by itself
 */
export async function pauseWrites(
  master: PausedMaster,
  strategy: WritePauseStrategy,
  log: Log,
  durationMs: number = WRITE_PAUSE_DURATION_MS,
  replyTimeoutMs = 500,
): Promise<WritePause> {
  const writeRefusalSettings = typeof strategy === 'function' ? await strategy() : undefined;
  const since = performance.now();
  const release = async (): Promise<void> =>
    writeRefusalSettings ? writeRefusalSettings[Symbol.asyncDispose]() : resumeWrites(master, log);
  try {
    const commands = [
      ...(strategy === 'pause' ? writePauseCommands(strategy, durationMs) : []),
      ['INFO', 'replication'],
    ];
    const replies = await master.connection.runAllOrThrow(commands, replyTimeoutMs);
    const info = parseInfo(String(replies.at(-1)));
    // The snapshot behind the plan may be a second old.
    if (info.get('role') !== 'master') throw new Failure(text('{0} is no longer the master', master.name));
    return {
      startedAtMs: since,
      expiresAtMs: strategy === 'pause' ? since + durationMs : Number.POSITIVE_INFINITY,
      offset: Number(info.get('master_repl_offset')),
      replicationId: info.get('master_replid') ?? '',
      release,
    };
  } catch (error) {
    await release();
    throw error;
  }
}

async function resumeWrites(master: PausedMaster, log: Log): Promise<void> {
  for (let attempt = 0; attempt < MAX_RESUME_ATTEMPTS; attempt++) {
    try {
      const replies = await master.connection.runAllSettled([CLIENT_UNPAUSE_COMMAND], 500);
      for (const reply of replies)
        if (reply instanceof ServerError) log.warn(`${master.name}: ${reply.message}`);
      return;
    } catch (error) {
      log.warn(`${master.name}: writes could not be resumed: ${errorMessage(error)}`);
      await sleep(RESUME_RETRY_DELAY_MS);
    }
  }
}
