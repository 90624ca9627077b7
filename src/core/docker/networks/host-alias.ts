import { isPodman } from '../connection/podman';
import { type Engine, engineNotRespondingText, requestEngine } from '../engine';

/**
 * Whether containers can resolve `host.docker.internal` without `extra_hosts`. Only plain Docker on Linux does not define it.
 * @throws Failure
 */
export async function resolvesDockerHostAlias(engine: Engine): Promise<boolean> {
  if (process.platform !== 'linux') return true;
  return requestEngine(engine, engineNotRespondingText(engine), async (abortSignal) => {
    const { Platform } = await engine.docker.version();
    return /desktop/i.test(Platform?.Name ?? '') || isPodman(engine, abortSignal);
  });
}
