import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, delimiter, dirname, join, relative, resolve } from 'node:path';
import { promisify } from 'node:util';
import { DEFAULT_COMPOSE_FILES } from '../../compose/projects/project-defaults';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { quoteShellArg } from '../../core/model/quoting';
import { type Text, text } from '../../core/model/text';
import { isRecord } from '../../core/model/util/json';
import { programEnvironmentWith } from '../user-program/stale-variables';

type EnvVariables = Readonly<Record<string, string>>;

const OVERRIDE_FILE = 'drill.yaml';

const COMPOSE_CONFIG_TIMEOUT_MS = 4000;

/** The arguments before `up`; undefined unless the command is `docker compose up`. */
function composeArgsBeforeUp(programArgs: readonly string[]): string[] | undefined {
  const leadingArgs = programArgs.slice(0, Math.max(0, programArgs.indexOf('up')));
  const program = basename(leadingArgs[0] ?? '', '.exe');
  return program === 'docker-compose' || (program === 'docker' && leadingArgs.includes('compose'))
    ? leadingArgs
    : undefined;
}

function findComposeFilesUpward(folder: string): string[] {
  const firstExisting = (names: readonly string[]): string[] =>
    names
      .map((name) => join(folder, name))
      .filter(existsSync)
      .slice(0, 1);
  const mainFiles = firstExisting(DEFAULT_COMPOSE_FILES);
  if (mainFiles.length === 0)
    return dirname(folder) === folder ? [] : findComposeFilesUpward(dirname(folder));
  const overrides = DEFAULT_COMPOSE_FILES.map((name) => name.replace('.', '.override.'));
  return [...mainFiles, ...firstExisting(overrides)].map((file) => relative('.', file));
}

/** The files that Compose finds by itself, which it no longer does once one is named. */
function implicitComposeFiles(composeArgs: readonly string[]): string[] {
  if (composeArgs.some((word) => /^(?:-f|--file\b)/.test(word))) return [];
  const { COMPOSE_FILE, COMPOSE_PATH_SEPARATOR = delimiter } = process.env;
  if (COMPOSE_FILE) return COMPOSE_FILE.split(COMPOSE_PATH_SEPARATOR);
  const parts = composeArgs.flatMap((word) => word.split('='));
  return findComposeFilesUpward(resolve(parts.find((_, i) => parts[i - 1] === '--project-directory') ?? '.'));
}

/** The services that seem to use Redis, or else all of them; none if Compose does not tell. */
async function listRedisClientServices(
  [program = '', ...args]: readonly string[],
  variables: EnvVariables,
  log: Log,
): Promise<string[]> {
  try {
    const options = { env: programEnvironmentWith(variables), timeout: COMPOSE_CONFIG_TIMEOUT_MS };
    const { stdout } = await promisify(execFile)(program, [...args, 'config', '--format', 'json'], options);
    const services = Object.entries<unknown>(JSON.parse(stdout).services);
    const clients = services.filter(
      ([, one]) => isRecord(one) && /redis|valkey/i.test(JSON.stringify([one.depends_on, one.environment])),
    );
    return (clients.length > 0 ? clients : services).map(([name]) => name);
  } catch (error) {
    log.warn(`the services of the Compose project could not be listed: ${errorMessage(error)}`);
    return [];
  }
}

function composeOverrideLines(
  services: readonly string[],
  { SPRING_DATA_REDIS_URL }: EnvVariables,
): string[] {
  const names = ['REDIS_URL', ...(SPRING_DATA_REDIS_URL ? ['SPRING_DATA_REDIS_URL'] : [])];
  const environment = names.map((name) => `${name}: "\${REDIS_CONTAINER_URL}"`).join(', ');
  return [
    'services:',
    ...services.flatMap((service) => [
      `  ${service}:`,
      `    environment: { ${environment} }`,
      '    extra_hosts: ["host.docker.internal:host-gateway"]',
    ]),
  ];
}

/** Our own arguments, with an endpoint that containers can reach. Other machines can too, so it gets a password. */
function labArgsWithContainerEndpoint(
  args: readonly string[],
  programArgs: readonly string[],
  variables: EnvVariables,
): string[] {
  const programIndex = args.findIndex((_, i) => programArgs.every((word, n) => args[i + n] === word));
  const labArgs = args.toSpliced(programIndex, programArgs.length).filter((word) => word !== '--');
  return [
    // The query of --request may hold a token.
    ...labArgs.map((word) => word.replace(/(https?:[^?]*\?).+/, '$1…')),
    ...(labArgs.includes('--endpoint') ? [] : ['--endpoint']),
    ...(variables.REDIS_CONTAINER_URL ? [] : ['--endpoint-host', '0.0.0.0']),
    ...(variables.REDIS_PASSWORD ? [] : ['--auth', 'password']),
  ];
}

/**
 * The override and the command that lead the services of `docker compose up` to a drill.
 * @param args all arguments of this command line
 * @param programArgs the program among them
 * @returns undefined for other programs, and if the override is in use already
 */
export async function composeOverrideHint(
  args: readonly string[],
  programArgs: readonly string[],
  variables: EnvVariables,
  log: Log,
): Promise<Text | undefined> {
  const composeArgs = composeArgsBeforeUp(programArgs);
  if (!composeArgs || composeArgs.includes(OVERRIDE_FILE)) return undefined;
  if (variables.REDIS_CLUSTER_NODES)
    return text(
      'The services of Compose reach a drill through an endpoint, which a cluster cannot have. Add the cluster to your Compose project, and use “redis-topology-lab drill” while that runs.',
    );
  const services = await listRedisClientServices(composeArgs, variables, log);
  const files = [...implicitComposeFiles(composeArgs), OVERRIDE_FILE].flatMap((file) => ['-f', file]);
  const programWithOverride = programArgs.toSpliced(composeArgs.length, 0, ...files);
  const command = [
    'redis-topology-lab',
    ...labArgsWithContainerEndpoint(args, programArgs, variables),
    '--',
    ...programWithOverride,
  ];
  const lines = [
    'The services of Compose do not get the address of the drill by themselves.',
    ...(variables.REDIS_CA_FILE ? ['With TLS, they also need the certificate in REDIS_CA_FILE.'] : []),
    ...(variables.SPRING_DATA_REDIS_URL
      ? []
      : [
          'If yours reads another variable than REDIS_URL, set that one; Spring Boot reads SPRING_DATA_REDIS_URL.',
        ]),
    `Save this as ${OVERRIDE_FILE}${services.length > 0 ? '' : ', with the name of your service in place of “app”'}:`,
    ...composeOverrideLines(services.length > 0 ? services : ['app'], variables).map((line) => `    ${line}`),
    'Then run:',
    `    ${command.map(quoteShellArg).join(' ')}`,
  ];
  return text('{0}', lines.join('\n'));
}
