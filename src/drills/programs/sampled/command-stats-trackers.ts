import type { RefusedCommands } from '../../../core/model/observed/program-impact';
import { type ClientListEntry, TOPOLOGY_LAB_CLIENT_NAME } from '../../../core/model/parse/client-list';
import { KNOWN_BLOCKING_COMMANDS } from '../../../core/model/parse/command-flags';
import { isEvalshaCommand } from '../../../core/model/parse/monitor';
import { getOrCreate } from '../../../core/model/util/collections';
import type { WorkloadEvidence } from '../evidence';
import { MIN_REGULAR_BURSTS, needsLongerBaseline } from '../workloads/arrival-times';
import { isApplicationCommand, isScriptCommand } from '../workloads/command-kinds';
import { CommandTracker } from '../workloads/command-tracker';
import { isClientActive, isConsumerClient } from '../workloads/connection-activity';
import type { CounterDelta, NodeSample } from '../workloads/node-sample';
import { type ConnectionsLeftLookup, MonitoredCommandTrackers } from './monitor-trackers';
import { NON_PROGRAM_COMMANDS } from './refusal-attributor';

/** The commands that servers, sentinels and our own monitoring send, beside those that set up connections. */
const SERVER_COMMANDS_PATTERN =
  /^(?:replconf|p?sync|slaveof|replicaof|monitor|dbsize|lastsave|commandlog|[ps]?subscribe)\b/;

/** A program whose connections show a command in this share of the samples sends it regularly. */
const MIN_REGULAR_SAMPLE_SHARE = 0.6;

interface SenderStats {
  /** How many samples before the fault showed the program sending the command. */
  sampleCount: number;
  lastAt: number;
}

/** The counts of one command on one shard. Programs are named by their keys. */
class CountedCommand {
  readonly senders = new Map<string, SenderStats>();
  /** Its errors since the fault that are not usual, by node and code. */
  readonly errors = new Map<string, RefusedCommands>();
  /** An error that the command got before the fault. */
  errorBeforeFault?: string;
  /** How often the command was executed before the fault. */
  countBeforeFault = 0;

  constructor(readonly tracker: CommandTracker) {}
}

class ShardStats {
  readonly commands = new Map<string, CountedCommand>();
  /** The programs that were active before the fault, and the number of samples of its master. */
  readonly activeProgramKeys = new Set<string>();
  sampleCount = 0;
  /** Whether its counts include commands that no connection of a program shows: those of scripts, or our own traffic. */
  countsNonProgramCommands = false;
  /** How many reads found no key before the fault, and since the recovery. */
  readonly keyspaceMisses = { before: 0, after: 0 };
  firstServedAfterRecoveryAt?: number;
}

/** Whether a command may only write what reads have missed. The first sample may have come between the two. */
const mayBeCacheFill = (
  { tracker, countBeforeFault }: CountedCommand,
  { keyspaceMisses }: ShardStats,
): boolean => /^SET(?:EX)?$/.test(tracker.label) && countBeforeFault <= keyspaceMisses.before + 1;

/** A program as its connections show it. */
export interface SampledProgram {
  /** The keys under which it is listed. */
  readonly identityKeys: readonly string[];
  readonly connectionsLeftOnShard: ConnectionsLeftLookup;
}

/**
 * Follows each command in the counts of the servers. Those show errors and cost nothing, but have no keys and are for all
 * clients together. Without MONITOR, only the last command of each connection shows whose they are. Times are in ms since 1970.
 */
export class CommandStatsTrackers {
  /** When a replica took over, or else when the fault ended. */
  recoveredAt = Number.POSITIVE_INFINITY;
  readonly #monitorTrackers = new MonitoredCommandTrackers();
  readonly #shards = new Map<number, ShardStats>();
  readonly #errorCodesBeforeFault = new Set<string>();
  #firstSampleAt = Number.POSITIVE_INFINITY;
  #hasFaultBegun = false;

  needsLongerBaseline(now: number): boolean {
    if (this.#monitorTrackers.coversAllNodes && this.#monitorTrackers.needsLongerBaseline(now)) return true;
    const usedShards = [...this.#shards.values()].filter(
      ({ activeProgramKeys: programs }) => programs.size > 0,
    );
    return needsLongerBaseline(
      usedShards.flatMap(({ commands }) => [...commands.values()].map(({ tracker }) => tracker.arrivalTimes)),
      now,
    );
  }

  beginFault(at: number): void {
    this.#hasFaultBegun = true;
    this.#monitorTrackers.beginFault(at);
    for (const { commands } of this.#shards.values())
      for (const { tracker } of commands.values()) tracker.beginFault(at, this.#firstSampleAt);
  }

  /**
   * @param wasMaster whether the node has been master since the last sample. A replica also counts what it replicates
   * @param clientsByProgram the connections of each program
   */
  add(
    shardIndex: number,
    sample: NodeSample,
    delta: CounterDelta,
    wasMaster: boolean,
    clientsByProgram: ReadonlyMap<string, readonly ClientListEntry[]>,
  ): void {
    const { node, at, blockingCommands: waiting = KNOWN_BLOCKING_COMMANDS } = sample;
    this.#firstSampleAt = Math.min(this.#firstSampleAt, at);
    const shard = getOrCreate(this.#shards, shardIndex, () => new ShardStats());
    const sendersByCommand = this.#monitorTrackers.add(
      shardIndex,
      sample,
      delta.keyspaceMisses,
      clientsByProgram,
      this.recoveredAt,
    );
    const blockedCommands = new Set<string>();
    for (const [program, clients] of clientsByProgram)
      for (const client of clients.filter((one) => isClientActive(one) || isConsumerClient(one, sample))) {
        getOrCreate(sendersByCommand, client.command, () => new Set<string>()).add(program);
        if (client.isBlocked || client.idleSeconds > 1) blockedCommands.add(client.command);
        if (!this.#hasFaultBegun) shard.activeProgramKeys.add(program);
      }
    if (at >= this.recoveredAt) shard.keyspaceMisses.after += delta.keyspaceMisses;
    if (!this.#hasFaultBegun) {
      shard.keyspaceMisses.before += delta.keyspaceMisses;
      shard.sampleCount += Number(wasMaster);
      shard.countsNonProgramCommands ||= sample.clients.some(({ name }) =>
        name.startsWith(`${TOPOLOGY_LAB_CLIENT_NAME}:`),
      );
      for (const code of delta.errorCountByCode.keys()) this.#errorCodesBeforeFault.add(code);
    }
    for (const name of new Set([...delta.commands.keys(), ...sendersByCommand.keys()])) {
      const { executed: counted = 0, refusedOrFailed: refused = 0 } = delta.commands.get(name) ?? {};
      const done = counted || Number(waiting.has(name) && blockedCommands.has(name));
      const isProgramCommand =
        isApplicationCommand(name.replace(/\|.*/, '')) &&
        !SERVER_COMMANDS_PATTERN.test(name) &&
        !NON_PROGRAM_COMMANDS.includes(name);
      if (
        done + refused === 0 ||
        !isProgramCommand ||
        !(wasMaster || (sendersByCommand.has(name) && refused === 0))
      )
        continue;
      const command = this.#getOrCreateCommand(shard, shardIndex, name, waiting.has(name));
      if (!command) continue;
      if (!this.#hasFaultBegun) command.countBeforeFault += done;
      for (const program of sendersByCommand.get(name) ?? []) {
        const sender = getOrCreate(command.senders, program, () => ({ sampleCount: 0, lastAt: at }));
        sender.sampleCount += Number(!this.#hasFaultBegun);
        sender.lastAt = at;
      }
      if (at >= this.recoveredAt) shard.firstServedAfterRecoveryAt ??= at;
      const recovery = {
        recoveredAt: this.recoveredAt,
        firstServedAt: shard.firstServedAfterRecoveryAt ?? at,
      };
      command.tracker.hasNothingToDo =
        mayBeCacheFill(command, shard) && shard.keyspaceMisses.after < MIN_REGULAR_BURSTS;
      if (done > 0) command.tracker.noteServed(node, at, 'value', recovery, done);
      const code = refused > 0 ? this.#guessErrorCode(name, command, delta) : undefined;
      if (code === undefined) continue;
      command.tracker.noteError(node, at, code, recovery, refused);
      if (!this.#hasFaultBegun) command.errorBeforeFault = code;
      else if (!command.tracker.replyStats.isUsualError(code)) {
        const times = refused + (command.errors.get(`${node} ${code}`)?.times ?? 0);
        command.errors.set(`${node} ${code}`, { node, code, times });
      }
    }
  }

  /** The commands of one program, and their new errors. */
  evidence(
    program: SampledProgram,
    now: number,
  ): {
    workloadEvidence: WorkloadEvidence[];
    refusals: RefusedCommands[];
    newCommandLabels: string[];
    lacksKeyPatterns: boolean;
  } {
    const [key = '', ...aliases] = program.identityKeys;
    const hasKeyPatterns = this.#monitorTrackers.coversAllNodes && aliases.length === 0;
    const counterEvidence = [...(this.#hasFaultBegun ? this.#shards : [])].flatMap(([shardIndex, shard]) =>
      [...shard.commands.values()].flatMap((command) => {
        const workloadEvidence = this.#evidenceOf(
          program,
          program.connectionsLeftOnShard(shardIndex),
          shard,
          command,
          now,
        );
        const errors = workloadEvidence?.error ? [...command.errors.values()] : [];
        const refusals = errors.map((one) =>
          workloadEvidence?.isCertain ? one : { ...one, doubtful: true },
        );
        const isCoveredByMonitor =
          hasKeyPatterns &&
          workloadEvidence?.kind === 'command' &&
          !workloadEvidence.error &&
          workloadEvidence.degradation !== 'errors';
        return workloadEvidence && !isCoveredByMonitor ? [{ work: workloadEvidence, refusals }] : [];
      }),
    );
    const monitorEvidence = hasKeyPatterns
      ? this.#monitorTrackers.evidence(key, program.connectionsLeftOnShard, now, this.recoveredAt)
      : [];
    return {
      workloadEvidence: [
        ...counterEvidence.map(({ work: workloadEvidence }) => workloadEvidence),
        ...monitorEvidence,
      ],
      newCommandLabels: hasKeyPatterns
        ? this.#monitorTrackers.newCommandPatterns(key, now, this.recoveredAt)
        : [],
      lacksKeyPatterns: this.#hasFaultBegun && !hasKeyPatterns,
      refusals: counterEvidence.flatMap(({ refusals }) => refusals),
    };
  }

  #evidenceOf(
    { identityKeys: keys }: SampledProgram,
    connectionLevel: 'all' | 'fewer' | undefined,
    shard: ShardStats,
    command: CountedCommand,
    now: number,
  ): WorkloadEvidence | undefined {
    const { tracker, senders } = command;
    const sendersWith = (minSamples: number): string[] =>
      [...senders].flatMap(([key, { sampleCount: samples }]) => (samples >= minSamples ? key : []));
    const regularSenders = sendersWith(Math.max(1, MIN_REGULAR_SAMPLE_SHARE * shard.sampleCount));
    // CLIENT LIST shows only a connection's last command, so an INCR that is always followed by EXPIRE has no known sender.
    // It may then be from any program on the shard.
    const possibleSenders =
      tracker.baseline && !this.#monitorTrackers.coversAllNodes && !shard.countsNonProgramCommands
        ? [...shard.activeProgramKeys]
        : [];
    const candidates =
      [regularSenders, sendersWith(1), possibleSenders].find(({ length }) => length > 0) ?? [];
    const otherSenders = candidates.filter((key) => !keys.includes(key));
    if (otherSenders.length === candidates.length) return undefined;
    const baseEvidence = tracker.evidence(now, this.recoveredAt, connectionLevel === 'fewer');
    if (connectionLevel === undefined && !baseEvidence.error) return undefined;
    const isServed = baseEvidence.servedSinceRecovery === 'regularly';
    const belongsToProgram = otherSenders.length === 0 || (regularSenders.length > 0 && !isServed);
    // Say two programs send SET, and this one has lost a connection.
    // The other keeps the counter rising, so this one has to be seen sending SET after the recovery.
    const wasSeenSending = keys.some((key) => (senders.get(key)?.lastAt ?? 0) >= this.recoveredAt);
    if (
      isServed &&
      !belongsToProgram &&
      regularSenders.length > 0 &&
      connectionLevel === 'fewer' &&
      !wasSeenSending &&
      baseEvidence.kind === 'command'
    )
      return {
        ...baseEvidence,
        isCertain: false,
        servedSinceRecovery: 'never',
        unservedMs: now - this.recoveredAt,
      };
    const mayFillCache = mayBeCacheFill(command, shard) && connectionLevel === 'all';
    if (mayFillCache && shard.keyspaceMisses.after < MIN_REGULAR_BURSTS)
      return { ...baseEvidence, baseline: undefined };
    // A consumer whose connection is in use again may be busy with a long job.
    const mayBeIdle = (baseEvidence.kind === 'blocking' && connectionLevel === 'all') || mayFillCache;
    return {
      ...baseEvidence,
      isCertain: belongsToProgram && (baseEvidence.error !== undefined || !mayBeIdle),
      hasFailedSinceServed: baseEvidence.hasFailedSinceServed || !isServed,
      hasClientMoved: connectionLevel === 'all',
      ...(otherSenders.length > 0 && { degradation: undefined, longestOutage: { from: now, ms: 0 } }),
    };
  }

  /** Undefined for a command that is new since the fault. */
  #getOrCreateCommand(
    shard: ShardStats,
    shardIndex: number,
    name: string,
    isBlocking: boolean,
  ): CountedCommand | undefined {
    // A client sends EVAL when a server lacks the script that it has called with EVALSHA.
    const key = isScriptCommand(name) ? 'script' : name;
    if (this.#hasFaultBegun) return shard.commands.get(key);
    shard.countsNonProgramCommands ||= isScriptCommand(name);
    const label = name.toUpperCase().replace('|', ' ');
    const kind = isBlocking ? 'blocking' : 'command';
    return getOrCreate(
      shard.commands,
      key,
      () => new CountedCommand(new CommandTracker(label, kind, shardIndex)),
    );
  }

  /**
   * The code that a command has probably failed with. Undefined if it may be a refusal, which `RefusalAttributor`
   * traces.
   */
  #guessErrorCode(
    name: string,
    { errorBeforeFault }: CountedCommand,
    { errorCountByCode: errors, refusalCountByCode: refusals }: CounterDelta,
  ): string | undefined {
    if ([...refusals.keys()].some((code) => code !== 'NOSCRIPT' || isEvalshaCommand(name))) return undefined;
    if (errorBeforeFault && errors.has(errorBeforeFault)) return errorBeforeFault;
    const codes = [...errors].sort(([, a], [, b]) => b - a).map(([code]) => code);
    return codes.find((code) => !this.#errorCodesBeforeFault.has(code)) ?? codes[0];
  }
}
