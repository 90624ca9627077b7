import { START_LOOPBACK_RELAY_COMMAND } from '../../model/config/loopback-relay';
import type { Engine } from '../engine';
import { execInContainer } from '../exec/exec';

/**
 * Starts the relay in the container of a cluster node that we created, unless it runs already.
 * @returns false if the image cannot run it
 * @throws Failure, Cancelled
 */
export async function startLoopbackRelay(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  return (await execInContainer(engine, id, START_LOOPBACK_RELAY_COMMAND, { signal })).exitCode === 0;
}
