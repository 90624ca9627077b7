import { describe, expect, test } from 'vitest';
import { readArguments } from '../../../scripts/test/arguments';
import { failOnOmissions } from '../../../scripts/test/omissions';
import { filesOf, type Job, planJobs } from '../../../scripts/test/plan';
import { secondsOf, shardOf } from '../../../scripts/test/shards';
import { NO_TESTS, TEST_SETS } from '../../../scripts/test/tier-run';

const plan = (line: string, hasBuiltIn = true): Job[] =>
  planJobs(readArguments(line.split(' ').filter(Boolean)), hasBuiltIn);

const piecesOf = (job: Job): (string | undefined)[] =>
  job.filters.length > 0 ? [...job.filters] : (filesOf(job) ?? [undefined]);

const namesOf = (jobs: readonly Job[]): string[] =>
  jobs.flatMap((job) => piecesOf(job).map((file) => `${job.tier.id} ${file ?? ''}`));

test.each([
  ['', true, 'lint types unit page engine-built-in host engine'],
  ['', false, 'lint types unit page host engine'],
  ['engine', true, 'engine-built-in engine'],
  ['engine --on docker', true, 'engine'],
  ['engine --on podman', true, 'engine-podman'],
  ['journey --on built-in', true, 'journey-built-in'],
  ['--set release engine', true, 'engine-built-in engine engine-current-docker engine-podman'],
])('"%s" (built-in engine: %s) runs %s', (line, hasBuiltIn, ids) => {
  const jobs = plan(line, hasBuiltIn);
  expect(jobs.map(({ tier }) => tier.id).join(' ')).toBe(ids);
  // One engine alone must run all the tests, not only its share.
  expect(jobs.every(({ isShared }) => isShared === (hasBuiltIn && !line.includes('--on')))).toBe(true);
});

test('with --strict, what did not run fails, unless it is for another system or was expected', () => {
  const notRun = [
    { what: 'a.test.ts', why: 'needs Linux', isForOtherSystem: true },
    { why: 'needs root and apt-get' },
    { what: 'b.test.ts', why: 'needs micromamba' },
  ];
  const { mayLack = [] } = readArguments(['--strict', '--may-lack', 'root']);
  expect(failOnOmissions({ ...NO_TESTS, notRun }, mayLack)).toMatchObject({
    notRun: notRun.slice(0, 2),
    failures: [{ file: 'b.test.ts', message: 'did not run: needs micromamba' }],
  });
  expect(readArguments([]).mayLack).toBeUndefined();
});

describe.each(TEST_SETS)('the shards of the set %s', { tags: ['long'] }, (set) => {
  const jobs = plan(`--set ${set}`);
  const shards = (count: number): Job[][] =>
    Array.from({ length: count }, (_, i) => shardOf(jobs, { index: i + 1, count }));

  test.each([1, 6])('are the whole set, with nothing twice, if there are %i', (count) => {
    expect(shards(count).flatMap(namesOf)).toEqual(namesOf(jobs));
  });

  test('differ from the average by no more than their longest piece', () => {
    const seconds = shards(6).map((shard) =>
      shard.flatMap((job) => piecesOf(job).map((file) => secondsOf(job, file))),
    );
    const sum = (all: number[]): number => all.reduce((a, b) => a + b, 0);
    for (const own of seconds)
      expect(Math.abs(sum(own) - sum(seconds.flat()) / 6)).toBeLessThanOrEqual(Math.max(...seconds.flat()));
  });
});

test.each([
  ['--shard 0/3', 'I from 1 to N'],
  ['--shard 4/3', 'I from 1 to N'],
  ['--shard 2', 'I from 1 to N'],
  ['--shard 1/2 handover', '--shard chooses the files itself'],
  ['--failed -t title', '--failed chooses the files itself'],
  ['--changed --shard 1/2', '--changed chooses the files itself'],
  ['--set merge --changed', 'npm test -- --changed'],
  ['--on mars', 'one of docker, built-in'],
  ['--may-lack root', 'needs --strict'],
  ['--set hour', 'one of core, merge, release, all'],
])('%s is refused', (line, message) => {
  expect(() => plan(line)).toThrow(message);
});
