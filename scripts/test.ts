// `npm test -- [tier…] [filter…] [options]`: .github/CONTRIBUTING.md lists the options.
import { mkdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isBuiltIn } from '../test/lab/built-in-engine';
import { chosenImage } from '../test/lab/chosen-image';
import { canInstallPackages } from '../test/lab/debian';
import { live } from '../test/lab/lifetime';
import { projectDir, resultsDir } from '../test/lab/paths';
import { messageOf, type Say, timedSay } from '../test/lab/say';
import { isUnavailable } from '../test/lab/unavailable';
import { longTestsOf } from './test/affected-tests';
import { readArguments, type TestArguments } from './test/arguments';
import { changedFiles } from './test/changed-files';
import { History } from './test/history';
import { failOnOmissions } from './test/omissions';
import { type Job, planJobs, withLongTests } from './test/plan';
import { WORKERS } from './test/projects.mjs';
import { Setup } from './test/setup';
import { counts, type Outcome, slowestFiles, summary } from './test/summary';
import { LONG_STAGES, STAGES, type Tier } from './test/tier';
import type { TierContext } from './test/tier-process';
import { NO_TESTS, type TierResult } from './test/tier-run';

async function chooseJobs(args: TestArguments, say: Say): Promise<Job[]> {
  const again = args.failed ? new History(resultsDir, args.set).failed : undefined;
  if (args.failed && !again)
    throw new Error('There is no earlier run. Run the tests without --failed first.');
  // The chosen image is on Docker only.
  const hasBuiltIn = canInstallPackages() && chosenImage() === undefined;
  const jobs = planJobs(args, hasBuiltIn, again);
  if (!args.changed) return jobs;
  const { ref, files } = await changedFiles(args.changed.ref);
  const paths = [...new Set(files.flatMap(longTestsOf))].sort();
  say(`files that differ from ${ref}: ${files.length}; long tests: ${paths.join(' ') || 'none'}`);
  // Further server versions would triple the time, and seldom differ.
  process.env.LAB_SERVERS ??= 'one';
  return withLongTests(args, hasBuiltIn, paths);
}

async function runTier(
  tier: Tier,
  context: TierContext,
  setup: Setup,
  mayLack: readonly string[] | undefined,
): Promise<Outcome> {
  let start: number | undefined;
  let result: TierResult;
  try {
    await setup.provide(tier.needs);
    start = performance.now();
    result = await tier.run(context);
  } catch (error) {
    const message = messageOf(error);
    if (isUnavailable(error)) {
      result = { ...NO_TESTS, notRun: [{ why: message }] };
    } else {
      console.log(`FAILED ${tier.id}\n${message}`);
      result = { ...NO_TESTS, failures: [{ message }] };
    }
  }
  if (mayLack) result = failOnOmissions(result, mayLack);
  context.say(`${tier.id}: ${counts([result])}`);
  return {
    ...result,
    tier: tier.name,
    on: tier.on,
    isWithoutDocker: isBuiltIn(),
    set: context.options.set,
    seconds: start === undefined ? 0 : (performance.now() - start) / 1000,
  };
}

live(async (atEnd, ending) => {
  const args = readArguments(process.argv.slice(2));
  const { set, failed, verbose, title, filters, shard } = args;
  const say = timedSay();
  mkdirSync(resultsDir, { recursive: true });
  const jobs = await chooseJobs(args, say);
  if (args.list) {
    for (const job of jobs)
      for (const file of job.filters.length > 0 ? job.filters : [''])
        console.log(`${job.set} ${job.tier.id} ${file}`.trim());
    return 0;
  }
  if (jobs.length === 0 && (failed || shard)) {
    console.log(failed ? 'Nothing failed last time.' : 'This shard is empty. Use fewer shards.');
    return 0;
  }
  if (!failed && !shard && !args.except && filters.length === 0 && title === undefined)
    for (const job of jobs) new History(resultsDir, job.set).begin(job.tier.id, job.filters);

  // A title also selects long tests, and so does naming a tier such as `journey`.
  const isCoreOnly =
    title === undefined && jobs.every((job) => job.set === 'core' && job.tier.sets.includes('core'));
  process.env.LAB_CORE_ONLY = String(isCoreOnly);

  let lastWords = '';
  // Registered first, so it runs last: the summary then follows the messages of an engine being stopped.
  atEnd(async () => void (lastWords && console.log(lastWords)));
  say(`running ${[...new Set(jobs.map(({ tier }) => tier.id))].join(', ')}`);
  const setup = new Setup(say);
  atEnd(() => setup.dispose());
  await setup.run.removeLeftovers();

  // On a new machine, downloads and image builds overlap with the first tiers.
  setup.prepare(jobs.flatMap(({ tier }) => tier.needs));
  // Many tests start the command line or an editor, which are large bundles.
  const env = { ...setup.run.env, NODE_COMPILE_CACHE: join(setup.run.env.TMPDIR ?? '', 'compile-cache') };

  const runInOrder = async (lane: readonly Tier[], workers: number): Promise<Outcome[]> => {
    const outcomes: Outcome[] = [];
    for (const { tier, ...options } of jobs.filter((job) => lane.includes(job.tier))) {
      ending.throwIfAborted();
      const outcome = await runTier(
        tier,
        { options: { ...options, workers }, env, verbose, say },
        setup,
        args.mayLack,
      );
      const isWhole = options.filters.length === 0 && !options.except && !options.shard;
      // A run of single tests says nothing about their files.
      if (title === undefined && !ending.aborted)
        new History(resultsDir, options.set).record(tier.id, outcome, isWhole || failed);
      outcomes.push(outcome);
    }
    return outcomes;
  };
  const outcomes: Outcome[] = [];
  const isLong = jobs.some((job) => job.tier.name === 'engine' && job.set !== 'core');
  for (const stage of isLong ? LONG_STAGES : STAGES) {
    const lanes = stage.filter((lane) => jobs.some((job) => lane.includes(job.tier)));
    const withWorkers = lanes.filter((lane) => lane.some(({ selects }) => selects !== 'nothing')).length || 1;
    // The first lane has the most work, and gets the worker that is left over.
    const shareOf = (index: number): number => Math.max(1, Math.ceil((WORKERS - index) / withWorkers));
    outcomes.push(...(await Promise.all(lanes.map((lane, i) => runInOrder(lane, shareOf(i))))).flat());
    ending.throwIfAborted();
  }
  say(`the slowest files:\n${slowestFiles(outcomes)}`);
  say(`the time of each file is in ${relative(projectDir, new History(resultsDir, set).timesFile)}`);
  const executed = outcomes.some((one) => one.passed + one.failures.length > 0);
  lastWords = summary(outcomes) + (executed ? '' : '\nNo test was run.');
  return executed && outcomes.every((one) => one.failures.length === 0) ? 0 : 1;
});
