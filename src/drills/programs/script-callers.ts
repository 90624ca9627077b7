import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { MonitorCommandFeed } from './command-feed';

/** A sample ends after this time or this much output, which costs a server a few milliseconds. */
const SAMPLE_LIMITS = { ms: 1500, bytes: 128 * 1024 };

const SAMPLE_INTERVAL_MS = 2000;

/**
 * Finds out which connections call scripts that a node lacks. The node's counters cannot tell them from other
 * connections that use EVALSHA, so while it keeps answering NOSCRIPT, short samples of its commands are taken.
 */
export class MissingScriptDetector {
  /** The digests that each connection was seen to call, by its address. */
  readonly #digestsByAddress = new Map<string, Set<string>>();
  #noScriptCount: number | undefined;
  /** How many samples have found new errors. A library that loads its script again gets only one. */
  #noScriptIncreases = 0;
  #nextSampleAt = 0;
  #isMonitorRefused = false;
  #feed: MonitorCommandFeed | undefined;
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param noScriptCount how often the node has answered NOSCRIPT so far
   * @returns the addresses of the connections; undefined if the node does not show its commands
   * @throws NoRouteError, NoReplyError
   */
  async findCallersOfMissingScripts(
    noScriptCount: number,
    connection: NodeConnection,
    target: ServerTarget,
  ): Promise<ReadonlySet<string> | undefined> {
    const hasNewNoScriptErrors = noScriptCount > (this.#noScriptCount ?? noScriptCount);
    this.#noScriptCount = noScriptCount;
    if (this.#isMonitorRefused) return undefined;
    if (!hasNewNoScriptErrors) return new Set();
    if (++this.#noScriptIncreases > 1 && Date.now() >= this.#nextSampleAt)
      void this.#sampleScriptCalls(target);
    const digests = [
      ...new Set([...this.#digestsByAddress.values()].flatMap((calledDigests) => [...calledDigests])),
    ];
    if (digests.length === 0) return new Set();
    const [existsReply] = await connection.runAllSettled([['SCRIPT', 'EXISTS', ...digests]]);
    if (!Array.isArray(existsReply)) return undefined;
    const missingDigests = digests.filter((_, i) => existsReply[i] === 0);
    return new Set(
      [...this.#digestsByAddress]
        .filter(([, calledDigests]) => missingDigests.some((one) => calledDigests.has(one)))
        .map(([address]) => address),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#feed?.close();
  }

  /** Never rejects. */
  async #sampleScriptCalls(target: ServerTarget): Promise<void> {
    this.#nextSampleAt = Number.POSITIVE_INFINITY;
    const byteLimitAbort = new AbortController();
    try {
      this.#feed = await MonitorCommandFeed.open(target, {
        onClients() {},
        onCommand: ({ source, scriptSha: script }) => {
          if (script)
            this.#digestsByAddress.set(
              source,
              (this.#digestsByAddress.get(source) ?? new Set<string>()).add(script),
            );
          if ((this.#feed?.receivedBytes ?? 0) > SAMPLE_LIMITS.bytes) byteLimitAbort.abort();
        },
      });
      if (!this.#isClosed && !byteLimitAbort.signal.aborted)
        await Promise.race([
          sleep(SAMPLE_LIMITS.ms, undefined, { ref: false }),
          once(byteLimitAbort.signal, 'abort'),
        ]);
    } catch (error) {
      this.#isMonitorRefused = error instanceof ServerError;
      this.log.debug(`scripts on ${target.name}: ${errorMessage(error)}`);
    } finally {
      this.#feed?.close();
      this.#feed = undefined;
      this.#nextSampleAt = Date.now() + SAMPLE_INTERVAL_MS;
    }
  }
}
