import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http';
import { type Duplex, Readable, Transform, type Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { HttpError, unsupportedError } from './http-error';

/** A connection taken over as a program's input and output. */
export interface HijackedConnection {
  readonly input: Readable;
  readonly output: Writable;
}

/** A request, and the ways to answer it. */
export interface ApiRequest {
  /** The name or id of the requested object: the group in the route's pattern, if that has one. */
  readonly name: string;
  readonly query: URLSearchParams;
  readonly body: Readable;
  readonly response: ServerResponse;
  /** Accepts the request and takes over the connection. */
  hijack(): HijackedConnection;
}

/**
 * Answers a request. A value is sent as JSON; undefined sends an empty response, unless the handler has sent one.
 * @throws HttpError
 */
export type RouteHandler = (request: ApiRequest) => unknown;

export interface ApiRoute {
  readonly method: string;
  readonly path: RegExp;
  readonly successStatus: number;
  readonly handler: RouteHandler;
}

export const defineRoute = (
  method: string,
  path: string,
  status: number,
  handler: RouteHandler,
): ApiRoute => ({
  method,
  path: new RegExp(`^${path}$`),
  successStatus: status,
  handler,
});

/**
 * An HTTP server for these routes of Docker's API.
 * @param onError gets the errors that cannot be sent to a client
 */
export function createApiServer(routes: readonly ApiRoute[], onError: (error: unknown) => void): Server {
  // As in Docker. dockerode repeats the labels of a volume in the URL.
  const maxHeaderSize = 2 ** 20;
  const server = createServer(
    { maxHeaderSize },
    (request, response) => void handleRequest(routes, request, response, request),
  );
  // Archives of any size are uploaded in a single request.
  server.requestTimeout = 0;
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    handleUpgrade(routes, request, socket, head).catch((error: unknown) => {
      socket.destroy();
      onError(error);
    });
  });
  return server;
}

/** Handles a request that wants to take over the connection. @throws HttpError if its body breaks off */
async function handleUpgrade(
  routes: readonly ApiRoute[],
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  socket.on('error', () => socket.destroy());
  const length = Number(request.headers['content-length'] ?? 0);
  const throwIncompleteBody = (reason: unknown): never => {
    throw new HttpError(400, `the body of ${request.method} ${request.url} is incomplete: ${reason}`);
  };
  // Node 26 never ends a request whose connection closes in the middle of its body.
  socket.once('close', () => request.complete || request.destroy());
  // Node 26 delivers the body with the request. The Node of VS Code leaves it on the connection.
  let received = Buffer.concat([await buffer(request).catch(throwIncompleteBody), head]);
  while (received.length < length) {
    const chunk = (socket.read() ?? (await readNextChunk(socket))) as Buffer | undefined;
    received = Buffer.concat([received, chunk ?? throwIncompleteBody('the client closed the connection')]);
  }
  if (received.length > length) socket.unshift(received.subarray(length));
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket as never);
  response.once('finish', () => socket.end());
  await handleRequest(routes, request, response, Readable.from([received.subarray(0, length)]), () => {
    response.detachSocket(socket as never);
    const type = 'Content-Type: application/vnd.docker.raw-stream';
    socket.write(`HTTP/1.1 101 UPGRADED\r\n${type}\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n`);
    return { input: socket, output: socket };
  });
}

function readNextChunk(socket: Duplex): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    socket.once('readable', () => resolve((socket.read() as Buffer | null) ?? undefined));
    socket.once('close', () => resolve(undefined));
  });
}

async function handleRequest(
  routes: readonly ApiRoute[],
  request: IncomingMessage,
  response: ServerResponse,
  body: Readable,
  hijackSocket?: () => HijackedConnection,
): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://engine');
  const path = decodeURIComponent(url.pathname.replace(/^\/v\d+\.\d+(?=\/)/, ''));
  let isHijacked = false;
  const hijack = (): HijackedConnection => {
    isHijacked = true;
    if (hijackSocket) return hijackSocket();
    response.writeHead(200, { 'Content-Type': 'application/vnd.docker.raw-stream' }).flushHeaders();
    return { input: body, output: response };
  };
  try {
    const route = routes.find((one) => one.method === request.method && one.path.test(path));
    if (!route) throw unsupportedError(`do ${request.method} ${path}`);
    const name = route.path.exec(path)?.[1] ?? '';
    const value = await route.handler({ name, query: url.searchParams, body, response, hijack });
    if (isHijacked || response.headersSent) return;
    if (value === undefined) response.writeHead(route.successStatus).end();
    else sendJson(response, route.successStatus, value);
  } catch (error) {
    const status = error instanceof HttpError ? error.status : 500;
    const message = error instanceof Error ? error.message : String(error);
    if (isHijacked || response.headersSent) response.destroy();
    else if (status === 304) response.writeHead(304).end();
    else sendJson(response, status, { message });
  }
}

function sendJson(response: ServerResponse, status: number, value: unknown): void {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  response.writeHead(status, { 'Content-Type': 'application/json', 'Api-Version': API_VERSION }).end(text);
}

/** The version of Docker's API that this engine implements. */
export const API_VERSION = '1.41';

/** Parses the request's JSON body; an empty body is an empty object. @throws HttpError */
export async function readJsonBody<T>(body: Readable): Promise<T> {
  const text = String(await buffer(body));
  try {
    return JSON.parse(text || '{}') as T;
  } catch (error) {
    throw new HttpError(400, `the request is no JSON: ${error instanceof Error ? error.message : error}`);
  }
}

/**
 * A chunk of output in Docker's stream format: a byte for the stream, three zeros, the length in four bytes, the chunk.
 */
export function toDockerStreamFrame(source: 'stdout' | 'stderr', chunk: Buffer): Buffer {
  const header = Buffer.alloc(8);
  header[0] = source === 'stdout' ? 1 : 2;
  header.writeUInt32BE(chunk.length, 4);
  return Buffer.concat([header, chunk]);
}

/** A stream that puts each chunk passing through it into a frame. */
export const createFramingStream = (source: 'stdout' | 'stderr'): Transform =>
  new Transform({ transform: (chunk: Buffer, _, done) => done(null, toDockerStreamFrame(source, chunk)) });
