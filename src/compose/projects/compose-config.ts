/** Asks Compose how it resolves a project. That needs no engine. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { isRecord } from '../../core/model/util/json';
import { timeLimits } from '../../core/time-limits';
import type { ComposeFileSystem, ComposeProject, ComposeProjectLabels } from '../read/model';
import { readComposeProject } from '../read/project';

const COMPOSE_COMMANDS = [['docker', 'compose'], ['docker-compose']] as const;

/** How Docker and Podman say that they have no Compose. */
const NO_PLUGIN_PATTERN = /unknown (shorthand )?(command|flag)|is not a docker command|compose provider/i;

/** How podman-compose answers an option that it does not have. Compose 1 exits with 0 then, and prints no result. */
const UNKNOWN_OPTION_PATTERN = /^usage:|unrecognized arguments/im;

const CONFIG_OUTPUT_NAME = 'docker compose config';

export interface ComposeConfigRequest extends ComposeProjectLabels {
  /** The profiles to pass; undefined leaves the choice to `COMPOSE_PROFILES`. */
  readonly profiles: readonly string[] | undefined;
}

/** The profiles that `--profile` has to name. */
export const explicitProfilesOf = ({
  profiles,
  defaultProfiles,
}: ComposeProject): readonly string[] | undefined =>
  profiles.every((profile) => defaultProfiles.includes(profile)) ? undefined : profiles;

/** Compose has read the files, and does not accept them. */
export class ComposeRejection extends Failure {}

/** The Compose on this machine. */
export class ComposeCli {
  #commands: readonly (readonly string[])[] = COMPOSE_COMMANDS;
  #formatOptions: readonly string[] = ['--format=json'];

  /** @param mask hides passwords in Compose's output */
  constructor(private readonly mask: (output: string) => string) {}

  /** The command that starts Compose, such as `docker compose`. Known after the first request. */
  get command(): readonly string[] {
    return this.#commands[0] ?? COMPOSE_COMMANDS[0];
  }

  /**
   * A project as `config` resolves it, with all that it prints among the services; undefined if Compose is not
   * installed.
   * @param restorePaths turns the paths of a copy of the project into those of the project
   * @throws ComposeRejection, Failure
   */
  async resolveProject(
    request: ComposeConfigRequest,
    { resolve }: Pick<ComposeFileSystem, 'resolve'>,
    restorePaths = (output: string) => output,
  ): Promise<ComposeProject | undefined> {
    const output = await this.#readResolvedConfig(request, restorePaths);
    if (output === undefined) return undefined;
    const content = restorePaths(output);
    const read = (file: string) => (file === CONFIG_OUTPUT_NAME ? content : undefined);
    const labels = {
      name: request.name,
      folder: restorePaths(request.folder),
      files: [CONFIG_OUTPUT_NAME],
      envFiles: [],
    };
    return readComposeProject(labels, { resolve, read, shellVariables: { COMPOSE_PROFILES: '*' } });
  }

  /**
   * By service, the hash that Compose compares with a container's label to tell whether to replace the container.
   * @throws Failure
   */
  async readConfigHashes(request: ComposeConfigRequest): Promise<Map<string, string>> {
    // For `config --hash`, Compose 1 contacts a Docker engine, which may not be the one that runs this project.
    if (this.#formatOptions.length === 0) return new Map();
    const lines = (await this.#runConfig(request, ['--hash=*']))?.matchAll(/^(\S+) (\w+)\r?$/gm) ?? [];
    return new Map([...lines].map(([, service = '', hash = '']) => [service, hash]));
  }

  /** Compose's YAML loses some white space, so it is used only where there is no JSON. */
  async #readResolvedConfig(
    request: ComposeConfigRequest,
    restorePaths: (output: string) => string,
  ): Promise<string | undefined> {
    const format = this.#formatOptions;
    const output = await this.#runConfig(request, format, restorePaths);
    if (output !== '') return output;
    if (format.length === 0)
      throw new Failure(text('“docker compose config” failed'), { why: 'it printed no project' });
    this.#formatOptions = [];
    return this.#readResolvedConfig(request, restorePaths);
  }

  /** Runs `docker compose config`. The result is empty if Compose does not know one of the options. */
  async #runConfig(
    { name, folder, files, envFiles, profiles, shellFolder = folder }: ComposeConfigRequest,
    options: readonly string[],
    restorePaths = (output: string) => output,
  ): Promise<string | undefined> {
    const args = [
      `--project-name=${name}`,
      `--project-directory=${folder}`,
      ...files.map((file) => `--file=${file}`),
      ...envFiles.map((file) => `--env-file=${file}`),
      ...(profiles ?? []).map((profile) => `--profile=${profile}`),
      'config',
      ...options,
    ];
    const env: NodeJS.ProcessEnv = { ...process.env, PWD: shellFolder };
    // The labels name the env files that were used.
    delete env.COMPOSE_ENV_FILES;
    if (profiles?.length === 0) env.COMPOSE_PROFILES = '';
    // Compose is not run in the project's folder, where Windows would look for the program first.
    const execOptions = {
      env,
      timeout: timeLimits.composeConfig,
      maxBuffer: 16 * 1024 * 1024,
      windowsHide: true,
    };
    for (const command of this.#commands) {
      const [program = '', ...leadingArgs] = command;
      try {
        const { stdout } = await promisify(execFile)(program, [...leadingArgs, ...args], execOptions);
        this.#commands = [command];
        return stdout;
      } catch (error) {
        const { code, killed, stderr } = isRecord(error) ? error : {};
        const errorOutput = typeof stderr === 'string' ? stderr : '';
        if (code === 'ENOENT' || (leadingArgs.length > 0 && NO_PLUGIN_PATTERN.test(errorOutput))) continue;
        if (options.length > 0 && UNKNOWN_OPTION_PATTERN.test(errorOutput)) return '';
        const what = text('“docker compose config” failed');
        if (killed) throw new Failure(what, { why: `no answer within ${execOptions.timeout / 1000} s` });
        // The error itself holds all that Compose has printed, passwords included.
        const why = this.mask(
          restorePaths(composeErrorIn(errorOutput) || errorMessage(error).split('\n', 1)[0] || ''),
        );
        throw typeof code === 'number' ? new ComposeRejection(what, { why }) : new Failure(what, { why });
      }
    }
    return undefined;
  }
}

/** Compose's error message, without its warnings, and without the values and lines that some of its messages quote. */
export const composeErrorIn = (stderr: string): string =>
  stderr
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '' && !/^time=.* level=warning|^WARN/.test(line))
    .slice(0, 3)
    .join(' ')
    .replace(
      /(invalid interpolation format for \S+|invalid template|unterminated quoted value|in variable name).*/i,
      '$1',
    );
