/**
 * The built-in engine. Where no container engine can run, as in a plain container or a CI job, it serves the part of
 * Docker's API that Topology Lab uses on a Unix socket and runs the real servers of the images as ordinary processes.
 * `src/core/docker` talks to it through dockerode, as to any engine, and so does the `docker` command; the tests in
 * `test/engine/core/docker` hold for both kinds of engine.
 *
 * It needs util-linux, and runs as root with the capabilities of a Docker container. Without them, it needs Perl and
 * `proot`, under which servers are about four times slower.
 *
 * All state is in one folder. Servers keep running when the engine dies, and the next engine on that folder finds them.
 *
 * This is not a sandbox. Containers share the host's network and process list and have no `/proc` of their own. A
 * program running as root can signal any process on the host, PID 1 included; nodes run as the server's user.
 */

import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { apiRoutes } from './api';
import { ContainerManager } from './containers';
import { EventBus } from './events';
import { ExecManager } from './execs';
import { type ApiRoute, createApiServer, defineRoute } from './http';
import { HttpError } from './http-error';
import { ImageManager } from './images';
import { assertHostProgramsInstalled } from './launch';
import { NetworkManager } from './networks';
import { requireHostProgramPath } from './programs';
import { VolumeManager } from './volumes';

/** `main FOLDER`: runs an engine that keeps its state and its socket, `engine.sock`, in that folder. */
async function main(folder: string): Promise<void> {
  assertHostProgramsInstalled();
  process.umask(0o022);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  // Clears a setgid bit inherited from the parent folder, which would spread to every folder in every container.
  chmodSync(folder, 0o700);
  process.chdir(folder);
  lockFolder(folder);
  const socket = join(folder, 'engine.sock');
  rmSync(socket, { force: true });

  const events = new EventBus();
  const images = new ImageManager(join(folder, 'images'));
  const volumes = new VolumeManager(join(folder, 'volumes'));
  const networks = new NetworkManager(join(folder, 'networks'));
  const containers = new ContainerManager(join(folder, 'containers'), images, volumes, networks, events);
  await containers.adoptRunningContainers();
  const services = { images, volumes, networks, containers, execs: new ExecManager(), events };
  const server = createApiServer([...apiRoutes(services), shutdownRoute(folder, containers)], logError);
  server.listen(socket, () => chmodSync(socket, 0o600));
}

/**
 * Stops all containers and ends the engine. The next engine finds the containers again, unless `everything` is set:
 * then the folder is deleted.
 */
const shutdownRoute = (folder: string, containers: ContainerManager): ApiRoute =>
  defineRoute('DELETE', '/engine', 204, async ({ query, response }) => {
    await containers.stopAll();
    rmSync(join(folder, 'engine.sock'));
    if (query.get('everything') === 'true') rmSync(folder, { recursive: true, maxRetries: 5 });
    // Exit only after the client has received the response.
    response.socket?.once('close', () => process.exit());
    response.writeHead(204, { Connection: 'close' }).end();
  });

/** The exit code if another engine has the folder: whoever started this one then waits for the other to answer. */
const ALREADY_RUNNING_EXIT_CODE = 2;

/**
 * Two engines on one folder would both manage its containers. The folder itself is the lock: nobody else can open it, and
 * the kernel releases it however this process ends. As flock(1) locks what we have opened, it stays locked after that
 * program has exited.
 */
function lockFolder(folder: string): void {
  const { status, error } = spawnSync(requireHostProgramPath('flock', 'util-linux'), ['-n', '3'], {
    stdio: ['ignore', 'inherit', 'inherit', openSync(folder, 'r')],
  });
  if (status === 1) process.exit(ALREADY_RUNNING_EXIT_CODE);
  if (status !== 0) throw error ?? new Error(`${folder} cannot be locked`);
}

const logError = (error: unknown): void => {
  const message = error instanceof HttpError ? error.message : error instanceof Error ? error.stack : error;
  process.stderr.write(`${message}\n`);
};

const [folder] = process.argv.slice(2);
if (!folder) throw new Error('which folder?');
main(folder).then(
  // A failure in background work must not end the engine for all its other clients.
  () => process.on('unhandledRejection', logError),
  (error: unknown) => {
    logError(error);
    process.exit(1);
  },
);
