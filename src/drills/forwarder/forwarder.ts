import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import type { ForwardedConnectionInfo, ForwardedConnectionListener } from './exchange';
import { ForwardedConnection } from './forwarded-connection';
import type { AddressTranslation } from './translate-addresses';

/** An open connection to the server that a client is to use. */
export interface UpstreamConnection {
  /** The server's name. */
  readonly node: string;
  readonly stream: Duplex;
}

export interface ForwarderOptions {
  /** If given, clients must use TLS. In PEM. */
  readonly tls?: { readonly certificate: string; readonly key: string } | undefined;
  /** Called for each client. If it rejects, the client's connection is closed. */
  connect(): Promise<UpstreamConnection>;
  onConnection(connection: ForwardedConnectionInfo): ForwardedConnectionListener;
  /** A client could not be accepted, or not be connected to a server. */
  onError(error: unknown): void;
  /** Whether a connection that this node closes now should go silent instead. */
  shouldHideServerClose?(node: string): boolean;
  /** If given, the addresses of nodes in replies and commands are replaced. */
  readonly translation?: AddressTranslation | undefined;
}

/** Listens on a port, passes each connection on to a server, and reports its commands and replies. */
export class Forwarder {
  readonly #server: Server;
  readonly #secureContext: SecureContext | undefined;
  /** The clients' sockets, including those that have no forwarded connection yet. */
  readonly #sockets = new Set<Socket>();
  /** The forwarded connections, with the names of their nodes. */
  readonly #nodeByConnection = new Map<ForwardedConnection, string>();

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

  connectionsTo(node: string): ForwardedConnection[] {
    return [...this.#nodeByConnection].flatMap(([forwardedConnection, linkedNode]) =>
      linkedNode === node ? [forwardedConnection] : [],
    );
  }

  /** Stops listening and closes all connections. */
  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const forwardedConnection of this.#nodeByConnection.keys()) forwardedConnection.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #accept(socket: Socket): Promise<void> {
    const { options } = this;
    const host = socket.remoteAddress ?? '';
    socket.on('error', () => socket.destroy());
    let upstream: UpstreamConnection;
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
    const forwardedConnection = new ForwardedConnection(
      client,
      stream,
      (getUnansweredCommands) => options.onConnection({ node, host, getUnansweredCommands }),
      () => options.shouldHideServerClose?.(node) ?? false,
      options.translation,
    );
    this.#nodeByConnection.set(forwardedConnection, node);
    client.once('close', () => this.#nodeByConnection.delete(forwardedConnection));
  }
}
