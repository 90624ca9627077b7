/** Asks Compose how it resolves a project. That needs no engine. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { isRecord } from '../../core/model/util/json';
import { timeLimits } from '../../core/time-limits';
import type { Machine, Project, ProjectLabels } from '../read/model';
import { readProject } from '../read/project';

const PROGRAMS = [['docker', 'compose'], ['docker-compose']] as const;

/** How Docker and Podman say that they have no Compose. */
const NO_PLUGIN = /unknown (shorthand )?(command|flag)|is not a docker command|compose provider/i;

/** How podman-compose answers an option that it does not have. Compose 1 exits with 0 then, and prints no result. */
const NO_OPTION = /^usage:|unrecognized arguments/im;

const PRINTED = 'docker compose config';

export interface ConfigRequest extends ProjectLabels {
  /** The profiles to pass; undefined leaves the choice to `COMPOSE_PROFILES`. */
  readonly profiles: readonly string[] | undefined;
}

/** The profiles that `--profile` has to name. */
export const namedProfiles = ({ profiles, defaultProfiles }: Project): readonly string[] | undefined =>
  profiles.every((profile) => defaultProfiles.includes(profile)) ? undefined : profiles;

/** Compose has read the files, and does not accept them. */
export class Rejection extends Failure {}

/** The Compose on this machine. */
export class Compose {
  #programs: readonly (readonly string[])[] = PROGRAMS;
  #format: readonly string[] = ['--format=json'];

  /** @param mask hides passwords in what Compose says */
  constructor(private readonly mask: (said: string) => string) {}

  /** The command that starts Compose, such as `docker compose`. Known after the first request. */
  get program(): readonly string[] {
    return this.#programs[0] ?? PROGRAMS[0];
  }

  /**
   * A project as `config` resolves it, with all that it prints among the services; undefined if Compose is not installed.
   * @param inPlace turns the paths of a copy of the project into those of the project
   * @throws Rejection, Failure
   */
  async resolve(
    request: ConfigRequest,
    { resolve }: Pick<Machine, 'resolve'>,
    inPlace = (printed: string) => printed,
  ): Promise<Project | undefined> {
    const printed = await this.#printed(request, inPlace);
    if (printed === undefined) return undefined;
    const content = inPlace(printed);
    const read = (file: string) => (file === PRINTED ? content : undefined);
    const labels = { name: request.name, folder: inPlace(request.folder), files: [PRINTED], envFiles: [] };
    return readProject(labels, { resolve, read, variables: { COMPOSE_PROFILES: '*' } });
  }

  /** By service: what Compose compares with a container's label to tell whether to replace it. @throws Failure */
  async hashes(request: ConfigRequest): Promise<Map<string, string>> {
    // For `config --hash`, Compose 1 contacts a Docker engine, which may not be the one that runs this project.
    if (this.#format.length === 0) return new Map();
    const lines = (await this.#config(request, ['--hash=*']))?.matchAll(/^(\S+) (\w+)\r?$/gm) ?? [];
    return new Map([...lines].map(([, service = '', hash = '']) => [service, hash]));
  }

  /** Compose's YAML loses some white space, so it is used only where there is no JSON. */
  async #printed(request: ConfigRequest, inPlace: (said: string) => string): Promise<string | undefined> {
    const format = this.#format;
    const printed = await this.#config(request, format, inPlace);
    if (printed !== '') return printed;
    if (format.length === 0)
      throw new Failure(text('“docker compose config” failed'), { why: 'it printed no project' });
    this.#format = [];
    return this.#printed(request, inPlace);
  }

  /** Empty if Compose does not know one of the options. */
  async #config(
    { name, folder, files, envFiles, profiles, shellFolder = folder }: ConfigRequest,
    options: readonly string[],
    inPlace = (said: string) => said,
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
    // Not in the project's folder, where Windows would look for the program first.
    const settings = {
      env,
      timeout: timeLimits.composeConfig,
      maxBuffer: 16 * 1024 * 1024,
      windowsHide: true,
    };
    for (const words of this.#programs) {
      const [program = '', ...first] = words;
      try {
        const { stdout } = await promisify(execFile)(program, [...first, ...args], settings);
        this.#programs = [words];
        return stdout;
      } catch (error) {
        const { code, killed, stderr } = isRecord(error) ? error : {};
        const said = typeof stderr === 'string' ? stderr : '';
        if (code === 'ENOENT' || (first.length > 0 && NO_PLUGIN.test(said))) continue;
        if (options.length > 0 && NO_OPTION.test(said)) return '';
        const what = text('“docker compose config” failed');
        if (killed) throw new Failure(what, { why: `no answer within ${settings.timeout / 1000} s` });
        // The error itself holds all that Compose has printed, passwords included.
        const why = this.mask(inPlace(complaintIn(said) || errorMessage(error).split('\n', 1)[0] || ''));
        throw typeof code === 'number' ? new Rejection(what, { why }) : new Failure(what, { why });
      }
    }
    return undefined;
  }
}

/** What Compose objects to, without its warnings, and without the values and lines that some of its messages quote. */
export const complaintIn = (stderr: string): string =>
  stderr
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '' && !/^time=.* level=warning|^WARN/.test(line))
    .slice(0, 3)
    .join(' ')
    .replace(
      /(invalid interpolation format for \S+|invalid template|unterminated quoted value|in variable name).*/i,
      '$1',
    );
