import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Long enough to confirm a forwarded port, and to reload the page. */
const SERVE_DURATION_MS = 10 * 60_000;

/**
 * Serves one page on the loopback address for a while. Its path is random, because other users of the machine can reach the port.
 * @returns its URL
 */
export async function servePageTemporarily(
  html: string,
  durationMs: number = SERVE_DURATION_MS,
): Promise<string> {
  const path = `/${randomUUID()}`;
  const server = createServer(({ url = '' }, response) => {
    // A port forwarder may add a query of its own.
    if (url.split('?')[0] === path)
      response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(html);
    else response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  setTimeout(() => server.close().closeAllConnections(), durationMs).unref();
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
}
