import type Dockerode from 'dockerode';
import type { Engine } from '../engine';
import { hasContainerVanished } from '../engine-errors';

const ATTEMPTS = 3;

/**
 * Lists running and stopped containers. Podman fails the whole list if one of them is removed meanwhile, so it is then asked
 * again. Call it within a request.
 */
export async function requestContainerList(
  engine: Engine,
  options: Pick<Dockerode.ContainerListOptions, 'filters' | 'abortSignal'>,
): Promise<Dockerode.ContainerInfo[]> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await engine.docker.listContainers({ ...options, all: true });
    } catch (error) {
      if (attempt === ATTEMPTS || !hasContainerVanished(error)) throw error;
    }
  }
}
