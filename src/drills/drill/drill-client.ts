import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, isAggregateError } from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import type { Log } from '../../core/model/log';
import type {
  Fault,
  WriteError,
  WriteOutage,
  WritesPerInterval,
} from '../../core/model/observed/drill-report';
import { parseClientList, TOPOLOGY_LAB_CLIENT_NAME } from '../../core/model/parse/client-list';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes, findNodeAt, observedRole, sentinelNodes } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../core/redis/connection';
import { NoRouteError, withNetworkRoutesOnly } from '../../core/redis/dial';
import { ConnectionLostError, NoReplyError, type RedisReply } from '../../core/redis/reply';
import { isTlsTrustError } from '../../core/redis/tls';
import { startTimeout, timeLimits } from '../../core/time-limits';
import { serverTargetOf } from '../../topologies/nodes/node-handle';
import { isServerRequestError } from '../../topologies/nodes/server-errors';
import { shardOfNode } from '../../topologies/nodes/shard-roles';
import { FAULT_DEFINITIONS } from '../faults/faults';
import { countPerInterval } from './drill-result';

const WRITE_INTERVAL_MS = 5;

/** How long a write may take before the client gives up and looks for the master again. */
const WRITE_TIMEOUT_MS = 1000;

/** The write timeout of a client that sits out a pause of writes, as most libraries do. This is Lettuce's default. */
const LONG_WRITE_TIMEOUT_MS = 60_000;

/** The pause between two attempts to find a master. */
const RETRY_DELAY_MS = 50;

/** Shorter interruptions go unnoticed, and mean nothing on a busy machine. */
export const WRITE_GAP_TOLERANCE_MS = 250;

/** The keys expire, in case the window crashes before deleting them. */
const KEY_TTL_SECONDS = 3600;

const keyOf = (prefix: string, i: number) => `${prefix}:${i}`;

/** Writes one key after another, waiting for each acknowledgment, as an application does that must not lose writes. */
export class DrillWriter {
  readonly #errorCounts = new Map<string, number>();
  readonly #outages: { from: number; to: number }[] = [];
  /** When writes were acknowledged and when they failed (performance.now()). */
  readonly #acknowledgedAt: number[] = [];
  readonly #failedAt: number[] = [];
  /** When the last write was acknowledged (performance.now()). */
  #lastAcknowledgedAt = performance.now();
  #writeLoop: Promise<void> | undefined;
  #isStopped = false;

  /**
   * @param prefix common prefix of all keys; in a cluster with a hash tag, so that they share a slot
   * @param usesLongTimeout whether the writer stays with a master that is slow to reply
   */
  constructor(
    readonly prefix: string,
    readonly findMaster: MasterLookup,
    private readonly connections: DrillClientConnections,
    private readonly fault: Fault,
    private readonly usesLongTimeout = false,
  ) {}

  keyAt = (i: number) => keyOf(this.prefix, i);
  valueAt = (i: number) => `${i}`;

  get acknowledgedCount(): number {
    return this.#acknowledgedAt.length;
  }

  /** Time since its first write was acknowledged, in ms. */
  get msSinceFirstWrite(): number {
    return performance.now() - (this.#acknowledgedAt[0] ?? Number.POSITIVE_INFINITY);
  }

  /** How long the current write has been waiting, in ms; 0 while too short to notice. */
  get waitingMs(): number {
    const elapsedMs = performance.now() - this.#lastAcknowledgedAt;
    return elapsedMs < WRITE_GAP_TOLERANCE_MS ? 0 : elapsedMs;
  }

  /** The time since the writer's last interruption, in ms; 0 during one. */
  get uninterruptedMs(): number {
    return this.waitingMs > 0
      ? 0
      : performance.now() - (this.#outages.at(-1)?.to ?? Number.NEGATIVE_INFINITY);
  }

  /** The interruptions since a moment (performance.now()), including one that still lasts. */
  outagesSince(moment: number): WriteOutage[] {
    const now = performance.now();
    const ongoingOutage = this.waitingMs > 0 ? [{ from: this.#lastAcknowledgedAt, to: now }] : [];
    return [...this.#outages, ...ongoingOutage]
      .filter(({ to }) => to >= moment)
      .map(({ from: outageStart, to }) => ({
        fromMs: Math.round(outageStart - moment),
        forMs: Math.round(to - outageStart),
      }));
  }

  /** Write counts before and after a fault (performance.now()). */
  writeCountsAround(faultAt: number): WritesPerInterval {
    const now = performance.now();
    return {
      acknowledged: countPerInterval(this.#acknowledgedAt, faultAt, now),
      failed: countPerInterval(this.#failedAt, faultAt, now),
    };
  }

  /** Errors of failed writes, the most frequent first. */
  get writeErrors(): WriteError[] {
    return [...this.#errorCounts]
      .map(([words, times]) => ({ words, times }))
      .sort((a, b) => b.times - a.times);
  }

  start(): void {
    this.#writeLoop = this.#runWriteLoop();
  }

  /** Resolves when the current write has ended. A write with the long timeout is left to end with its connection. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await (this.usesLongTimeout
      ? Promise.race([this.#writeLoop, sleep(WRITE_TIMEOUT_MS, undefined, { ref: false })])
      : this.#writeLoop);
  }

  async #runWriteLoop(): Promise<void> {
    let master: NodeSnapshot | undefined;
    while (!this.#isStopped) {
      try {
        master ??= await this.#withTimeout(this.findMaster());
        await this.#withTimeout(
          this.connections.connectionTo(master.id, master.name).connect(WRITE_TIMEOUT_MS),
        );
        const key = this.keyAt(this.acknowledgedCount);
        // Servers count errors by command, and hardly any program uses this one.
        const command = ['PSETEX', key, String(KEY_TTL_SECONDS * 1000), this.valueAt(this.acknowledgedCount)];
        await this.connections.run(
          master,
          command,
          this.usesLongTimeout ? LONG_WRITE_TIMEOUT_MS : WRITE_TIMEOUT_MS,
        );
        this.#recordAcknowledgment();
        await sleep(WRITE_INTERVAL_MS);
      } catch (error) {
        master = undefined;
        this.#failedAt.push(performance.now());
        const message = describeClientError(error, this.fault);
        this.#errorCounts.set(message, (this.#errorCounts.get(message) ?? 0) + 1);
        await sleep(RETRY_DELAY_MS);
      }
    }
  }

  /**
   * Connecting to a frozen node tries one route after another, and with TLS each takes seconds. A client that waited for
   * that would miss the failover. The first connection may take longer, since it may have to find a route.
   */
  #withTimeout<T>(promise: Promise<T>): Promise<T> {
    if (this.acknowledgedCount === 0) return promise;
    return new Promise((resolve, reject) => {
      promise
        .then(resolve, reject)
        .finally(startTimeout(WRITE_TIMEOUT_MS, () => reject(new NoRouteError('the master', []))));
    });
  }

  #recordAcknowledgment(): void {
    const now = performance.now();
    if (now - this.#lastAcknowledgedAt >= WRITE_GAP_TOLERANCE_MS)
      this.#outages.push({ from: this.#lastAcknowledgedAt, to: now });
    this.#lastAcknowledgedAt = now;
    this.#acknowledgedAt.push(now);
  }
}

/** Finds the node to write a key to. Rejects when no node can tell. */
type MasterLookup = () => Promise<NodeSnapshot>;

/** How long a node may take to report who is master. */
const LOOKUP_TIMEOUT_MS = 500;

/** How many nodes of a cluster are asked at once; real clients know only a few as well. */
const MAX_QUERIED_NODES = 5;

/**
 * How a client of the topology's shape finds the master for a key.
 * @param masterId the master that it begins with. In plain replication, it never moves to one with other data
 */
export function createMasterLookup(
  topology: TopologySnapshot,
  key: string,
  connections: DrillClientConnections,
  masterId?: string,
): MasterLookup {
  const sentinels = sentinelNodes(topology);
  const dataNodeList = dataNodes(topology);
  const confirmMaster = async (node: NodeSnapshot) => {
    const role = await connections.run(node, ['ROLE'], LOOKUP_TIMEOUT_MS);
    return Array.isArray(role) && role[0] === 'master' ? node : undefined;
  };
  switch (topology.shape) {
    case 'replication': {
      const shard = shardOfNode(topology, masterId);
      const candidates = shard?.master ? [shard.master, ...shard.replicas] : dataNodeList;
      return () => firstReply(candidates, confirmMaster);
    }
    case 'sentinel': {
      const command = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', monitoredMasterName(topology)];
      return async () => {
        const reportedMaster = await firstReply(sentinels, async (sentinel) => {
          const address = await connections.run(sentinel, command, LOOKUP_TIMEOUT_MS);
          return Array.isArray(address)
            ? findNodeAt(topology, String(address[0]), Number(address[1]))
            : undefined;
        });
        // Sentinels may be out of date, so the node they name must confirm its role (redis.io, "Guidelines for Redis
        // clients with Sentinel").
        return firstReply([reportedMaster], confirmMaster);
      };
    }
    case 'cluster': {
      const slot = keySlot(key);
      return () =>
        firstReply(dataNodeList.slice(0, MAX_QUERIED_NODES), async (node) => {
          const { peers } = parseClusterNodes(
            String(await connections.run(node, ['CLUSTER', 'NODES'], LOOKUP_TIMEOUT_MS)),
          );
          const owner = peers.find((peer) => includesSlot(peer.slots, slot));
          return dataNodeList.find(
            (n) => n.pollResult.kind === 'data' && n.pollResult.cluster?.myId === owner?.id,
          );
        });
    }
  }
}

/** The first defined answer from any of the nodes. */
function firstReply<T>(
  nodes: readonly NodeSnapshot[],
  query: (node: NodeSnapshot) => Promise<T | undefined>,
): Promise<T> {
  return Promise.any(
    nodes.map(async (node) => {
      const reply = await query(node);
      if (reply === undefined) throw new Error('no node reports that it is master');
      return reply;
    }),
  );
}

/** The connections of a drill's clients: one per node, kept open, as applications do. */
export class DrillClientConnections {
  readonly #connections = new Map<string, NodeConnection>();

  /**
   * @param mayTunnelThroughContainers whether nodes may be reached at their container's loopback address as a last
   * resort. Not when a network is disconnected: that would bypass the fault
   */
  constructor(
    private readonly monitor: RedisServerAccess,
    private readonly mayTunnelThroughContainers: boolean,
  ) {}

  /** @throws Failure when the node is gone; NoRouteError, NoReplyError, ServerError */
  run({ id, name }: NodeSnapshot, args: readonly string[], timeoutMs: number): Promise<RedisReply> {
    return this.connectionTo(id, name).run(args, timeoutMs);
  }

  /** The connection to a node. @throws Failure when the node is gone */
  connectionTo(id: string, name: string): NodeConnection {
    return getOrCreate(this.#connections, id, () => {
      const target = serverTargetOf(this.monitor, { id, name });
      return new NodeConnection(this.mayTunnelThroughContainers ? target : withNetworkRoutesOnly(target));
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

const KEY_BATCH_SIZE = 1000;

/**
 * Closes the server's end of the connections that writers have given up. The kernel keeps resending a write that was
 * under way when the network was cut, even after its process has died, and it could arrive after the keys were deleted.
 */
async function disconnectWriters(master: NodeConnection): Promise<void> {
  // A server that refuses these commands may keep that one key until it expires.
  const [list] = await master.runAllSettled([['CLIENT', 'LIST', 'TYPE', 'normal']], timeLimits.batchReply);
  const killCommands = (typeof list === 'string' ? parseClientList(list) : [])
    .filter(({ name, command }) => name === TOPOLOGY_LAB_CLIENT_NAME && command === 'psetex')
    .map(({ id }) => ['CLIENT', 'KILL', 'ID', id.slice(0, id.indexOf(' '))]);
  if (killCommands.length > 0) await master.runAllSettled(killCommands, timeLimits.batchReply);
}

/**
 * Reads back every acknowledged write as a client would, and deletes the keys.
 * @returns how many are missing or have another value, and the master's name; undefined when they could not be read
 */
export async function verifyAndDeleteWrites(
  writer: DrillWriter,
  connections: DrillClientConnections,
  log: Log,
): Promise<{ lost: number; master: string } | undefined> {
  try {
    const master = await writer.findMaster();
    const connection = connections.connectionTo(master.id, master.name);
    await disconnectWriters(connection);
    let lostCount = 0;
    for (let batchStart = 0; batchStart < writer.acknowledgedCount; batchStart += KEY_BATCH_SIZE) {
      const count = Math.min(KEY_BATCH_SIZE, writer.acknowledgedCount - batchStart);
      const keys = Array.from({ length: count }, (_, i) => writer.keyAt(batchStart + i));
      const reads = keys.map((key) => ['GET', key]);
      const values = await connection.runAllOrThrow(reads, timeLimits.batchReply);
      lostCount += values.filter((value, i) => value !== writer.valueAt(batchStart + i)).length;
      await connection.run(['DEL', ...keys], timeLimits.batchReply);
    }
    // The last write may have been executed without its acknowledgment arriving.
    await connection.run(['DEL', writer.keyAt(writer.acknowledgedCount)], timeLimits.batchReply);
    return { lost: lostCount, master: master.name };
  } catch (error) {
    log.warn(
      `drill: the keys could not be checked and deleted; they expire within an hour: ${errorMessage(error)}`,
    );
    return undefined;
  }
}

/**
 * Deletes the keys of a client that is gone, batch by batch from the first one, until a batch finds none.
 * @throws NoRouteError, NoReplyError, ServerError; AggregateError when no node reports who is master
 */
export async function removeDrillKeys(
  topology: TopologySnapshot,
  prefix: string,
  connections: DrillClientConnections,
): Promise<void> {
  const currentMaster = await createMasterLookup(topology, prefix, connections)();
  // In plain replication, nothing says which of several masters the client wrote to.
  const otherNodes =
    topology.shape === 'replication' ? topology.nodes.filter(({ id }) => id !== currentMaster.id) : [];
  for (const master of [currentMaster, ...otherNodes.filter((node) => observedRole(node) === 'master')]) {
    await disconnectWriters(connections.connectionTo(master.id, master.name));
    for (let batchStart = 0; ; batchStart += KEY_BATCH_SIZE) {
      const keys = Array.from({ length: KEY_BATCH_SIZE }, (_, i) => keyOf(prefix, batchStart + i));
      if ((await connections.run(master, ['DEL', ...keys], timeLimits.batchReply)) === 0) break;
    }
  }
}

const REFUSED_MESSAGE = 'ECONNREFUSED connection refused';
const RESET_MESSAGE = 'ECONNRESET connection closed by the server';
const TIMED_OUT_MESSAGE = 'ETIMEDOUT no reply in time';

/**
 * A failed write as a program would see it. Our own errors list every route that we tried, including the tunnel
 * through the container, which no program uses.
 */
export function describeClientError(error: unknown, fault: Fault): string {
  if (isAggregateError(error)) {
    // Of the nodes that were asked for the master, the broken one is the one that a program was using.
    const serverError: unknown = error.errors.find(isServerRequestError);
    return serverError ? describeClientError(serverError, fault) : errorMessage(error);
  }
  if (error instanceof ConnectionLostError) return RESET_MESSAGE;
  if (error instanceof NoReplyError) return TIMED_OUT_MESSAGE;
  if (!(error instanceof NoRouteError) || isTlsTrustError(error)) return errorMessage(error);
  const directAttempt = error.failedRoutes.findLast(
    ({ route, failureKind: how }) => route !== 'tunnel' && how !== 'unreachable',
  );
  if (directAttempt) return directAttempt.failureKind === 'refused' ? REFUSED_MESSAGE : RESET_MESSAGE;
  // Only the tunnel could tell more. Nothing listens on the port of a stopped container; other faults leave it silent.
  return FAULT_DEFINITIONS[fault].stopsServer ? REFUSED_MESSAGE : TIMED_OUT_MESSAGE;
}
