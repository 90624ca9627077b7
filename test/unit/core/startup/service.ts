// What the one service of a Compose file in /p would start.
import { posix } from 'node:path';
import type { ImageDefaults } from '../../../../src/compose/read/container-files';
import { readComposeProject } from '../../../../src/compose/read/project';
import {
  type ComposeServerStartup,
  readComposeServiceStartup,
  type ServiceStartup,
} from '../../../../src/compose/read/service-start';

export const REDIS: ImageDefaults = {
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['redis-server'],
  env: ['REDIS_VERSION=7.4.1'],
  workingDir: '/data',
};

export const VALKEY: ImageDefaults = {
  entrypoint: ['tini', '--', 'docker-entrypoint.sh'],
  cmd: ['valkey-server'],
  env: ['VALKEY_VERSION=8.1.0'],
  workingDir: '/data',
};

export const bitnami = (app: string): ImageDefaults => ({
  entrypoint: [`/opt/bitnami/scripts/${app}/entrypoint.sh`],
  cmd: [`/opt/bitnami/scripts/${app}/run.sh`],
  env: [`BITNAMI_APP_NAME=${app}`],
  workingDir: '',
});

/** @param definition the service's keys, which are written as JSON */
export function startOf(
  definition: object,
  image = REDIS,
  files: Record<string, string> = {},
): ServiceStartup {
  const all: Record<string, string> = {
    ...files,
    'compose.yaml': JSON.stringify({ services: { one: definition } }),
  };
  const machine = {
    shellVariables: {},
    resolve: (folder: string, path: string) => posix.resolve(folder, path),
    read: (file: string): string | undefined => all[posix.relative('/p', file)],
  };
  const labels = { name: 'p', folder: '/p', files: ['/p/compose.yaml'], envFiles: [] };
  const [service] = readComposeProject(labels, machine).services;
  if (!service) throw new Error('the file has no service');
  return readComposeServiceStartup(service, { imageDefaults: image, containerId: undefined }, machine);
}

export function serverOf(...args: Parameters<typeof startOf>): ComposeServerStartup {
  const start = startOf(...args);
  if (start.kind !== 'server') throw new Error(`no server is known: ${JSON.stringify(start)}`);
  return start;
}

export const linesOf = ({ directives }: ComposeServerStartup): string[] =>
  directives.map(({ words }) => words.map(({ value }) => value).join(' '));
