import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface PortLinks {
  /** The value for VSCODE_PROXY_URI. */
  readonly template: string;
  close(): void;
}

/**
 * The editor rewrites each link to a local port for code-server's proxy, which the lab does not run. This server sends
 * the browser back to that port. The template cannot name it directly: it must be a valid URL with its placeholder.
 */
export async function startPortLinks(): Promise<PortLinks> {
  const server = createServer(({ url = '' }, response) => {
    const [, port, rest = '/'] = /^\/(\d{1,5})(\/.*)?$/.exec(url) ?? [];
    if (port === undefined) response.writeHead(404).end();
    else response.writeHead(307, { location: `http://127.0.0.1:${port}${rest}` }).end();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return {
    template: `http://127.0.0.1:${(server.address() as AddressInfo).port}/{{port}}/`,
    close: () => server.close().closeAllConnections(),
  };
}
