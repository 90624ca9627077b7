import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, isAggregate } from '../../core/model/failure';
import { monitoredName } from '../../core/model/health/node-health';
import type { Log } from '../../core/model/log';
import type { Fault, Outage, WriteCounts, WriteError } from '../../core/model/observed/drill-report';
import { OWN_CLIENT_NAME, parseClientList } from '../../core/model/parse/client-list';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes, nodeAt, observedRole, sentinelNodes } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { ServerAccess } from '../../core/monitor/roles';
import { NodeConnection } from '../../core/redis/connection';
import { NoRoute, overNetwork } from '../../core/redis/dial';
import { ConnectionLost, NoReply, type Reply } from '../../core/redis/reply';
import { isUntrusted } from '../../core/redis/tls';
import { startTimeout, timeLimits } from '../../core/time-limits';
import { shardFor } from '../../topologies/failover/plan-failover';
import { isServerTrouble, targetOf } from '../../topologies/nodes/node-handle';
import { FAULT_KINDS } from '../faults/faults';
import { countMoments } from './drill-result';

/** Pause between two writes, in ms. */
const PACE_MS = 5;

/** How long a write may take before the client gives up and looks for the master again, in ms. */
const WRITE_MS = 1000;

/** The same for a client that sits out a pause of writes, as most libraries do. This is Lettuce's default, in ms. */
const PATIENT_WRITE_MS = 60_000;

/** Pause between two attempts to find a master, in ms. */
const AGAIN_MS = 50;

/** Shorter interruptions go unnoticed, and mean nothing on a busy machine. In ms. */
export const NOTICED_MS = 250;

/** Expiry of the keys in seconds, in case the window crashes before deleting them. */
const KEYS_LIVE_S = 3600;

const keyOf = (prefix: string, i: number) => `${prefix}:${i}`;

/** Writes one key after another, waiting for each acknowledgment, as an application does that must not lose writes. */
export class Writer {
  readonly #refusals = new Map<string, number>();
  readonly #waits: { from: number; to: number }[] = [];
  /** When writes were acknowledged and when they failed (performance.now()). */
  readonly #acknowledgedAt: number[] = [];
  readonly #failedAt: number[] = [];
  /** When the last write was acknowledged (performance.now()). */
  #last = performance.now();
  #running: Promise<void> | undefined;
  #stopped = false;

  /**
   * @param prefix common prefix of all keys; in a cluster with a hash tag, so that they share a slot
   * @param isPatient whether it stays with a master that is slow to reply
   */
  constructor(
    readonly prefix: string,
    readonly search: MasterLookup,
    private readonly connections: ClientConnections,
    private readonly fault: Fault,
    private readonly isPatient = false,
  ) {}

  key = (i: number) => keyOf(this.prefix, i);
  value = (i: number) => `${i}`;

  get acknowledged(): number {
    return this.#acknowledgedAt.length;
  }

  /** Time since its first write was acknowledged, in ms. */
  get writingMs(): number {
    return performance.now() - (this.#acknowledgedAt[0] ?? Number.POSITIVE_INFINITY);
  }

  /** How long the current write has been waiting, in ms; 0 while too short to notice. */
  get waitingMs(): number {
    const forMs = performance.now() - this.#last;
    return forMs < NOTICED_MS ? 0 : forMs;
  }

  /** Time since its last interruption, in ms; 0 during one. */
  get calmMs(): number {
    return this.waitingMs > 0 ? 0 : performance.now() - (this.#waits.at(-1)?.to ?? Number.NEGATIVE_INFINITY);
  }

  /** The interruptions since a moment (performance.now()), including one that still lasts. */
  waitsSince(moment: number): Outage[] {
    const now = performance.now();
    const lasting = this.waitingMs > 0 ? [{ from: this.#last, to: now }] : [];
    return [...this.#waits, ...lasting]
      .filter(({ to }) => to >= moment)
      .map(({ from, to }) => ({ fromMs: Math.round(from - moment), forMs: Math.round(to - from) }));
  }

  /** Write counts before and after a fault (performance.now()). */
  countsAround(fault: number): WriteCounts {
    const now = performance.now();
    return {
      acknowledged: countMoments(this.#acknowledgedAt, fault, now),
      failed: countMoments(this.#failedAt, fault, now),
    };
  }

  /** Errors of failed writes, the most frequent first. */
  get refusals(): WriteError[] {
    return [...this.#refusals].map(([words, times]) => ({ words, times })).sort((a, b) => b.times - a.times);
  }

  start(): void {
    this.#running = this.#run();
  }

  /** Resolves when the current write has ended. A patient one is left to end with its connection. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await (this.isPatient
      ? Promise.race([this.#running, sleep(WRITE_MS, undefined, { ref: false })])
      : this.#running);
  }

  async #run(): Promise<void> {
    let master: NodeSnapshot | undefined;
    while (!this.#stopped) {
      try {
        master ??= await this.#inTime(this.search());
        await this.#inTime(this.connections.to(master.id, master.name).connect(WRITE_MS));
        const key = this.key(this.acknowledged);
        // Servers count errors by command, and hardly any program uses this one.
        const set = ['PSETEX', key, String(KEYS_LIVE_S * 1000), this.value(this.acknowledged)];
        await this.connections.run(master, set, this.isPatient ? PATIENT_WRITE_MS : WRITE_MS);
        this.#acknowledge();
        await sleep(PACE_MS);
      } catch (error) {
        master = undefined;
        this.#failedAt.push(performance.now());
        const words = clientError(error, this.fault);
        this.#refusals.set(words, (this.#refusals.get(words) ?? 0) + 1);
        await sleep(AGAIN_MS);
      }
    }
  }

  /**
   * Connecting to a frozen node tries one route after another, and with TLS each takes seconds. A client that waited for
   * that would miss the failover. The first connection may take longer, since it may have to find a route.
   */
  #inTime<T>(step: Promise<T>): Promise<T> {
    if (this.acknowledged === 0) return step;
    return new Promise((resolve, reject) => {
      step.then(resolve, reject).finally(startTimeout(WRITE_MS, () => reject(new NoRoute('the master', []))));
    });
  }

  #acknowledge(): void {
    const now = performance.now();
    if (now - this.#last >= NOTICED_MS) this.#waits.push({ from: this.#last, to: now });
    this.#last = now;
    this.#acknowledgedAt.push(now);
  }
}

/** Finds the node to write a key to. Rejects when no node can tell. */
type MasterLookup = () => Promise<NodeSnapshot>;

/** How long a node may take to report who is master, in ms. */
const ASK_MS = 500;

/** How many nodes of a cluster are asked at once; real clients know only a few as well. */
const ASKED = 5;

/**
 * How a client of the topology's shape finds the master for a key.
 * @param masterId the master that it begins with. In plain replication, it never moves to one with other data
 */
export function searchFor(
  topology: TopologySnapshot,
  key: string,
  connections: ClientConnections,
  masterId?: string,
): MasterLookup {
  const sentinels = sentinelNodes(topology);
  const data = dataNodes(topology);
  const ifMaster = async (node: NodeSnapshot) => {
    const role = await connections.run(node, ['ROLE'], ASK_MS);
    return Array.isArray(role) && role[0] === 'master' ? node : undefined;
  };
  switch (topology.shape) {
    case 'replication': {
      const shard = shardFor(topology, masterId);
      const known = shard?.master ? [shard.master, ...shard.replicas] : data;
      return () => first(known, ifMaster);
    }
    case 'sentinel': {
      const asking = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', monitoredName(topology)];
      return async () => {
        const named = await first(sentinels, async (sentinel) => {
          const address = await connections.run(sentinel, asking, ASK_MS);
          return Array.isArray(address)
            ? nodeAt(topology, String(address[0]), Number(address[1]))
            : undefined;
        });
        // Sentinels may be out of date, so the node they name must confirm its role (redis.io, "Guidelines for Redis
        // clients with Sentinel").
        return first([named], ifMaster);
      };
    }
    case 'cluster': {
      const slot = keySlot(key);
      return () =>
        first(data.slice(0, ASKED), async (node) => {
          const { peers } = parseClusterNodes(
            String(await connections.run(node, ['CLUSTER', 'NODES'], ASK_MS)),
          );
          const owner = peers.find((peer) => includesSlot(peer.slots, slot));
          return data.find((n) => n.answer.kind === 'data' && n.answer.cluster?.myId === owner?.id);
        });
    }
  }
}

/** The first defined answer from any of the nodes. */
function first<T>(
  nodes: readonly NodeSnapshot[],
  ask: (node: NodeSnapshot) => Promise<T | undefined>,
): Promise<T> {
  return Promise.any(
    nodes.map(async (node) => {
      const answer = await ask(node);
      if (answer === undefined) throw new Error('no node reports that it is master');
      return answer;
    }),
  );
}

/** The connections of a drill's clients: one per node, kept open, as applications do. */
export class ClientConnections {
  readonly #connections = new Map<string, NodeConnection>();

  /**
   * @param throughContainers whether nodes may be reached at their container's loopback address as a last resort. Not
   *   when a network is disconnected: that would bypass the fault
   */
  constructor(
    private readonly monitor: ServerAccess,
    private readonly throughContainers: boolean,
  ) {}

  /** @throws Failure when the node is gone; NoRoute, NoReply, ServerError */
  run({ id, name }: NodeSnapshot, args: readonly string[], timeoutMs: number): Promise<Reply> {
    return this.to(id, name).run(args, timeoutMs);
  }

  /** The connection to a node. @throws Failure when the node is gone */
  to(id: string, name: string): NodeConnection {
    return getOrCreate(this.#connections, id, () => {
      const target = targetOf(this.monitor, { id, name });
      return new NodeConnection(this.throughContainers ? target : overNetwork(target));
    });
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

const AT_A_TIME = 1000;

/**
 * Closes the server's end of the connections that writers have given up. The kernel keeps resending a write that was
 * under way when the network was cut, even after its process has died, and it could arrive after the keys were deleted.
 */
async function disconnectWriters(master: NodeConnection): Promise<void> {
  // A server that refuses these commands may keep that one key until it expires.
  const [list] = await master.batch([['CLIENT', 'LIST', 'TYPE', 'normal']], timeLimits.batchReply);
  const kills = (typeof list === 'string' ? parseClientList(list) : [])
    .filter(({ name, command }) => name === OWN_CLIENT_NAME && command === 'psetex')
    .map(({ id }) => ['CLIENT', 'KILL', 'ID', id.slice(0, id.indexOf(' '))]);
  if (kills.length > 0) await master.batch(kills, timeLimits.batchReply);
}

/**
 * Reads back every acknowledged write as a client would, and deletes the keys.
 * @returns how many are missing or have another value, and the master's name; undefined when they could not be read
 */
export async function verifyWrites(
  writer: Writer,
  connections: ClientConnections,
  log: Log,
): Promise<{ lost: number; master: string } | undefined> {
  try {
    const master = await writer.search();
    const connection = connections.to(master.id, master.name);
    await disconnectWriters(connection);
    let lost = 0;
    for (let from = 0; from < writer.acknowledged; from += AT_A_TIME) {
      const count = Math.min(AT_A_TIME, writer.acknowledged - from);
      const keys = Array.from({ length: count }, (_, i) => writer.key(from + i));
      const reads = keys.map((key) => ['GET', key]);
      const values = await connection.runAll(reads, timeLimits.batchReply);
      lost += values.filter((value, i) => value !== writer.value(from + i)).length;
      await connection.run(['DEL', ...keys], timeLimits.batchReply);
    }
    // The last write may have been executed without its acknowledgment arriving.
    await connection.run(['DEL', writer.key(writer.acknowledged)], timeLimits.batchReply);
    return { lost, master: master.name };
  } catch (error) {
    log.warn(
      `drill: the keys could not be checked and deleted; they expire within an hour: ${errorMessage(error)}`,
    );
    return undefined;
  }
}

/**
 * Deletes the keys of a client that is gone, batch by batch from the first one, until a batch finds none.
 * @throws NoRoute, NoReply, ServerError; AggregateError when no node reports who is master
 */
export async function removeKeys(
  topology: TopologySnapshot,
  prefix: string,
  connections: ClientConnections,
): Promise<void> {
  const found = await searchFor(topology, prefix, connections)();
  // In plain replication, nothing says which of several masters the client wrote to.
  const others = topology.shape === 'replication' ? topology.nodes.filter(({ id }) => id !== found.id) : [];
  for (const master of [found, ...others.filter((node) => observedRole(node) === 'master')]) {
    await disconnectWriters(connections.to(master.id, master.name));
    for (let from = 0; ; from += AT_A_TIME) {
      const keys = Array.from({ length: AT_A_TIME }, (_, i) => keyOf(prefix, from + i));
      if ((await connections.run(master, ['DEL', ...keys], timeLimits.batchReply)) === 0) break;
    }
  }
}

const REFUSED = 'ECONNREFUSED connection refused';
const RESET = 'ECONNRESET connection closed by the server';
const TIMED_OUT = 'ETIMEDOUT no reply in time';

/**
 * A failed write as a program would see it. Our own errors list every route that we tried, including the tunnel
 * through the container, which no program uses.
 */
export function clientError(error: unknown, fault: Fault): string {
  if (isAggregate(error)) {
    // Of the nodes that were asked for the master, the broken one is the one that a program was using.
    const broken: unknown = error.errors.find(isServerTrouble);
    return broken ? clientError(broken, fault) : errorMessage(error);
  }
  if (error instanceof ConnectionLost) return RESET;
  if (error instanceof NoReply) return TIMED_OUT;
  if (!(error instanceof NoRoute) || isUntrusted(error)) return errorMessage(error);
  const direct = error.tried.findLast(({ route, how }) => route !== 'tunnel' && how !== 'unreachable');
  if (direct) return direct.how === 'refused' ? REFUSED : RESET;
  // Only the tunnel could tell more. Nothing listens on the port of a stopped container; other faults leave it silent.
  return FAULT_KINDS[fault].stopsServer ? REFUSED : TIMED_OUT;
}
