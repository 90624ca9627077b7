import { connect, createServer, isIPv6 } from 'node:net';
import { timeLimits } from '../../time-limits';
import { listPortsInUse } from '../containers/port-holders';
import type { Engine } from '../engine';
import { execInContainer } from '../exec/exec';

/** The host ports that the engine's containers publish or will need again. @throws Failure, Cancelled */
export const listTakenPorts = async (engine: Engine, signal?: AbortSignal): Promise<Set<number>> =>
  new Set((await listPortsInUse(engine, signal)).map(({ port }) => port));

/** Whether a TCP port of this machine is free, both on loopback and on all addresses. For local engines only. */
export async function isHostPortFree(port: number, platform = process.platform): Promise<boolean> {
  if ((await findTakenLoopback(port, platform)) !== undefined) return false;
  // Listening on all addresses would make the firewall of Windows ask the user about us.
  return platform === 'win32' || canBind(port, '0.0.0.0');
}

/** For a port that we publish on 127.0.0.1 already: whether `localhost` cannot lead to anything else. */
export const isFreeOnIpv6Loopback = (port: number): Promise<boolean> => canBind(port, '::1');

/** `localhost` means both addresses, and on Windows and macOS the second one first. */
const LOOPBACKS = ['127.0.0.1', '::1'];

/** The addresses on which a listener is meant to be found as `localhost`. */
const LOCAL_HOSTS = [...LOOPBACKS, 'localhost', '0.0.0.0', '::'];

/**
 * Makes sure that a program which connects to `localhost` cannot reach anything but the listener that is about to be
 * opened. That the listener gets its address does not show this.
 * @param port 0 for any free one
 * @throws Error with the address that is in use
 */
export async function assertPortFreeOnLocalhost(host: string, port: number): Promise<void> {
  const takenAddress = port !== 0 && LOCAL_HOSTS.includes(host) ? await findTakenLoopback(port) : undefined;
  if (takenAddress !== undefined) throw new Error(`EADDRINUSE: port ${port} is not free on ${takenAddress}`);
}

/** The loopback address on which a port is in use or reserved; undefined if there is none. */
async function findTakenLoopback(port: number, platform = process.platform): Promise<string | undefined> {
  const isFreeByLoopback = await Promise.all(
    LOOPBACKS.map(
      async (host) =>
        (await canBind(port, host)) &&
        // On Windows and macOS, that succeeds beside a program that listens on all addresses.
        (platform === 'linux' || !(await acceptsConnections(port, host))),
    ),
  );
  return LOOPBACKS.find((_, i) => !isFreeByLoopback[i]);
}

/** Older versions of Windows take seconds to report that nothing listens. */
const CONNECT_TIMEOUT_MS = 100;

function acceptsConnections(port: number, host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host });
    const finish = (accepted: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(accepted);
    };
    // After a pause of this process, timers are due before a connection that has long been accepted.
    const timer = setTimeout(() => setImmediate(finish, false), CONNECT_TIMEOUT_MS);
    socket.once('connect', () => finish(true)).once('error', () => finish(false));
  });
}

async function canBind(port: number, host: string): Promise<boolean> {
  const error = await tryListen(port, host);
  if (error?.code === 'EADDRINUSE') return false;
  // Systems that lack or forbid IPv6 have many ways to say so, and do so for every port.
  if (!error || isIPv6(host) || error.code === 'EADDRNOTAVAIL') return true;
  // The engine has the right to bind ports below 1024. A higher one is reserved by Windows, for the engine too.
  if (error.code === 'EACCES') return port < 1024;
  throw error;
}

/** Listens for a moment. @returns the error, or undefined if listening is possible */
export const tryListen = (port: number, host: string): Promise<NodeJS.ErrnoException | undefined> =>
  new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once('error', resolve);
    server.listen({ port, host, exclusive: true }, () => server.close(() => resolve(undefined)));
  });

/** Lists the sockets in the container's network, and those held by its own processes. */
const LIST_SOCKETS_SCRIPT =
  'cat /proc/net/tcp /proc/net/tcp6 2>/dev/null; ls -l /proc/[0-9]*/fd 2>/dev/null; true';

/**
 * The TCP ports that a container's own processes listen on, in ascending order. A container in its host's network sees
 * the sockets of the whole host, so only those its processes are known to hold count.
 * @throws Failure, Cancelled
 */
export async function readListeningPorts(
  engine: Engine,
  id: string,
  hostNetwork: boolean,
): Promise<number[]> {
  const outputOf = async (script: string, user?: string): Promise<string> =>
    (await execInContainer(engine, id, ['sh', '-c', script], { timeoutMs: timeLimits.exec, user })).stdout;
  const stdout = await outputOf(LIST_SOCKETS_SCRIPT);
  if (!hostNetwork) return parseListeningPorts(stdout, undefined);
  const containerSocketInodes = socketInodesIn(stdout);
  if (containerSocketInodes.size > 0) return parseListeningPorts(stdout, containerSocketInodes);
  // Only a process's owner may inspect its open files; even root may not without the right to trace other processes.
  // The main process may run as root and start the server as another user.
  const users = new Set((await outputOf('stat -c %u /proc/[0-9]*')).match(/^\d+$/gm));
  const listing = (await Promise.all([...users].map((user) => outputOf(LIST_SOCKETS_SCRIPT, user)))).join(
    '\n',
  );
  return parseListeningPorts(listing, socketInodesIn(listing));
}

const socketInodesIn = (listing: string): Set<string> =>
  new Set([...listing.matchAll(/socket:\[(\d+)\]/g)].map((m) => m[1] ?? ''));

/** The listening ports in the text of /proc/net/tcp and tcp6 (proc(5)), except for the engine's own DNS server. */
export function parseListeningPorts(
  listing: string,
  containerSocketInodes: ReadonlySet<string> | undefined,
): number[] {
  const ports = new Set<number>();
  for (const line of listing.split('\n')) {
    const [rowNumber, local, , state, , , , , , inode] = line.trim().split(/\s+/);
    const [address, port] = (local ?? '').split(':');
    if (!/^\d+:$/.test(rowNumber ?? '') || state !== '0A' || !port || address === DOCKER_DNS_HEX) continue;
    if (!containerSocketInodes || containerSocketInodes.has(inode ?? ''))
      ports.add(Number.parseInt(port, 16));
  }
  return [...ports].sort((a, b) => a - b);
}

/** 127.0.0.11 as a little-endian kernel writes it. */
export const DOCKER_DNS_HEX = '0B00007F';
