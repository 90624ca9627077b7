import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EXCEPTIONS, longTestsOf } from '../../../../scripts/test/affected-tests';
import { readArguments } from '../../../../scripts/test/arguments';
import { changedFiles } from '../../../../scripts/test/changed-files';
import { withLongTests } from '../../../../scripts/test/plan';
import { projectDir } from '../../../lab/paths';

const find = (pattern: string): string[] =>
  globSync(pattern, { cwd: projectDir }).map((file) => file.replaceAll('\\', '/'));

test('every source file selects more than unit tests', () => {
  const sources = find('{src,webview-ui}/**/*.{ts,tsx,css}');
  expect(sources).toContain('src/extension.ts');
  const unguarded = sources.filter((file) =>
    longTestsOf(file).every((path) => path.startsWith('test/unit/')),
  );
  expect(unguarded, 'add them to scripts/test/affected-tests.ts').toEqual([]);
});

test('every engine test of the product is selected by some source file', () => {
  const paths = [...new Set(find('src/**/*.ts').flatMap(longTestsOf))];
  const unselected = find('test/engine/*/**/*.test.ts').filter(
    (file) => !file.startsWith('test/engine/project/') && !paths.some((path) => file.startsWith(path)),
  );
  expect(unselected, 'add them to scripts/test/affected-tests.ts').toEqual([]);
});

test('every path that an exception names exists', () => {
  const files = [...find('{docs,l10n,media,scripts,src,test,webview-ui}/**/*.*'), ...find('*.*')];
  const paths = [...EXCEPTIONS].flat(2);
  expect(paths.filter((path) => !files.some((file) => file.startsWith(path)))).toEqual([]);
});

test.each([
  // The mirrored folders, however deep the file lies and whatever it is called.
  ['src/topologies/backup/restore/failover.ts', 'unit/topologies/backup/ engine/topologies/backup/'],
  // Without a mirror, the folder above.
  ['src/compose/checks/new.ts', 'unit/compose/ engine/compose/'],
  ['src/topologies/new/new.ts', 'unit/topologies/ engine/topologies/'],
  ['src/drills/new.ts', 'unit/drills/ engine/drills/'],
  // An exception adds to the mirror, and replaces the folder above.
  [
    'src/topologies/slots/new.ts',
    'unit/topologies/slots/ engine/topologies/slots/ engine/topologies/data-safety/',
  ],
  ['src/topologies/backlog/new.ts', 'unit/topologies/backlog/ engine/topologies/lost-writes/'],
  // The longest exception counts.
  ['src/ui/new.ts', 'unit/ui/ host/ journey/'],
  ['src/ui/drills/new.ts', 'unit/ui/ journey/cluster-check journey/drill journey/endpoint'],
  ['test/fixtures/offline/broken.ts', ''],
  ['webview-ui/side-panel/side-panel.ts', 'page/'],
  ['test/engine/diagnosis/repair/mend.ts', 'engine/diagnosis/repair/'],
  ['test/journey/tls.test.ts', 'journey/tls.test.ts'],
  ['docs/guide.md', ''],
])('a change of %s selects "%s"', (file, tests) => {
  expect(longTestsOf(file).join(' ').replaceAll('test/', '')).toBe(tests);
});

test('every test of a changed feature runs, and all else as in npm test', () => {
  const paths = ['docs/guide.md', 'src/topologies/traffic/new.ts'].flatMap(longTestsOf);
  const jobs = withLongTests(readArguments([]), true, paths);
  const unit = find('test/unit/topologies/traffic/*.test.ts').sort();
  const traffic = 'test/engine/topologies/traffic/traffic.test.ts';
  expect(
    jobs.map(({ set, tier, filters, except = [] }) =>
      [set, tier.id, ...filters, ...except.map((file) => `not ${file}`)].join(' '),
    ),
  ).toEqual([
    ...['core lint', 'core types'],
    ...[`core unit not ${unit.join(' not ')}`, `all unit ${unit.join(' ')}`, 'core page'],
    ...[`core engine-built-in not ${traffic}`, `all engine-built-in ${traffic}`],
    ...['core host', `core engine not ${traffic}`, `all engine ${traffic}`],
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
