import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import type { ConnectionListener, NewConnection } from './exchange';
import { ForwardedConnection } from './forwarded-connection';
import type { AddressTranslation } from './translate-addresses';

/** An open connection to the server that a client is to use. */
export interface Upstream {
  /** The server's name. */
  readonly node: string;
  readonly stream: Duplex;
}

export interface ForwarderOptions {
  /** If given, clients must use TLS. In PEM. */
  readonly tls?: { readonly certificate: string; readonly key: string } | undefined;
  /** Called for each client. If it rejects, the client's connection is closed. */
  connect(): Promise<Upstream>;
  onConnection(connection: NewConnection): ConnectionListener;
  /** A client could not be accepted, or not be connected to a server. */
  onError(error: unknown): void;
  /** Whether a connection that this node closes now should go silent instead. */
  hidesEndOf?(node: string): boolean;
  /** If given, the addresses of nodes in replies and commands are replaced. */
  readonly translation?: AddressTranslation | undefined;
}

/** Listens on a port, passes each connection on to a server, and reports its commands and replies. */
export class Forwarder {
  readonly #server: Server;
  readonly #secureContext: SecureContext | undefined;
  /** The clients' sockets, including those that have no link yet. */
  readonly #sockets = new Set<Socket>();
  /** The forwarded connections, with the names of their nodes. */
  readonly #links = new Map<ForwardedConnection, string>();

  constructor(private readonly options: ForwarderOptions) {
    const { tls } = options;
    this.#secureContext = tls && createSecureContext({ cert: tls.certificate, key: tls.key });
    this.#server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      void this.#accept(socket);
    });
    this.#server.on('error', (error) => this.#server.listening && options.onError(error));
  }

  /** @param port 0 for any free one @returns the port @throws Error if it cannot be had */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen(port, host), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  /** Refuses new connections until it is told to listen again. Open ones stay. */
  stopListening(): void {
    this.#server.close();
  }

  linksTo(node: string): ForwardedConnection[] {
    return [...this.#links].flatMap(([link, linkedNode]) => (linkedNode === node ? [link] : []));
  }

  /** Stops listening and closes all connections. */
  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const link of this.#links.keys()) link.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #accept(socket: Socket): Promise<void> {
    const { options } = this;
    const host = socket.remoteAddress ?? '';
    socket.on('error', () => socket.destroy());
    let upstream: Upstream;
    try {
      upstream = await options.connect();
    } catch (error) {
      socket.destroy();
      options.onError(error);
      return;
    }
    const { node, stream } = upstream;
    // A client that has left without sending anything has no further events.
    if (socket.destroyed || socket.readableEnded) {
      stream.destroy();
      socket.destroy();
      return;
    }
    // TLS begins only here, so that a client's handshake hangs for as long as that with a frozen server does.
    const secureContext = this.#secureContext;
    const client = secureContext
      ? new TLSSocket(socket, { isServer: true, secureContext }).on('error', (error) =>
          options.onError(error),
        )
      : socket;
    const link = new ForwardedConnection(
      client,
      stream,
      (unanswered) => options.onConnection({ node, host, unanswered }),
      () => options.hidesEndOf?.(node) ?? false,
      options.translation,
    );
    this.#links.set(link, node);
    client.once('close', () => this.#links.delete(link));
  }
}
