import { CommandRateMeter, parseProgramCallCounts } from '../model/health/command-rate';
import { isInternalClient, mayBeUnnamedInternalClient, parseClientList } from '../model/parse/client-list';
import { KNOWN_BLOCKING_COMMANDS } from '../model/parse/command-flags';
import { parseWriteCounters } from '../model/parse/info';
import {
  parseTrafficSenderClientName,
  type SampleTrafficOptions,
  TRAFFIC_SENDER_ID_KEY,
} from '../model/sample-traffic';
import { includesSlot } from '../model/slot-ranges';
import { keySlot } from '../model/slots/key-slot';
import type { ClusterView, ServerFacts } from '../model/snapshot';
import { asArray } from '../model/util/json';
import { type RedisReply, ServerError } from './reply';

export type SendCommands = (
  commands: readonly (readonly string[])[],
) => Promise<(RedisReply | ServerError)[]>;

/** A server's replies in one round of polling. */
interface PollReplies {
  /** ms */
  readonly at: number;
  readonly info: ReadonlyMap<string, string>;
  readonly server: ServerFacts;
  /** The reply to `INFO commandstats`, which sentinels do not have. */
  readonly commandStatsReply?: RedisReply | ServerError | undefined;
  readonly cluster?: ClusterView | undefined;
}

/** The facts taken from CLIENT LIST. */
interface ClientListSummary {
  readonly internalClientCount: number;
  readonly sentinelClientCount: number;
  readonly traffic?: SampleTrafficOptions | undefined;
  readonly hasSampleData?: boolean;
}

/** Connections are listed when they have changed, and otherwise this often. ms */
const RELIST_INTERVAL_MS = 30_000;

/**
 * A list takes about 350 bytes per connection. Longer ones are requested only every {@link RELIST_INTERVAL_MS}, or
 * never.
 */
const MAX_CONNECTIONS = { listedOnChange: 100, listedAtAll: 1000 };

/** Polling, sentinels and replicas stay below this many commands per second. */
const MAX_BACKGROUND_RATE = 20;

/** Besides writes, a master passes on messages and the frames of transactions. */
const REPLICATED_NON_WRITES: ReadonlySet<string> = new Set(['publish', 'spublish', 'multi', 'exec']);

const SENDER_SLOT = keySlot(TRAFFIC_SENDER_ID_KEY);

/** Tells how much programs use one server process, apart from what Topology Lab and other nodes do there. */
export class ClientUsageMeter {
  readonly #rateMeter = new CommandRateMeter();
  /** The commands that a master passes on. */
  readonly #replicatedCommands = new Set(REPLICATED_NON_WRITES);
  readonly #classifiedCommands = new Set(['ping', ...REPLICATED_NON_WRITES]);
  #isCommandInfoDenied = false;
  #clientSummary: ClientListSummary = { internalClientCount: 1, sentinelClientCount: 0 };
  #clientsListedAt = Number.NEGATIVE_INFINITY;
  /** The server's counters at the last listing; undefined if that has to be repeated. */
  #countersAtListing: string | undefined;
  #isClientListDenied = false;

  constructor(readonly runId: string) {}

  /** The server's facts with only the programs' share. Usually asks nothing. @throws NoRouteError, NoReplyError */
  async measure(poll: PollReplies, send: SendCommands): Promise<ServerFacts> {
    const { at, info, server, commandStatsReply } = poll;
    const acceptedConnections = Number(info.get('total_connections_received') ?? 0);
    const clientCount = await this.#countClients(poll, acceptedConnections, send);
    const { sentinelClientCount: sentinels, traffic, hasSampleData } = this.#clientSummary;
    let rate: number | undefined;
    let writeCommands: number | undefined;
    if (typeof commandStatsReply === 'string') {
      const calls = parseProgramCallCounts(commandStatsReply);
      await this.#classifyCommands(calls, send);
      writeCommands = this.#countWrites(calls);
      const replicated = info.get('role') === 'slave' ? this.#replicatedCommands : undefined;
      rate = this.#rateMeter.update({
        at,
        callCounts: calls,
        acceptedConnections,
        clients: clientCount,
        sentinels,
        replicatedCommands: replicated,
      });
    }
    // Until there are two readings, only the server's own figure tells whether it is busy.
    const isBusy = (clientCount > 0 || traffic !== undefined) && server.opsPerSecond >= MAX_BACKGROUND_RATE;
    return {
      ...server,
      connectedClients: clientCount,
      opsPerSecond: rate ?? (isBusy ? server.opsPerSecond : 0),
      ...(traffic && { sampleTraffic: traffic }),
      ...(hasSampleData && { hasSampleData }),
      ...(commandStatsReply !== undefined && {
        writeCounters: parseWriteCounters(info, server.keyCount, writeCommands),
      }),
    };
  }

  async #countClients(poll: PollReplies, acceptedConnections: number, send: SendCommands): Promise<number> {
    const connections = poll.server.connectedClients;
    const mayHaveSenderKey = mayHoldSenderKey(poll);
    const counters = `${connections} ${acceptedConnections} ${mayHaveSenderKey}`;
    const estimate = Math.max(0, connections - this.#clientSummary.internalClientCount);
    const hasChanged = counters !== this.#countersAtListing && connections <= MAX_CONNECTIONS.listedOnChange;
    if (this.#isClientListDenied || (!hasChanged && poll.at - this.#clientsListedAt < RELIST_INTERVAL_MS))
      return estimate;
    if (connections > MAX_CONNECTIONS.listedAtAll) {
      this.#clientSummary = { ...this.#clientSummary, traffic: undefined, hasSampleData: false };
      return estimate;
    }
    // Unlike EXISTS, this counts neither as a program's command nor as a cache miss.
    const [list, senderKeyBytes] = await send([
      ['CLIENT', 'LIST'],
      ...(mayHaveSenderKey ? [['MEMORY', 'USAGE', TRAFFIC_SENDER_ID_KEY]] : []),
    ]);
    if (list instanceof ServerError) {
      this.#isClientListDenied = isDenied(list);
      return estimate;
    }
    // As in connected_clients.
    const clients = parseClientList(String(list)).filter(({ kind }) => kind !== 'replica');
    const internalClients = clients.filter(
      (client) => isInternalClient(client) || mayBeUnnamedInternalClient(client),
    ).length;
    this.#clientSummary = {
      internalClientCount: internalClients,
      sentinelClientCount: clients.filter(({ name }) => /^sentinel-[\da-f]+-cmd$/.test(name)).length,
      traffic: clients.flatMap(({ name }) => parseTrafficSenderClientName(name) ?? []).at(-1),
      hasSampleData: typeof senderKeyBytes === 'number',
    };
    this.#clientsListedAt = poll.at;
    this.#countersAtListing = clients.some(mayBeUnnamedInternalClient) ? undefined : counters;
    return clients.length - internalClients;
  }

  /** Asks once for each command whether it writes. */
  async #classifyCommands(calls: ReadonlyMap<string, number>, send: SendCommands): Promise<void> {
    const names = [...calls.keys()].filter((name) => !this.#classifiedCommands.has(name));
    if (names.length === 0 || this.#isCommandInfoDenied) return;
    const [commandInfo] = await send([['COMMAND', 'INFO', ...names]]);
    if (commandInfo instanceof ServerError) {
      this.#isCommandInfoDenied = isDenied(commandInfo);
      return;
    }
    for (const [i, name] of names.entries()) {
      this.#classifiedCommands.add(name);
      const [, , flags] = asArray(asArray(commandInfo)[i]);
      if (asArray(flags).includes('write')) this.#replicatedCommands.add(name);
    }
  }

  /**
   * Counts the write commands. Blocking commands are left out: they mostly find no data, and what they took from a
   * replaced master is still on the new one.
   */
  #countWrites(calls: ReadonlyMap<string, number>): number | undefined {
    let sum = 0;
    for (const [name, count] of calls) {
      if (!this.#classifiedCommands.has(name)) return undefined;
      if (
        this.#replicatedCommands.has(name) &&
        !REPLICATED_NON_WRITES.has(name) &&
        !KNOWN_BLOCKING_COMMANDS.has(name)
      )
        sum += count;
    }
    return sum;
  }
}

/** The command is renamed or denied. Asking again would fill the server's ACL LOG. */
const isDenied = ({ code }: ServerError): boolean => code === 'NOPERM' || code === 'ERR';

/**
 * Whether this node may hold the sender's key. Any other node would redirect us, and count that among the errors that
 * its clients get.
 */
function mayHoldSenderKey({ info, server, cluster }: PollReplies): boolean {
  if (server.keyCount === 0 || info.get('role') !== 'master') return false;
  if (!cluster) return true;
  if (cluster.state !== 'ok' || cluster.open.some(({ slot }) => slot === SENDER_SLOT)) return false;
  const slots = cluster.peers.find(({ id }) => id === cluster.myId)?.slots ?? [];
  return includesSlot(slots, SENDER_SLOT);
}
