import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http';
import { type Duplex, Readable, Transform, type Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';

/** Why a request is refused: an HTTP status and a message, which is Docker's own where it has one. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export const notFound = (message: string): Refusal => new Refusal(404, message);

export const conflict = (message: string): Refusal => new Refusal(409, message);

/** For what only a real container engine can do. `what` completes "The built-in engine cannot …". */
export const unsupported = (what: string): Refusal =>
  new Refusal(501, `The built-in engine cannot ${what}. A Docker engine can.`);

/** A connection taken over as a program's input and output. */
export interface Conversation {
  readonly input: Readable;
  readonly output: Writable;
}

/** A request, and the ways to answer it. */
export interface Call {
  /** The name or id of what it is about: the group in the route's pattern, if that has one. */
  readonly name: string;
  readonly query: URLSearchParams;
  readonly body: Readable;
  readonly response: ServerResponse;
  /** Accepts the request and takes over the connection. */
  converse(): Conversation;
}

/**
 * Answers a request. A value is sent as JSON; undefined sends an empty response, unless the handler has sent one.
 * @throws Refusal
 */
export type Handler = (call: Call) => unknown;

export interface Route {
  readonly method: string;
  readonly path: RegExp;
  readonly status: number;
  readonly handler: Handler;
}

export const route = (method: string, path: string, status: number, handler: Handler): Route => ({
  method,
  path: new RegExp(`^${path}$`),
  status,
  handler,
});

/**
 * An HTTP server for these routes of Docker's API.
 * @param report gets the errors that no client can be told
 */
export function serve(routes: readonly Route[], report: (error: unknown) => void): Server {
  // As in Docker. dockerode repeats the labels of a volume in the URL.
  const maxHeaderSize = 2 ** 20;
  const server = createServer(
    { maxHeaderSize },
    (request, response) => void answer(routes, request, response, request),
  );
  // Archives of any size are uploaded in a single request.
  server.requestTimeout = 0;
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    upgrade(routes, request, socket, head).catch((error: unknown) => {
      socket.destroy();
      report(error);
    });
  });
  return server;
}

/** Handles a request that wants to take over the connection. @throws Refusal if its body breaks off */
async function upgrade(
  routes: readonly Route[],
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  socket.on('error', () => socket.destroy());
  const length = Number(request.headers['content-length'] ?? 0);
  const broken = (why: unknown): never => {
    throw new Refusal(400, `the body of ${request.method} ${request.url} is incomplete: ${why}`);
  };
  // Node 26 never ends a request whose connection closes in the middle of its body.
  socket.once('close', () => request.complete || request.destroy());
  // Node 26 delivers the body with the request. The Node of VS Code leaves it on the connection.
  let received = Buffer.concat([await buffer(request).catch(broken), head]);
  while (received.length < length) {
    const piece = (socket.read() ?? (await nextPiece(socket))) as Buffer | undefined;
    received = Buffer.concat([received, piece ?? broken('the client closed the connection')]);
  }
  if (received.length > length) socket.unshift(received.subarray(length));
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket as never);
  response.once('finish', () => socket.end());
  await answer(routes, request, response, Readable.from([received.subarray(0, length)]), () => {
    response.detachSocket(socket as never);
    const type = 'Content-Type: application/vnd.docker.raw-stream';
    socket.write(`HTTP/1.1 101 UPGRADED\r\n${type}\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n`);
    return { input: socket, output: socket };
  });
}

function nextPiece(socket: Duplex): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    socket.once('readable', () => resolve((socket.read() as Buffer | null) ?? undefined));
    socket.once('close', () => resolve(undefined));
  });
}

async function answer(
  routes: readonly Route[],
  request: IncomingMessage,
  response: ServerResponse,
  body: Readable,
  takeOver?: () => Conversation,
): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://engine');
  const path = decodeURIComponent(url.pathname.replace(/^\/v\d+\.\d+(?=\/)/, ''));
  let conversing = false;
  const converse = (): Conversation => {
    conversing = true;
    if (takeOver) return takeOver();
    response.writeHead(200, { 'Content-Type': 'application/vnd.docker.raw-stream' }).flushHeaders();
    return { input: body, output: response };
  };
  try {
    const route = routes.find((one) => one.method === request.method && one.path.test(path));
    if (!route) throw unsupported(`do ${request.method} ${path}`);
    const name = route.path.exec(path)?.[1] ?? '';
    const value = await route.handler({ name, query: url.searchParams, body, response, converse });
    if (conversing || response.headersSent) return;
    if (value === undefined) response.writeHead(route.status).end();
    else send(response, route.status, value);
  } catch (error) {
    const status = error instanceof Refusal ? error.status : 500;
    const message = error instanceof Error ? error.message : String(error);
    if (conversing || response.headersSent) response.destroy();
    else if (status === 304) response.writeHead(304).end();
    else send(response, status, { message });
  }
}

function send(response: ServerResponse, status: number, value: unknown): void {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  response.writeHead(status, { 'Content-Type': 'application/json', 'Api-Version': API_VERSION }).end(text);
}

/** The version of Docker's API that this engine implements. */
export const API_VERSION = '1.41';

/** Parses the request's JSON body; an empty body is an empty object. @throws Refusal */
export async function readJson<T>(body: Readable): Promise<T> {
  const text = String(await buffer(body));
  try {
    return JSON.parse(text || '{}') as T;
  } catch (error) {
    throw new Refusal(400, `the request is no JSON: ${error instanceof Error ? error.message : error}`);
  }
}

/**
 * A chunk of output in Docker's stream format: a byte for the stream, three zeros, the length in four bytes, the chunk.
 */
export function frame(source: 'stdout' | 'stderr', piece: Buffer): Buffer {
  const head = Buffer.alloc(8);
  head[0] = source === 'stdout' ? 1 : 2;
  head.writeUInt32BE(piece.length, 4);
  return Buffer.concat([head, piece]);
}

/** A stream that puts each chunk passing through it into a frame. */
export const framing = (source: 'stdout' | 'stderr'): Transform =>
  new Transform({ transform: (piece: Buffer, _, done) => done(null, frame(source, piece)) });
