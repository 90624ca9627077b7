import type { Duplex } from 'node:stream';
import type { ServerAddress } from '../../core/model/addresses/server-url';
import { errorMessage } from '../../core/model/failure';
import { NodeConnection } from '../../core/redis/connection';
import { dialTcp, type ServerTarget } from '../../core/redis/dial';
import { readFirstReply, VerifiedRoutes } from '../../core/redis/route-proofs';
import { startTls } from '../../core/redis/tls';
import { timeLimits } from '../../core/time-limits';

/**
 * Whether a server replies at an address. A connection proves nothing: a forwarder accepts it before it has one of its
 * own. The port may be somebody else's, so no login is sent, and an error counts as a reply.
 * @throws Failure if the certificates for TLS are not available
 */
export async function serverRepliesAt(target: ServerTarget, { host, port }: ServerAddress): Promise<boolean> {
  const identity = await target.readTlsIdentity?.();
  let socket: Duplex | undefined;
  try {
    socket = await dialTcp(host, port);
    const stream = identity ? await startTls(socket, identity, timeLimits.handshake) : socket;
    return /^[+-]/.test((await readFirstReply(stream, 'PING\r\n')) ?? '');
  } catch {
    // Refused, dropped or silent: to a client, these are the same.
    return false;
  } finally {
    socket?.destroy();
  }
}

/** @returns undefined if the address is proven to lead to this very server; otherwise the cause, which may be empty */
export async function whyAddressIsUnverified(
  { containerAddress: _, ...target }: ServerTarget,
  address: ServerAddress,
): Promise<string | undefined> {
  using connection = new NodeConnection({
    ...target,
    publishedAddress: address,
    verifiedRoutes: new VerifiedRoutes(),
  });
  try {
    await connection.run(['PING']);
    return connection.route === 'published' ? undefined : '';
  } catch (error) {
    return errorMessage(error);
  }
}
