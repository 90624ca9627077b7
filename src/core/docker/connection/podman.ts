/** What Podman's implementation of Docker's API cannot do, and its own API can. */
import type { IncomingMessage } from 'node:http';
import type { Engine } from '../engine';
import { isRefusal } from '../engine-errors';

/** Only this result is remembered: if Docker took over Podman's socket, it would reply "not found" to Podman's API. */
const notPodman = new WeakSet<Engine>();

/** Whether the engine is Podman. Call it within a request. */
export async function isPodman(engine: Engine, abortSignal: AbortSignal): Promise<boolean> {
  if (engine.endpoint.members || engine.dockerVersion !== undefined || notPodman.has(engine)) return false;
  const ping = { method: 'GET', path: '/_ping', isStream: true, statusCodes: { 200: true }, abortSignal };
  try {
    const reply = (await dial(engine.docker.modem, ping)) as IncomingMessage;
    if ('libpod-api-version' in reply.resume().headers) return true;
  } catch (error) {
    // A proxy that passes on only some requests. Docker's API works with every engine.
    if (!isRefusal(error)) throw error;
  }
  notPodman.add(engine);
  return false;
}

/**
 * Kills and removes a container, as a forced removal does on Docker. Through Docker's API, Podman would first send SIGTERM
 * and wait, and ignores a time limit (`RemoveContainer` in its pkg/api/handlers/compat). Call it within a request.
 */
export async function removeAtOnce(
  engine: Engine,
  id: string,
  withVolumes: boolean,
  abortSignal: AbortSignal,
): Promise<void> {
  // Podman's own API has versions of its own.
  const modem: Modem = Object.create(engine.docker.modem, { version: { value: 'v4.0.0' } });
  await dial(modem, {
    method: 'DELETE',
    path: `/libpod/containers/${encodeURIComponent(id)}?`,
    options: { force: true, timeout: 0, volumes: withVolumes },
    statusCodes: { 200: true, 204: true },
    abortSignal,
  });
}

type Modem = Engine['docker']['modem'];

function dial(modem: Modem, options: Parameters<Modem['dial']>[0]): Promise<unknown> {
  return new Promise((resolve, reject) => {
    modem.dial(options, (error, reply) => (error ? reject(error) : resolve(reply)));
  });
}
