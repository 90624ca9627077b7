import { isPodman } from '../connection/podman';
import { type Engine, engineNotResponding, requestEngine } from '../engine';

/**
 * Whether containers can resolve `host.docker.internal` without `extra_hosts`. Only plain Docker on Linux does not define it.
 * @throws Failure
 */
export async function hasHostAlias(engine: Engine): Promise<boolean> {
  if (process.platform !== 'linux') return true;
  return requestEngine(engine, engineNotResponding(engine), async (abortSignal) => {
    const { Platform } = await engine.docker.version();
    return /desktop/i.test(Platform?.Name ?? '') || isPodman(engine, abortSignal);
  });
}
