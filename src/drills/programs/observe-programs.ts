import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { ClientProgramIdentity, ClientProgramImpact } from '../../core/model/observed/program-impact';
import {
  isProgramClient,
  parseClientList,
  parseCommandCounts,
  parseOtherErrorCounts,
  parseRefusalCounts,
} from '../../core/model/parse/client-list';
import { KNOWN_BLOCKING_COMMANDS, parseBlockingCommands } from '../../core/model/parse/command-flags';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { shardNodesOf, topologyStructure } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ConnectionPool, type NodeConnection } from '../../core/redis/connection';
import { type ServerTarget, withNetworkRoutesOnly } from '../../core/redis/dial';
import { DEFAULT_HOLD_LIMIT_MS } from '../faults/fault-options';
import type { ProgramEvidence } from './evidence';
import { CommandRecorder } from './executed-commands';
import { nodeUsageFromSamples, type ProgramNodeUsage } from './forwarded/program-node-usage';
import { judgeProgram } from './judge';
import { programIdentityKey } from './program-identity';
import { compareImpactsWorstFirst, programDisplayName, wasProgramActive } from './program-impact';
import { DroppedWriteCollector } from './replaced-masters';
import { joinRecordsAcrossServerVersions } from './sampled/mixed-versions';
import { withoutNodeConnections } from './sampled/node-connections';
import { SampledProgramLog } from './sampled/program-log';
import { evidenceFromSamples, isProgramServedSteadily } from './sampled/sampled-evidence';
import type { ObservationPeriod } from './sampled/sampled-workloads';
import { MissingScriptDetector } from './script-callers';
import type { NodeSample } from './workloads/node-sample';

/** The time between two samples of a node. */
const SAMPLE_INTERVAL_MS = 250;

/**
 * Programs that the first sample misses count as idle, but a node that is known to be silent must not delay the
 * promotion of its replica.
 */
const FIRST_SAMPLE_TIMEOUT_MS = { allRespond: 3000, otherwise: 500 };

/** A program that has not been served for this long may be gone. */
export const PROGRAM_SILENCE_TOLERANCE_MS = 1000;

/**
 * Programs count as back when none has been gone for this long: it takes a second to see whose errors a node counts.
 */
export const RECOVERY_STABLE_DURATION_MS = 2000;

const REPLY_TIMEOUT_MS = 1000;

/**
 * The share of its time that a server may spend on answering samples. With thousands of connections, listing them takes
 * milliseconds, during which the server does nothing else.
 */
const MAX_SAMPLING_TIME_SHARE = 0.01;

const SAMPLE_COMMANDS = [
  ['CLIENT', 'LIST'],
  ['INFO', 'commandstats'],
  ['INFO', 'errorstats'],
  ['INFO', 'replication'],
  ['INFO', 'stats'],
];

/**
 * Asks a node about its clients.
 * @returns the answer, and how long the server usually takes to list its clients, by its own account
 * @throws NoRouteError, NoReplyError, ServerError
 */
async function sampleNode(
  connection: NodeConnection,
  node: string,
  nodes: readonly NodeSnapshot[],
): Promise<{ sample: Omit<NodeSample, 'missingScriptCallers'>; tookMs: number }> {
  const askedAt = Date.now();
  const replies = await connection.runAllOrThrow(SAMPLE_COMMANDS, REPLY_TIMEOUT_MS);
  const [clientList = '', commandStatsText = '', errorStatsText = '', replicationText = '', statsText = ''] =
    replies.map(String);
  const replicationInfo = parseInfo(replicationText);
  const commandStats = parseInfo(commandStatsText);
  const clientListStats = commandStats.get('cmdstat_client|list') ?? '';
  return {
    sample: {
      node,
      requestedAt: askedAt,
      at: Date.now(),
      isMaster: replicationInfo.get('role') === 'master',
      replicationId: replicationInfo.get('master_replid') ?? node,
      clients: withoutNodeConnections(parseClientList(clientList), nodes),
      commandStats: parseCommandCounts(commandStats),
      refusalCountByCode: parseRefusalCounts(parseInfo(errorStatsText)),
      keyspaceMisses: Number(parseInfo(statsText).get('keyspace_misses') ?? 0),
      errorCountByCode: parseOtherErrorCounts(parseInfo(errorStatsText)),
    },
    tookMs: Number(/usec_per_call=([\d.]+)/.exec(clientListStats)?.[1] ?? 0) / 1000,
  };
}

interface ProgramObserverOptions {
  /** Whether a drill disconnects a node. Its container's loopback address is not used then: programs cannot reach it. */
  readonly faultDisconnectsNode?: boolean;
  /** Whether to follow the commands and keys of each program, which costs the servers more. */
  readonly recordsCommands?: boolean;
  /** Whether slots move between shards, so that programs use other nodes than before. */
  readonly movesSlots?: boolean;
  /** The names of the programs to report on; all if omitted. The others still explain the errors that nodes count. */
  readonly reportedProgramNames?: ReadonlySet<string> | undefined;
}

/**
 * Observes the programs that use a topology, as its data nodes see them: several times a second, over connections of its
 * own. Nodes that do not respond are tried again.
 */
export class ProgramObserver {
  readonly #connections = new ConnectionPool();
  readonly #programLog: SampledProgramLog;
  readonly #droppedWriteCollector: DroppedWriteCollector;
  readonly #commandRecorder: CommandRecorder | undefined;
  /** By node id. */
  readonly #scriptDetectors = new Map<string, MissingScriptDetector>();
  #faultState: Pick<ObservationPeriod, 'faultedMasters' | 'absentMasters' | 'workloadsAtFaultEnd'> = {};
  #isStopped = false;
  #blockingCommands: ReadonlySet<string> | undefined;
  /** By node id: the earliest time of the node's next sample (performance.now()). */
  readonly #nextSampleAt = new Map<string, number>();
  #sampleTimer: NodeJS.Timeout | undefined;
  #shardByNode: ReadonlyMap<string, number> = new Map();

  constructor(
    private readonly monitor: RedisServerAccess,
    private readonly topologyId: string,
    private readonly options: ProgramObserverOptions = {},
  ) {
    this.#commandRecorder = options.recordsCommands ? new CommandRecorder(monitor.log) : undefined;
    this.#programLog = new SampledProgramLog(monitor.store.get(topologyId)?.shape === 'sentinel', (node) =>
      this.#shardOf(node),
    );
    this.#droppedWriteCollector = new DroppedWriteCollector(this.#programLog.masterReplacements, monitor.log);
  }

  /** Resolves after the first sample, which shows who is connected. Nodes that do not respond are not waited for. */
  async start(): Promise<void> {
    const topology = this.monitor.store.get(this.topologyId);
    // A failover changes the roles of nodes, but not their shards.
    if (topology)
      this.#shardByNode = new Map(
        topologyStructure(topology).shards.flatMap((shard, i) =>
          shardNodesOf(shard).map(({ name }) => [name, i] as const),
        ),
      );
    const hasUnreachableNode = topology?.nodes.some(({ pollResult }) => pollResult.kind === 'unreachable');
    const timeoutMs = hasUnreachableNode
      ? FIRST_SAMPLE_TIMEOUT_MS.otherwise
      : FIRST_SAMPLE_TIMEOUT_MS.allRespond;
    await Promise.race([this.#sampleDueNodes(), sleep(timeoutMs, undefined, { ref: false })]);
  }

  /** Returns how the programs have fared since an event (ms since 1970). */
  impactsSince(at: number, goneAfterMs?: number): ClientProgramImpact[] {
    const period = { faultAt: at, until: Date.now() };
    return this.evidenceSince(at, goneAfterMs)
      .map((program) => judgeProgram(program, period))
      .sort(compareImpactsWorstFirst);
  }

  /**
   * Returns the evidence that the samples hold since an event (ms since 1970).
   * @param goneAfterMs as in {@link ObservationPeriod}
   */
  evidenceSince(at: number, goneAfterMs?: number): ProgramEvidence[] {
    const period = { ...this.#periodSince(at), ...(goneAfterMs !== undefined && { goneAfterMs }) };
    return evidenceFromSamples(this.#programLog, this.#droppedWriteCollector.droppedWrites, period).filter(
      ({ facts }) => this.#isReported(facts),
    );
  }

  /** Whether it is too early to tell which commands the programs send regularly. */
  needsLongerBaseline(): boolean {
    return this.#programLog.trackers.needsLongerBaseline(Date.now());
  }

  /** Whether a replica has taken over from a master that a drill has broken. */
  get hasFailedOver(): boolean {
    return this.#replacedMasters.length > 0;
  }

  /**
   * From this call on, the regular commands are expected to come again.
   * @param failedMasters the masters that the fault affects
   */
  beginFault(failedMasters: readonly string[]): void {
    this.#faultState = { faultedMasters: failedMasters };
    this.#programLog.trackers.beginFault(Date.now());
  }

  /**
   * To be called right before masters fall silent. When they continue, they first execute what has been waiting for them,
   * and only a connection that was following their commands before can see whose writes those are.
   */
  async startMonitoringWrites(masters: readonly NodeSnapshot[]): Promise<void> {
    const usedMasters = masters.filter(({ name }) =>
      this.#programLog.records.some(({ connectionCountByNode: connections }) => connections.has(name)),
    );
    await Promise.all(
      usedMasters.map(async ({ id, name }) => {
        const target = this.monitor.targetTo(id);
        if (!target) return;
        // A connection over the network would not outlast its disconnection.
        const { containerAddress: _, publishedAddress: __, ...targetWithoutNetwork } = target;
        const route = this.options.faultDisconnectsNode ? targetWithoutNetwork : target;
        await this.#droppedWriteCollector.startMonitoring(name, this.#connectionTo(id, target), route);
      }),
    );
  }

  /** Whether any program works so steadily that a fault would show. */
  hasSteadyProgram(): boolean {
    return this.#programLog.records.some(isProgramServedSteadily);
  }

  /** Which nodes each program uses. @param at when the event happened, if it has; ms since 1970 */
  nodeUsageSince(at = Date.now()): ProgramNodeUsage[] {
    return nodeUsageFromSamples(
      joinRecordsAcrossServerVersions(this.#programLog.records, this.#periodSince(at)),
    ).filter((one) => this.#isReported(one));
  }

  /** The names of the nodes that have served programs, the one that did so for longest first. */
  nodesInUse(): string[] {
    const servedMsByNode = new Map<string, number>();
    for (const { node, from, to } of this.#programLog.records.flatMap(({ servedSpans }) => servedSpans))
      servedMsByNode.set(node, (servedMsByNode.get(node) ?? 0) + to - from);
    return [...servedMsByNode].sort(([, a], [, b]) => b - a).map(([node]) => node);
  }

  /**
   * To be called right before a fault is undone.
   * @param faultAt when the fault began, ms since 1970
   * @param hadTimeToReconnect whether programs have had their time to move to the new master
   */
  endFault(faultAt: number, hadTimeToReconnect: boolean): void {
    this.#droppedWriteCollector.stopMonitoringCurrentMasters();
    const until = Date.now();
    const { trackers } = this.#programLog;
    trackers.recoveredAt = Math.min(trackers.recoveredAt, until);
    if (!hadTimeToReconnect) return;
    const workloadsAtRelease = new Map(
      this.evidenceSince(faultAt).map(({ facts, workloadEvidence }) => [
        programIdentityKey(facts),
        workloadEvidence.filter(({ label }) => label),
      ]),
    );
    this.#faultState = {
      ...this.#faultState,
      workloadsAtFaultEnd: workloadsAtRelease,
      absentMasters: this.#replacedMasters.map((node) => ({ node, until })),
    };
  }

  /**
   * Waits until all programs that worked before an event are served again, or have had time enough to come back. A
   * program that was served a moment ago may have been served by a master that has just become a replica, so this takes a
   * moment at least. Canceling ends the wait.
   * @param report is told who is still missing
   * @returns what happened to the programs
   */
  async waitForRecovery(
    at: number,
    signal: AbortSignal,
    report: (line: Text) => void = () => {},
  ): Promise<ClientProgramImpact[]> {
    const startedAt = Date.now();
    let stableSince = startedAt;
    const hasObservedProgram = this.impactsSince(at).some(wasProgramActive);
    while (hasObservedProgram && Date.now() - startedAt < DEFAULT_HOLD_LIMIT_MS && !signal.aborted) {
      await sleep(SAMPLE_INTERVAL_MS);
      const gonePrograms = this.impactsSince(at, PROGRAM_SILENCE_TOLERANCE_MS).filter(
        ({ outcome }) => outcome === 'gone',
      );
      const names = joinTexts(gonePrograms.map(programDisplayName), ', ');
      if (names) {
        stableSince = Date.now();
        report(text('Waiting for your programs to come back: {0}', names));
      } else if (Date.now() - stableSince > RECOVERY_STABLE_DURATION_MS) break;
    }
    return this.impactsSince(at);
  }

  /** Drops the records that ended before a time (ms since 1970). */
  forgetBefore(until: number): void {
    this.#programLog.forgetBefore(until);
  }

  stop(): void {
    clearTimeout(this.#sampleTimer);
    this.#isStopped = true;
    this.#connections.closeAll();
    this.#droppedWriteCollector.close();
    this.#commandRecorder?.close();
    for (const detector of this.#scriptDetectors.values()) detector.close();
  }

  get #replacedMasters(): string[] {
    return (this.#faultState.faultedMasters ?? []).filter(
      (node) => this.#programLog.masterReplacements.replacedAt(node) !== undefined,
    );
  }

  #markUnreachable(node: string): void {
    this.#programLog.markUnreachable(node);
    this.#commandRecorder?.dropNode(node);
  }

  #isReported({ name }: ClientProgramIdentity): boolean {
    return this.options.reportedProgramNames?.has(name) ?? true;
  }

  #shardOf(node: string): number {
    return this.options.movesSlots ? 0 : (this.#shardByNode.get(node) ?? 0);
  }

  #periodSince(at: number): ObservationPeriod {
    return { faultAt: at, until: Date.now(), shardOf: (node) => this.#shardOf(node), ...this.#faultState };
  }

  #connectionTo(id: string, target: ServerTarget): NodeConnection {
    return this.#connections.connectionTo(
      id,
      this.options.faultDisconnectsNode ? withNetworkRoutesOnly(target) : target,
    );
  }

  async #sampleDueNodes(): Promise<void> {
    this.#sampleTimer = setTimeout(() => void this.#sampleDueNodes(), SAMPLE_INTERVAL_MS);
    const now = performance.now();
    const nodes = this.monitor.store.get(this.topologyId)?.nodes ?? [];
    for (const { name, container } of nodes) if (container?.state !== 'running') this.#markUnreachable(name);
    const dueNodes = nodes.filter(
      ({ id, intendedRole: intended, container }) =>
        intended !== 'sentinel' && container?.state === 'running' && (this.#nextSampleAt.get(id) ?? 0) <= now,
    );
    await Promise.all(dueNodes.map((node) => this.#sampleAndRecord(node, nodes)));
  }

  /** Never rejects. */
  async #sampleAndRecord({ id, name }: NodeSnapshot, nodes: readonly NodeSnapshot[]): Promise<void> {
    const target = this.monitor.targetTo(id);
    if (!target) return;
    // One sample at a time.
    this.#nextSampleAt.set(id, Number.POSITIVE_INFINITY);
    let nextSampleDelayMs = 0;
    try {
      const connection = this.#connectionTo(id, target);
      const { sample: nodeSample, tookMs } = await sampleNode(connection, name, nodes);
      // The reply is long, so it is only asked for when it matters.
      if (
        nodeSample.clients.some(
          ({ isBlocked: blocked, command }) => blocked && !KNOWN_BLOCKING_COMMANDS.has(command),
        )
      )
        this.#blockingCommands ??= parseBlockingCommands(
          (await connection.runAllSettled([['COMMAND']], REPLY_TIMEOUT_MS))[0],
        );
      if (this.#isStopped) return;
      const detector = getOrCreate(
        this.#scriptDetectors,
        id,
        () => new MissingScriptDetector(this.monitor.log),
      );
      const missingScriptCallers = await detector.findCallersOfMissingScripts(
        nodeSample.refusalCountByCode.get('NOSCRIPT') ?? 0,
        connection,
        target,
      );
      const isUsedByPrograms =
        nodeSample.clients.some(isProgramClient) && !this.#programLog.masterReplacements.isStaleMaster(name);
      const executedCommands = this.#commandRecorder?.takeCommands(name, target, isUsedByPrograms);
      const sample = {
        ...nodeSample,
        monitoredCommands: executedCommands,
        missingScriptCallers,
        blockingCommands: this.#blockingCommands,
      };
      await this.#droppedWriteCollector.addSample(
        sample,
        this.#programLog.addSample(sample),
        connection,
        target,
      );
      nextSampleDelayMs = tookMs / MAX_SAMPLING_TIME_SHARE;
    } catch (error) {
      if (this.#isStopped) return;
      // Expected during a failure, and part of what is observed.
      this.#markUnreachable(name);
      this.monitor.log.debug(`programs on ${name}: ${errorMessage(error)}`);
    } finally {
      this.#nextSampleAt.set(id, performance.now() + nextSampleDelayMs);
    }
  }
}
