import { fork } from 'node:child_process';
import { join } from 'node:path';
import { build } from 'esbuild';
import { projectDir } from '../../lab/paths';
import type { Cost, Order } from './watcher';

/** Within the checkout, where the libraries are found. */
const programIn = (checkout: string): string => join(checkout, '.lab', 'bench', 'watcher.js');

/** Makes the watcher the program that it is in the extension: a bundle, without what a loader of sources adds. */
export async function buildWatcher(checkout = projectDir): Promise<void> {
  await build({
    entryPoints: [join(checkout, 'test', 'bench', 'watch', 'watcher.ts')],
    outfile: programIn(checkout),
    bundle: true,
    minify: true,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    external: ['dockerode', 'ioredis'],
    logLevel: 'warning',
  });
}

/** Watches in a process of its own, so that nothing but watching is measured. */
export function watchApart(order: Order, checkout = projectDir): Promise<Cost> {
  const child = fork(programIn(checkout));
  return new Promise((resolve, reject) => {
    const late = setTimeout(
      () => {
        child.kill('SIGKILL');
        reject(new Error('the watching process is not responding'));
      },
      order.settleMs + order.measureMs + 60_000,
    );
    child.once('message', (cost) => resolve(cost as Cost));
    child.once('error', reject);
    child.once('exit', (code) => {
      clearTimeout(late);
      // After an answer this changes nothing.
      reject(new Error(`the watching process ended with ${code}`));
    });
    child.send(order);
  });
}
