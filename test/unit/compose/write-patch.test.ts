import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeComposePatch } from '../../../src/compose/projects/write-patch';
import type { ComposePatch } from '../../../src/core/model/observed/next-start';

test('a patch is not written once another file that Compose has checked it with has changed', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'write-patch-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const path = join(folder, 'compose.yaml');
  const env = join(folder, '.env');
  const patch: Pick<ComposePatch, 'patchedFiles' | 'review'> = {
    patchedFiles: [{ path, name: 'compose.yaml', before: 'old', after: 'new' }],
    review: { isCheckedByCompose: true, otherInputFiles: [{ path: env, before: 'A=1' }], rolloutSteps: [] },
  };
  await writeFile(path, 'old');
  await writeFile(env, 'A=2');
  await expect(writeComposePatch(patch)).rejects.toThrow('.env has changed since the patch was made');
  expect(await readFile(path, 'utf8')).toBe('old');
  await writeFile(env, 'A=1');
  await writeComposePatch(patch);
  expect(await readFile(path, 'utf8')).toBe('new');
});
