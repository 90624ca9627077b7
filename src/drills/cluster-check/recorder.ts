import type { Duplex } from 'node:stream';
import { parseInfo } from '../../core/model/parse/info';
import type { SentCommand } from '../../core/model/parse/monitor';
import type { Bytes } from '../../core/model/slots/key-names';
import { type KeyPositions, keyPositions, keysOf, wordsOf } from '../../core/model/slots/key-positions';
import { type MonitorEvent, MonitorParser } from '../../core/redis/command-feed';
import { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { openClient } from '../../core/redis/open-client';
import { ConnectionLost, NoReply, ServerError, within } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { Incident } from './finding';
import { ServerTraffic } from './server-traffic';

/** How often the server lists its clients, which names them and shows which are gone. */
const LIST_EVERY_MS = 1000;

/**
 * Reads all that one server executes (MONITOR), and reports what a cluster would not do alike. If it falls behind, the
 * backlog waits on the server, so nothing is skipped and nothing piles up here.
 */
export class Recorder {
  /** Resolves with the cause when the recording ends, also after {@link close}. */
  readonly ended: Promise<unknown>;
  /** Who waits for the replies that are due on the stream, in order. */
  readonly #waiting: ((refusal?: ServerError) => void)[] = [];
  readonly #timer: NodeJS.Timeout;
  #chunks = 0;

  private constructor(
    private readonly stream: Duplex,
    /** For questions, whose replies must not wait behind the backlog. */
    private readonly connection: NodeConnection,
    readonly positions: KeyPositions,
    readonly traffic: ServerTraffic,
  ) {
    stream.pause().removeAllListeners('data');
    this.#timer = setInterval(() => {
      // A server that is busy with a script refuses, and is asked again.
      if (this.#waiting.length === 0) this.#send('CLIENT LIST', () => {});
    }, LIST_EVERY_MS);
    this.ended = this.#read()
      .catch((error: unknown) => error)
      .finally(() => this.close());
  }

  /** Resolves once the server is being recorded. @throws NoRoute, NoReply, ServerError */
  static async open(target: Target, report: (incident: Incident) => void): Promise<Recorder> {
    const connection = new NodeConnection(target);
    let recorder: Recorder | undefined;
    try {
      const positions = keyPositions(await connection.run(['COMMAND'], timeLimits.stalledReply));
      const info = parseInfo(String(await connection.run(['INFO', 'server'], timeLimits.stalledReply)));
      const version = Number.parseFloat(info.get('valkey_version') ?? info.get('redis_version') ?? '');
      const { redis, stream } = await openClient(target, timeLimits.stalledReply);
      // The client must have all its replies before the stream is taken from it.
      await within(timeLimits.stalledReply, redis.ping()).catch((error: unknown) => {
        stream.destroy();
        throw error;
      });
      recorder = new Recorder(stream, connection, positions, new ServerTraffic(report, version >= 7.4));
      await Promise.all([recorder.#ask('CLIENT LIST'), recorder.#ask('MONITOR')]);
      return recorder;
    } catch (error) {
      (recorder ?? connection).close();
      throw error;
    }
  }

  /** Resolves when all that the server has executed so far is judged. @throws why the recording broke off */
  catchUp(): Promise<void> {
    return this.#ask('CLIENT LIST');
  }

  close(): void {
    clearInterval(this.#timer);
    this.stream.destroy();
    this.connection.close();
  }

  #send(command: string, onReply: (refusal?: ServerError) => void): void {
    this.#waiting.push(onReply);
    if (this.stream.writable) this.stream.write(`${command}\r\n`);
  }

  /** The reply follows the backlog, so the time limit is on silence. */
  async #ask(command: string): Promise<void> {
    const replied = Promise.race([this.ended, new Promise((resolve) => this.#send(command, resolve))]);
    for (;;) {
      const before = this.#chunks;
      const trouble = await within(timeLimits.stalledReply, replied).catch((error: unknown) => error);
      if (trouble === undefined) return;
      if (!(trouble instanceof NoReply) || before === this.#chunks) throw trouble;
    }
  }

  async #read(): Promise<never> {
    const parser = new MonitorParser();
    for await (const chunk of this.stream as AsyncIterable<Buffer>) {
      this.#chunks++;
      await this.#take(parser.push(chunk));
    }
    throw new ConnectionLost('the server closed the connection');
  }

  /** Commands are judged at once, up to the first whose keys the server must name. The rest shares that round trip. */
  async #take(events: readonly MonitorEvent[]): Promise<void> {
    const unknown: SentCommand[] = [];
    const later: ((answers: readonly Bytes[][]) => void)[] = [];
    for (const event of events) {
      const command = event.kind === 'command' ? event.command : undefined;
      const keys = command && keysOf(command, this.positions);
      const index = command && !keys ? unknown.push(command) - 1 : 0;
      const judge = (answers: readonly Bytes[][]): void =>
        command ? this.traffic.add(command, keys ?? answers[index] ?? []) : this.#takeReply(event);
      if (unknown.length === 0) judge([]);
      else later.push(judge);
    }
    if (unknown.length === 0) return;
    const answers = await this.#askForKeys(unknown);
    for (const judge of later) judge(answers);
  }

  async #askForKeys(commands: readonly SentCommand[]): Promise<Bytes[][]> {
    const questions = commands.map((command) => [
      'COMMAND',
      'GETKEYS',
      ...wordsOf(command, 0).map((word) => Buffer.from(word, 'latin1')),
    ]);
    return (await this.connection.batchBytes(questions, timeLimits.stalledReply)).map((reply) => {
      if (
        reply instanceof ServerError &&
        !/no key arguments|Invalid (?:number of )?arguments/.test(reply.message)
      )
        throw reply;
      return Array.isArray(reply) ? reply.filter(Buffer.isBuffer).map((key) => key.toString('latin1')) : [];
    });
  }

  #takeReply(event: MonitorEvent): void {
    if (event.kind === 'unknown') throw new Error('a line of MONITOR was not understood');
    if (event.kind === 'clients') this.traffic.listed(event.clients);
    this.#waiting.shift()?.(event.kind === 'reply' ? event.refusal : undefined);
  }
}
