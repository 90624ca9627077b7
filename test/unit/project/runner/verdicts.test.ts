import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { summary } from '../../../../scripts/test/summary';
import type { TierOptions, TierResult } from '../../../../scripts/test/tier-run';
import { projectDir } from '../../../lab/paths';
import { run } from '../../../lab/run';

const TESTS = `
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Unavailable } from '../../test/lab/unavailable';
const lack = () => { throw new Unavailable('root'); };
test('passes', () => {});
test("doesn't expand $HOME", () => { throw new Error('wrong'); });
test.skip('is skipped', () => {});
test('is not selected', { tags: ['long'] }, () => {});
test('lacks something', lack);
test('fails before it lacks something', () => { expect.soft(1).toBe(2); lack(); });
describe('after a hook that lacks something', () => {
  beforeAll(lack);
  afterAll(() => { throw new Error('nothing to clean up'); });
  test('never starts', () => {});
});
`;

const MAIN = `
import { writeFileSync } from 'node:fs';
import { runVitest } from '../../scripts/test/vitest-run.mjs';
const options = { filters: [], set: 'core', ...JSON.parse(process.argv[2]) };
writeFileSync('result.json', JSON.stringify(await runVitest('unit', options, () => {}, process.cwd())));
process.exit(0);
`;

async function runFiles(
  files: Record<string, string>,
  options: Partial<TierOptions> = {},
): Promise<TierResult> {
  mkdirSync(join(projectDir, '.lab'), { recursive: true });
  const cwd = mkdtempSync(join(projectDir, '.lab', 'verdicts-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const config = {
    test: {
      name: 'unit',
      maxWorkers: 1,
      tags: ['long', 'release', 'weekly', 'docker', 'linux', 'posix'].map((name) => ({ name })),
    },
  };
  writeFileSync(join(cwd, 'vitest.config.mjs'), `export default ${JSON.stringify(config)}`);
  for (const [name, code] of Object.entries(files)) writeFileSync(join(cwd, name), code);
  writeFileSync(join(cwd, 'main.mts'), MAIN);
  await run(process.execPath, ['--import', 'tsx', 'main.mts', JSON.stringify(options)], {
    cwd,
    timeoutMs: 60_000,
  });
  return JSON.parse(readFileSync(join(cwd, 'result.json'), 'utf8'));
}

test('the shards together run each file once, but for those that are left out', {
  tags: ['long'],
}, async () => {
  const names = ['a.test.ts', 'b.test.ts', 'c.test.ts', 'd.test.ts'];
  const code = "import { test } from 'vitest'; test('passes', () => {});";
  const files = Object.fromEntries([...names, 'other.test.ts'].map((name) => [name, code]));
  const ran: string[] = [];
  for (const index of [1, 2]) {
    const result = await runFiles(files, { shard: { index, count: 2 }, except: ['other'] });
    expect(result).toMatchObject({ passed: 2, failures: [] });
    ran.push(...Object.keys(result.files));
  }
  expect(ran.sort()).toEqual(names);
});

test('failed and skipped tests fail the run, and those that the machine cannot run are listed', {
  tags: ['long'],
}, async () => {
  const result = await runFiles({ 'a.test.ts': TESTS });
  const lines = summary([{ ...result, tier: 'unit', set: 'core', seconds: 1 }]).split('\n');
  expect(lines).toContain('not run: unit: a.test.ts: needs root (2 tests)');
  expect(lines).toContain('failed: unit: a.test.ts: is skipped: skipped');
  expect(lines).toContain(`        again: npm test -- unit a.test.ts -t "doesn't expand "`);
  expect(lines.at(-1)).toBe('1 passed, 3 failed, 2 not run');
});
