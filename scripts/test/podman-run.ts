import { Podman } from '../../test/lab/engines/podman';
import { prepareOfflineEngine } from './offline-engine';
import { startTier } from './tier-process';
import type { TierMessage, TierOptions, TierResult } from './tier-run';

/** Starts Podman 5, and runs the core engine tests in its network namespace. */
export async function runOnPodman(
  options: TierOptions,
  send: (message: TierMessage) => void,
): Promise<TierResult> {
  const say = (text: string): void => send({ kind: 'note', text });
  const podman = await Podman.make();
  try {
    say(`Podman ${await podman.version()} is running`);
    await prepareOfflineEngine((image) => podman.addImage(image), say);
    const env = { DOCKER_HOST: podman.host, LAB_ENGINE: 'podman' };
    return await startTier('engine-podman', options, send, { env, output: 'inherit', wrapper: podman.enter });
  } finally {
    await podman.dispose();
  }
}
