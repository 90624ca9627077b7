import { type ClientListEntry, clientAddressOf } from '../../../core/model/parse/client-list';
import { blocksOnlyWithOption, KNOWN_BLOCKING_COMMANDS } from '../../../core/model/parse/command-flags';
import { getOrCreate } from '../../../core/model/util/collections';
import type { WorkloadEvidence } from '../evidence';
import { isApplicationCommand, isScriptCommand } from '../workloads/command-kinds';
import type { ExecutedCommand, NodeSample } from '../workloads/node-sample';
import { PatternTrackerSet } from '../workloads/pattern-trackers';
import { Workload } from '../workloads/workload';

/** Reads after which a program may fill a cache. */
const LOOKUP_COMMAND_PATTERN = /get|exists/;

/** A sample may come between a read and its count. */
const MISS_TOLERANCE_MS = 600;

/** How many of its connections a program has on a shard, or on all; undefined if it is not back there at all. */
export type ConnectionsLeftLookup = (shard: number | undefined) => 'all' | 'fewer' | undefined;

/**
 * The commands and key patterns of each program that connects directly, as MONITOR shows them. It shows no replies, and
 * no command that waits. Programs are named by their keys, and times are in ms since 1970.
 */
export class MonitoredCommandTrackers {
  /** False once a node has not shown its commands. */
  coversAllNodes = true;
  readonly #trackersByProgram = new Map<string, PatternTrackerSet>();
  readonly #workloads = new Map<string, Workload>();
  /** When a read on each node last found no key. */
  readonly #lastKeyspaceMissAt = new Map<string, number>();
  /** How many reads on each shard have found no key since the recovery. */
  readonly #missesSinceRecovery = new Map<number, number>();

  needsLongerBaseline(now: number): boolean {
    return [...this.#trackersByProgram.values()].some((trackers) => trackers.needsLongerBaseline(now));
  }

  beginFault(at: number): void {
    for (const trackers of this.#trackersByProgram.values()) trackers.beginFault(at);
  }

  /** @returns the programs that sent each command */
  add(
    shard: number,
    { node, at, monitoredCommands, blockingCommands: waiting = KNOWN_BLOCKING_COMMANDS }: NodeSample,
    keyspaceMisses: number,
    clientsByProgram: ReadonlyMap<string, readonly ClientListEntry[]>,
    recoveredAt: number,
  ): Map<string, Set<string>> {
    const sendersByCommand = new Map<string, Set<string>>();
    this.coversAllNodes &&= monitoredCommands !== undefined;
    if (!monitoredCommands) return sendersByCommand;
    if (keyspaceMisses > 0) this.#lastKeyspaceMissAt.set(node, at);
    const mayHaveMissed = at - (this.#lastKeyspaceMissAt.get(node) ?? 0) < MISS_TOLERANCE_MS;
    const missesSinceRecovery =
      at >= recoveredAt ? (this.#missesSinceRecovery.get(shard) ?? 0) + keyspaceMisses : 0;
    this.#missesSinceRecovery.set(shard, missesSinceRecovery);
    const programByAddress = new Map(
      [...clientsByProgram].flatMap(([key, clients]) => clients.map((one) => [clientAddressOf(one), key])),
    );
    for (const executedCommand of monitoredCommands) {
      const { command, clientAddress: source, database } = executedCommand;
      const { name, isBlocking: blocks, sentAt } = command;
      const program = programByAddress.get(source);
      if (program === undefined || !isApplicationCommand(name) || name.endsWith('subscribe')) continue;
      getOrCreate(sendersByCommand, name, () => new Set<string>()).add(program);
      if (blocks || (waiting.has(name) && !blocksOnlyWithOption(name))) continue;
      const reply = {
        kind: mayHaveMissed ? 'null' : 'value',
        errorCode: undefined,
        receivedAt: sentAt,
      } as const;
      const trackers = getOrCreate(this.#trackersByProgram, program, () => new PatternTrackerSet());
      const workload = this.#workloadOf(executedCommand, shard);
      trackers.add(command, reply, workload, { node, database }, recoveredAt, missesSinceRecovery);
    }
    return sendersByCommand;
  }

  newCommandPatterns(program: string, now: number, recoveredAt: number): string[] {
    return this.#trackersByProgram.get(program)?.newCommandPatterns(now, recoveredAt) ?? [];
  }

  evidence(
    program: string,
    connectionLevelOn: ConnectionsLeftLookup,
    now: number,
    recoveredAt: number,
  ): WorkloadEvidence[] {
    const trackers = this.#trackersByProgram.get(program);
    if (!trackers) return [];
    return trackers.all.flatMap((tracker) => {
      const connectionLevel = connectionLevelOn(tracker.shard);
      if (!tracker.wasServedBeforeFault || connectionLevel === undefined) return [];
      const baseEvidence = tracker.evidence(now, recoveredAt, connectionLevel === 'fewer');
      // Which reads found nothing is only a guess.
      const change = baseEvidence.degradation === 'slower' ? baseEvidence.degradation : undefined;
      const isRecovered = baseEvidence.servedSinceRecovery === 'regularly';
      const mustResume =
        (isRecovered && !change) || (!tracker.onlyFillsCache && trackers.mustResume(tracker, recoveredAt));
      return {
        ...baseEvidence,
        degradation: change,
        baseline: mustResume ? baseEvidence.baseline : undefined,
        isCertain: mustResume === true,
        hasFailedSinceServed: !isRecovered,
        hasClientMoved: connectionLevel === 'all',
      };
    });
  }

  #workloadOf({ command: { name, key } }: ExecutedCommand, shardIndex: number): Workload {
    const kind = isScriptCommand(name) ? 'script' : LOOKUP_COMMAND_PATTERN.test(name) ? 'read' : 'write';
    // A cluster client sends these to any node.
    const shard = name === 'publish' || (key === undefined && name !== 'exec') ? undefined : shardIndex;
    return getOrCreate(this.#workloads, `${kind} ${shard}`, () => new Workload(kind, shard, false));
  }
}
