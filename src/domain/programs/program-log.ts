import { type CommandCount, isInternal, isUndecided, type ListedClient } from '../parse/client-list';

/** What tells programs apart. Connections that have all of it in common belong to one program. */
export type ProgramIdentity = Pick<ListedClient, 'name' | 'library' | 'user' | 'host'>;

/** A program that is connected now, or was until a failure. */
export interface ConnectedProgram extends ProgramIdentity {
  /** The number of its connections by the name of the node. */
  readonly connections: Readonly<Record<string, number>>;
  /** Since when no responding node has listed it, ms since 1970. */
  readonly goneAt?: number;
}

/** Equal for the connections of one program. */
export const programKey = ({ name, library, user, host }: ProgramIdentity): string =>
  JSON.stringify([name, library, user, host]);

/** Turns the connections of each node into programs. */
export function groupByProgram(
  nodes: Iterable<{ readonly node: string; readonly clients: readonly ProgramIdentity[] }>,
): ConnectedProgram[] {
  const programs = new Map<string, ProgramIdentity & { connections: Record<string, number> }>();
  for (const { node, clients } of nodes)
    for (const client of clients) {
      const { name, library, user, host } = client;
      const key = programKey(client);
      const program = programs.get(key) ?? { name, library, user, host, connections: {} };
      program.connections[node] = (program.connections[node] ?? 0) + 1;
      programs.set(key, program);
    }
  return [...programs.values()];
}

/** What one data node said about its clients at one moment. */
export interface Look {
  /** Name of the node. */
  readonly node: string;
  /** ms since 1970. */
  readonly at: number;
  readonly clients: readonly ListedClient[];
  readonly commands: ReadonlyMap<string, CommandCount>;
  /** How often it has refused commands so far, by code. */
  readonly refusals: ReadonlyMap<string, number>;
}

/** A period without interruption in which a node served a program. */
export interface Span {
  readonly node: string;
  readonly from: number;
  readonly to: number;
  /** Commands executed after `from`; undefined if the server does not count them for each connection. */
  readonly commands: number | undefined;
}

/** A period in which a node refused the commands of a program. */
export interface RefusedSpan {
  readonly node: string;
  readonly code: string;
  readonly from: number;
  readonly to: number;
  /** Refused commands of the node. Servers do not count them for each connection. */
  readonly times: number;
}

export interface ProgramRecord {
  readonly program: ProgramIdentity;
  /** When it sent commands that were executed, or waited in one such as BLPOP. In the order of their start. */
  readonly served: readonly Span[];
  /** When it was connected to receive messages of channels. */
  readonly subscribed: readonly Span[];
  readonly refused: readonly RefusedSpan[];
  /** Its current connections by node. A node that does not respond has none. */
  readonly connections: ReadonlyMap<string, number>;
  /** The most connections at the same time. */
  readonly mostConnections: number;
  /** Commands per second on each node since its connections there were opened, as of the first look. */
  readonly usualRates: ReadonlyMap<string, number>;
}

/** Shorter breaks between two looks mean nothing: looks are up to this far apart on a busy machine. ms */
const JOINED_MS = 600;

/** Commands with which libraries set up and check connections. They are no sign that a program works. */
const UPKEEP =
  /^(?:NULL|hello|auth|ping|echo|select|info|role|command|readonly|quit|reset|client|config|cluster|acl|memory|latency|slowlog|module)(?:\||$)/;

/**
 * The first commands of a connection, and `NULL` before it has sent any. With the last of them, it names its library and
 * then its version.
 */
const INTRODUCTION = /^(?:NULL|hello|auth|select|client\|set(?:name|info))$/;

/** A connection that may not have named its library yet would count as another program than the others of its name. */
const isIntroducingItself = ({ ageSeconds, command }: ListedClient): boolean =>
  ageSeconds < 1 && INTRODUCTION.test(command);

/** Whether a connection belongs to a program, not to this extension, a sentinel, or another server. */
export const isProgram = (client: ListedClient): boolean =>
  !isInternal(client) && client.kind !== 'monitor' && !isUndecided(client) && !isIntroducingItself(client);

/** The most periods kept for a program that works in bursts. */
const MOST_SPANS = 500;

interface Tracked {
  readonly program: ProgramIdentity;
  served: Span[];
  subscribed: Span[];
  refused: RefusedSpan[];
  readonly connections: Map<string, number>;
  mostConnections: number;
  readonly usualRates: Map<string, number>;
}

/** Turns what the nodes say about their clients several times a second into what happened to each program. */
export class ProgramLog {
  readonly #programs = new Map<string, Tracked>();
  readonly #last = new Map<string, Look & { readonly byId: ReadonlyMap<string, ListedClient> }>();

  /** Nodes that have not responded since the last look. */
  readonly #away = new Set<string>();

  get records(): readonly ProgramRecord[] {
    return [...this.#programs.values()];
  }

  add(look: Look): void {
    const { node, at, clients } = look;
    const before = this.#last.get(node);
    this.#last.set(node, { ...look, byId: new Map(clients.map((client) => [client.id, client])) });
    for (const { connections } of this.#programs.values()) connections.delete(node);
    // Looks that are late say nothing. If the node did not respond in between, it served nobody.
    const joins = this.#away.delete(node) ? undefined : before?.at;
    const isReplica = clients.some(({ kind }) => kind === 'master');
    // Whatever began since the last look did so half way between the two, on average.
    const from = at - Math.min(at - (before?.at ?? at), JOINED_MS) / 2;
    const seen = new Map<Tracked, { commands: number | undefined; served: boolean; refused: boolean }>();
    for (const client of clients.filter(isProgram)) {
      const program = this.#tracked(client);
      program.connections.set(node, (program.connections.get(node) ?? 0) + 1);
      if (client.kind === 'subscriber') {
        program.subscribed = extended(
          program.subscribed,
          { node, from: at, to: at, commands: 0 },
          before?.at,
        );
        continue;
      }
      const { usualRates } = program;
      if (!before && client.commands !== undefined)
        usualRates.set(node, (usualRates.get(node) ?? 0) + client.commands / Math.max(1, client.ageSeconds));
      const earlier = before?.byId.get(client.id);
      const did = whatItDid(client, earlier, before && countsSince(look, before, client.command), isReplica);
      const sum = seen.get(program) ?? { commands: 0, served: false, refused: false };
      seen.set(program, {
        commands:
          sum.commands === undefined || client.commands === undefined
            ? undefined
            : sum.commands + Math.max(0, client.commands - (earlier?.commands ?? client.commands)),
        served: sum.served || did === 'served',
        refused: sum.refused || did === 'refused',
      });
    }
    for (const [program, { commands, served, refused }] of seen) {
      if (served) program.served = extended(program.served, { node, from, to: at, commands }, joins);
      if (refused && before) program.refused = withRefusals(program.refused, look, before);
    }
    for (const program of this.#programs.values()) {
      const now = [...program.connections.values()].reduce((sum, count) => sum + count, 0);
      program.mostConnections = Math.max(program.mostConnections, now);
    }
  }

  /** A node did not respond: its connections are of no use to anyone. */
  away(node: string): void {
    this.#away.add(node);
    for (const { connections } of this.#programs.values()) connections.delete(node);
  }

  /** Drops what ended before a time (ms since 1970), and programs that have not been seen since. */
  forget(until: number): void {
    for (const [key, program] of this.#programs) {
      const isLater = ({ to }: { readonly to: number }) => to >= until;
      program.served = program.served.filter(isLater);
      program.subscribed = program.subscribed.filter(isLater);
      program.refused = program.refused.filter(isLater);
      const { served, subscribed, connections } = program;
      if (served.length + subscribed.length + connections.size === 0) this.#programs.delete(key);
    }
  }

  #tracked(client: ListedClient): Tracked {
    const { name, library, user, host } = client;
    const key = programKey(client);
    const known = this.#programs.get(key);
    if (known) return known;
    const made: Tracked = {
      program: { name, library, user, host },
      served: [],
      subscribed: [],
      refused: [],
      connections: new Map(),
      mostConnections: 0,
      usualRates: new Map(),
    };
    this.#programs.set(key, made);
    return made;
  }
}

/** How often a node executed and refused a command between two looks. Its counts start again when it restarts. */
function countsSince(look: Look, before: Look, command: string): CommandCount {
  const [now, then] = [look.commands.get(command), before.commands.get(command)];
  return {
    done: grownBy(now?.done, then?.done),
    refused: grownBy(now?.refused, then?.refused),
  };
}

const grownBy = (now = 0, then = 0): number => (now >= then ? now - then : now);

/**
 * What a connection did since the last look. Servers that count the commands of each connection tell directly. On others,
 * a connection was served if it was used in the last second and its node executed the command that it sent last. The
 * count of a replica also has the writes that it received from its master, so there a refusal of that command decides.
 */
function whatItDid(
  client: ListedClient,
  earlier: ListedClient | undefined,
  counts: CommandCount | undefined,
  isReplica: boolean,
): 'served' | 'refused' | undefined {
  const { blocked, command, idleSeconds, commands } = client;
  if (blocked) return 'served';
  if (UPKEEP.test(command)) return undefined;
  // The first look at a node has nothing to compare with. Servers subtract whole seconds, so a connection that was used a
  // millisecond ago has been idle for one if a new second has just begun.
  if (!counts) return idleSeconds <= 1 ? 'served' : undefined;
  const { done, refused } = counts;
  if (commands !== undefined && earlier?.commands !== undefined) {
    // After a node did not respond for a while, the commands may be from before that.
    const isRecent = idleSeconds <= 1;
    if (isRecent && commands > earlier.commands && (refused === 0 || done > 0)) return 'served';
  } else if (idleSeconds === 0 && done > 0 && !(isReplica && refused > 0)) return 'served';
  return idleSeconds === 0 && refused > 0 ? 'refused' : undefined;
}

/**
 * Prolongs the last period on the same node if there was no break since, or begins another.
 * @param previousLook undefined if the node did not respond since
 */
function extended(spans: readonly Span[], now: Span, previousLook: number | undefined): Span[] {
  const i = spans.findLastIndex(({ node }) => node === now.node);
  const last = spans[i];
  if (!last || (previousLook ?? now.from) - last.to > JOINED_MS)
    return [...spans, { ...now, commands: now.commands && 0 }].slice(-MOST_SPANS);
  const commands =
    last.commands === undefined || now.commands === undefined ? undefined : last.commands + now.commands;
  return spans.with(i, { ...last, to: now.to, commands });
}

function withRefusals(spans: readonly RefusedSpan[], look: Look, before: Look): RefusedSpan[] {
  const all = [...spans];
  for (const [code, count] of look.refusals) {
    const times = grownBy(count, before.refusals.get(code));
    if (times === 0) continue;
    const i = all.findLastIndex((span) => span.code === code && span.node === look.node);
    const last = all[i];
    if (last && before.at - last.to <= JOINED_MS)
      all[i] = { ...last, to: look.at, times: last.times + times };
    else all.push({ node: look.node, code, from: look.at, to: look.at, times });
  }
  return all.slice(-MOST_SPANS);
}
