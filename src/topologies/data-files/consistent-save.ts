import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import {
  errorMessage,
  Failure,
  ignoreErrors,
  isInstanceOf,
  throwIfCancelled,
} from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { type InfoFields, parseInfo } from '../../core/model/parse/info';
import { text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { type ConnectedServer, keyCountsByDatabase, sum } from '../nodes/keyspace';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { pauseWrites, type WritePause } from '../write-pause/pause-writes';

export interface ServerToSave extends ConnectedServer {
  /** Set for a replica that is saved by itself, and for a master whose writes are paused already. */
  readonly needsNoWritePause?: boolean;
}

/** A server runs one save or rewrite at a time, so a current one has to finish first. In ms. */
const IDLE_TIMEOUT_MS = 300_000;

const MAX_SAVE_ATTEMPTS = 5;

/** Forking a process with several gigabytes takes a good part of a second. In ms. */
const FORK_TIMEOUT_MS = 1500;

/**
 * Makes all masters snapshot their data at the same moment: writes are paused on all of them, each forks its saving
 * process, and writes resume. Clients only wait for the forks, not for the files.
 * @returns the numbers of keys in the started snapshots, in the order of the masters
 * @throws Failure, Cancelled; writes have been resumed by then
 */
export async function startSimultaneousBgsaves(
  masters: readonly ServerToSave[],
  log: Log,
  signal: AbortSignal,
): Promise<{ savedKeyCounts: number[]; pausedMs: number }> {
  for (let attempt = 1; ; attempt++) {
    await Promise.all(masters.map((master) => waitUntilNotSaving(master, signal)));
    throwIfCancelled(signal);
    const startedAt = performance.now();
    const results = await whileWritesArePaused(masters, log, () => Promise.all(masters.map(startSnapshot)));
    const pausedMs = performance.now() - startedAt;
    const savedKeyCounts = results.filter((one) => typeof one === 'number');
    if (savedKeyCounts.length === masters.length) return { savedKeyCounts, pausedMs };
    const refusal = results.find((one) => one instanceof ServerError);
    log.info(`saving at one moment: ${refusal?.message}`);
    if (attempt >= MAX_SAVE_ATTEMPTS)
      throw new Failure(text('A server did not start its snapshot'), {
        why: refusal?.message ?? '',
        next: text('No backup was created.'),
        remedies: ['retry', 'showLog'],
      });
    await sleep(100 * attempt);
  }
}

/** Pauses writes on all masters while `action` runs, and always resumes them. */
async function whileWritesArePaused<T>(
  masters: readonly ServerToSave[],
  log: Log,
  action: () => Promise<T>,
): Promise<T> {
  const mastersToPause = masters.filter(({ needsNoWritePause }) => !needsNoWritePause);
  const pauses: WritePause[] = [];
  try {
    await awaitAllThenThrow(
      mastersToPause.map(async (master) => pauses.push(await pauseWrites(master, 'pause', log))),
    );
    const result = await action();
    assertStillPaused(pauses);
    return result;
  } finally {
    await Promise.all(pauses.map((pause) => pause.release()));
  }
}

/** Rejects the result if a pause may have expired: one master could have accepted writes that the others lack. */
function assertStillPaused(pauses: readonly WritePause[]): void {
  if (performance.now() < Math.min(...pauses.map(({ expiresAtMs: end }) => end))) return;
  throw new Failure(
    text('The servers took too long to start their snapshots, so the backup would be inconsistent'),
    {
      next: text('No backup was created. Try again when the machine is less busy.'),
      remedies: ['retry'],
    },
  );
}

async function startSnapshot({ connection }: ServerToSave): Promise<number | ServerError> {
  const [bgsaveReply, info, size] = await connection.runAllSettled(
    [['BGSAVE'], ['INFO', 'keyspace'], ['DBSIZE']],
    FORK_TIMEOUT_MS,
  );
  if (bgsaveReply instanceof ServerError) return bgsaveReply;
  if (info instanceof ServerError) throw info;
  const counts = keyCountsByDatabase(parseInfo(String(info)));
  // Redis 8.4 may delete the keys of migrated slots gradually. Meanwhile INFO counts them, but DBSIZE and snapshots do not.
  if (typeof size === 'number') counts.set(0, size);
  return sum(counts.values());
}

/** Waits until a server is neither saving nor rewriting. */
export async function waitUntilNotSaving(
  { name, connection }: ServerToSave,
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    text('{0}: waiting for a running save to finish', name),
    async () => {
      const info = await readPersistenceInfo({ name, connection });
      const busyField = BUSY_FIELDS.find((field) => Number(info.get(field) ?? 0) > 0);
      return busyField === undefined ? true : new ConditionNotMet(`${name}: ${busyField}`);
    },
    { signal, timeoutMs: IDLE_TIMEOUT_MS, pollIntervalMs: 100 },
  );
}

const BUSY_FIELDS = [
  'rdb_bgsave_in_progress',
  'aof_rewrite_in_progress',
  'aof_rewrite_scheduled',
  'module_fork_in_progress',
];

export const isSavingOrRewriting = (info: ReadonlyMap<string, string>): boolean =>
  BUSY_FIELDS.some((field) => Number(info.get(field)) > 0);

/** Writing several gigabytes to a slow disk takes a while. In ms. */
export const RDB_SAVE_TIMEOUT_MS = 900_000;

/** How long to wait for a file that is no longer needed, in ms. */
const CLEANUP_TIMEOUT_MS = 30_000;

/** The snapshot file of a server. */
export interface DumpFileLocation {
  readonly folder: string;
  readonly file: string;
  /** Whether the server has save points, so that it also writes the file on its own. */
  readonly hasSavePoints: boolean;
}

/** Where a server saves its snapshot. @throws Failure when it does not report it */
export async function readDumpFileLocation({ name, connection }: ServerToSave): Promise<DumpFileLocation> {
  const settingNames = ['dir', 'dbfilename', 'save'];
  const replies = await connection.runAllSettled(settingNames.map((option) => ['CONFIG', 'GET', option]));
  const [folder, file, save] = replies.map((reply) => {
    if (Array.isArray(reply) && typeof reply[1] === 'string') return reply[1];
    throw new Failure(text('{0} did not report where it stores its data', name), {
      why: reply instanceof ServerError ? reply.message : undefined,
    });
  });
  return { folder: folder ?? '', file: file ?? '', hasSavePoints: save !== '' };
}

/**
 * Waits until a started snapshot is written.
 * @returns when it was, by the server's clock in seconds.
 * @throws Failure, Cancelled
 */
export async function waitForBgsave(master: ServerToSave, signal: AbortSignal): Promise<number> {
  const info = await waitForBgsaveEnd(master, signal, RDB_SAVE_TIMEOUT_MS);
  if (info.get('rdb_last_bgsave_status') === 'ok') return Number(info.get('rdb_last_save_time'));
  throw new Failure(text('{0} could not write its snapshot', master.name), {
    why: `rdb_last_bgsave_status:${info.get('rdb_last_bgsave_status')}`,
    next: text('A full disk is the usual cause. The node’s log has the exact error.'),
    remedies: ['showLog'],
  });
}

/** A server's INFO once it is writing no snapshot. */
function waitForBgsaveEnd(master: ServerToSave, signal: AbortSignal, timeoutMs: number): Promise<InfoFields> {
  const what = text('{0}: waiting for the snapshot to be written', master.name);
  const poll = async (): Promise<InfoFields | ConditionNotMet> => {
    const info = await readPersistenceInfo(master);
    return info.get('rdb_bgsave_in_progress') === '1'
      ? new ConditionNotMet(`${master.name} is still writing`)
      : info;
  };
  return waitUntil(what, poll, { signal, timeoutMs, pollIntervalMs: 50 });
}

/** @throws Failure when the server has saved again since, so that the file is from another moment */
export async function assertNoNewerRdbSave(master: ServerToSave, writtenAt: number): Promise<void> {
  const info = await readPersistenceInfo(master);
  if (Number(info.get('rdb_last_save_time')) === writtenAt && info.get('rdb_bgsave_in_progress') === '0')
    return;
  throw new Failure(
    text('{0} saved a newer snapshot in the meantime, so the backup would be inconsistent', master.name),
    {
      next: text('No backup was created. Try again.'),
      remedies: ['retry'],
    },
  );
}

/**
 * Deletes the snapshot file if the server would not have written it on its own. It takes up space, and a server without
 * persistence would load the old data on its next start. Never throws: failures are logged.
 */
export async function removeDumpUnlessSavePoints(
  engine: Engine,
  containerId: string,
  master: ServerToSave,
  { folder, file, hasSavePoints }: DumpFileLocation,
  log: Log,
): Promise<void> {
  if (hasSavePoints) return;
  try {
    await waitForBgsaveEnd(master, NEVER_ABORTED, CLEANUP_TIMEOUT_MS);
    const { exitCode, stderr } = await execInContainer(engine, containerId, [
      'rm',
      '-f',
      `${folder}/${file}`,
    ]);
    if (exitCode !== 0) throw new Error(stderr.trim());
  } catch (error) {
    log.warn(`${master.name}: ${folder}/${file} was not removed: ${errorMessage(error)}`);
  }
}

/** Starts a snapshot, unless the server refuses to. @throws NoRouteError, NoReplyError */
export async function tryStartBgsave({ connection }: ServerToSave): Promise<void> {
  await connection.run(['BGSAVE']).catch(ignoreErrors(isInstanceOf(ServerError)));
}

/** Whether a server's last snapshot succeeded. @throws NoRouteError, NoReplyError, ServerError */
export const lastSaveSucceeded = async (master: ServerToSave): Promise<boolean> =>
  (await readPersistenceInfo(master)).get('rdb_last_bgsave_status') === 'ok';

/** How long a server is asked again for a snapshot that fails. One that is being written may take longer. ms */
const SAVE_RETRY_TIMEOUT_MS = 10_000;

/**
 * Repeats a snapshot that has failed until it succeeds: until then, a server with save points refuses writes.
 * @returns whether that was necessary
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function retryFailedSave(master: ServerToSave): Promise<boolean> {
  if (await lastSaveSucceeded(master)) return false;
  return waitUntil(
    text('{0}: waiting for the snapshot to be written', master.name),
    async () => {
      await waitUntilNotSaving(master, NEVER_ABORTED);
      if (await lastSaveSucceeded(master)) return true;
      await tryStartBgsave(master);
      return new ConditionNotMet('rdb_last_bgsave_status:err');
    },
    { signal: NEVER_ABORTED, timeoutMs: SAVE_RETRY_TIMEOUT_MS },
  );
}

const readPersistenceInfo = async ({ connection }: ServerToSave): Promise<InfoFields> =>
  parseInfo(String(await connection.run(['INFO', 'persistence'])));
