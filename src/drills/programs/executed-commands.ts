import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { SentCommand } from '../../core/model/parse/monitor';
import { CommandFeed } from '../../core/redis/command-feed';
import type { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { CommandSummary } from '../forwarder/command-summary';
import type { ExecutedCommand } from './sampled/node-sample';

/** MONITOR costs a server about as much as its output is long. This allows some 4,000 small commands a second. */
const MONITOR_OUTPUT_BUDGET = { burstBytes: 1024 * 1024, bytesPerMs: 512 };

/** A node may fail just as MONITOR is sent to it. */
const MAX_ATTEMPTS = 3;

interface MonitoredNode {
  readonly commands: ExecutedCommand[];
  /** Undefined while the MONITOR connection opens. */
  feed?: CommandFeed;
}

/** Records the commands of the nodes that programs use, until a node refuses MONITOR or is too busy for it. */
export class CommandRecorder {
  readonly #nodes = new Map<string, MonitoredNode>();
  readonly #failureCounts = new Map<string, number>();
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param isUsed whether a program is connected to the node
   * @returns the commands that the node has executed since the last call; undefined once recording has stopped
   */
  take(node: string, target: ServerTarget, isUsed: boolean): ExecutedCommand[] | undefined {
    if (this.#isClosed) return undefined;
    const monitored = this.#nodes.get(node);
    // Sentinels close all connections of a node whose role they change.
    if (isUsed && (!monitored || monitored.feed?.isOpen === false)) void this.#monitorNode(node, target);
    return monitored?.commands.splice(0) ?? [];
  }

  /** A connection to a node that has not responded may have died unnoticed. */
  dropNode(node: string): void {
    this.#nodes.get(node)?.feed?.close();
    this.#nodes.delete(node);
  }

  close(): void {
    this.#isClosed = true;
    for (const node of [...this.#nodes.keys()]) this.dropNode(node);
  }

  /** Never rejects. */
  async #monitorNode(node: string, target: ServerTarget): Promise<void> {
    const monitored: MonitoredNode = { commands: [] };
    const startedAt = Date.now();
    this.#nodes.set(node, monitored);
    try {
      monitored.feed = await CommandFeed.open(target, {
        onClients() {},
        onCommand: ({ at }, command) => {
          if (command.source !== 'lua') monitored.commands.push(summarizeCommand(command, at));
          const allowedBytes =
            MONITOR_OUTPUT_BUDGET.burstBytes + MONITOR_OUTPUT_BUDGET.bytesPerMs * (Date.now() - startedAt);
          if ((monitored.feed?.bytes ?? 0) > allowedBytes) this.#giveUp(`${node} is too busy`);
        },
      });
      this.#failureCounts.delete(node);
      if (this.#nodes.get(node) !== monitored) monitored.feed.close();
    } catch (error) {
      if (this.#nodes.get(node) !== monitored) return;
      this.#nodes.delete(node);
      const failureCount = (this.#failureCounts.get(node) ?? 0) + 1;
      this.#failureCounts.set(node, failureCount);
      const isRefused = error instanceof ServerError && !['BUSY', 'LOADING'].includes(error.code);
      if (isRefused || failureCount >= MAX_ATTEMPTS) this.#giveUp(`${node}: ${errorMessage(error)}`);
    }
  }

  #giveUp(reason: string): void {
    if (!this.#isClosed)
      this.log.info(`programs are judged without their keys, because MONITOR cannot be used: ${reason}`);
    this.close();
  }
}

function summarizeCommand(
  { name, length, word, source, database }: SentCommand,
  at: number,
): ExecutedCommand {
  const command = new CommandSummary(name, length - 1);
  command.sentAt = at;
  // Lines are clipped, so the key behind the text of a script would only show by chance.
  for (let i = 1; i < length && name !== 'EVAL'; i++)
    if (command.needsArgument(i)) command.takeArgument(word(i));
  return { command, source, database };
}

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
  #feed: CommandFeed | undefined;
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param noScriptCount how often the node has answered NOSCRIPT so far
   * @returns the addresses of the connections; undefined if the node does not show its commands
   * @throws NoRoute, NoReply
   */
  async findCallersOfMissingScripts(
    noScriptCount: number,
    connection: NodeConnection,
    target: ServerTarget,
  ): Promise<ReadonlySet<string> | undefined> {
    const hasGrown = noScriptCount > (this.#noScriptCount ?? noScriptCount);
    this.#noScriptCount = noScriptCount;
    if (this.#isMonitorRefused) return undefined;
    if (!hasGrown) return new Set();
    if (++this.#noScriptIncreases > 1 && Date.now() >= this.#nextSampleAt) void this.#sample(target);
    const digests = [
      ...new Set([...this.#digestsByAddress.values()].flatMap((calledDigests) => [...calledDigests])),
    ];
    if (digests.length === 0) return new Set();
    const [existsReply] = await connection.batch([['SCRIPT', 'EXISTS', ...digests]]);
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
  async #sample(target: ServerTarget): Promise<void> {
    this.#nextSampleAt = Number.POSITIVE_INFINITY;
    const sampleFull = new AbortController();
    try {
      this.#feed = await CommandFeed.open(target, {
        onClients() {},
        onCommand: ({ source, script }) => {
          if (script)
            this.#digestsByAddress.set(
              source,
              (this.#digestsByAddress.get(source) ?? new Set<string>()).add(script),
            );
          if ((this.#feed?.bytes ?? 0) > SAMPLE_LIMITS.bytes) sampleFull.abort();
        },
      });
      if (!this.#isClosed && !sampleFull.signal.aborted)
        await Promise.race([
          sleep(SAMPLE_LIMITS.ms, undefined, { ref: false }),
          once(sampleFull.signal, 'abort'),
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
