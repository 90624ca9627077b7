import type { Duplex } from 'node:stream';
import { epochOf, ownSlots } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import { waitingCommands, writingCommands } from '../../core/model/parse/command-flags';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { observedRole, rightfulMaster, sentinelsMaster, votingMasters } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { NodeConnection } from '../../core/redis/connection';
import { dialTcp, directRoutes } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { secure } from '../../core/redis/tls';
import type { Naming } from './forwarded/program-traffic';
import { TrafficLog } from './forwarded/traffic-log';
import type { KeyPlace, KeyState } from './locks/watched-lock';

/** How often the monitor's latest snapshot is checked for another master, ms. */
export const FOLLOW_MS = 100;

/** Asks a master which commands write, and which wait for data. @throws NoRoute, NoReply, ServerError */
export async function openTrafficLog(
  monitor: ServerAccess,
  { id, name }: NodeSnapshot,
  naming: Naming,
): Promise<TrafficLog> {
  const commands = await (await monitor.connectionTo(id)).run(['COMMAND']);
  return new TrafficLog(name, writingCommands(commands), naming, waitingCommands(commands));
}

/**
 * Connects to a node on behalf of a client. Never through a tunnel, which would still work while a drill has
 * disconnected the node.
 * @param handshakeMs how long it waits for TLS
 * @throws Error
 */
export async function dialForClient(
  monitor: ServerAccess,
  { id, name }: Pick<NodeSnapshot, 'id' | 'name'>,
  handshakeMs: number,
): Promise<Duplex> {
  const target = monitor.targetTo(id);
  const place = target && (directRoutes(target).find(({ isProven }) => isProven) ?? target.published);
  if (!target || !place) throw new Error(`no route to ${name}`);
  const identity = await target.tls?.();
  const plain = await dialTcp(place.host, place.port);
  return identity ? secure(plain, identity, handshakeMs) : plain;
}

/** A replaced master that comes back claims its role for a while, so only the sentinels are believed if there are any. */
export const currentMaster = (topology: TopologySnapshot): NodeSnapshot | undefined =>
  topology.shape === 'sentinel' ? sentinelsMaster(topology) : rightfulMaster(topology);

/** Identifies a master's shard by its first slot, which a promoted replica will have too. */
const shardOf = (node: NodeSnapshot): number => ownSlots(node)[0]?.[0] ?? 0;

/** Tells a traffic log when the master of any shard is replaced, and when it has learned of that. */
export class MasterFollower {
  /** The last known master of each shard. */
  #masters = new Map<number, NodeSnapshot>();

  constructor(private readonly traffic: TrafficLog) {}

  /** @param at ms since 1970 */
  follow(topology: TopologySnapshot, at: number): void {
    const before = this.#masters;
    const claiming = topology.shape === 'cluster' ? votingMasters(topology) : (currentMaster(topology) ?? []);
    // Of two that claim the same slots, the one with the higher epoch is right, even while it does not respond.
    const found = new Map(
      [claiming]
        .flat()
        .filter((node) => epochOf(node) >= epochOf(before.get(shardOf(node)) ?? node))
        .sort((a, b) => epochOf(a) - epochOf(b))
        .map((node) => [shardOf(node), node]),
    );
    const names = new Set([...found.values()].map(({ name }) => name));
    const others = new Map([...before].filter(([, { name }]) => !names.has(name)));
    for (const [shard, master] of found) {
      const old = others.get(shard);
      this.traffic.kinds.assignSlots(ownSlots(master));
      if (old) this.traffic.changeMaster(master.name, at, old.name);
    }
    for (const node of topology.nodes)
      if (names.has(node.name) || observedRole(node) === 'replica') this.traffic.reinstate(node.name, at);
    this.#masters = new Map([...others, ...found]);
  }
}

/** Asks a node for the type and expiry of a key. Undefined if it does not tell. */
export async function readKeyState(
  monitor: ServerAccess,
  topologyId: string,
  { node, database, key }: KeyPlace,
): Promise<KeyState | undefined> {
  const id = monitor.store.get(topologyId)?.nodes.find(({ name }) => name === node)?.id;
  const target = id === undefined ? undefined : monitor.targetTo(id);
  if (!target) return undefined;
  // The shared connection has to stay in database 0.
  using connection = new NodeConnection(target);
  const bytes = Buffer.from(key, 'latin1');
  try {
    if (database > 0) await connection.run(['SELECT', String(database)]);
    const replies = await connection.batchBytes([
      ['PTTL', bytes],
      ['TYPE', bytes],
    ]);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    const expiresInMs = Number(replies[0]);
    return { type: expiresInMs === -2 ? 'none' : String(replies[1]), expiresInMs };
  } catch (error) {
    monitor.log.warn(`the expiry of a lock on ${node} could not be read: ${errorMessage(error)}`);
    return undefined;
  }
}
