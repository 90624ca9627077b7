import { posix, win32 } from 'node:path';
import { expect, test } from 'vitest';
import { locateProjectFiles } from '../../../src/compose/projects/label-paths';

test.each([
  ['as they are', posix, '/p', '/p/a.yml,/p/b.yml', ['/p', '/p/a.yml', '/p/b.yml']],
  ['with a comma in a name', posix, '/a,b', '/a,b/a.yml,/a,b/b.yml', ['/a,b', '/a,b/a.yml', '/a,b/b.yml']],
  ['as typed for podman-compose', posix, '/p/deploy', 'deploy/a.yml', ['/p/deploy', '/p/deploy/a.yml']],
  [
    'of Windows in WSL',
    posix,
    'C:\\p',
    'C:\\p\\a.yml,D:\\b.yml',
    ['/mnt/c/p', '/mnt/c/p/a.yml', '/mnt/d/b.yml'],
  ],
  [
    'of a share of WSL in WSL',
    posix,
    '\\\\wsl$\\Debian\\p',
    '\\\\wsl$\\Debian\\p\\a.yml',
    ['/p', '/p/a.yml'],
  ],
  ['of WSL in Windows', win32, '/mnt/c/p', '/mnt/c/p/a.yml', ['C:\\p', 'C:\\p\\a.yml']],
])('the paths in labels are found %s', (_, path, workingDir, configFiles, existing) => {
  const exists = (file: string) => existing.includes(file);
  const { folder, files } = locateProjectFiles(
    { workingDir, configFiles, environmentFile: '' },
    { path, exists },
  );
  expect([folder, ...files]).toEqual(existing);
});
