// The process in which a tier's tests run; tier-process.ts starts it.
import { messageOf } from '../../test/lab/say';
import { isUnavailable } from '../../test/lab/unavailable';
import type { Project } from './projects.mjs';
import { NO_TESTS, type TierMessage, type TierOptions, type TierResult } from './tier-run';

const [tier = '', json = ''] = process.argv.slice(2);
const options = JSON.parse(json) as TierOptions;
const send = (message: TierMessage): void => void process.send?.(message);

async function run(): Promise<TierResult> {
  try {
    if (tier === 'host') return await (await import('./host-run')).runHost(options, send);
    const other = ['current-docker', 'podman'].find((engine) => tier === `engine-${engine}`);
    // These tiers start their engine, and then this program again.
    if (other === 'current-docker' && process.env.LAB_ENGINE !== other)
      return await (await import('./current-docker-run')).runOnCurrentDocker(options, send);
    if (other === 'podman' && process.env.LAB_ENGINE !== other)
      return await (await import('./podman-run')).runOnPodman(options, send);
    const { runVitest } = await import('./vitest-run.mjs');
    if (other) return await runVitest('engine', { ...options, set: 'core', isShared: false }, send);
    return await runVitest(tier as Project, options, send);
  } catch (error) {
    if (!isUnavailable(error)) throw error;
    return { ...NO_TESTS, notRun: [{ why: messageOf(error) }] };
  }
}

process.once('disconnect', () => process.exit(1));
void run().then((result) =>
  process.send?.({ kind: 'result', result } satisfies TierMessage, undefined, undefined, () =>
    process.exit(0),
  ),
);
