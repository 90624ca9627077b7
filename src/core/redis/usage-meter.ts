import { CommandRate, programCalls } from '../model/health/command-rate';
import { isInternal, isUndecided, parseClientList } from '../model/parse/client-list';
import { KNOWN_WAITING } from '../model/parse/command-flags';
import { writeCounters } from '../model/parse/info';
import { SENDER_KEY, type Traffic, trafficOfSender } from '../model/sample-traffic';
import { includesSlot } from '../model/slot-ranges';
import { keySlot } from '../model/slots/key-slot';
import type { ClusterView, ServerFacts } from '../model/snapshot';
import { itemsIn } from '../model/util/json';
import { type Reply, ServerError } from './reply';

export type Ask = (commands: readonly (readonly string[])[]) => Promise<(Reply | ServerError)[]>;

/** What a server has replied in one round of polling. */
interface Poll {
  /** ms */
  readonly at: number;
  readonly info: ReadonlyMap<string, string>;
  readonly server: ServerFacts;
  /** The reply to `INFO commandstats`, which sentinels do not have. */
  readonly stats?: Reply | ServerError | undefined;
  readonly cluster?: ClusterView | undefined;
}

/** What was learned from CLIENT LIST. */
interface Listing {
  readonly internal: number;
  readonly sentinels: number;
  readonly traffic?: Traffic | undefined;
  readonly hasSampleData?: boolean;
}

/** Connections are listed when they have changed, and otherwise this often. ms */
const RELIST_MS = 30_000;

/** A list takes about 350 bytes per connection. Longer ones are requested only every {@link RELIST_MS}, or never. */
const CONNECTIONS = { few: 100, most: 1000 };

/** Polling, sentinels and replicas stay below this many commands per second. */
const BACKGROUND_RATE = 20;

/** Besides writes, a master passes on messages and the frames of transactions. */
const PASSED_ON: ReadonlySet<string> = new Set(['publish', 'spublish', 'multi', 'exec']);

const SENDER_SLOT = keySlot(SENDER_KEY);

/** Tells how much programs use one server process, apart from what Topology Lab and other nodes do there. */
export class UsageMeter {
  readonly #rate = new CommandRate();
  /** The commands that a master passes on. */
  readonly #replicated = new Set(PASSED_ON);
  readonly #classified = new Set(['ping', ...PASSED_ON]);
  #hidesCommands = false;
  #listing: Listing = { internal: 1, sentinels: 0 };
  #listedAt = Number.NEGATIVE_INFINITY;
  /** The server's counters at the last listing; undefined if that has to be repeated. */
  #listedFor: string | undefined;
  #isRefused = false;

  constructor(readonly runId: string) {}

  /** The server's facts with only the programs' share. Usually asks nothing. @throws NoRoute, NoReply */
  async measure(poll: Poll, ask: Ask): Promise<ServerFacts> {
    const { at, info, server, stats } = poll;
    const accepted = Number(info.get('total_connections_received') ?? 0);
    const clients = await this.#countClients(poll, accepted, ask);
    const { sentinels, traffic, hasSampleData } = this.#listing;
    let rate: number | undefined;
    let commands: number | undefined;
    if (typeof stats === 'string') {
      const calls = programCalls(stats);
      await this.#classify(calls, ask);
      commands = this.#countWrites(calls);
      const replicated = info.get('role') === 'slave' ? this.#replicated : undefined;
      rate = this.#rate.update({ at, calls, accepted, clients, sentinels, replicated });
    }
    // Until there are two readings, only the server's own figure tells whether it is busy.
    const isBusy = (clients > 0 || traffic !== undefined) && server.opsPerSecond >= BACKGROUND_RATE;
    return {
      ...server,
      connectedClients: clients,
      opsPerSecond: rate ?? (isBusy ? server.opsPerSecond : 0),
      ...(traffic && { sampleTraffic: traffic }),
      ...(hasSampleData && { hasSampleData }),
      ...(stats !== undefined && { writes: writeCounters(info, server.keys, commands) }),
    };
  }

  async #countClients(poll: Poll, accepted: number, ask: Ask): Promise<number> {
    const connections = poll.server.connectedClients;
    const hasSenderSlot = mayHoldSenderKey(poll);
    const counters = `${connections} ${accepted} ${hasSenderSlot}`;
    const estimate = Math.max(0, connections - this.#listing.internal);
    const hasChanged = counters !== this.#listedFor && connections <= CONNECTIONS.few;
    if (this.#isRefused || (!hasChanged && poll.at - this.#listedAt < RELIST_MS)) return estimate;
    if (connections > CONNECTIONS.most) {
      this.#listing = { ...this.#listing, traffic: undefined, hasSampleData: false };
      return estimate;
    }
    // Unlike EXISTS, this counts neither as a program's command nor as a cache miss.
    const [list, bytes] = await ask([
      ['CLIENT', 'LIST'],
      ...(hasSenderSlot ? [['MEMORY', 'USAGE', SENDER_KEY]] : []),
    ]);
    if (list instanceof ServerError) {
      this.#isRefused = isDenied(list);
      return estimate;
    }
    // As in connected_clients.
    const all = parseClientList(String(list)).filter(({ kind }) => kind !== 'replica');
    const internal = all.filter((client) => isInternal(client) || isUndecided(client)).length;
    this.#listing = {
      internal,
      sentinels: all.filter(({ name }) => /^sentinel-[\da-f]+-cmd$/.test(name)).length,
      traffic: all.flatMap(({ name }) => trafficOfSender(name) ?? []).at(-1),
      hasSampleData: typeof bytes === 'number',
    };
    this.#listedAt = poll.at;
    this.#listedFor = all.some(isUndecided) ? undefined : counters;
    return all.length - internal;
  }

  /** Asks once for each command whether it writes. */
  async #classify(calls: ReadonlyMap<string, number>, ask: Ask): Promise<void> {
    const names = [...calls.keys()].filter((name) => !this.#classified.has(name));
    if (names.length === 0 || this.#hidesCommands) return;
    const [described] = await ask([['COMMAND', 'INFO', ...names]]);
    if (described instanceof ServerError) {
      this.#hidesCommands = isDenied(described);
      return;
    }
    for (const [i, name] of names.entries()) {
      this.#classified.add(name);
      const [, , flags] = itemsIn(itemsIn(described)[i]);
      if (itemsIn(flags).includes('write')) this.#replicated.add(name);
    }
  }

  /** Commands that wait for data mostly find none, and what they took from a replaced master is still on the new one. */
  #countWrites(calls: ReadonlyMap<string, number>): number | undefined {
    let sum = 0;
    for (const [name, count] of calls) {
      if (!this.#classified.has(name)) return undefined;
      if (this.#replicated.has(name) && !PASSED_ON.has(name) && !KNOWN_WAITING.has(name)) sum += count;
    }
    return sum;
  }
}

/** The command is renamed or denied. Asking again would fill the server's ACL LOG. */
const isDenied = ({ code }: ServerError): boolean => code === 'NOPERM' || code === 'ERR';

/** Any other node would redirect us, and count that among the errors that its clients get. */
function mayHoldSenderKey({ info, server, cluster }: Poll): boolean {
  if (server.keys === 0 || info.get('role') !== 'master') return false;
  if (!cluster) return true;
  if (cluster.state !== 'ok' || cluster.open.some(({ slot }) => slot === SENDER_SLOT)) return false;
  const slots = cluster.peers.find(({ id }) => id === cluster.myId)?.slots ?? [];
  return includesSlot(slots, SENDER_SLOT);
}
