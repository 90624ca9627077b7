import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import type { Selection } from '../../compose/lint/find-projects';
import { fixProjects, type LintRun, lintProjects, planFixes, withNextFix } from '../../compose/lint/lint-run';
import { type PlainLint, plainLint } from '../../compose/lint/plain-lint';
import type { ProjectEngine } from '../../compose/projects/keep-data';
import type { ClosableApplication } from '../../core/application';
import { hasEngineAt, resolveEndpoint } from '../../core/docker/connection/endpoint';
import type { Engine } from '../../core/docker/engine';
import type { Log } from '../../core/model/log';
import type { Login } from '../../core/model/secrets';
import type { Text } from '../../core/model/text';
import { setScaleFromEnvironment } from '../../core/time-limits';
import { MAX_TIMER_MS } from '../../core/wait';
import { inCommands } from '../core/advice';
import { exitCodeAfter, FAILED, MISUSED, OK } from '../core/exit-codes';
import type { CommonOptions } from '../core/invocation';
import { ACCEPT_LOSS, example, repeated, whole } from '../core/options';
import { Output } from '../core/output';
import { diffNotes, GITHUB_FORMAT, lintLines, TEXT_FORMAT } from './lint-lines';
import { ignoreOption } from './rule-option';
import { STOP_SERVERS, type StopOptions } from './stop-option';

interface Options extends CommonOptions, StopOptions {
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
    .option('-f, --file <file>', 'a file of one project, as for Compose; can be repeated', repeated)
    .option('--env-file <file>', 'read variables from it instead of .env; can be repeated', repeated)
    .option('--profile <name>', 'enable a profile; can be repeated', repeated)
    .addOption(ignoreOption())
    .option('--max-warnings <count>', 'exit with 1 if there are more warnings than this', whole)
    .addOption(
      new Option('--fix-safe', 'correct the errors whose fix can change nothing else').conflicts('fix'),
    )
    .option('--fix', 'apply all fixes, also those for warnings; data that they may cost is backed up first')
    .option(...STOP_SERVERS)
    .option(...ACCEPT_LOSS)
    .addOption(
      new Option('--diff', 'only print the patch, with passwords masked').conflicts(['fix', 'format']),
    )
    .addOption(new Option('--format <format>', 'how problems are printed').choices(['text', 'github']))
    .addHelpText('after', example('lint compose.yaml --diff'))
    // Not through `perform`, which would load all that talks to engines and servers.
    .action(async (paths: string[], _, command: Command) => {
      const options = command.optsWithGlobals<Options>();
      if (options.file && paths.length > 0)
        command.error('error: -f cannot be used with other paths. Put -f before each file of the project.');
      if (options.format && options.json) command.error('error: --format cannot be used with --json');
      const out = new Output({ json: options.json === true, verbose: options.verbose === true });
      try {
        setScaleFromEnvironment();
        process.exitCode = await lint(selectionOf(paths, options), options, out);
      } catch (error) {
        out.failure(error, undefined);
        process.exitCode = MISUSED;
      }
    });
}

function selectionOf(paths: readonly string[], { file, envFile, profile }: Options): Selection {
  const absolute = (given: readonly string[] = []): string[] => given.map((path) => resolve(path));
  return {
    paths: absolute(paths.length > 0 || file ? paths : ['.']),
    files: absolute(file),
    envFiles: absolute(envFile),
    profiles: profile,
    shellFolder: process.cwd(),
  };
}

const isWriting = ({ fix, fixSafe, diff }: Options): boolean => !diff && (fix ?? fixSafe ?? false);

/** @returns the exit code */
async function lint(selection: Selection, options: Options, out: Output): Promise<number> {
  const settings = { ignore: options.ignore, log: out.log };
  const scope = options.fixSafe ? 'safe' : 'all';
  const signal = isWriting(options) ? interruption(options) : undefined;
  let run: LintRun;
  if (signal) {
    const engine = new LintEngine(options, out.log);
    const operation = { signal, step: (what: Text) => out.step(what), acceptLoss: options.acceptLoss };
    try {
      run = await fixProjects(selection, settings, engine, operation, scope, options.stopServers);
    } finally {
      out.clear();
      await engine.close();
    }
  } else run = options.diff ? planFixes(selection, settings, scope) : lintProjects(selection, settings);
  const hasFailed = run.projects.some(({ outcome }) => outcome?.kind === 'failed');
  if (!options.fix && !options.diff && !hasFailed) run = withNextFix(run);
  const plain = plainLint(run, process.cwd(), inCommands);
  if (options.diff) {
    out.result(
      plain,
      plain.projects.flatMap(({ fix }) => (fix && !fix.failure ? fix.diff : [])),
    );
    if (!options.json) out.note(diffNotes(plain, scope).join('\n'));
  } else {
    const format = options.format === 'github' ? GITHUB_FORMAT : TEXT_FORMAT;
    out.result(
      plain,
      lintLines(plain, format, {
        args: process.argv.slice(2),
        wasFixing: isWriting(options),
        nextFix: run.nextFix,
        maxWarnings: options.maxWarnings,
      }),
    );
  }
  if (!signal?.aborted) return exitCodeOf(plain, options);
  if (!options.json) out.note('“lint” was canceled before it had finished.');
  return exitCodeAfter(signal);
}

/** Ctrl-C must leave neither half a patch, nor the copy of the project that Compose checks. */
function interruption({ timeout = Number.POSITIVE_INFINITY }: Options): AbortSignal {
  const interrupted = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(name, () => interrupted.abort(name));
  if (timeout <= MAX_TIMER_MS) setTimeout(() => interrupted.abort(), timeout).unref();
  return interrupted.signal;
}

function exitCodeOf(
  { projects, unreadable, notChecked, errors, warnings }: PlainLint,
  options: Options,
): number {
  // A job that runs in the wrong folder must not pass.
  if (unreadable.length > 0 || projects.length + notChecked.length === 0) return MISUSED;
  return errors > 0 ||
    warnings > (options.maxWarnings ?? warnings) ||
    (isWriting(options) && projects.some((project) => project.fix?.failure))
    ? FAILED
    : OK;
}

/** The engine of `lint --fix`. Each part of the code is loaded only when a project turns out to need it. */
class LintEngine implements ProjectEngine {
  readonly #closed = new AbortController();
  #engine: Engine | undefined;
  #connecting: Promise<Engine | undefined> | undefined;
  #app: ClosableApplication | undefined;
  #login: Promise<Login | undefined> | undefined;

  constructor(
    private readonly options: CommonOptions,
    private readonly log: Log,
  ) {}

  /** An engine that hangs is waited for once, however many projects there are. */
  connect(): Promise<Engine | undefined> {
    this.#connecting ??= this.#open();
    return this.#connecting;
  }

  async application(): Promise<ClosableApplication> {
    const { createApplication } = await import('../other-commands');
    this.#app ??= createApplication({ ...this.options, discovery: true, startsEngine: false }, this.log);
    return this.#app;
  }

  login(): Promise<Login | undefined> {
    this.#login ??= import('../other-commands').then(({ readLogin }) => readLogin(this.options));
    return this.#login;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#engine?.dispose();
    await this.#app?.close();
  }

  async #open(): Promise<Engine | undefined> {
    const setting = this.options.engine ?? '';
    const endpoint = await resolveEndpoint({ setting, env: process.env, home: homedir() });
    if (!(await hasEngineAt(endpoint))) return undefined;
    const { openEngine } = await import('../../compose/projects/keep-data');
    this.#engine = await openEngine(endpoint, this.#closed.signal);
    return this.#engine;
  }
}
