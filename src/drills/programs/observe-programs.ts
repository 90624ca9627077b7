import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { ProgramIdentity, ProgramImpact } from '../../core/model/observed/program-impact';
import {
  commandCounts,
  errorCounts,
  isProgram,
  parseClientList,
  refusalCounts,
} from '../../core/model/parse/client-list';
import { KNOWN_WAITING, waitingCommands } from '../../core/model/parse/command-flags';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { membersOf, topologyStructure } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { ServerAccess } from '../../core/monitor/roles';
import { Connections, type NodeConnection } from '../../core/redis/connection';
import { overNetwork, type Target } from '../../core/redis/dial';
import { USUAL_FAULT_MS } from '../faults/fault-options';
import type { ProgramEvidence } from './evidence';
import { ExecutedCommands, ScriptCallers } from './executed-commands';
import { type ProgramPosition, sampledPositions } from './forwarded/program-positions';
import { judge } from './judge';
import { programKey } from './program-identity';
import { programName, wasObserved, worstFirst } from './program-impact';
import { ReplacedMasters } from './replaced-masters';
import { joinAcrossVersions } from './sampled/mixed-versions';
import type { NodeSample } from './sampled/node-sample';
import { ProgramLog } from './sampled/program-log';
import { sampledEvidence, worksSteadily } from './sampled/sampled-evidence';
import type { Period } from './sampled/sampled-workloads';
import { withoutUnnamedNodes } from './sampled/unnamed-nodes';

/** Time between two samples of a node, ms. */
const EVERY_MS = 250;

/**
 * How long the first sample may take, ms. Programs that it misses count as idle, but a node that is known to be silent must
 * not delay the promotion of its replica.
 */
const FIRST_MS = { allRespond: 3000, otherwise: 500 };

/** A program that has not been served for this long may be away. ms */
export const AWAY_MS = 1000;

/** Programs count as back when none has been away for this long: it takes a second to see whose errors a node counts. ms */
export const CALM_MS = 2000;

/** How long a node may take to answer, ms. */
const ANSWER_MS = 1000;

/**
 * The share of its time that a server may spend on being looked at. With thousands of connections, listing them takes
 * milliseconds, during which the server does nothing else.
 */
const MAX_SHARE = 0.01;

const QUESTIONS = [
  ['CLIENT', 'LIST'],
  ['INFO', 'commandstats'],
  ['INFO', 'errorstats'],
  ['INFO', 'replication'],
  ['INFO', 'stats'],
];

/**
 * Asks a node about its clients.
 * @returns the answer, and how long the server usually takes to list its clients, by its own account
 * @throws NoRoute, NoReply, ServerError
 */
async function sampleNode(
  connection: NodeConnection,
  node: string,
  nodes: readonly NodeSnapshot[],
): Promise<{ sample: Omit<NodeSample, 'lackingScripts'>; tookMs: number }> {
  const askedAt = Date.now();
  const replies = await connection.runAll(QUESTIONS, ANSWER_MS);
  const [clients = '', commands = '', errors = '', replication = '', totals = ''] = replies.map(String);
  const role = parseInfo(replication);
  const stats = parseInfo(commands);
  const listing = stats.get('cmdstat_client|list') ?? '';
  return {
    sample: {
      node,
      askedAt,
      at: Date.now(),
      isMaster: role.get('role') === 'master',
      replicationId: role.get('master_replid') ?? node,
      clients: withoutUnnamedNodes(parseClientList(clients), nodes),
      commands: commandCounts(stats),
      refusals: refusalCounts(parseInfo(errors)),
      misses: Number(parseInfo(totals).get('keyspace_misses') ?? 0),
      errors: errorCounts(parseInfo(errors)),
    },
    tookMs: Number(/usec_per_call=([\d.]+)/.exec(listing)?.[1] ?? 0) / 1000,
  };
}

interface ObserverOptions {
  /** Whether a drill disconnects a node. Its container's loopback address is not used then: programs cannot reach it. */
  readonly isDisconnecting?: boolean;
  /** Whether to follow the commands and keys of each program, which costs the servers more. */
  readonly followsCommands?: boolean;
  /** Whether slots move between shards, so that programs use other nodes than before. */
  readonly slotsMove?: boolean;
  /** The names of the programs to report on; all if omitted. The others still explain the errors that nodes count. */
  readonly names?: ReadonlySet<string> | undefined;
}

/**
 * Observes the programs that use a topology, as its data nodes see them: several times a second, over connections of its
 * own. Nodes that do not respond are tried again.
 */
export class ProgramObserver {
  readonly #connections = new Connections();
  readonly #log: ProgramLog;
  readonly #replaced: ReplacedMasters;
  readonly #executed: ExecutedCommands | undefined;
  /** By node id. */
  readonly #scripts = new Map<string, ScriptCallers>();
  #fault: Pick<Period, 'failed' | 'held' | 'workAtRelease'> = {};
  #isStopped = false;
  #waiting: ReadonlySet<string> | undefined;
  /** Node ids with the time until which they are left alone (performance.now()). */
  readonly #resting = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;
  #shards: ReadonlyMap<string, number> = new Map();

  constructor(
    private readonly monitor: ServerAccess,
    private readonly topologyId: string,
    private readonly options: ObserverOptions = {},
  ) {
    this.#executed = options.followsCommands ? new ExecutedCommands(monitor.log) : undefined;
    this.#log = new ProgramLog(monitor.store.get(topologyId)?.shape === 'sentinel', (node) =>
      this.#shardOf(node),
    );
    this.#replaced = new ReplacedMasters(this.#log.succession, monitor.log);
  }

  /** Resolves after the first sample, which shows who is connected. Nodes that do not respond are not waited for. */
  async start(): Promise<void> {
    const topology = this.monitor.store.get(this.topologyId);
    // A failover changes the roles of nodes, but not their shards.
    if (topology)
      this.#shards = new Map(
        topologyStructure(topology).shards.flatMap((shard, i) =>
          membersOf(shard).map(({ name }) => [name, i] as const),
        ),
      );
    const isSilent = topology?.nodes.some(({ answer }) => answer.kind === 'unreachable');
    const limitMs = isSilent ? FIRST_MS.otherwise : FIRST_MS.allRespond;
    await Promise.race([this.#round(), sleep(limitMs, undefined, { ref: false })]);
  }

  /** What happened to the programs since an event (ms since 1970). */
  since(at: number, goneAfterMs?: number): ProgramImpact[] {
    const period = { at, until: Date.now() };
    return this.evidenceSince(at, goneAfterMs)
      .map((program) => judge(program, period))
      .sort(worstFirst);
  }

  /** What the samples show since an event (ms since 1970). @param goneAfterMs as in {@link Period} */
  evidenceSince(at: number, goneAfterMs?: number): ProgramEvidence[] {
    const period = { ...this.#period(at), ...(goneAfterMs !== undefined && { goneAfterMs }) };
    return sampledEvidence(this.#log, this.#replaced.dropped, period).filter(({ facts }) =>
      this.#isReported(facts),
    );
  }

  /** Whether it is too early to tell which commands the programs send regularly. */
  needsWatching(): boolean {
    return this.#log.trackers.needsWatching(Date.now());
  }

  /** Whether a replica has taken over from a master that a drill has broken. */
  get hasTakenOver(): boolean {
    return this.#replacedMasters.length > 0;
  }

  /** From now on, the regular commands are expected to come again. @param failed the masters that the fault affects */
  faultBegins(failed: readonly string[]): void {
    this.#fault = { failed };
    this.#log.trackers.beginFault(Date.now());
  }

  /**
   * To be called right before masters fall silent. When they continue, they first execute what has been waiting for them,
   * and only a connection that was following their commands before can see whose writes those are.
   */
  async expectSilence(masters: readonly NodeSnapshot[]): Promise<void> {
    const used = masters.filter(({ name }) =>
      this.#log.records.some(({ connections }) => connections.has(name)),
    );
    await Promise.all(
      used.map(async ({ id, name }) => {
        const target = this.monitor.targetTo(id);
        if (!target) return;
        // A connection over the network would not outlast its disconnection.
        const { address: _, published: __, ...inside } = target;
        const route = this.options.isDisconnecting ? inside : target;
        await this.#replaced.follow(name, this.#connectionTo(id, target), route);
      }),
    );
  }

  /** Whether any program works so steadily that a fault would show. */
  isSteady(): boolean {
    return this.#log.records.some(worksSteadily);
  }

  /** Which nodes each program uses. @param at when the event happened, if it has; ms since 1970 */
  positionsSince(at = Date.now()): ProgramPosition[] {
    return sampledPositions(joinAcrossVersions(this.#log.records, this.#period(at))).filter((one) =>
      this.#isReported(one),
    );
  }

  /** The names of the nodes that have served programs, the one that did so for longest first. */
  nodesInUse(): string[] {
    const times = new Map<string, number>();
    for (const { node, from, to } of this.#log.records.flatMap(({ served }) => served))
      times.set(node, (times.get(node) ?? 0) + to - from);
    return [...times].sort(([, a], [, b]) => b - a).map(([node]) => node);
  }

  /**
   * To be called right before a fault is undone.
   * @param at when it began, ms since 1970
   * @param wereHeld whether programs have had their time to move
   */
  faultEnds(at: number, wereHeld: boolean): void {
    this.#replaced.spareTrueMasters();
    const until = Date.now();
    const { trackers } = this.#log;
    trackers.recoveredAt = Math.min(trackers.recoveredAt, until);
    if (!wereHeld) return;
    const workAtRelease = new Map(
      this.evidenceSince(at).map(({ facts, work }) => [programKey(facts), work.filter(({ label }) => label)]),
    );
    this.#fault = {
      ...this.#fault,
      workAtRelease,
      held: this.#replacedMasters.map((node) => ({ node, until })),
    };
  }

  /**
   * Waits until all programs that worked before an event are served again, or have had time enough to come back. A
   * program that was served a moment ago may have been served by a master that has just become a replica, so this takes a
   * moment at least. Canceling ends the wait.
   * @param report is told who is still missing
   * @returns what happened to the programs
   */
  async settled(
    at: number,
    signal: AbortSignal,
    report: (line: Text) => void = () => {},
  ): Promise<ProgramImpact[]> {
    const begun = Date.now();
    let calmSince = begun;
    const isWorth = this.since(at).some(wasObserved);
    while (isWorth && Date.now() - begun < USUAL_FAULT_MS && !signal.aborted) {
      await sleep(EVERY_MS);
      const away = this.since(at, AWAY_MS).filter(({ outcome }) => outcome === 'gone');
      const names = joinTexts(away.map(programName), ', ');
      if (names) {
        calmSince = Date.now();
        report(text('Waiting for your programs to come back: {0}', names));
      } else if (Date.now() - calmSince > CALM_MS) break;
    }
    return this.since(at);
  }

  /** Drops what ended before a time (ms since 1970). */
  forget(until: number): void {
    this.#log.forget(until);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#isStopped = true;
    this.#connections.closeAll();
    this.#replaced.close();
    this.#executed?.close();
    for (const scripts of this.#scripts.values()) scripts.close();
  }

  get #replacedMasters(): string[] {
    return (this.#fault.failed ?? []).filter((node) => this.#log.succession.replacedAt(node) !== undefined);
  }

  #away(node: string): void {
    this.#log.away(node);
    this.#executed?.away(node);
  }

  #isReported({ name }: ProgramIdentity): boolean {
    return this.options.names?.has(name) ?? true;
  }

  #shardOf(node: string): number {
    return this.options.slotsMove ? 0 : (this.#shards.get(node) ?? 0);
  }

  #period(at: number): Period {
    return { at, until: Date.now(), shardOf: (node) => this.#shardOf(node), ...this.#fault };
  }

  #connectionTo(id: string, target: Target): NodeConnection {
    return this.#connections.to(id, this.options.isDisconnecting ? overNetwork(target) : target);
  }

  async #round(): Promise<void> {
    this.#timer = setTimeout(() => void this.#round(), EVERY_MS);
    const now = performance.now();
    const nodes = this.monitor.store.get(this.topologyId)?.nodes ?? [];
    for (const { name, container } of nodes) if (container?.state !== 'running') this.#away(name);
    const due = nodes.filter(
      ({ id, intended, container }) =>
        intended !== 'sentinel' && container?.state === 'running' && (this.#resting.get(id) ?? 0) <= now,
    );
    await Promise.all(due.map((node) => this.#sample(node, nodes)));
  }

  /** Never rejects. */
  async #sample({ id, name }: NodeSnapshot, nodes: readonly NodeSnapshot[]): Promise<void> {
    const target = this.monitor.targetTo(id);
    if (!target) return;
    // One sample at a time.
    this.#resting.set(id, Number.POSITIVE_INFINITY);
    let restMs = 0;
    try {
      const connection = this.#connectionTo(id, target);
      const { sample: seen, tookMs } = await sampleNode(connection, name, nodes);
      // The reply is long, so it is only asked for when it matters.
      if (seen.clients.some(({ blocked, command }) => blocked && !KNOWN_WAITING.has(command)))
        this.#waiting ??= waitingCommands((await connection.batch([['COMMAND']], ANSWER_MS))[0]);
      if (this.#isStopped) return;
      const scripts = getOrCreate(this.#scripts, id, () => new ScriptCallers(this.monitor.log));
      const lackingScripts = await scripts.lacking(seen.refusals.get('NOSCRIPT') ?? 0, connection, target);
      const isUsed = seen.clients.some(isProgram) && !this.#log.succession.isOutdated(name);
      const executed = this.#executed?.take(name, target, isUsed);
      const sample = { ...seen, executed, lackingScripts, waiting: this.#waiting };
      await this.#replaced.add(sample, this.#log.add(sample), connection, target);
      restMs = tookMs / MAX_SHARE;
    } catch (error) {
      if (this.#isStopped) return;
      // Expected during a failure, and part of what is observed.
      this.#away(name);
      this.monitor.log.debug(`programs on ${name}: ${errorMessage(error)}`);
    } finally {
      this.#resting.set(id, performance.now() + restMs);
    }
  }
}
