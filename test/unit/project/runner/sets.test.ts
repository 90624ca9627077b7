import { expect, test } from 'vitest';
import { readArguments } from '../../../../scripts/test/arguments';
import { failOnOmissions } from '../../../../scripts/test/omissions';
import { type Job, planJobs } from '../../../../scripts/test/plan';
import { LONG_STAGES, STAGES } from '../../../../scripts/test/tier';
import { NO_TESTS } from '../../../../scripts/test/tier-run';

const plan = (line: string, hasBuiltIn = true): Job[] =>
  planJobs(readArguments(line.split(' ').filter(Boolean)), hasBuiltIn);

test.each([
  ['', true, 'lint types unit page engine-built-in host engine'],
  ['', false, 'lint types unit page host engine'],
  ['engine', true, 'engine-built-in engine'],
  ['engine --on docker', true, 'engine'],
  ['engine --on podman', true, 'engine-podman'],
  ['journey --on built-in', true, 'journey-built-in'],
  ['--shard 1/2', false, 'lint types unit page host engine'],
  ['--shard 2/2', false, 'unit page engine'],
  ['--set release engine --except engine-podman', true, 'engine-built-in engine engine-current-docker'],
  ['--set release engine', true, 'engine-built-in engine engine-current-docker engine-podman'],
])('"%s" (built-in engine: %s) runs %s', (line, hasBuiltIn, ids) => {
  const jobs = plan(line, hasBuiltIn);
  expect(jobs.map(({ tier }) => tier.id).join(' ')).toBe(ids);
  // One engine alone must run all the tests, not only its share.
  expect(jobs.every(({ isShared }) => isShared === (hasBuiltIn && !line.includes('--on')))).toBe(true);
});

test('tiers with journeys never run side by side, because the wizard proposes the same ports in each', () => {
  for (const stage of [...STAGES, ...LONG_STAGES]) {
    const lanes = stage.filter((lane) => lane.some(({ name }) => name === 'journey' || name === 'built-in'));
    expect(lanes.length).toBeLessThanOrEqual(1);
  }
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

test.each([
  ['--shard 0/3', 'I from 1 to N'],
  ['--shard 4/3', 'I from 1 to N'],
  ['--shard 2', 'I from 1 to N'],
  ['--shard 1/2 handover', '--shard chooses the files itself'],
  ['--failed -t title', '--failed chooses the files itself'],
  ['--changed --shard 1/2', '--changed chooses the files itself'],
  ['--set merge --changed', 'npm test -- --changed'],
  ['--failed --except handover', 'Leave out --except'],
  ['--on mars', 'one of docker, built-in'],
  ['--may-lack root', 'needs --strict'],
  ['--set hour', 'one of core, merge, release, all'],
])('%s is refused', (line, message) => {
  expect(() => plan(line)).toThrow(message);
});
