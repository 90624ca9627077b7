import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { CommandFeed } from '../../core/redis/command-feed';
import type { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';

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
