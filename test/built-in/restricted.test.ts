import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startContainer } from '../../src/core/docker/containers/containers';
import { execInContainer } from '../../src/core/docker/exec/exec';
import { openLab } from '../engine/core/docker/lab';
import { BUILT_IN_COMMAND, useBuiltInEngine } from '../lab/built-in-engine';
import { programOf } from '../lab/engines/program';
import { freePort } from '../lab/free-port';
import { ensureImages } from '../lab/images';

const image = 'redis:8.0';

async function ownEngine(command: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'built-in-restricted-'));
  const engine = await useBuiltInEngine(folder, command);
  onTestFinished(() => engine.stop(true));
  await ensureImages([image], () => {});
  return { folder, engine };
}

async function startServer() {
  const lab = await openLab();
  const port = String(await freePort());
  const id = await lab.container('server', [`exec redis-server --port ${port}`], { image });
  await startContainer(lab.engine, id);
  return async (...command: string[]) =>
    (await execInContainer(lab.engine, id, ['redis-cli', '-p', port, ...command])).stdout;
}

test('servers run for a root user who may not create devices, as in Podman', async () => {
  await programOf('proot', ['proot']);
  await ownEngine(['setpriv', '--bounding-set=-mknod', '--inh-caps=-mknod', ...BUILT_IN_COMMAND]);
  const send = await startServer();
  await expect.poll(() => send('SAVE'), { timeout: 30_000 }).toBe('OK\n');
});

test('on ARM64, servers skip the kernel check that needs /proc, also in images that were pulled before', async () => {
  const { folder, engine } = await ownEngine(BUILT_IN_COMMAND);
  await engine.stop();
  // Loaded after tsx, which needs the real architecture.
  const pretend = "data:text/javascript,import os from 'node:os';os.arch=()=>'arm64'";
  await useBuiltInEngine(folder, BUILT_IN_COMMAND.toSpliced(-1, 0, '--import', pretend));
  const send = await startServer();
  await expect
    .poll(() => send('CONFIG', 'GET', 'ignore-warnings'), { timeout: 30_000 })
    .toContain('ARM64-COW-BUG');
});
