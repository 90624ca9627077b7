import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDir } from './paths';

/** Ports for each topology, with room for nodes that are added later. */
export const SIZE = 20;

/**
 * A cluster's bus ports, 10,000 higher, must stay below the kernel's ephemeral range: on the built-in engine, a connection
 * could otherwise occupy one.
 */
export const BLOCKS = 130;

/**
 * Ports that no other test process has been given recently. Looking for free ones is not enough: two topologies that are
 * created at once would find the same.
 */
export function nextPorts(): { readonly firstPort: number; readonly firstSentinelPort: number } {
  // Appending is atomic, so a ticket's position in the file is a number that no other process gets.
  const [queue, ticket] = [join(cacheDir, 'port-tickets'), randomBytes(8)];
  mkdirSync(cacheDir, { recursive: true });
  appendFileSync(queue, ticket);
  const offset = (Math.floor(readFileSync(queue).lastIndexOf(ticket) / ticket.length) % BLOCKS) * SIZE;
  const firstPort = 20_000 + offset;
  // The tickets come round again while a long test still has its topology.
  if (listeningPorts().some((port) => port >= firstPort && port < firstPort + SIZE)) return nextPorts();
  return { firstPort, firstSentinelPort: 12_000 + offset };
}

/** As Linux lists them; none elsewhere. */
function listeningPorts(): number[] {
  const table = existsSync('/proc/net/tcp') ? readFileSync('/proc/net/tcp', 'utf8') : '';
  return [...table.matchAll(/:(\w{4}) \w+:0000 0A /g)].map(([, port = '']) => Number.parseInt(port, 16));
}
