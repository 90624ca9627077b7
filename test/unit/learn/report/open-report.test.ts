import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Uri } from 'vscode';
import { offerToOpenReport } from '../../../../src/ui/core/open-report';
import { env, notices } from '../../../fixtures/offline/fake-vscode';

/** Presses Open on the local side of a WSL window. */
function pressOpen(user: string, platform: NodeJS.Platform) {
  const folder = mkdtempSync(join(tmpdir(), user));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  notices.length = 0;
  env.openExternal.mockClear();
  const file = Uri.file('/home/report.html').with({ scheme: 'vscode-remote', authority: 'wsl+Ubuntu' });
  const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
  onTestFinished(() => spy.mockRestore());
  const done = offerToOpenReport(folder, file, '<h1>报告</h1>');
  notices[0]?.press('Open');
  return { done, page: Uri.joinPath(Uri.file(folder), 'report.html') };
}

test('on Windows, a report below a Chinese user name is offered as a path to copy', async () => {
  const { done, page } = pressOpen('张三', 'win32');
  await expect.poll(() => notices[1]?.message).toContain(page.fsPath);
  notices[1]?.press('Copy');
  await done;
  expect(readFileSync(await env.clipboard.readText(), 'utf8')).toBe('<h1>报告</h1>');
  expect(env.openExternal).not.toHaveBeenCalled();
});

test.for([
  ['zhang', 'win32'],
  ['张三', 'darwin'],
] as const)('a report below %s is opened on %s', async ([user, platform]) => {
  const { done, page } = pressOpen(user, platform);
  await done;
  expect(env.openExternal).toHaveBeenCalledExactlyOnceWith(page);
});
