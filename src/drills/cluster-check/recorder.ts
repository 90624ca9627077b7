import type { Duplex } from 'node:stream';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { parseInfo, parseServerFacts } from '../../core/model/parse/info';
import type { MonitorFeedCommand } from '../../core/model/parse/monitor';
import type { ByteString } from '../../core/model/slots/key-names';
import {
  commandKeysOf,
  type KeyPositionTable,
  parseKeyPositions,
  sliceArgs,
} from '../../core/model/slots/key-positions';
import { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { openRedisClient } from '../../core/redis/open-client';
import { ConnectionLostError, NoReplyError, ServerError, withReplyTimeout } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { type MonitorFeedEvent, MonitorFeedParser } from '../programs/monitor-parser';
import type { ClusterIncident } from './finding';
import { ServerTrafficAnalyzer } from './server-traffic';

/** How often the server lists its clients, which names them and shows which are gone. */
const CLIENT_LIST_INTERVAL_MS = 1000;

/**
 * Reads all that one server executes (MONITOR), and reports what a cluster would not do alike. If it falls behind, the
 * backlog waits on the server, so nothing is skipped and nothing piles up here.
 */
export class MonitorRecorder {
  /** Resolves with the cause when the recording ends, also after {@link close}. */
  readonly ended: Promise<unknown>;
  /** The callbacks for the replies that are due on the stream, in order. */
  readonly #replyCallbacks: ((refusal?: ServerError) => void)[] = [];
  readonly #clientListTimer: NodeJS.Timeout;
  #chunkCount = 0;

  private constructor(
    private readonly stream: Duplex,
    /** A separate connection for queries, whose replies must not wait behind the backlog. */
    private readonly connection: NodeConnection,
    readonly keyPositions: KeyPositionTable,
    readonly traffic: ServerTrafficAnalyzer,
  ) {
    stream.pause().removeAllListeners('data');
    this.#clientListTimer = setInterval(() => {
      // A server that is busy with a script refuses, and is asked again.
      if (this.#replyCallbacks.length === 0) this.#send('CLIENT LIST', () => {});
    }, CLIENT_LIST_INTERVAL_MS);
    this.ended = this.#readStream()
      .catch((error: unknown) => error)
      .finally(() => this.close());
  }

  /** Resolves once the server is being recorded. @throws NoRouteError, NoReplyError, ServerError */
  static async open(
    target: ServerTarget,
    reportIncident: (incident: ClusterIncident) => void,
  ): Promise<MonitorRecorder> {
    const connection = new NodeConnection(target);
    let recorder: MonitorRecorder | undefined;
    try {
      const positions = parseKeyPositions(await connection.run(['COMMAND'], timeLimits.stalledReply));
      const info = parseInfo(String(await connection.run(['INFO', 'server'], timeLimits.stalledReply)));
      const { redis, stream } = await openRedisClient(target, timeLimits.stalledReply);
      // The client must have all its replies before the stream is taken from it.
      await withReplyTimeout(timeLimits.stalledReply, redis.ping()).catch((error: unknown) => {
        stream.destroy();
        throw error;
      });
      recorder = new MonitorRecorder(
        stream,
        connection,
        positions,
        new ServerTrafficAnalyzer(
          reportIncident,
          serverSupports(parseServerFacts(info), 'taggedSortPatterns'),
        ),
      );
      await Promise.all([recorder.#request('CLIENT LIST'), recorder.#request('MONITOR')]);
      return recorder;
    } catch (error) {
      (recorder ?? connection).close();
      throw error;
    }
  }

  /** Resolves when all that the server has executed so far is judged. @throws why the recording broke off */
  catchUp(): Promise<void> {
    return this.#request('CLIENT LIST');
  }

  close(): void {
    clearInterval(this.#clientListTimer);
    this.stream.destroy();
    this.connection.close();
  }

  #send(command: string, onReply: (refusal?: ServerError) => void): void {
    this.#replyCallbacks.push(onReply);
    if (this.stream.writable) this.stream.write(`${command}\r\n`);
  }

  /** The reply follows the backlog, so the time limit is on silence. */
  async #request(command: string): Promise<void> {
    const replyOrEnd = Promise.race([this.ended, new Promise((resolve) => this.#send(command, resolve))]);
    for (;;) {
      const chunksBefore = this.#chunkCount;
      const replyError = await withReplyTimeout(timeLimits.stalledReply, replyOrEnd).catch(
        (error: unknown) => error,
      );
      if (replyError === undefined) return;
      if (!(replyError instanceof NoReplyError) || chunksBefore === this.#chunkCount) throw replyError;
    }
  }

  async #readStream(): Promise<never> {
    const parser = new MonitorFeedParser();
    for await (const chunk of this.stream as AsyncIterable<Buffer>) {
      this.#chunkCount++;
      await this.#handleEvents(parser.push(chunk));
    }
    throw new ConnectionLostError('the server closed the connection');
  }

  /** Commands are judged at once, up to the first whose keys the server must name. The rest shares that round trip. */
  async #handleEvents(events: readonly MonitorFeedEvent[]): Promise<void> {
    const commandsWithUnknownKeys: MonitorFeedCommand[] = [];
    const deferredJudgments: ((keyLists: readonly ByteString[][]) => void)[] = [];
    for (const event of events) {
      const command = event.kind === 'command' ? event.command : undefined;
      const keys = command && commandKeysOf(command, this.keyPositions);
      const index = command && !keys ? commandsWithUnknownKeys.push(command) - 1 : 0;
      const judge = (keyLists: readonly ByteString[][]): void =>
        command ? this.traffic.add(command, keys ?? keyLists[index] ?? []) : this.#handleReply(event);
      if (commandsWithUnknownKeys.length === 0) judge([]);
      else deferredJudgments.push(judge);
    }
    if (commandsWithUnknownKeys.length === 0) return;
    const queriedKeyLists = await this.#queryKeys(commandsWithUnknownKeys);
    for (const judge of deferredJudgments) judge(queriedKeyLists);
  }

  async #queryKeys(commands: readonly MonitorFeedCommand[]): Promise<ByteString[][]> {
    const queries = commands.map((command) => [
      'COMMAND',
      'GETKEYS',
      ...sliceArgs(command, 0).map((arg) => Buffer.from(arg, 'latin1')),
    ]);
    return (await this.connection.runAllSettledAsBytes(queries, timeLimits.stalledReply)).map((reply) => {
      if (
        reply instanceof ServerError &&
        !/no key arguments|Invalid (?:number of )?arguments/.test(reply.message)
      )
        throw reply;
      return Array.isArray(reply) ? reply.filter(Buffer.isBuffer).map((key) => key.toString('latin1')) : [];
    });
  }

  #handleReply(event: MonitorFeedEvent): void {
    if (event.kind === 'unknown') throw new Error('a line of MONITOR was not understood');
    if (event.kind === 'clients') this.traffic.onClientList(event.clients);
    this.#replyCallbacks.shift()?.(event.kind === 'reply' ? event.refusal : undefined);
  }
}
