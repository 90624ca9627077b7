import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { timeLimits, withTimeout } from '../time-limits';

/**
 * How long a route stays proven after its last connection closed. A lost connection does not mean a different server.
 * ms
 */
const PROOF_GRACE_MS = 5000;

/** How long to wait before examining a failed route again, ms. */
const RECHECK_DELAY_MS = 1000;

interface VerifiedRoute {
  openConnectionCount: number;
  /** When the last connection closed (performance.now()). */
  closedAt: number;
}

/**
 * What is known about the direct routes to an engine's servers. A port on this machine or a container's address may
 * belong to something else: the engine may be forwarded, or another server's port may be published on a different
 * address.
 */
export class VerifiedRoutes {
  readonly #proofsByRoute = new Map<string, VerifiedRoute>();
  readonly #failedAt = new Map<string, number>();
  readonly #searches = new Map<string, Promise<unknown>>();

  isVerified(routeKey: string): boolean {
    const proof = this.#proofsByRoute.get(routeKey);
    return (
      proof !== undefined &&
      (proof.openConnectionCount > 0 || performance.now() - proof.closedAt < PROOF_GRACE_MS)
    );
  }

  /** Whether an unproven route should be examined now. */
  isDueForCheck(routeKey: string): boolean {
    return performance.now() - (this.#failedAt.get(routeKey) ?? Number.NEGATIVE_INFINITY) >= RECHECK_DELAY_MS;
  }

  markVerified(routeKey: string): void {
    this.#proofsByRoute.set(routeKey, { openConnectionCount: 0, closedAt: performance.now() });
    this.#failedAt.delete(routeKey);
  }

  /** Records that the route failed this time and must be proven again. */
  forget(routeKey: string): void {
    this.#proofsByRoute.delete(routeKey);
  }

  /** Records that the route leads nowhere or to another server. */
  markFailed(routeKey: string): void {
    this.#proofsByRoute.delete(routeKey);
    this.#failedAt.set(routeKey, performance.now());
  }

  /** Tracks a connection over a proven route. The route stays proven while the connection is open. */
  trackConnection(routeKey: string, stream: Duplex): void {
    const proof = this.#proofsByRoute.get(routeKey);
    if (!proof) return;
    proof.openConnectionCount++;
    stream.once('close', () => {
      proof.openConnectionCount--;
      proof.closedAt = performance.now();
    });
  }

  /** The current search for a route to a server, if any. Never rejects. */
  pendingSearch(serverKey: string): Promise<unknown> | undefined {
    return this.#searches.get(serverKey);
  }

  /** Searches for a route to a server. Others can wait for it with {@link pendingSearch}. */
  runSearch<T>(serverKey: string, findRoute: () => Promise<T>): Promise<T> {
    const search = findRoute();
    const end = () => {
      this.#searches.delete(serverKey);
    };
    this.#searches.set(serverKey, search.then(end, end));
    return search;
  }
}

/**
 * Whether a stream leads to the server that `listClients` queries. This needs no login on the stream: the server
 * replies to PING, even if with an error, and buffers the bytes that follow as the start of the next command. Their
 * number is random and appears in the server's client list (`qbuf`).
 */
export async function leadsToSameServer(
  stream: Duplex,
  listClients: () => Promise<string>,
): Promise<boolean> {
  const paddingBytes = randomInt(300, 1300);
  // The other side does not accept unknown clients: it is a server in protected mode, or not a server at all.
  if ((await readFirstReply(stream, `PING\r\n${' '.repeat(paddingBytes)}`)) === undefined) return false;
  return new RegExp(`^.* qbuf=${paddingBytes} .* cmd=ping( |$)`, 'm').test(await listClients());
}

/** The first bytes that arrive after a request; undefined if the stream ends or stays silent. */
export function readFirstReply(stream: Duplex, request: string): Promise<string | undefined> {
  const closed = new AbortController();
  for (const event of ['close', 'error']) stream.on(event, () => closed.abort());
  stream.write(request);
  return withTimeout(timeLimits.quickReply, (timeout) =>
    once(stream, 'data', { signal: AbortSignal.any([closed.signal, timeout]) }),
  ).then(String, () => undefined);
}
