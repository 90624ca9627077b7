import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import type { ComposeProjectSelection } from '../../compose/lint/find-projects';
import { type LintJson, lintToJson } from '../../compose/lint/lint-json';
import {
  type LintRun,
  lintProjects,
  planLintFixes,
  withSuggestedFixScope,
  writeLintFixes,
} from '../../compose/lint/lint-run';
import type { ProjectEngineAccess } from '../../compose/projects/write-after-backups';
import type { ClosableApplication } from '../../core/application';
import { mayEngineExistAt, resolveEngineEndpoint } from '../../core/docker/endpoint';
import type { Engine } from '../../core/docker/engine';
import type { Log } from '../../core/model/log';
import type { Login } from '../../core/model/secrets';
import type { Text } from '../../core/model/text';
import { setTimeoutScaleFromEnvironment } from '../../core/time-limits';
import { MAX_TIMER_DELAY_MS } from '../../core/wait';
import { translateForCli } from '../core/advice';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE_ERROR, exitCodeForAbortSignal } from '../core/exit-codes';
import type { GlobalCliOptions } from '../core/invocation';
import {
  ACCEPT_LOSS_OPTION,
  collectRepeatedOption,
  exampleHelpText,
  parseWholeNumber,
} from '../core/options';
import { CliOutput } from '../core/output';
import { GITHUB_LINT_FORMAT, lintReportLines, notesForLintDiff, TEXT_LINT_FORMAT } from './lint-lines';
import { createIgnoreRuleOption } from './rule-option';
import { STOP_SERVERS_OPTION, type StopServersOptions } from './stop-option';

interface LintOptions extends GlobalCliOptions, StopServersOptions {
  readonly file?: readonly string[];
  readonly envFile?: readonly string[];
  readonly profile?: readonly string[];
  readonly fix?: true;
  readonly fixSafe?: true;
  readonly maxWarnings?: number;
  readonly diff?: true;
  readonly format?: 'text' | 'github';
}

export function addCommands(program: Command): void {
  program
    .command('lint')
    .description('find the faults of Redis and Valkey in Compose files; the exit code is 1 for errors')
    .argument('[paths...]', 'Compose files, or folders to search for them (default: this folder)')
    .option(
      '-f, --file <file>',
      'a file of one project, as for Compose; can be repeated',
      collectRepeatedOption,
    )
    .option(
      '--env-file <file>',
      'read variables from it instead of .env; can be repeated',
      collectRepeatedOption,
    )
    .option('--profile <name>', 'enable a profile; can be repeated', collectRepeatedOption)
    .addOption(createIgnoreRuleOption())
    .option('--max-warnings <count>', 'exit with 1 if there are more warnings than this', parseWholeNumber)
    .addOption(
      new Option('--fix-safe', 'correct the errors whose fix can change nothing else').conflicts('fix'),
    )
    .option('--fix', 'apply all fixes, also those for warnings; data that they may cost is backed up first')
    .option(...STOP_SERVERS_OPTION)
    .option(...ACCEPT_LOSS_OPTION)
    .addOption(
      new Option('--diff', 'only print the patch, with passwords masked').conflicts(['fix', 'format']),
    )
    .addOption(new Option('--format <format>', 'how problems are printed').choices(['text', 'github']))
    .addHelpText('after', exampleHelpText('lint compose.yaml --diff'))
    // This does not go through `runCliCommand`, which would load all that talks to engines and servers.
    .action(async (paths: string[], _, command: Command) => {
      const options = command.optsWithGlobals<LintOptions>();
      if (options.file && paths.length > 0)
        command.error('error: -f cannot be used with other paths. Put -f before each file of the project.');
      if (options.format && options.json) command.error('error: --format cannot be used with --json');
      const out = new CliOutput({ json: options.json === true, verbose: options.verbose === true });
      try {
        setTimeoutScaleFromEnvironment();
        process.exitCode = await runLint(projectSelectionOf(paths, options), options, out);
      } catch (error) {
        out.printFailure(error, undefined);
        process.exitCode = EXIT_USAGE_ERROR;
      }
    });
}

function projectSelectionOf(
  paths: readonly string[],
  { file, envFile, profile }: LintOptions,
): ComposeProjectSelection {
  const toAbsolutePaths = (relativePaths: readonly string[] = []): string[] =>
    relativePaths.map((path) => resolve(path));
  return {
    paths: toAbsolutePaths(paths.length > 0 || file ? paths : ['.']),
    files: toAbsolutePaths(file),
    envFiles: toAbsolutePaths(envFile),
    profiles: profile,
    shellFolder: process.cwd(),
  };
}

const willWriteFiles = ({ fix, fixSafe, diff }: LintOptions): boolean => !diff && (fix ?? fixSafe ?? false);

/** @returns the exit code */
async function runLint(
  selection: ComposeProjectSelection,
  options: LintOptions,
  out: CliOutput,
): Promise<number> {
  const settings = { ignore: options.ignore, log: out.log };
  const scope = options.fixSafe ? 'safe' : 'all';
  const signal = willWriteFiles(options) ? createInterruptSignal(options) : undefined;
  let lintRun: LintRun;
  if (signal) {
    const engine = new LazyLintEngine(options, out.log);
    const operation = {
      signal,
      reportStep: (message: Text) => out.step(message),
      acceptLoss: options.acceptLoss,
    };
    try {
      lintRun = await writeLintFixes(selection, settings, engine, operation, scope, options.stopServers);
    } finally {
      out.clearProgress();
      await engine.close();
    }
  } else
    lintRun = options.diff ? planLintFixes(selection, settings, scope) : lintProjects(selection, settings);
  const hasFailed = lintRun.projects.some(({ fixOutcome: outcome }) => outcome?.kind === 'failed');
  if (!options.fix && !options.diff && !hasFailed) lintRun = withSuggestedFixScope(lintRun);
  const result = lintToJson(lintRun, process.cwd(), translateForCli);
  if (options.diff) {
    out.printResult(
      result,
      result.projects.flatMap(({ fix }) => (fix && !fix.failure ? fix.diff : [])),
    );
    if (!options.json) out.printNote(notesForLintDiff(result, scope).join('\n'));
  } else {
    const format = options.format === 'github' ? GITHUB_LINT_FORMAT : TEXT_LINT_FORMAT;
    out.printResult(
      result,
      lintReportLines(result, format, {
        args: process.argv.slice(2),
        wasFixing: willWriteFiles(options),
        suggestedFixScope: lintRun.suggestedFixScope,
        maxWarnings: options.maxWarnings,
      }),
    );
  }
  if (!signal?.aborted) return exitCodeOf(result, options);
  if (!options.json) out.printNote('“lint” was canceled before it had finished.');
  return exitCodeForAbortSignal(signal);
}

/** Ctrl-C must leave neither half a patch, nor the copy of the project that Compose checks. */
function createInterruptSignal({ timeout = Number.POSITIVE_INFINITY }: LintOptions): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => controller.abort(name));
  if (timeout <= MAX_TIMER_DELAY_MS) setTimeout(() => controller.abort(), timeout).unref();
  return controller.signal;
}

function exitCodeOf(
  { projects, unreadable, notChecked, errors, warnings }: LintJson,
  options: LintOptions,
): number {
  // A job that runs in the wrong folder must not pass.
  if (unreadable.length > 0 || projects.length + notChecked.length === 0) return EXIT_USAGE_ERROR;
  return errors > 0 ||
    warnings > (options.maxWarnings ?? warnings) ||
    (willWriteFiles(options) && projects.some((project) => project.fix?.failure))
    ? EXIT_FAILED
    : EXIT_OK;
}

/** The engine of `lint --fix`. Each part of the code is loaded only when a project turns out to need it. */
class LazyLintEngine implements ProjectEngineAccess {
  readonly #closeController = new AbortController();
  #engine: Engine | undefined;
  #connecting: Promise<Engine | undefined> | undefined;
  #app: ClosableApplication | undefined;
  #login: Promise<Login | undefined> | undefined;

  constructor(
    private readonly options: GlobalCliOptions,
    private readonly log: Log,
  ) {}

  /** An engine that hangs is waited for once, however many projects there are. */
  connect(): Promise<Engine | undefined> {
    this.#connecting ??= this.#open();
    return this.#connecting;
  }

  async getApplication(): Promise<ClosableApplication> {
    const { createApplication } = await import('../other-commands');
    this.#app ??= createApplication(
      { ...this.options, discoversTopologies: true, startsBuiltInEngine: false },
      this.log,
    );
    return this.#app;
  }

  login(): Promise<Login | undefined> {
    this.#login ??= import('../other-commands').then(({ readLogin }) => readLogin(this.options));
    return this.#login;
  }

  async close(): Promise<void> {
    this.#closeController.abort();
    this.#engine?.dispose();
    await this.#app?.close();
  }

  async #open(): Promise<Engine | undefined> {
    const setting = this.options.engine ?? '';
    const endpoint = await resolveEngineEndpoint({ setting, env: process.env, home: homedir() });
    if (!(await mayEngineExistAt(endpoint))) return undefined;
    const { openEngine } = await import('../../compose/projects/write-after-backups');
    this.#engine = await openEngine(endpoint, this.#closeController.signal);
    return this.#engine;
  }
}
