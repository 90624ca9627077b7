import { globSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readArguments } from '../../../scripts/test/arguments';
import { filesOf, type Job, planJobs } from '../../../scripts/test/plan';
import { secondsOf, shardOf } from '../../../scripts/test/shards';
import { TEST_SETS } from '../../../scripts/test/tier-run';
import { projectDir } from '../../lab/paths';

const plan = (line: string, hasServers = true): Job[] =>
  planJobs(readArguments(line.split(' ').filter(Boolean)), hasServers);

const piecesOf = (job: Job): (string | undefined)[] =>
  job.filters.length > 0 ? [...job.filters] : (filesOf(job) ?? [undefined]);

const namesOf = (jobs: readonly Job[]): string[] =>
  jobs.flatMap((job) => piecesOf(job).map((file) => `${job.tier.name} ${file ?? ''}`));

/** Folders of test/engine that are no feature, or that run only before a release. */
const WITHOUT_CORE = ['engines', 'lab', 'search'];

test('npm test runs a test of every feature on real servers', () => {
  const core = namesOf(plan('servers engine'));
  const folders = globSync('test/engine/*/', { cwd: projectDir }).map((folder) => basename(folder));
  expect(folders).toContain('data-safety');
  const without = folders.filter((folder) => !core.some((name) => name.includes(`test/engine/${folder}/`)));
  expect(without.sort(), 'give one short test of each the option CORE').toEqual(WITHOUT_CORE);
});

test('`engine` runs the tests of `servers` if that cannot run, or if the core is asked of `engine` alone', () => {
  const files = (jobs: Job[]) => new Set(jobs.flatMap(piecesOf).filter((file) => file?.includes('engine/')));
  const both = files(plan('servers engine'));
  expect(files(plan('engine'))).toEqual(both);
  expect(plan('', false).map(({ tier }) => tier.name)).not.toContain('servers');
  expect(plan('--set merge', false).every(({ withServers }) => !withServers)).toBe(true);
});

describe.each(TEST_SETS)('the shards of the set %s', (set) => {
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
  ['--set hour', 'one of core, merge, release, all'],
])('%s is refused', (line, message) => {
  expect(() => plan(line)).toThrow(message);
});
