import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { Transform } from 'node:stream';
import { run } from '../../lab/run';
import { Unavailable } from '../../lab/unavailable';

/**
 * Serves the engine's API on a socket, but lists only the containers of one project. The command line examines every
 * server that it finds, so each round would otherwise pay for all the others.
 */
export async function serveEngineView(socket: string, project: string): Promise<Server> {
  const format = ['--format', '{{.Endpoints.docker.Host}}'];
  const host = (await run('docker', ['context', 'inspect', ...format], { timeoutMs: 60_000 })).trim();
  if (!host.startsWith('unix://')) throw new Unavailable('Docker on this machine');
  const narrowed = (_: string, path: string, query = ''): string => {
    const parameters = new URLSearchParams(query);
    const filters = JSON.parse(parameters.get('filters') ?? '{}') as object;
    const own = path.endsWith('events')
      ? { label: [`com.docker.compose.project=${project}`] }
      : { name: [project] };
    parameters.set('filters', JSON.stringify({ ...own, ...filters }));
    return `GET ${path}?${parameters} `;
  };
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const engine = connect({ path: host.slice('unix://'.length), allowHalfOpen: true });
    const requests = new Transform({
      transform: (chunk: Buffer, _, done) => {
        const sent = chunk
          .toString('latin1')
          .replace(/^GET (\S*\/(?:containers\/json|events))(\?\S*)? /, narrowed);
        done(null, Buffer.from(sent, 'latin1'));
      },
    });
    client.pipe(requests).pipe(engine).pipe(client);
    client.on('error', () => engine.destroy());
    engine.on('error', () => client.destroy());
  });
  await once(server.listen(socket), 'listening');
  return server;
}
