// @module-tag long
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { filesOf, planJobs } from '../../../../scripts/test/plan';
import { SET_TAGS, selectionFor } from '../../../../scripts/test/selection';
import type { TestSet } from '../../../../scripts/test/tier-run';
import { projectDir } from '../../../lab/paths';
import { run } from '../../../lab/run';

interface Listed {
  readonly file: string;
  readonly fullName: string;
  readonly tags: readonly string[];
}

/** As Vitest finds them when it imports their files. */
let tests: readonly Listed[];
let parsedAsCore: readonly string[];
/** The tagged files of `unit` and `page`, as Vitest's parser sees them. */
let quickTests: readonly Listed[];

beforeAll(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'listed-'));
  try {
    const list = join(folder, 'tests.json');
    const env = { ...process.env, TMPDIR: folder, LAB_VSIX: 'is not needed', LAB_IMAGE: '' };
    const args = ['--import', 'tsx', 'test/unit/project/runner/list-tests.mts', list];
    await run(process.execPath, args, { cwd: projectDir, env, timeoutMs: 280_000 });
    ({ tests, parsedAsCore, quickTests } = JSON.parse(readFileSync(list, 'utf8')));
  } finally {
    rmSync(folder, { recursive: true });
  }
}, 300_000);

/** A test that two tiers run is listed twice. */
function testsOf(set: TestSet, hasBuiltIn = true): Listed[] {
  const named = set === 'core' ? ['engine'] : ['engine', 'journey'];
  const jobs = planJobs({ set, named, on: undefined, filters: [], title: undefined }, hasBuiltIn);
  return jobs
    .filter(({ tier }) => tier.on === 'docker' || tier.on === 'built-in')
    .flatMap((job) => {
      const files = new Set(filesOf(job));
      const selection = job.tier.project && selectionFor(job.tier.project, job);
      return tests.filter(({ file, tags }) => files.has(file) && selection?.has(tags));
    });
}

const names = (listed: readonly Listed[]): string[] =>
  listed.map(({ file, fullName }) => `${file} ${fullName}`).sort();

test.each([true, false])(
  'every test runs once, for a merge, for a release, or weekly with the catalog (built-in engine: %s)',
  (hasBuiltIn) => {
    expect(tests.length).toBeGreaterThan(1000);
    const weekly = tests.filter(
      ({ file, tags }) => tags.includes('weekly') && file.includes('programs/catalog/'),
    );
    expect(names([...weekly, ...testsOf('merge', hasBuiltIn), ...testsOf('release', hasBuiltIn)])).toEqual(
      names(tests),
    );
    expect(names(testsOf('all', hasBuiltIn))).toEqual(names(tests));
  },
);

test('a test has at most one tag that says when it runs', () => {
  const setTagsOf = ({ fullName, tags }: Listed): string[] => {
    // `onServers` repeats a core test on further servers, and the repetitions inherit its tag.
    const isRepetition = tags.includes('release') && /(^|> )on \S+:\S+ > /.test(fullName);
    return SET_TAGS.filter((tag) => tags.includes(tag) && !(tag === 'core' && isRepetition));
  };
  expect(quickTests.length).toBeGreaterThan(20);
  expect(names([...tests, ...quickTests].filter((one) => setTagsOf(one).length > 1))).toEqual([]);
});

test('`core` is only on tests in engine, and `long` only on tests in unit and page', () => {
  const misplaced = [...tests, ...quickTests].filter(
    ({ file, tags }) =>
      (tags.includes('core') && !file.startsWith('test/engine/')) ||
      (tags.includes('long') && !/^test\/(unit|page)\//.test(file)),
  );
  expect(names(misplaced)).toEqual([]);
});

const filesWith = (listed: readonly Listed[]): string[] =>
  [...new Set(listed.map(({ file }) => file))].sort();

test('Vitest’s parser, by which npm test chooses its files, finds every file with a core test', () => {
  const core = tests.filter(({ tags }) => tags.includes('core') && !tags.includes('release'));
  expect(names(testsOf('core'))).toEqual(names(core));
  expect(parsedAsCore, "write { tags: ['core'] } in the call of `test` or `describe`").toEqual(
    filesWith(core),
  );
});

/** Folders of test/engine that are no feature, or that have no short test. */
const WITHOUT_CORE = [
  'cli/machines',
  'core/startup',
  'core/stored',
  'project/runner',
  'project/search',
  'topologies/modules',
];

test('npm test runs a test of every feature on real servers', () => {
  const folders = (listed: readonly Listed[]) =>
    new Set(listed.flatMap(({ file }) => /^test\/engine\/([^/]+(?:\/[^/]+)?)\//.exec(file)?.[1] ?? []));
  const withCore = folders(testsOf('core'));
  expect([...folders(tests)].filter((folder) => !withCore.has(folder)).sort()).toEqual(WITHOUT_CORE);
});

test('every proof of data safety exists, and each has a test that guards every change', () => {
  const readme = readFileSync(join(projectDir, 'test/engine/topologies/data-safety/README.md'), 'utf8');
  const proofs = [...readme.replaceAll(/\n {2,}/g, ' ').matchAll(/^- ([A-Z]\d+) (.*)$/gm)];
  expect(proofs.length).toBeGreaterThan(80);
  const merge = testsOf('merge');
  const isAmong = (listed: readonly Listed[], file: string, words: string): boolean => {
    if (!/^test\/(unit|built-in|host|page)\//.test(file))
      return listed.some((one) => one.file === file && one.fullName.includes(words));
    return readFileSync(join(projectDir, file), 'utf8').includes(words);
  };
  const faults: string[] = [];
  let file = '';
  for (const [, code, line = ''] of proofs) {
    // A file without words stands for all its tests.
    const named = [...line.matchAll(/`(\S+\.test\.ts)`(: )?|“(.*?)”/g)].flatMap(
      ([, path, hasWords, words = '']) => {
        if (path) file = path.startsWith('test/') ? path : `test/engine/${path}`;
        return hasWords ? [] : [[file, words] as const];
      },
    );
    for (const one of named) if (!isAmong(tests, ...one)) faults.push(`${code}: no test ${one.join(' ')}`);
    if (!named.some((one) => isAmong(merge, ...one))) faults.push(`${code}: none in the merge set`);
  }
  expect(faults).toEqual([]);
});
