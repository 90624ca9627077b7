// @module-tag all
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { filesOf, planJobs } from '../../../scripts/test/plan';
import { selectionFor } from '../../../scripts/test/selection';
import type { TestSet } from '../../../scripts/test/tier-run';
import { projectDir } from '../../lab/paths';
import { run } from '../../lab/run';

interface Listed {
  readonly file: string;
  readonly fullName: string;
  readonly tags: readonly string[];
}

/** As Vitest finds them. The sets choose their files by their text, which could miss a tag. */
let tests: readonly Listed[];

beforeAll(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'listed-'));
  try {
    const list = join(folder, 'tests.json');
    const env = { ...process.env, TMPDIR: folder, LAB_VSIX: 'is not needed', LAB_IMAGE: '' };
    const args = ['--import', 'tsx', 'test/unit/runner/list-tests.mts', list];
    await run(process.execPath, args, { cwd: projectDir, env, timeoutMs: 280_000 });
    tests = JSON.parse(readFileSync(list, 'utf8'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}, 300_000);

/** A test that two tiers run is listed twice. */
function testsOf(set: TestSet, hasServers = true): Listed[] {
  const onBuiltIn = set === 'core' ? ['servers'] : ['servers', 'journey-built-in'];
  const named = [...(hasServers ? onBuiltIn : []), 'engine', 'journey'];
  return planJobs({ set, named, filters: [], title: undefined }, hasServers).flatMap((job) => {
    const files = new Set(filesOf(job));
    const selection = job.tier.project && selectionFor(job.tier.project, job);
    return tests.filter(({ file, tags }) => files.has(file) && selection?.has(tags));
  });
}

const names = (listed: readonly Listed[]): string[] =>
  listed.map(({ file, fullName }) => `${file} ${fullName}`).sort();

test.each([true, false])(
  'every test runs once, for a merge or for a release (`servers`: %s)',
  (hasServers) => {
    expect(tests.length).toBeGreaterThan(1000);
    expect(names([...testsOf('merge', hasServers), ...testsOf('release', hasServers)])).toEqual(names(tests));
    expect(names(testsOf('all', hasServers))).toEqual(names(tests));
  },
);

test('npm test runs every core test once, and each file that it counts on has one', () => {
  const left = ['slow', 'all', 'release'];
  const core = tests.filter(({ tags }) => tags.includes('core') && !left.some((tag) => tags.includes(tag)));
  expect(names(testsOf('core'))).toEqual(names(core));
  const folders = (files: readonly string[]) => new Set(files.map((file) => file.split('/', 3).join('/')));
  const jobs = planJobs({ set: 'core', named: ['engine', 'journey'], filters: [], title: undefined }, true);
  expect(folders(core.map(({ file }) => file))).toEqual(folders(jobs.flatMap((job) => filesOf(job) ?? [])));
});

test('every proof of data safety is a test that guards each change', () => {
  const readme = readFileSync(join(projectDir, 'test/engine/data-safety/README.md'), 'utf8');
  const proofs = [...readme.replaceAll(/\n {2,}/g, ' ').matchAll(/^- ([A-Z]\d+) (.*)$/gm)];
  expect(proofs.length).toBeGreaterThan(80);
  const merge = testsOf('merge');
  const isProof = (file: string, words: string): boolean =>
    /^test\/(unit|built-in|host|page)\//.test(file)
      ? readFileSync(join(projectDir, file), 'utf8').includes(words)
      : merge.some((one) => one.file === file && one.fullName.includes(words));
  const lost: string[] = [];
  let file = '';
  for (const [, code, line = ''] of proofs) {
    for (const [, path, words = ''] of line.matchAll(/`(\S+\.test\.ts)`|“(.*?)”/g)) {
      if (path) file = path.startsWith('test/') ? path : `test/engine/${path}`;
      if (!isProof(file, words)) lost.push(`${code} ${file} ${words}`);
    }
  }
  expect(lost).toEqual([]);
});
