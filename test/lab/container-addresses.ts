import { once } from 'node:events';
import { connect } from 'node:net';
import { Unavailable } from './unavailable';

interface Server {
  readonly container?: { readonly ip: string | undefined };
  readonly port: number;
}

/**
 * For tests whose clients follow the addresses that the servers announce.
 * @throws Unavailable if this machine reaches none of them, as with Docker Desktop or a rootless engine
 */
export async function requireContainerAddresses(servers: readonly Server[]): Promise<void> {
  const sockets = servers.flatMap(({ container: { ip } = {}, port }) => (ip ? connect(port, ip) : []));
  if (sockets.length === 0) throw new Error('none of the servers has an address');
  const signal = AbortSignal.timeout(10_000);
  const attempts = await Promise.allSettled(sockets.map((socket) => once(socket, 'connect', { signal })));
  for (const socket of sockets) socket.destroy();
  // A refusal comes from the container: its server is down, which the test has to report.
  if (!attempts.some((one) => one.status === 'fulfilled' || one.reason.code === 'ECONNREFUSED'))
    throw new Unavailable('container addresses that this machine can reach');
}
