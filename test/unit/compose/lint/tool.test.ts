import { expect, test } from 'vitest';
import { lintTool } from '../../../../src/api/compose/lint-tool';
import type { LintJson } from '../../../../src/compose/lint/lint-json';
import type { Application } from '../../../../src/core/application';
import { silentLog } from '../../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { BROKEN, Folder, WORKING } from './folder';

/** The application has no engine. */
async function call(input: object, isTrusted = true): Promise<LintJson> {
  const app = {
    log: silentLog,
    monitor: { hasEngine: async () => false },
    isWorkspaceTrusted: () => isTrusted,
  } as Application;
  return JSON.parse(
    await lintTool.invoke(app, input, {
      operation: { signal: NEVER_ABORTED, reportStep() {} },
      resolveKeyConflict: async () => 'leave',
    }),
  );
}

test('an assistant gets the problems and the patch, which is not applied', async () => {
  const folder = new Folder({ 'compose.yaml': BROKEN });
  const { projects } = await call({ path: folder.path });
  expect(projects).toMatchObject([
    {
      problems: [{ rule: 'master-address', file: folder.at('compose.yaml'), line: 6 }],
      fix: { written: false, diff: expect.stringContaining('+    command: redis-server --replicaof master') },
    },
  ]);
  expect(folder.read('compose.yaml')).toBe(BROKEN);
  expect(lintTool.confirm).toBeUndefined();
});

test('it can name the files of a project, and rules to ignore', async () => {
  const { path } = new Folder({ 'a.yml': WORKING, 'b.yml': BROKEN });
  const files = ['a.yml', 'b.yml'];
  expect((await call({ path, files })).errors).toBe(1);
  expect((await call({ path, files, ignore: ['master-address'] })).errors).toBe(0);
  await expect(call({ path, files, ignore: ['master-adress'] })).rejects.toThrow('mean master-address?');
});

test('a relative path is refused, and so is an untrusted workspace', async () => {
  const { path } = new Folder({ 'compose.yaml': BROKEN });
  await expect(call({ path: 'compose.yaml' })).rejects.toThrow('must be absolute');
  await expect(call({ path }, false)).rejects.toThrow('only in a trusted workspace');
});

test('a patch with masked passwords comes with the command that applies it', async () => {
  const folder = new Folder({
    'compose.yaml': BROKEN.replace('--replicaof', '--requirepass s3cret --replicaof'),
  });
  const { note } = (await call({ path: folder.path })) as { note?: string };
  expect(note).toContain('cannot be applied as it is');
  await folder.lint(
    ...String(note)
      .replace(/.* lint /, '')
      .replaceAll("'", '')
      .split(' '),
  );
  expect(folder.read('compose.yaml')).toContain('--requirepass s3cret --replicaof master');
  expect(await call({ path: new Folder({ 'compose.yaml': BROKEN }).path })).not.toHaveProperty('note');
});
