import { startCurrentDocker } from '../../test/lab/engines/current-docker';
import { copyImage } from '../../test/lab/engines/docker-at';
import { prepareOfflineEngine } from './offline-engine';
import { startTier } from './tier-process';
import type { TierMessage, TierOptions, TierResult } from './tier-run';

/** Starts a current Docker, and runs the core engine tests in its network namespace. */
export async function runOnCurrentDocker(
  options: TierOptions,
  send: (message: TierMessage) => void,
): Promise<TierResult> {
  const say = (text: string): void => send({ kind: 'note', text });
  const docker = await startCurrentDocker(say);
  try {
    await prepareOfflineEngine((image) => copyImage(image, docker.host), say);
    const env = { DOCKER_HOST: docker.host, LAB_ENGINE: 'current-docker' };
    return await startTier('engine-current-docker', options, send, {
      env,
      output: 'inherit',
      wrapper: docker.enter,
    });
  } finally {
    await docker.dispose();
  }
}
