import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readArguments } from '../../../../scripts/test/arguments';
import { changedFiles } from '../../../../scripts/test/changed-files';
import { longTestsOf, MAPPED_PATHS } from '../../../../scripts/test/features';
import { withLongTests } from '../../../../scripts/test/plan';
import { projectDir } from '../../../lab/paths';

const find = (pattern: string): string[] =>
  globSync(pattern, { cwd: projectDir }).map((file) => file.replaceAll('\\', '/'));

test('every source folder has long tests, whatever a file in it is called', () => {
  const folders = new Set(find('{src,webview-ui}/**/*.{ts,tsx,css}').map((file) => posix.dirname(file)));
  expect(folders).toContain('src/topologies/backup/restore');
  const unmapped = [...folders].filter((folder) => longTestsOf(`${folder}/new.ts`).length === 0);
  expect(unmapped, 'add them to scripts/test/features.ts').toEqual([]);
});

test('every test that a source is mapped to exists', () => {
  const tests = find('test/**/*.test.ts');
  expect(MAPPED_PATHS.filter((path) => !tests.some((file) => file.startsWith(path)))).toEqual([]);
});

test.each([
  ['src/ui/topologies/backup.ts', 'test/engine/topologies/backup/'],
  ['src/core/locks/lease.ts', 'test/engine/core/locks/'],
  ['src/topologies/failover/promote.ts', 'test/engine/topologies/data-safety/'],
  ['src/core/time-limits.ts', 'test/engine/core/locks/'],
  ['test/fixtures/fixture.ts', 'test/engine/topologies/create/'],
  ['webview-ui/side-panel/side-panel.ts', 'test/page/'],
  ['test/engine/diagnosis/repair/mend.ts', 'test/engine/diagnosis/repair/'],
  ['test/journey/tls.test.ts', 'test/journey/tls.test.ts'],
])('a change of %s runs %s', (file, tests) => {
  expect(longTestsOf(file)).toContain(tests);
});

test('every test of a changed feature runs, and all else as in npm test', () => {
  const paths = ['docs/guide.md', 'src/topologies/traffic/new.ts'].flatMap(longTestsOf);
  const jobs = withLongTests(readArguments([]), true, paths);
  const traffic = 'test/engine/topologies/traffic/traffic.test.ts';
  expect(
    jobs.map(({ set, tier, filters, except = [] }) =>
      [set, tier.id, ...filters, ...except.map((file) => `not ${file}`)].join(' '),
    ),
  ).toEqual([
    ...['core lint', 'core types', 'core unit', 'core page'],
    ...[`core engine-built-in not ${traffic}`, `all engine-built-in ${traffic}`],
    ...['core host', `core engine not ${traffic}`, `all engine ${traffic}`],
    ...['all journey-built-in test/journey/traffic.test.ts', 'all journey test/journey/traffic.test.ts'],
  ]);
});

test.each([
  [['--changed'], undefined, []],
  [['--changed', '--verbose'], undefined, []],
  [['--changed', 'engine'], undefined, ['engine']],
  [['--changed', 'HEAD~2', 'engine'], 'HEAD~2', ['engine']],
])('%j compares with %s', (words, ref, named) => {
  expect(readArguments(words)).toMatchObject({ changed: { ref }, named, filters: [] });
});

test('changes are what was committed, staged, edited, moved or added since the branch began', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'changes-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  const git = (...args: string[]) =>
    execFileSync('git', [...settings.flatMap((one) => ['-c', one]), ...args], { cwd, stdio: 'pipe' });
  const write = (file: string, content = file) => writeFileSync(join(cwd, file), content);
  const commit = (...files: string[]): void => {
    for (const file of files) write(file);
    git('add', '.');
    git('commit', '--no-verify', '-m', 'a commit');
  };
  git('init', '-b', 'main');
  write('.gitignore', 'ignored');
  commit('same', 'edited', 'before');
  git('branch', 'work');
  commit('only on main');
  git('checkout', 'work');
  commit('committed');
  git('mv', 'before', 'after');
  write('edited', 'again');
  for (const file of ['new 文件', 'ignored']) write(file);

  const uncommitted = ['after', 'before', 'edited', 'new 文件'];
  expect(await changedFiles(undefined, cwd)).toEqual({
    ref: 'main',
    files: [...uncommitted, 'committed'].sort(),
  });
  expect((await changedFiles('HEAD', cwd)).files).toEqual(uncommitted);
  await expect(changedFiles('nowhere', cwd)).rejects.toThrow('nowhere');
});
