import type { Duplex } from 'node:stream';
import { claimedSlotsOf, configEpochOf } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import { parseBlockingCommands, parseWriteCommands } from '../../core/model/parse/command-flags';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  authoritativeMaster,
  masterChosenBySentinels,
  observedRole,
  slotOwningMasters,
} from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../core/redis/connection';
import { dialTcp, directRoutesTo } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { startTls } from '../../core/redis/tls';
import type { ProgramNaming } from './forwarded/program-traffic';
import { TrafficLog } from './forwarded/traffic-log';
import type { KeyLocation, KeyTypeAndTtl } from './locks/watched-lock';

/** How often the monitor's latest snapshot is checked for another master. */
export const MASTER_CHECK_INTERVAL_MS = 100;

/** Asks a master which commands write, and which wait for data. @throws NoRouteError, NoReplyError, ServerError */
export async function openTrafficLog(
  monitor: RedisServerAccess,
  { id, name }: NodeSnapshot,
  naming: ProgramNaming,
): Promise<TrafficLog> {
  const commands = await (await monitor.connectionTo(id)).run(['COMMAND']);
  return new TrafficLog(name, parseWriteCommands(commands), naming, parseBlockingCommands(commands));
}

/**
 * Connects to a node on behalf of a client. It never uses a tunnel, which would still work while a drill has
 * disconnected the node.
 * @param handshakeTimeoutMs how long to wait for the TLS handshake
 * @throws Error
 */
export async function dialForClient(
  monitor: RedisServerAccess,
  { id, name }: Pick<NodeSnapshot, 'id' | 'name'>,
  handshakeTimeoutMs: number,
): Promise<Duplex> {
  const target = monitor.targetTo(id);
  const address =
    target &&
    (directRoutesTo(target).find(({ isVerified: isProven }) => isProven) ?? target.publishedAddress);
  if (!target || !address) throw new Error(`no route to ${name}`);
  const tlsIdentity = await target.readTlsIdentity?.();
  const socket = await dialTcp(address.host, address.port);
  return tlsIdentity ? startTls(socket, tlsIdentity, handshakeTimeoutMs) : socket;
}

/** A replaced master that comes back claims its role for a while, so only the sentinels are believed if there are any. */
export const trustedCurrentMaster = (topology: TopologySnapshot): NodeSnapshot | undefined =>
  topology.shape === 'sentinel' ? masterChosenBySentinels(topology) : authoritativeMaster(topology);

/** Identifies a master's shard by its first slot, which a promoted replica will have too. */
const firstSlotOf = (node: NodeSnapshot): number => claimedSlotsOf(node)[0]?.[0] ?? 0;

/** Tells a traffic log when the master of any shard is replaced, and when the old master has learned that it was. */
export class MasterChangeTracker {
  /** The last known master of each shard. */
  #masters = new Map<number, NodeSnapshot>();

  constructor(private readonly traffic: TrafficLog) {}

  /** @param at ms since 1970 */
  update(topology: TopologySnapshot, at: number): void {
    const previousMasters = this.#masters;
    const claimingMasters =
      topology.shape === 'cluster' ? slotOwningMasters(topology) : (trustedCurrentMaster(topology) ?? []);
    // Of two masters that claim the same slots, the one with the higher epoch is right, even while it does not respond.
    const currentMasters = new Map(
      [claimingMasters]
        .flat()
        .filter(
          (node) => configEpochOf(node) >= configEpochOf(previousMasters.get(firstSlotOf(node)) ?? node),
        )
        .sort((a, b) => configEpochOf(a) - configEpochOf(b))
        .map((node) => [firstSlotOf(node), node]),
    );
    const masterNames = new Set([...currentMasters.values()].map(({ name }) => name));
    const formerMasters = new Map([...previousMasters].filter(([, { name }]) => !masterNames.has(name)));
    for (const [shard, master] of currentMasters) {
      const oldMaster = formerMasters.get(shard);
      this.traffic.commandClassifier.registerShardSlots(claimedSlotsOf(master));
      if (oldMaster) this.traffic.changeMaster(master.name, at, oldMaster.name);
    }
    for (const node of topology.nodes)
      if (masterNames.has(node.name) || observedRole(node) === 'replica')
        this.traffic.noteBecameReplica(node.name, at);
    this.#masters = new Map([...formerMasters, ...currentMasters]);
  }
}

/** Asks a node for the type and expiry of a key. Undefined if it does not tell. */
export async function readKeyState(
  monitor: RedisServerAccess,
  topologyId: string,
  { node, database, key }: KeyLocation,
): Promise<KeyTypeAndTtl | undefined> {
  const id = monitor.store.get(topologyId)?.nodes.find(({ name }) => name === node)?.id;
  const target = id === undefined ? undefined : monitor.targetTo(id);
  if (!target) return undefined;
  // The shared connection has to stay in database 0.
  using connection = new NodeConnection(target);
  const keyBytes = Buffer.from(key, 'latin1');
  try {
    if (database > 0) await connection.run(['SELECT', String(database)]);
    const replies = await connection.runAllSettledAsBytes([
      ['PTTL', keyBytes],
      ['TYPE', keyBytes],
    ]);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    const expiresInMs = Number(replies[0]);
    return { type: expiresInMs === -2 ? 'none' : String(replies[1]), expiresInMs };
  } catch (error) {
    monitor.log.warn(`the expiry of a lock on ${node} could not be read: ${errorMessage(error)}`);
    return undefined;
  }
}
