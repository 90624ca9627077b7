import type { Refusal } from '../../../core/model/observed/program-impact';
import { type ListedClient, OWN_CLIENT_NAME } from '../../../core/model/parse/client-list';
import { KNOWN_WAITING } from '../../../core/model/parse/command-flags';
import { isScriptCall } from '../../../core/model/parse/monitor';
import { getOrCreate } from '../../../core/model/util/collections';
import type { WorkEvidence } from '../evidence';
import { isActive, isConsumer } from '../forwarded/connection-work';
import { needsWatching, REGULAR_BURSTS } from '../work/arrival-times';
import { CommandTracker } from '../work/command-tracker';
import { isScript, isWork } from '../work/work-kinds';
import { OF_OTHERS } from './blame-refusals';
import { type ConnectionsOn, MonitorTrackers } from './monitor-trackers';
import type { CounterDelta, NodeSample } from './node-sample';

/** What servers, sentinels and our own monitoring send, beside their upkeep. */
const OF_SERVERS =
  /^(?:replconf|p?sync|slaveof|replicaof|monitor|dbsize|lastsave|commandlog|[ps]?subscribe)\b/;

/** A program whose connections show a command in this share of the samples sends it regularly. */
const REGULAR_SHARE = 0.6;

interface Sender {
  /** How many samples before the fault showed it. */
  samples: number;
  lastAt: number;
}

/** The programs are named by their keys. */
class Counted {
  readonly senders = new Map<string, Sender>();
  /** Its errors since the fault that are not usual, by node and code. */
  readonly errors = new Map<string, Refusal>();
  /** An error that it got before the fault. */
  usualError?: string;
  /** How often it was executed before the fault. */
  count = 0;

  constructor(readonly tracker: CommandTracker) {}
}

class Shard {
  readonly commands = new Map<string, Counted>();
  /** The programs that were active before the fault, and the number of samples of its master. */
  readonly programs = new Set<string>();
  samples = 0;
  /** Whether its counts include commands that no connection of a program shows: those of scripts, or our own traffic. */
  hasOtherSources = false;
  /** How many reads found no key before the fault, and since the recovery. */
  readonly misses = { before: 0, after: 0 };
  servedAt?: number;
}

/** Whether a command may only write what reads have missed. The first sample may have come between the two. */
const followsMisses = ({ tracker, count }: Counted, { misses }: Shard): boolean =>
  /^SET(?:EX)?$/.test(tracker.label) && count <= misses.before + 1;

/** What is known about a program from its connections. */
export interface SampledSender {
  /** The keys under which it is listed. */
  readonly keys: readonly string[];
  readonly connectionsOn: ConnectionsOn;
}

/**
 * Follows each command in the counts of the servers. Those show errors and cost nothing, but have no keys and are for all
 * clients together. Without MONITOR, only the last command of each connection shows whose they are. Times are in ms since 1970.
 */
export class CommandStatsTrackers {
  /** When a replica took over, or else when the fault ended. */
  recoveredAt = Number.POSITIVE_INFINITY;
  readonly #monitored = new MonitorTrackers();
  readonly #shards = new Map<number, Shard>();
  readonly #usualErrors = new Set<string>();
  #since = Number.POSITIVE_INFINITY;
  #hasFault = false;

  needsWatching(now: number): boolean {
    if (this.#monitored.isComplete && this.#monitored.needsWatching(now)) return true;
    const used = [...this.#shards.values()].filter(({ programs }) => programs.size > 0);
    return needsWatching(
      used.flatMap(({ commands }) => [...commands.values()].map(({ tracker }) => tracker.arrivals)),
      now,
    );
  }

  beginFault(at: number): void {
    this.#hasFault = true;
    this.#monitored.beginFault(at);
    for (const { commands } of this.#shards.values())
      for (const { tracker } of commands.values()) tracker.beginFault(at, this.#since);
  }

  /**
   * @param wasMaster whether the node has been master since the last sample. A replica also counts what it replicates
   * @param connected the connections of each program
   */
  add(
    index: number,
    sample: NodeSample,
    growth: CounterDelta,
    wasMaster: boolean,
    connected: ReadonlyMap<string, readonly ListedClient[]>,
  ): void {
    const { node, at, waiting = KNOWN_WAITING } = sample;
    this.#since = Math.min(this.#since, at);
    const shard = getOrCreate(this.#shards, index, () => new Shard());
    const shown = this.#monitored.add(index, sample, growth.misses, connected, this.recoveredAt);
    const blocked = new Set<string>();
    for (const [program, clients] of connected)
      for (const client of clients.filter((one) => isActive(one) || isConsumer(one, sample))) {
        getOrCreate(shown, client.command, () => new Set<string>()).add(program);
        if (client.blocked || client.idleSeconds > 1) blocked.add(client.command);
        if (!this.#hasFault) shard.programs.add(program);
      }
    if (at >= this.recoveredAt) shard.misses.after += growth.misses;
    if (!this.#hasFault) {
      shard.misses.before += growth.misses;
      shard.samples += Number(wasMaster);
      shard.hasOtherSources ||= sample.clients.some(({ name }) => name.startsWith(`${OWN_CLIENT_NAME}:`));
      for (const code of growth.errors.keys()) this.#usualErrors.add(code);
    }
    for (const name of new Set([...growth.commands.keys(), ...shown.keys()])) {
      const { done: counted = 0, refused = 0 } = growth.commands.get(name) ?? {};
      const done = counted || Number(waiting.has(name) && blocked.has(name));
      const isOfPrograms =
        isWork(name.replace(/\|.*/, '')) && !OF_SERVERS.test(name) && !OF_OTHERS.includes(name);
      if (done + refused === 0 || !isOfPrograms || !(wasMaster || (shown.has(name) && refused === 0)))
        continue;
      const command = this.#commandOf(shard, index, name, waiting.has(name));
      if (!command) continue;
      if (!this.#hasFault) command.count += done;
      for (const program of shown.get(name) ?? []) {
        const sender = getOrCreate(command.senders, program, () => ({ samples: 0, lastAt: at }));
        sender.samples += Number(!this.#hasFault);
        sender.lastAt = at;
      }
      if (at >= this.recoveredAt) shard.servedAt ??= at;
      const recovery = { at: this.recoveredAt, servedAt: shard.servedAt ?? at };
      command.tracker.isIdle = followsMisses(command, shard) && shard.misses.after < REGULAR_BURSTS;
      if (done > 0) command.tracker.serve(node, at, 'value', recovery, done);
      const code = refused > 0 ? this.#errorOf(name, command, growth) : undefined;
      if (code === undefined) continue;
      command.tracker.fail(node, at, code, recovery, refused);
      if (!this.#hasFault) command.usualError = code;
      else if (!command.tracker.replies.isUsual(code)) {
        const times = refused + (command.errors.get(`${node} ${code}`)?.times ?? 0);
        command.errors.set(`${node} ${code}`, { node, code, times });
      }
    }
  }

  /** The commands of one program, and their new errors. */
  evidence(
    program: SampledSender,
    now: number,
  ): { work: WorkEvidence[]; refusals: Refusal[]; newWork: string[]; lacksKeys: boolean } {
    const [key = '', ...aliases] = program.keys;
    const hasKeys = this.#monitored.isComplete && aliases.length === 0;
    const found = [...(this.#hasFault ? this.#shards : [])].flatMap(([index, shard]) =>
      [...shard.commands.values()].flatMap((command) => {
        const work = this.#evidenceOf(program, program.connectionsOn(index), shard, command, now);
        const errors = work?.error ? [...command.errors.values()] : [];
        const refusals = errors.map((one) => (work?.isCertain ? one : { ...one, doubtful: true }));
        const isKeyed = hasKeys && work?.kind === 'command' && !work.error && work.change !== 'errors';
        return work && !isKeyed ? [{ work, refusals }] : [];
      }),
    );
    const keyed = hasKeys ? this.#monitored.evidence(key, program.connectionsOn, now, this.recoveredAt) : [];
    return {
      work: [...found.map(({ work }) => work), ...keyed],
      newWork: hasKeys ? this.#monitored.newWork(key, now, this.recoveredAt) : [],
      lacksKeys: this.#hasFault && !hasKeys,
      refusals: found.flatMap(({ refusals }) => refusals),
    };
  }

  #evidenceOf(
    { keys }: SampledSender,
    connections: 'all' | 'fewer' | undefined,
    shard: Shard,
    command: Counted,
    now: number,
  ): WorkEvidence | undefined {
    const { tracker, senders } = command;
    const sendersWith = (least: number): string[] =>
      [...senders].flatMap(([key, { samples }]) => (samples >= least ? key : []));
    const regular = sendersWith(Math.max(1, REGULAR_SHARE * shard.samples));
    // CLIENT LIST shows only a connection's last command, so an INCR that is always followed by EXPIRE has no known sender.
    // It may then be from any program on the shard.
    const unseen =
      tracker.baseline && !this.#monitored.isComplete && !shard.hasOtherSources ? [...shard.programs] : [];
    const candidates = [regular, sendersWith(1), unseen].find(({ length }) => length > 0) ?? [];
    const others = candidates.filter((key) => !keys.includes(key));
    if (others.length === candidates.length) return undefined;
    const own = tracker.evidence(now, this.recoveredAt, connections === 'fewer');
    if (connections === undefined && !own.error) return undefined;
    const isServed = own.servedAgain === 'regularly';
    const isOwn = others.length === 0 || (regular.length > 0 && !isServed);
    // Say two programs send SET, and this one has lost a connection.
    // The other keeps the counter rising, so this one has to be seen sending SET after the recovery.
    const isShown = keys.some((key) => (senders.get(key)?.lastAt ?? 0) >= this.recoveredAt);
    if (
      isServed &&
      !isOwn &&
      regular.length > 0 &&
      connections === 'fewer' &&
      !isShown &&
      own.kind === 'command'
    )
      return { ...own, isCertain: false, servedAgain: 'never', quietMs: now - this.recoveredAt };
    const mayFillCache = followsMisses(command, shard) && connections === 'all';
    if (mayFillCache && shard.misses.after < REGULAR_BURSTS) return { ...own, baseline: undefined };
    // A consumer whose connection is in use again may be busy with a long job.
    const mayRest = (own.kind === 'blocking' && connections === 'all') || mayFillCache;
    return {
      ...own,
      isCertain: isOwn && (own.error !== undefined || !mayRest),
      isInTrouble: own.isInTrouble || !isServed,
      hasClientMoved: connections === 'all',
      ...(others.length > 0 && { change: undefined, outage: { from: now, ms: 0 } }),
    };
  }

  /** Undefined for a command that is new since the fault. */
  #commandOf(shard: Shard, index: number, name: string, waits: boolean): Counted | undefined {
    // A client sends EVAL when a server lacks the script that it has called with EVALSHA.
    const key = isScript(name) ? 'script' : name;
    if (this.#hasFault) return shard.commands.get(key);
    shard.hasOtherSources ||= isScript(name);
    const label = name.toUpperCase().replace('|', ' ');
    const kind = waits ? 'blocking' : 'command';
    return getOrCreate(shard.commands, key, () => new Counted(new CommandTracker(label, kind, index)));
  }

  /** The code that a command has probably failed with. Undefined if it may be a refusal, which `RefusalBlame` traces. */
  #errorOf(name: string, { usualError }: Counted, { errors, refusals }: CounterDelta): string | undefined {
    if ([...refusals.keys()].some((code) => code !== 'NOSCRIPT' || isScriptCall(name))) return undefined;
    if (usualError && errors.has(usualError)) return usualError;
    const codes = [...errors].sort(([, a], [, b]) => b - a).map(([code]) => code);
    return codes.find((code) => !this.#usualErrors.has(code)) ?? codes[0];
  }
}
