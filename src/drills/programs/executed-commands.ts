import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { SentCommand } from '../../core/model/parse/monitor';
import { CommandFeed } from '../../core/redis/command-feed';
import type { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { CommandSummary } from '../forwarder/command-summary';
import type { ExecutedCommand } from './sampled/node-sample';

/** MONITOR costs a server about as much as its output is long. This allows some 4,000 small commands a second. */
const BUDGET = { bytesAtOnce: 1024 * 1024, bytesPerMs: 512 };

/** A node may fail just as it is asked. */
const MAX_ATTEMPTS = 3;

interface Followed {
  readonly commands: ExecutedCommand[];
  /** Undefined while it opens. */
  feed?: CommandFeed;
}

/** Follows the commands of the nodes that programs use, until one of them refuses or is too busy for it. */
export class ExecutedCommands {
  readonly #nodes = new Map<string, Followed>();
  readonly #failures = new Map<string, number>();
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param isUsed whether a program is connected to the node
   * @returns what it has executed since the last call; undefined once that is no longer followed
   */
  take(node: string, target: Target, isUsed: boolean): ExecutedCommand[] | undefined {
    if (this.#isClosed) return undefined;
    const followed = this.#nodes.get(node);
    // Sentinels close all connections of a node whose role they change.
    if (isUsed && (!followed || followed.feed?.isOpen === false)) void this.#follow(node, target);
    return followed?.commands.splice(0) ?? [];
  }

  /** A connection to a node that has not responded may have died unnoticed. */
  away(node: string): void {
    this.#nodes.get(node)?.feed?.close();
    this.#nodes.delete(node);
  }

  close(): void {
    this.#isClosed = true;
    for (const node of [...this.#nodes.keys()]) this.away(node);
  }

  /** Never rejects. */
  async #follow(node: string, target: Target): Promise<void> {
    const followed: Followed = { commands: [] };
    const since = Date.now();
    this.#nodes.set(node, followed);
    try {
      followed.feed = await CommandFeed.open(target, {
        onClients() {},
        onCommand: ({ at }, sent) => {
          if (sent.source !== 'lua') followed.commands.push(summaryOf(sent, at));
          const allowed = BUDGET.bytesAtOnce + BUDGET.bytesPerMs * (Date.now() - since);
          if ((followed.feed?.bytes ?? 0) > allowed) this.#giveUp(`${node} is too busy`);
        },
      });
      this.#failures.delete(node);
      if (this.#nodes.get(node) !== followed) followed.feed.close();
    } catch (error) {
      if (this.#nodes.get(node) !== followed) return;
      this.#nodes.delete(node);
      const failures = (this.#failures.get(node) ?? 0) + 1;
      this.#failures.set(node, failures);
      const isRefused = error instanceof ServerError && !['BUSY', 'LOADING'].includes(error.code);
      if (isRefused || failures >= MAX_ATTEMPTS) this.#giveUp(`${node}: ${errorMessage(error)}`);
    }
  }

  #giveUp(why: string): void {
    if (!this.#isClosed)
      this.log.info(`programs are judged without their keys, because MONITOR cannot be used: ${why}`);
    this.close();
  }
}

function summaryOf({ name, length, word, source, database }: SentCommand, at: number): ExecutedCommand {
  const command = new CommandSummary(name, length - 1);
  command.sentAt = at;
  // Lines are clipped, so the key behind the text of a script would only show by chance.
  for (let i = 1; i < length && name !== 'EVAL'; i++) if (command.wants(i)) command.take(word(i));
  return { command, source, database };
}

/** A sample ends after this time or this much output, which costs a server a few milliseconds. */
const SAMPLE = { ms: 1500, bytes: 128 * 1024 };

/** Time between two samples, ms. */
const REST_MS = 2000;

/**
 * Finds out which connections call scripts that a node lacks. Its counts cannot tell them from others that use EVALSHA, so
 * while it keeps answering NOSCRIPT, short samples of its commands are taken.
 */
export class ScriptCallers {
  /** The digests that each connection was seen to call, by its address. */
  readonly #called = new Map<string, Set<string>>();
  #errors: number | undefined;
  /** How many samples have found new errors. A library that loads its script again gets only one. */
  #increases = 0;
  #nextSampleAt = 0;
  #isRefused = false;
  #feed: CommandFeed | undefined;
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param errors how often the node has answered NOSCRIPT so far
   * @returns the addresses of the connections; undefined if the node does not show its commands
   * @throws NoRoute, NoReply
   */
  async lacking(
    errors: number,
    connection: NodeConnection,
    target: Target,
  ): Promise<ReadonlySet<string> | undefined> {
    const hasGrown = errors > (this.#errors ?? errors);
    this.#errors = errors;
    if (this.#isRefused) return undefined;
    if (!hasGrown) return new Set();
    if (++this.#increases > 1 && Date.now() >= this.#nextSampleAt) void this.#sample(target);
    const digests = [...new Set([...this.#called.values()].flatMap((own) => [...own]))];
    if (digests.length === 0) return new Set();
    const [found] = await connection.batch([['SCRIPT', 'EXISTS', ...digests]]);
    if (!Array.isArray(found)) return undefined;
    const missing = digests.filter((_, i) => found[i] === 0);
    return new Set(
      [...this.#called].filter(([, own]) => missing.some((one) => own.has(one))).map(([address]) => address),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#feed?.close();
  }

  /** Never rejects. */
  async #sample(target: Target): Promise<void> {
    this.#nextSampleAt = Number.POSITIVE_INFINITY;
    const full = new AbortController();
    try {
      this.#feed = await CommandFeed.open(target, {
        onClients() {},
        onCommand: ({ source, script }) => {
          if (script) this.#called.set(source, (this.#called.get(source) ?? new Set<string>()).add(script));
          if ((this.#feed?.bytes ?? 0) > SAMPLE.bytes) full.abort();
        },
      });
      if (!this.#isClosed && !full.signal.aborted)
        await Promise.race([sleep(SAMPLE.ms, undefined, { ref: false }), once(full.signal, 'abort')]);
    } catch (error) {
      this.#isRefused = error instanceof ServerError;
      this.log.debug(`scripts on ${target.name}: ${errorMessage(error)}`);
    } finally {
      this.#feed?.close();
      this.#feed = undefined;
      this.#nextSampleAt = Date.now() + REST_MS;
    }
  }
}
