import { mayRestrictAofLoading } from '../../core/model/config/acl';
import { debugOnError, warnOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { type InfoFields, parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { poll } from '../../core/wait';
import { compactAppendOnlyFile } from '../data-files/data-files';
import type { RedisCommand } from '../nodes/commands';
import { STOP_WRITE_PAUSE_DURATION_MS, writePauseMethodForStop } from '../nodes/master-data';
import { openDedicatedConnection } from '../nodes/node-handle';
import { WRITE_PAUSE_DURATION_MS, writePauseCommands } from '../nodes/pause-commands';
import { readServerSettings } from '../nodes/server-settings';
import { pauseWrites, type WritePause, writePauseStrategyFor } from '../write-pause/pause-writes';

/** The server writes its whole data set while clients wait. */
const SAVE_TIMEOUT_MS = 120_000;

const SAVE_IN_PROGRESS_PATTERN = /Background save already in progress/;

const RENEW_INTERVAL_MS = WRITE_PAUSE_DURATION_MS / 4;

/** A server that is about to stop. If it is a master, its writes are paused, so that what it reports stays true. */
export class StoppingServer {
  readonly #connection: NodeConnection;
  readonly #log: Log;
  /** How long a pause lasts unless it is renewed, ms. */
  readonly #pauseDurationMs: number;
  #pauseCommands: readonly RedisCommand[] = [];
  #pause: WritePause | undefined;
  #renewalTimer: NodeJS.Timeout | undefined;
  /** When the pause may expire (performance.now(), ms). */
  #pausedUntil = 0;
  #hasLapsed = false;

  /**
   * @param savesBeforeStop whether it will be told to save, after which no write may follow. Otherwise the pause is
   * short, so that it ends soon if this process dies
   */
  constructor(
    private readonly monitor: ServerAndContainerAccess,
    readonly node: NodeSnapshot,
    savesBeforeStop: boolean,
  ) {
    this.#connection = openDedicatedConnection(monitor, node);
    this.#log = monitor.log;
    this.#pauseDurationMs = savesBeforeStop ? STOP_WRITE_PAUSE_DURATION_MS : WRITE_PAUSE_DURATION_MS;
  }

  /** Whether no write can have been accepted since the last {@link readInfo}. */
  get areWritesPaused(): boolean {
    return this.#pause !== undefined && !this.#hasLapsed && performance.now() < this.#pausedUntil;
  }

  /** Does nothing on a replica. @throws Failure, NoRouteError, NoReplyError, ServerError */
  async pauseWrites(): Promise<void> {
    const pauseMethod = writePauseMethodForStop(this.node);
    if (!pauseMethod) return;
    await this.#connection.run(['PING']);
    const server = { name: this.node.name, connection: this.#connection };
    this.#pause = await pauseWrites(
      server,
      writePauseStrategyFor(this.monitor, this.node.id, pauseMethod),
      this.#log,
      this.#pauseDurationMs,
      PAUSE_REPLY_TIMEOUT_MS,
    );
    this.#pausedUntil = this.#pause.expiresAtMs;
    this.#pauseCommands = writePauseCommands(pauseMethod, this.#pauseDurationMs);
    if (this.#pauseDurationMs === WRITE_PAUSE_DURATION_MS && pauseMethod === 'pause')
      this.#renewalTimer = setInterval(() => this.#renew(), RENEW_INTERVAL_MS);
  }

  /** Renews the pause too. @throws NoRouteError, NoReplyError, ServerError */
  async readInfo(): Promise<InfoFields> {
    const sentAt = performance.now();
    const replies = await this.#connection.runAllOrThrow([...this.#pauseCommands, ['INFO']]);
    this.#pausedUntil = Math.max(this.#pausedUntil, sentAt + this.#pauseDurationMs);
    this.#hasLapsed = false;
    return parseInfo(String(replies.at(-1)));
  }

  /**
   * Makes it write a snapshot. That may take longer than a pause lasts, so the pause is renewed in the same batch, before
   * the server reads other clients.
   * @throws NoRouteError, NoReplyError, ServerError
   */
  async saveRdb(): Promise<void> {
    const save = async (): Promise<ServerError | undefined> =>
      (await this.#connection.runAllSettled([['SAVE'], ...this.#pauseCommands], SAVE_TIMEOUT_MS)).find(
        (reply) => reply instanceof ServerError,
      );
    // A background save that is already running lacks the latest writes, so try again after it.
    const isFinal = (refusal: ServerError | undefined): boolean =>
      !refusal || !SAVE_IN_PROGRESS_PATTERN.test(refusal.message);
    const lastRefusal = await poll(save, isFinal, { timeoutMs: SAVE_TIMEOUT_MS, intervalMs: 50 });
    if (lastRefusal) throw lastRefusal;
  }

  /**
   * Rewrites its append-only file if it would skip the transactions in it at its next start (core/model/config/acl.ts).
   * @throws Failure, NoRouteError, NoReplyError, ServerError
   */
  async rewriteAofIfUnloadable(): Promise<void> {
    const connection = this.#connection;
    const rules = (await readServerSettings(connection)).users?.get('default');
    if (rules && mayRestrictAofLoading(rules))
      await compactAppendOnlyFile({ name: this.node.name, connection }, this.#pauseCommands);
  }

  /** Lets clients write again. Never throws. @param precedingCommands the commands to send before that */
  async resumeWrites(precedingCommands: readonly RedisCommand[] = []): Promise<void> {
    clearInterval(this.#renewalTimer);
    const pause = this.#pause;
    this.#pause = undefined;
    this.#pauseCommands = [];
    if (precedingCommands.length > 0)
      await this.#connection.runAllSettled(precedingCommands).catch(warnOnError(this.#log, this.node.name));
    await pause?.release();
  }

  /** Call it once the server has stopped: its next process must not be paused. */
  close(): void {
    clearInterval(this.#renewalTimer);
    // Unlike a pause, a refusal has a note, whose lease this process would keep.
    if (writePauseMethodForStop(this.node) === 'refuse') void this.#pause?.release();
    this.#connection.close();
  }

  #renew(): void {
    const sentAt = performance.now();
    this.#hasLapsed ||= sentAt > this.#pausedUntil;
    this.#pausedUntil = sentAt + this.#pauseDurationMs;
    // A server that does not reply is saving or has exited, and accepts no writes either.
    this.#connection
      .runAllSettled(this.#pauseCommands)
      .catch(debugOnError(this.#log, `pausing ${this.node.name}`));
  }
}

const PAUSE_REPLY_TIMEOUT_MS = 3000;

/** Makes a server write a snapshot, without pausing its writes. @throws Failure, NoRouteError, NoReplyError, ServerError */
export function saveRdbWithoutWritePause(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
): Promise<void> {
  const server = new StoppingServer(monitor, node, false);
  return server.saveRdb().finally(() => server.close());
}
