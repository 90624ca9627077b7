import { addressOf, type ListedClient } from '../../../core/model/parse/client-list';
import { KNOWN_WAITING, waitsOnRequest } from '../../../core/model/parse/command-flags';
import { getOrCreate } from '../../../core/model/util/collections';
import type { WorkEvidence } from '../evidence';
import { PatternTrackers } from '../forwarded/pattern-trackers';
import { isScript, isWork } from '../work/work-kinds';
import { Workload } from '../work/workload';
import type { ExecutedCommand, NodeSample } from './node-sample';

/** Reads after which a program may fill a cache. */
const LOOKUP = /get|exists/;

/** A sample may come between a read and its count. ms */
const MISS_WITHIN_MS = 600;

/** How many of its connections a program has on a shard, or on all; undefined if it is not back there at all. */
export type ConnectionsOn = (shard: number | undefined) => 'all' | 'fewer' | undefined;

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
  readonly #missesAfter = new Map<number, number>();

  needsWatching(now: number): boolean {
    return [...this.#programs.values()].some((trackers) => trackers.needsWatching(now));
  }

  beginFault(at: number): void {
    for (const trackers of this.#programs.values()) trackers.beginFault(at);
  }

  /** @returns the programs that sent each command */
  add(
    shard: number,
    { node, at, executed, waiting = KNOWN_WAITING }: NodeSample,
    misses: number,
    connected: ReadonlyMap<string, readonly ListedClient[]>,
    recoveredAt: number,
  ): Map<string, Set<string>> {
    const senders = new Map<string, Set<string>>();
    this.isComplete &&= executed !== undefined;
    if (!executed) return senders;
    if (misses > 0) this.#missedAt.set(node, at);
    const mayMiss = at - (this.#missedAt.get(node) ?? 0) < MISS_WITHIN_MS;
    const missesAfter = at >= recoveredAt ? (this.#missesAfter.get(shard) ?? 0) + misses : 0;
    this.#missesAfter.set(shard, missesAfter);
    const owners = new Map(
      [...connected].flatMap(([key, clients]) => clients.map((one) => [addressOf(one), key])),
    );
    for (const one of executed) {
      const { command, source, database } = one;
      const { name, blocks, sentAt } = command;
      const program = owners.get(source);
      if (program === undefined || !isWork(name) || name.endsWith('subscribe')) continue;
      getOrCreate(senders, name, () => new Set<string>()).add(program);
      if (blocks || (waiting.has(name) && !waitsOnRequest(name))) continue;
      const reply = { kind: mayMiss ? 'null' : 'value', code: undefined, at: sentAt } as const;
      const trackers = getOrCreate(this.#programs, program, () => new PatternTrackers());
      const workload = this.#workloadOf(one, shard);
      trackers.add(command, reply, workload, { node, database }, recoveredAt, missesAfter);
    }
    return senders;
  }

  newWork(program: string, now: number, recoveredAt: number): string[] {
    return this.#programs.get(program)?.newWork(now, recoveredAt) ?? [];
  }

  evidence(program: string, connectionsOn: ConnectionsOn, now: number, recoveredAt: number): WorkEvidence[] {
    const trackers = this.#programs.get(program);
    if (!trackers) return [];
    return trackers.all.flatMap((tracker) => {
      const connections = connectionsOn(tracker.shard);
      if (!tracker.isKnown || connections === undefined) return [];
      const own = tracker.evidence(now, recoveredAt, connections === 'fewer');
      // Which reads found nothing is only a guess.
      const change = own.change === 'slower' ? own.change : undefined;
      const isBack = own.servedAgain === 'regularly';
      const isNeeded =
        (isBack && !change) || (!tracker.fillsCache && trackers.isNeeded(tracker, recoveredAt));
      return {
        ...own,
        change,
        baseline: isNeeded ? own.baseline : undefined,
        isCertain: isNeeded === true,
        isInTrouble: !isBack,
        hasClientMoved: connections === 'all',
      };
    });
  }

  #workloadOf({ command: { name, key } }: ExecutedCommand, index: number): Workload {
    const kind = isScript(name) ? 'script' : LOOKUP.test(name) ? 'read' : 'write';
    // A cluster client sends these to any node.
    const shard = name === 'publish' || (key === undefined && name !== 'exec') ? undefined : index;
    return getOrCreate(this.#workloads, `${kind} ${shard}`, () => new Workload(kind, shard, false));
  }
}
