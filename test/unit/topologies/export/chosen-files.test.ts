// @module-tag posix
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Uri } from 'vscode';
import {
  findUnusedFolder,
  supportsFilePermissions,
  writeFileToUri,
  writeNewFolderToUri,
} from '../../../../src/ui/core/dialogs/chosen-files';
import { filesElsewhere } from '../../../fixtures/offline/fake-vscode';

const FILES = [
  { path: 'compose.yaml', content: 'services:', mode: 0o644 },
  { path: 'secrets/redis.conf', content: 'requirepass x', mode: 0o600 },
  { path: 'start.sh', content: '#!/bin/sh', mode: 0o755 },
];

let folder: string;
beforeEach(() => {
  filesElsewhere.clear();
  folder = mkdtempSync(join(tmpdir(), 'chosen-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const elsewhere = (path: string) => Uri.file(path).with({ scheme: 'vscode-remote', authority: 'ssh+far' });

test('an export goes to the file system of the chosen folder, not to the same path of this machine', async () => {
  const chosen = join(folder, 'orders');
  await writeNewFolderToUri(elsewhere(chosen), FILES);
  expect([...filesElsewhere.keys()]).toEqual(
    FILES.map(({ path }) => `vscode-remote://ssh+far${chosen}/${path}`),
  );
  expect(existsSync(chosen)).toBe(false);
});

test('a folder whose name is taken gets the next free number', async () => {
  const wanted = Uri.file(join(folder, 'shop-backup'));
  for (const name of ['shop-backup', 'shop-backup-2', 'shop-backup-3']) {
    const free = await findUnusedFolder(wanted);
    expect(free.fsPath).toBe(join(folder, name));
    await writeNewFolderToUri(free, FILES);
  }
});

test('a single file goes to the chosen file system too', async () => {
  const file = join(folder, 'ca.crt');
  await writeFileToUri(elsewhere(file), 'certificate', 0o600);
  expect([...filesElsewhere.values()]).toEqual(['certificate']);
  expect(existsSync(file)).toBe(false);
});

test('on this machine files have their permissions, also those that were there before', async () => {
  await writeNewFolderToUri(Uri.file(join(folder, 'orders')), FILES);
  const modes = FILES.map(({ path }) => statSync(join(folder, 'orders', path)).mode & 0o777);
  expect(modes).toEqual([0o644, 0o600, 0o755]);
  const old = join(folder, 'old');
  writeFileSync(old, 'something longer than what comes');
  chmodSync(old, 0o644);
  await writeFileToUri(Uri.file(old), 'secret', 0o600);
  expect([readFileSync(old, 'utf8'), statSync(old).mode & 0o777]).toEqual(['secret', 0o600]);
});

test('on Windows, no file counts as private', () => {
  const platform = vi.spyOn(process, 'platform', 'get');
  platform.mockReturnValue('linux');
  expect(supportsFilePermissions(Uri.file(folder))).toBe(true);
  platform.mockReturnValue('win32');
  expect(supportsFilePermissions(Uri.file(folder))).toBe(false);
  platform.mockRestore();
});

test('a folder that exists is left as it is, and one that cannot be completed is removed', async () => {
  await expect(writeNewFolderToUri(Uri.file(folder), FILES)).rejects.toThrow(
    `${folder} could not be written`,
  );
  expect(existsSync(join(folder, 'compose.yaml'))).toBe(false);
  const chosen = join(folder, 'orders');
  // A file stands where a folder is wanted.
  const impossible = [...FILES, { path: 'start.sh/x', content: '', mode: 0o644 }];
  await expect(writeNewFolderToUri(Uri.file(chosen), impossible)).rejects.toThrow('could not be written');
  expect(existsSync(chosen)).toBe(false);
});
