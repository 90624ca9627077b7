import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Uri } from 'vscode';
import { Failure } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';
import { runCommandReportingErrors } from '../../../../src/ui/core/run-command';
import { openManual } from '../../../../src/ui/help';
import { env, executed, notices } from '../../../fixtures/offline/fake-vscode';
import { root } from '../../../fixtures/offline/project-files';
import { contextWith } from './context';

beforeEach(() => {
  notices.length = 0;
  executed.length = 0;
});
afterEach(() => {
  env.language = 'en';
  vi.restoreAllMocks();
});

test.each([
  ['en', undefined, 'README.md', ''],
  ['en', 'the-id-of-a-row', 'README.md', ''],
  ['en', '../package.md', 'README.md', ''],
  ['en', 'faq.md#section', 'faq.md', 'section'],
  ['en', 'guide.md', 'guide.md', ''],
  ['zh-cn', undefined, 'guide.zh-cn.md', ''],
  ['zh-cn', 'guide.md', 'guide.zh-cn.md', ''],
  ['zh-cn', 'guide.md#section', 'guide.md', 'section'],
  ['zh-cn', 'faq.md', 'faq.md', ''],
  ['zh-cn', 'README.md', 'README.md', ''],
])('in %s, Help for %s previews %s', async (language, target, page, fragment) => {
  env.language = language;
  const change = vi.spyOn(Uri.prototype, 'with');
  await openManual({ extensionUri: Uri.file(root) }, target);
  expect(executed).toEqual([['markdown.showPreview', Uri.joinPath(Uri.file(root), 'docs', page)]]);
  expect(change.mock.calls[0]?.[0].fragment ?? '').toBe(fragment);
});

test('a failure that cites the manual has a button that opens the section', async () => {
  const section = 'outside-docker.md#permissions';
  await runCommandReportingErrors(contextWith(), 'redisTopologyLab.refresh', [], async () => {
    throw new Failure(text('It is forbidden'), { next: text('See {0}.', section) });
  });
  expect(notices[0]?.buttons).toEqual(['Open Manual']);
  notices[0]?.press('Open Manual');
  await vi.waitFor(() => expect(executed).toEqual([['redisTopologyLab.help', section]]));
});
