import { realpathSync, symlinkSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { withTempProjectCopy } from '../../../src/compose/projects/check-patch';
import { silentLog } from '../../../src/core/model/log';
import { Folder } from './lint/folder';

test('a resolved path in the scratch copy maps back to the project, even if the temporary folder is a symlink', {
  tags: ['posix'],
}, async () => {
  const folder = new Folder({ 'real/keep': '' });
  symlinkSync('real', folder.at('link'));
  vi.stubEnv('TMPDIR', folder.at('link'));
  const path = await withTempProjectCopy(
    new Map(),
    ['/shop/src'],
    silentLog,
    async ({ pathInCopy, restorePaths }) => restorePaths(realpathSync(pathInCopy('/shop/src'))),
  );
  expect(path).toBe('/shop/src');
});
