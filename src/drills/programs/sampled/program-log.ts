import type { ProgramIdentity } from '../../../core/model/observed/program-impact';
import { isProgram, type ListedClient } from '../../../core/model/parse/client-list';
import { getOrCreate } from '../../../core/model/util/collections';
import { isActive, isConsumer, type KnownSample, usualRate, whatTheyDid } from '../forwarded/connection-work';
import { identityOf, programKey } from '../program-identity';
import { Succession } from '../succession';
import { type Blame, RECURRING_MS, RefusalBlame } from './blame-refusals';
import { CommandStatsTrackers } from './command-stats-trackers';
import { type CounterDelta, growthBetween, JOINED_MS, type NodeSample } from './node-sample';

/** A period without interruption in which a node served a part of a program. */
export interface Span {
  readonly node: string;
  /** Parts of a program fail separately: its subscriptions, or else the name of the connections. */
  readonly part: string;
  /** When a sample first showed it; `from` is an estimate. */
  readonly seenAt: number;
  readonly from: number;
  readonly to: number;
  /** Commands executed after `from`; undefined if the server does not count them for each connection. */
  readonly commands: number | undefined;
  /** The most connections that were in use at the same time. */
  readonly connections: number;
  /** Set in a record that joins several, whose spans on one node may overlap. */
  readonly library?: string;
}

/** A period in which a node refused the commands of a program. */
export interface RefusedSpan extends Pick<Span, 'node' | 'seenAt' | 'from' | 'to'> {
  readonly code: string;
  /** Refused commands of the node. Servers do not count them for each connection. */
  readonly times: number;
  /** The longest time without one, ms. */
  readonly gapMs: number;
  /**
   * `failing`: the program does not work, even if other commands of it are executed. `doubtful`: the same, unless the
   * errors are those of another program. `redirected`: it works as soon as any command is executed.
   */
  readonly kind: 'failing' | 'doubtful' | 'redirected';
}

export class ProgramRecord {
  /**
   * When it sent commands that were executed, waited in one such as BLPOP, or was subscribed; but not on a master that had
   * been replaced. In the order of their start.
   */
  served: readonly Span[] = [];
  refused: readonly RefusedSpan[] = [];
  /** Its current connections by node. A node that does not respond has none. */
  readonly connections = new Map<string, number>();
  /** When each connection was first and last seen to wait for data. */
  readonly consumers = new Map<string, Pick<Span, 'from' | 'to'>>();
  /** Since when the nodes that it used have responded without listing it, if they have. */
  leftAt?: number | undefined;
  mostConnections = 0;
  /** Commands per second on each node since its connections there were opened, as of the first sample. */
  readonly usualRates = new Map<string, number>();
  /** The nodes that listed it, but do not list client libraries. */
  readonly oldNodes = new Set<string>();

  constructor(readonly program: ProgramIdentity) {}
}

/** What a master did between two samples, after it had been replaced. */
export interface LateWork {
  readonly commands: CounterDelta['commands'];
  /** The programs that used it. */
  readonly programs: readonly ProgramIdentity[];
}

/** The most periods kept for a program that works in bursts. */
const MAX_SPANS = 500;

interface LastSample extends KnownSample {
  readonly blame: RefusalBlame<ProgramRecord>;
}

/** Turns what the nodes say about their clients several times a second into what happened to each program. */
export class ProgramLog {
  readonly succession: Succession;
  readonly trackers = new CommandStatsTrackers();
  readonly #shardOf: (node: string) => number;
  readonly #programs = new Map<string, ProgramRecord>();
  readonly #last = new Map<string, LastSample>();

  /** Nodes that have not responded since the last sample. */
  readonly #away = new Set<string>();

  constructor(hasSentinels: boolean, shardOf: (node: string) => number = () => 0) {
    this.#shardOf = shardOf;
    this.succession = new Succession(hasSentinels);
  }

  get records(): readonly ProgramRecord[] {
    return [...this.#programs.values()];
  }

  /** @returns what the node did since the last sample, if it did that as a master that had been replaced */
  add(sample: NodeSample): LateWork | undefined {
    const { node, at, askedAt, clients } = sample;
    const before = this.#last.get(node);
    const wasAway = this.#away.delete(node);
    const replacedAt = this.succession.isOutdated(node) ? this.succession.replacedAt(node) : undefined;
    this.succession.add(sample);
    const now: LastSample = {
      ...sample,
      byId: new Map(clients.map((client) => [client.id, client])),
      used: new Set(clients.map(({ id }) => id).filter((id) => before?.used.has(id))),
      blame: before?.blame ?? new RefusalBlame(),
    };
    this.#last.set(node, now);
    const connected = this.#connected(sample);
    const active = new Map(
      [...connected]
        .map(([program, own]) => [program, own.filter(isActive)] as const)
        .filter(([, own]) => own.length > 0),
    );
    const growth = before && growthBetween(before, sample);
    if (replacedAt !== undefined && askedAt >= replacedAt) {
      // Otherwise the counts include what it executed in time, or has received from its new master.
      const isLate = sample.isMaster
        ? wasAway || (before?.askedAt ?? 0) >= replacedAt
        : wasAway && !growth?.hasRestarted;
      const programs = [...active.keys()].map(({ program }) => program);
      return growth && isLate ? { commands: growth.commands, programs } : undefined;
    }
    if (before && growth) {
      if (sample.isMaster && !before.isMaster) this.trackers.recoveredAt = at;
      const byKey = new Map([...connected].map(([{ program }, own]) => [programKey(program), own]));
      this.trackers.add(this.#shardOf(node), sample, growth, sample.isMaster && before.isMaster, byKey);
    }
    const blamed = before && growth && now.blame.add(before, sample, growth, active);
    // Whatever began since the last sample did so half way between the two, on average.
    const from = at - Math.min(at - (before?.at ?? at), JOINED_MS) / 2;
    // A late sample is no sign of a break. But if the node did not respond in between, it served nobody.
    const joins = wasAway ? undefined : before?.at;
    for (const [program, own] of connected) {
      if (!before) program.usualRates.set(node, usualRate(own, sample));
      for (const { id } of own.filter((client) => isConsumer(client, sample))) {
        const key = `${node} ${id}`;
        program.consumers.set(key, { from: program.consumers.get(key)?.from ?? at, to: at });
      }
      const { parts, isRefused } = whatTheyDid(own, now, before, growth);
      for (const [part, counts] of parts)
        program.served = extended(program.served, { node, part, seenAt: at, from, to: at, ...counts }, joins);
      const blames = blamed?.get(program) ?? [];
      if (before && growth)
        program.refused = withRefusals(program.refused, before, sample, growth, blames, isRefused);
    }
    return undefined;
  }

  /** A node did not respond: its connections are of no use to anyone. */
  away(node: string): void {
    this.#away.add(node);
    this.succession.away(node);
    for (const { connections } of this.#programs.values()) connections.delete(node);
  }

  /** Drops what ended before a time (ms since 1970), and programs that have not been seen since. */
  forget(until: number): void {
    for (const [key, program] of this.#programs) {
      const isLater = ({ to }: { readonly to: number }) => to >= until;
      program.served = program.served.filter(isLater);
      program.refused = program.refused.filter(isLater);
      for (const [id, seen] of program.consumers) if (!isLater(seen)) program.consumers.delete(id);
      if (program.served.length + program.connections.size === 0) this.#programs.delete(key);
    }
  }

  /** Updates who is connected to a node. @returns the connections of each program */
  #connected({ node, at, clients }: NodeSample): Map<ProgramRecord, ListedClient[]> {
    const found = Map.groupBy(clients.filter(isProgram), (client) => this.#tracked(identityOf(client)));
    for (const [program, own] of found)
      if (own.some((client) => client.isLibraryUnknown)) program.oldNodes.add(node);
    for (const program of this.#programs.values()) {
      const count = found.get(program)?.length;
      if (count !== undefined) {
        program.connections.set(node, count);
        program.leftAt = undefined;
      } else if (program.connections.delete(node) && program.connections.size === 0) program.leftAt = at;
      const all = [...program.connections.values()].reduce((sum, one) => sum + one, 0);
      program.mostConnections = Math.max(program.mostConnections, all);
    }
    return found;
  }

  #tracked(program: ProgramIdentity): ProgramRecord {
    return getOrCreate(this.#programs, programKey(program), () => new ProgramRecord(program));
  }
}

/**
 * Prolongs the last period of the same part on the same node if there was no break since, or begins another.
 * @param previousSample undefined if the node did not respond since
 */
function extended(spans: readonly Span[], now: Span, previousSample: number | undefined): Span[] {
  const i = spans.findLastIndex(({ node, part }) => node === now.node && part === now.part);
  const last = spans[i];
  if (!last || (previousSample ?? now.from) - last.to > JOINED_MS)
    return [...spans, { ...now, commands: now.commands && 0 }].slice(-MAX_SPANS);
  const commands =
    last.commands === undefined || now.commands === undefined ? undefined : last.commands + now.commands;
  const connections = Math.max(last.connections, now.connections);
  return spans.with(i, { ...last, to: now.to, commands, connections });
}

/** @param isRefused whether a connection of the program sent a command that was refused, and none that was executed */
function withRefusals(
  spans: readonly RefusedSpan[],
  before: NodeSample,
  { node, at }: NodeSample,
  { refusals }: CounterDelta,
  blames: readonly Blame[],
  isRefused: boolean,
): readonly RefusedSpan[] {
  let all = spans;
  for (const [code, times] of refusals) {
    const blame = blames.find((one) => one.code === code);
    if (!blame && (!isRefused || code === 'NOSCRIPT')) continue;
    const kind = blame ? (blame.isDoubtful ? 'doubtful' : 'failing') : 'redirected';
    const i = all.findLastIndex((span) => span.code === code && span.node === node && span.kind === kind);
    const last = all[i];
    all =
      last && before.at - last.to <= RECURRING_MS
        ? all.with(i, {
            ...last,
            to: at,
            times: last.times + times,
            gapMs: Math.max(last.gapMs, at - last.to),
          })
        : [...all, { node, code, kind, seenAt: at, from: blame?.from ?? before.at, to: at, times, gapMs: 0 }];
  }
  return all.length > MAX_SPANS ? all.slice(-MAX_SPANS) : all;
}
