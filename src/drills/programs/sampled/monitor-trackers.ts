import { clientAddressOf, type ListedClient } from '../../../core/model/parse/client-list';
import { blocksOnlyWithOption, KNOWN_BLOCKING_COMMANDS } from '../../../core/model/parse/command-flags';
import { getOrCreate } from '../../../core/model/util/collections';
import type { WorkEvidence } from '../evidence';
import type { ExecutedCommand, NodeSample } from '../work/node-sample';
import { PatternTrackers } from '../work/pattern-trackers';
import { isScriptCommand, isWorkCommand } from '../work/work-kinds';
import { Workload } from '../work/workload';

/** Reads after which a program may fill a cache. */
const LOOKUP_COMMAND_PATTERN = /get|exists/;

/** A sample may come between a read and its count. */
const MISS_TOLERANCE_MS = 600;

/** How many of its connections a program has on a shard, or on all; undefined if it is not back there at all. */
export type ConnectionLevelLookup = (shard: number | undefined) => 'all' | 'fewer' | undefined;

/**
 * The commands and key patterns of each program that connects directly, as MONITOR shows them. It shows no replies, and
 * no command that waits. Programs are named by their keys, and times are in ms since 1970.
 */
export class MonitorTrackers {
  /** False once a node has not shown its commands. */
  isComplete = true;
  readonly #programs = new Map<string, PatternTrackers>();
  readonly #workloads = new Map<string, Workload>();
  /** When a read on each node last found no key. */
  readonly #missedAt = new Map<string, number>();
  /** How many reads on each shard have found no key since the recovery. */
  readonly #missesSinceRecovery = new Map<number, number>();

  needsLongerBaseline(now: number): boolean {
    return [...this.#programs.values()].some((trackers) => trackers.needsLongerBaseline(now));
  }

  beginFault(at: number): void {
    for (const trackers of this.#programs.values()) trackers.beginFault(at);
  }

  /** @returns the programs that sent each command */
  add(
    shard: number,
    { node, at, executed, waiting = KNOWN_BLOCKING_COMMANDS }: NodeSample,
    misses: number,
    clientsByProgram: ReadonlyMap<string, readonly ListedClient[]>,
    recoveredAt: number,
  ): Map<string, Set<string>> {
    const senders = new Map<string, Set<string>>();
    this.isComplete &&= executed !== undefined;
    if (!executed) return senders;
    if (misses > 0) this.#missedAt.set(node, at);
    const mayHaveMissed = at - (this.#missedAt.get(node) ?? 0) < MISS_TOLERANCE_MS;
    const missesAfter = at >= recoveredAt ? (this.#missesSinceRecovery.get(shard) ?? 0) + misses : 0;
    this.#missesSinceRecovery.set(shard, missesAfter);
    const programByAddress = new Map(
      [...clientsByProgram].flatMap(([key, clients]) => clients.map((one) => [clientAddressOf(one), key])),
    );
    for (const executedCommand of executed) {
      const { command, source, database } = executedCommand;
      const { name, blocks, sentAt } = command;
      const program = programByAddress.get(source);
      if (program === undefined || !isWorkCommand(name) || name.endsWith('subscribe')) continue;
      getOrCreate(senders, name, () => new Set<string>()).add(program);
      if (blocks || (waiting.has(name) && !blocksOnlyWithOption(name))) continue;
      const reply = { kind: mayHaveMissed ? 'null' : 'value', code: undefined, at: sentAt } as const;
      const trackers = getOrCreate(this.#programs, program, () => new PatternTrackers());
      const workload = this.#workloadOf(executedCommand, shard);
      trackers.add(command, reply, workload, { node, database }, recoveredAt, missesAfter);
    }
    return senders;
  }

  newWork(program: string, now: number, recoveredAt: number): string[] {
    return this.#programs.get(program)?.newWork(now, recoveredAt) ?? [];
  }

  evidence(
    program: string,
    connectionsOn: ConnectionLevelLookup,
    now: number,
    recoveredAt: number,
  ): WorkEvidence[] {
    const trackers = this.#programs.get(program);
    if (!trackers) return [];
    return trackers.all.flatMap((tracker) => {
      const connections = connectionsOn(tracker.shard);
      if (!tracker.wasServedBeforeFault || connections === undefined) return [];
      const baseEvidence = tracker.evidence(now, recoveredAt, connections === 'fewer');
      // Which reads found nothing is only a guess.
      const change = baseEvidence.change === 'slower' ? baseEvidence.change : undefined;
      const isBack = baseEvidence.servedAgain === 'regularly';
      const isNeeded =
        (isBack && !change) || (!tracker.fillsCache && trackers.isNeeded(tracker, recoveredAt));
      return {
        ...baseEvidence,
        change,
        baseline: isNeeded ? baseEvidence.baseline : undefined,
        isCertain: isNeeded === true,
        isInTrouble: !isBack,
        hasClientMoved: connections === 'all',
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
