import type { Duplex } from 'node:stream';
import { waitingCommands, writingCommands } from '../../core/model/parse/command-flags';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  epochOf,
  observedRole,
  ownSlots,
  rightfulMaster,
  sentinelsMaster,
  votingMasters,
} from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { dialTcp, directRoutes } from '../../core/redis/dial';
import { secure } from '../../core/redis/tls';
import type { Naming } from './forwarded/program-traffic';
import { TrafficLog } from './forwarded/traffic-log';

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
  readonly #traffic: TrafficLog;
  /** The last known master of each shard. */
  #masters = new Map<number, NodeSnapshot>();

  constructor(traffic: TrafficLog) {
    this.#traffic = traffic;
  }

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
      this.#traffic.kinds.assignSlots(ownSlots(master));
      if (old) this.#traffic.changeMaster(master.name, at, old.name);
    }
    for (const node of topology.nodes)
      if (names.has(node.name) || observedRole(node) === 'replica') this.#traffic.reinstate(node.name, at);
    this.#masters = new Map([...others, ...found]);
  }
}
