import { connect, createServer, type Server } from 'node:net';
import type { HostConfig } from 'dockerode';
import { HttpError, unsupportedError } from './http-error';

export interface PublishedPortBinding {
  readonly inside: number;
  readonly outside: number;
}

/** The ports that a container wants to publish. @throws HttpError for addresses outside the host's loopback */
export function parsePortBindings({ PortBindings, PublishAllPorts }: HostConfig): PublishedPortBinding[] {
  if (PublishAllPorts) throw unsupportedError('choose ports to publish');
  return Object.entries(
    (PortBindings ?? {}) as Record<string, { HostIp?: string; HostPort?: string }[]>,
  ).flatMap(([inside, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) => {
      if (HostIp && !/^127\.|^::1$|^localhost$/.test(HostIp))
        throw unsupportedError(`publish a port on ${HostIp}: only on 127.0.0.1`);
      if (!Number(HostPort)) throw unsupportedError('choose ports to publish');
      return { inside: Number.parseInt(inside, 10), outside: Number(HostPort) };
    }),
  );
}

/**
 * An address that no container has. Listening here reserves a port: nobody else can publish it or bind it on all
 * addresses.
 */
const RESERVATION_ADDRESS = '127.255.255.254';

/**
 * Publishes a container's ports on 127.0.0.1 until the returned servers are closed. The container's server listens on
 * 127.0.0.1 itself, so a port published under its own number is only reserved; under another number it is forwarded.
 * @throws HttpError when a port is taken
 */
export async function publishPorts(
  ports: readonly PublishedPortBinding[],
  address: string,
): Promise<Server[]> {
  const servers: Server[] = [];
  try {
    for (const { inside, outside } of ports) {
      const isSamePortNumber = inside === outside;
      const server = isSamePortNumber
        ? createServer((socket) => socket.destroy())
        : createForwardingServer(address, inside);
      servers.push(await listen(server, isSamePortNumber ? RESERVATION_ADDRESS : '127.0.0.1', outside));
    }
  } catch (error) {
    for (const server of servers) server.close();
    throw error;
  }
  return servers;
}

function listen(server: Server, host: string, port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    server.once('error', () =>
      reject(new HttpError(500, `Bind for 127.0.0.1:${port} failed: port is already allocated`)),
    );
    server.listen({ host, port, exclusive: true }, () => resolve(server));
  });
}

const createForwardingServer = (host: string, port: number): Server =>
  createServer((client) => {
    const upstream = connect({ host, port });
    client.on('error', () => upstream.destroy());
    upstream.on('error', () => client.destroy());
    client.pipe(upstream).pipe(client);
  });
