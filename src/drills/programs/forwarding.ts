import type { Duplex } from 'node:stream';
import { waitingCommands, writingCommands } from '../../core/model/parse/command-flags';
import type { NodeSnapshot } from '../../core/model/snapshot';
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
