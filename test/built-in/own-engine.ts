import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { TestProject } from 'vitest/node';
import {
  builtInEngineSocket,
  startBuiltInEngine,
  stopBuiltInEngine,
} from '../../src/core/docker/built-in-engine';
import { isBuiltIn, useBuiltInEngine } from '../lab/built-in-engine';
import { ensureImages, ensureNotRedis, imagesOfRun, RARE_IMAGES } from '../lab/images';
import { withAnyLock } from '../lab/lock';
import { cacheDir, projectDir } from '../lab/paths';
import { run } from '../lab/run';
import { copyBuiltImages } from './copy-images';

/**
 * Two runs at a time get engines of their own. All engines hand out the same addresses, which does no harm: all servers
 * also listen on 127.0.0.1, so their ports differ anyway, and `nextPorts` counts for the whole machine.
 */
const FOLDERS = ['built-in-engine', 'built-in-engine-2'];

/** Vitest exits at once on Ctrl-C, so the servers of an interrupted run are still running, and would slow this one down. */
async function removeRemains(folder: string): Promise<void> {
  await stopBuiltInEngine(folder, false);
  for (const part of ['containers', 'volumes', 'networks'])
    rmSync(join(folder, part), { recursive: true, force: true });
}

/**
 * The engine starts a program for most requests, and what a fork costs grows with the memory of the process. A bundle
 * with a small young generation needs a third of the memory of the sources under tsx.
 */
export function bundleEngine(outfile: string): string[] {
  const entryPoints = [join(projectDir, 'src', 'built-in-engine', 'main.ts')];
  buildSync({ entryPoints, outfile, bundle: true, platform: 'node' });
  return [process.execPath, '--max-semi-space-size=2', outfile];
}

/** Starts an engine whose images are hard links to those in `source`. */
export async function startCopy(source: string, folder: string, command: readonly string[]): Promise<void> {
  await stopBuiltInEngine(folder, false);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { mode: 0o700 });
  await run('cp', ['-al', join(source, 'images'), folder], { timeoutMs: 60_000 });
  await startBuiltInEngine(command, folder);
}

/**
 * Built-in engines for one run of this project, in whose tests they take the place of Docker. Each worker gets its own
 * (worker-engine.ts): on a shared one, every command would list and query the topologies of all the other workers. The
 * first engine keeps its images for the next run.
 */
export default async function ownEngine({ config }: TestProject): Promise<() => Promise<void>> {
  const images = imagesOfRun();
  const docker = { ...process.env };
  const ready = Promise.withResolvers<void>();
  const over = Promise.withResolvers<void>();
  const running = withAnyLock(FOLDERS, async (name) => {
    const folder = join(cacheDir, name);
    const copies = Array.from({ length: config.maxWorkers - 1 }, (_, i) => `${folder}.${i + 2}`);
    const command = bundleEngine(`${folder}.cjs`);
    await removeRemains(folder);
    const engine = await useBuiltInEngine(folder, command);
    try {
      const say = (line: string) => void process.stdout.write(`${line}\n`);
      if (!isBuiltIn()) await copyBuiltImages([...images, ...RARE_IMAGES], docker);
      await ensureImages(images, say);
      await ensureNotRedis(say);
      await Promise.all(copies.map((copy) => startCopy(folder, copy, command)));
      process.env.LAB_WORKER_SOCKETS = JSON.stringify([folder, ...copies].map(builtInEngineSocket));
      ready.resolve();
      await over.promise;
    } finally {
      await Promise.all([engine.stop(), ...copies.map((copy) => stopBuiltInEngine(copy, true))]);
    }
  });
  await Promise.race([ready.promise, running]);
  return () => {
    over.resolve();
    return running;
  };
}
