import { existsSync, rmSync } from 'node:fs';
import { relative } from 'node:path';
import {
  BaseSequencer,
  createVitest,
  type Reporter,
  type TestCase,
  type TestModule,
  type TestSpecification,
  type TestSuite,
} from 'vitest/node';
import { isBuiltIn } from '../../test/lab/built-in-engine';
import { logFileOf } from '../../test/lab/log-files';
import { projectDir } from '../../test/lab/paths';
import { isUnavailable } from '../../test/lab/unavailable';
import { type Project, workersFor } from './projects.mjs';
import { and, not, selectionFor } from './selection';
import { filesToRun } from './test-files.mjs';
import type { NotRun, TestFailure, TierMessage, TierOptions, TierResult } from './tier-run';

/** Reports progress, and failures at once: Vitest gives the reasons only at the end, which can be half an hour later. */
class Progress implements Reporter {
  files = 0;
  #done = 0;

  constructor(private readonly send: (message: TierMessage) => void) {}

  /** How many files have no result. If a global setup fails, Vitest prints the error and reports no failed test. */
  get unfinished(): number {
    return this.files - this.#done;
  }

  onTestCaseResult(test: TestCase): void {
    if (unavailable(test)) return;
    for (const { message, cause, diff = '', stacks = [] } of test.result().errors ?? []) {
      const line = stacks.find(({ file }) => file === test.module.moduleId)?.line ?? 1;
      const details = [message, ...(cause ? [`Caused by: ${cause.message}`] : []), ...diff.split('\n', 30)]
        .join('\n')
        .trimEnd();
      this.send({
        kind: 'failure',
        text: `${test.module.relativeModuleId}:${line} > ${test.fullName}\n${details}`,
      });
    }
  }

  onTestModuleEnd(file: TestModule): void {
    for (const message of errorsOutsideTests(file))
      this.send({ kind: 'failure', text: `${file.relativeModuleId}\n${message}` });
    const log = logFileOf(file.project.name, file.relativeModuleId);
    const hasFailed =
      errorsOutsideTests(file).length > 0 ||
      file.children.allTests('failed').some((test) => !unavailable(test));
    if (!hasFailed) rmSync(log, { force: true });
    else if (existsSync(log))
      this.send({ kind: 'note', text: `the product's log is in ${relative(projectDir, log)}` });
    this.send({ kind: 'progress', done: ++this.#done, files: this.files });
  }
}

/** Runs a project of vitest.config.mts: the tests of it that belong to a set. */
export async function runVitest(
  project: Project,
  options: TierOptions,
  send: (message: TierMessage) => void,
  root = projectDir,
): Promise<TierResult> {
  const { title, shard } = options;
  const selection = selectionFor(project, options);
  const lacking = lackingTags(project);
  const { expression } = and(selection, ...[...lacking.keys()].map(not));
  const progress = new Progress(send);
  const vitest = await createVitest({
    root,
    run: true,
    watch: false,
    project,
    testNamePattern: title?.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'),
    tagsFilter: expression ? [expression] : undefined,
    passWithNoTests: true,
    ...(shard && { shard: `${shard.index}/${shard.count}` }),
    reporters: [['default', { summary: false }], progress],
  });
  try {
    await vitest.standalone();
    const nameOf = ({ moduleId }: TestSpecification): string =>
      relative(root, moduleId).replaceAll('\\', '/');
    const all = await filesToRun(vitest, project, options, selection);
    // Vitest applies its shard only to files that it has looked for itself.
    const files = shard ? await new BaseSequencer(vitest).shard(all) : all;
    progress.files = files.length;
    const { config } = vitest.getProjectByName(project);
    const most = Math.min(config.maxWorkers, options.workers ?? Infinity);
    const batches = Map.groupBy(files, (file) => Math.min(most, workersFor(nameOf(file))));
    const modules = new Set<TestModule>();
    const unhandled = new Set<unknown>();
    // The largest number comes first, because the global setup starts an engine for each worker.
    for (const [workers, batch] of [...batches].sort(([a], [b]) => b - a)) {
      config.maxWorkers = workers;
      const { testModules, unhandledErrors } = await vitest.runTestSpecifications(batch);
      const ran = testModules.filter((module) => batch.some(({ moduleId }) => moduleId === module.moduleId));
      for (const module of ran) modules.add(module);
      for (const error of unhandledErrors) unhandled.add(error);
    }
    // A global setup that lacks something has run no test.
    for (const error of unhandled)
      if (progress.unfinished === files.length && isUnavailable(error)) throw error;
    const isSelected = ({ tags, fullName }: TestCase): boolean =>
      selection.has(tags) && fullName.includes(title ?? '');
    const results = [...modules].map((file) => resultOf(file, isSelected, lacking));
    const failures = results.flatMap((one) => one.failures);
    for (const error of unhandled)
      failures.push({ message: `outside of all tests: ${(error as Error).message}` });
    if (progress.unfinished > 0)
      failures.push({ message: `test files that did not run: ${progress.unfinished}` });
    return {
      passed: results.reduce((sum, one) => sum + one.passed, 0),
      failures,
      notRun: results.flatMap((one) => one.notRun),
      files: Object.assign({}, ...results.map((one) => one.files)),
    };
  } finally {
    await vitest.close();
  }
}

/** Why tests with a tag cannot run here. */
function lackingTags(project: Project): Map<string, NotRun> {
  const lacking = new Map<string, NotRun>();
  if (process.platform !== 'linux') lacking.set('linux', { why: 'needs Linux', isForOtherSystem: true });
  if (process.platform === 'win32')
    lacking.set('posix', { why: 'needs Linux or macOS', isForOtherSystem: true });
  if (isBuiltIn() || project.endsWith('-built-in')) lacking.set('docker', { why: 'needs Docker' });
  return lacking;
}

function resultOf(
  module: TestModule,
  isSelected: (test: TestCase) => boolean,
  lacking: ReadonlyMap<string, NotRun>,
): TierResult {
  const file = module.relativeModuleId;
  const outside = errorsOutsideTests(module);
  const failures: TestFailure[] = outside.map((message) => ({ file, message }));
  const tests = [...module.children.allTests()];
  // A file that ends while it is imported has no tests.
  const whole = tests.length === 0 && unavailable(module);
  const notRun: NotRun[] = whole ? [{ what: file, why: whole }] : [];
  for (const test of tests) {
    const { state, errors } = test.result();
    if (state === 'passed' || (state === 'skipped' && !isSelected(test))) continue;
    const why = unavailable(test);
    const reason = why ? { why } : [...lacking].find(([tag]) => test.tags.includes(tag))?.[1];
    if (reason) notRun.push({ what: file, ...reason });
    // A failed hook skips its tests, so report the hook rather than the tests.
    else if (state === 'failed' || outside.length === 0)
      failures.push({ file, title: test.name, message: errors?.[0]?.message ?? state });
  }
  const { collectDuration, duration } = module.diagnostic();
  const passed = [...module.children.allTests('passed')].length;
  return { passed, failures, notRun, files: { [file]: Math.round((collectDuration + duration) / 100) / 10 } };
}

/** What a test, or a hook before it, found missing on this machine. Errors after that come from cleaning up. */
function unavailable(part: TestCase | TestSuite | TestModule): string | undefined {
  const [first] = (part.type === 'test' ? part.result().errors : part.errors()) ?? [];
  if (first) return isUnavailable(first) ? first.message : undefined;
  return part.type === 'module' ? undefined : unavailable(part.parent);
}

const errorsOutsideTests = (file: TestModule): string[] =>
  [file, ...file.children.allSuites()]
    .filter((suite) => !unavailable(suite))
    .flatMap((suite) => suite.errors().map(({ message }) => message));
