// Compares our reading of a generated project with what `compose config` prints for it.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, resolve } from 'node:path';
import {
  comparableServiceValues,
  differingKeys,
  servicesComposeReadsDifferently,
} from '../../../src/compose/read/compare-readings';
import type { ComposeProject, ComposeService } from '../../../src/compose/read/model';
import { readComposeProject } from '../../../src/compose/read/project';
import { Failure } from '../../../src/core/model/failure';
import { tracedTextToString } from '../../../src/core/startup/traced';
import { tryRun } from '../../lab/run';
import { generateProject } from './generate-project';

type ByName<T> = Record<string, T>;

interface Provided {
  source: string;
  target?: string;
}

interface PrintedService {
  image: string;
  build?: { context: string; dockerfile: string };
  command: string[] | null;
  entrypoint: string[] | null;
  environment?: ByName<string | null>;
  working_dir?: string;
  hostname?: string;
  volumes?: { type: string; source?: string; target: string; read_only?: boolean }[];
  volumes_from?: string[];
  tmpfs?: string[];
  configs?: Provided[];
  secrets?: Provided[];
  network_mode?: string;
  networks?: ByName<{ aliases?: string[]; ipv4_address?: string } | null>;
  extra_hosts?: string[];
  ports?: { host_ip?: string; published?: string; target: number; protocol: string }[];
  profiles?: string[];
  depends_on?: ByName<{ condition: string; restart?: boolean }>;
  scale?: number;
  deploy?: { replicas?: number };
}

interface Printed {
  services: ByName<PrintedService>;
  networks?: ByName<{ name: string; ipam?: { config?: { subnet: string; ip_range?: string }[] } }>;
  volumes?: ByName<{ name: string }>;
  configs?: ByName<{ file?: string; content?: string; environment?: string }>;
  secrets?: ByName<{ file?: string }>;
}

export type Comparison =
  | { readonly kind: 'rejected'; readonly why: string }
  | { readonly kind: 'read'; readonly ours: unknown; readonly theirs: unknown };

/** Writes the project of a seed into an empty folder, and has both read it. */
export async function compareReading(
  seed: number,
  folder: string,
  [program = '', ...first]: readonly string[],
): Promise<Comparison> {
  const { files, composeFiles, envFiles, shell, existing } = generateProject(seed);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  const inFolder = (names: readonly string[]) => names.map((name) => join(folder, name));
  const labels = {
    name: 'p',
    folder,
    files: inFolder(composeFiles),
    envFiles: inFolder(envFiles),
    servicesWithContainers: existing,
  };
  const read = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8') : undefined);
  const project = orFailure(() => readComposeProject(labels, { shellVariables: shell, resolve, read }));
  const args = [
    '--project-name=p',
    ...composeFiles.map((file) => `--file=${file}`),
    ...envFiles.map((file) => `--env-file=${file}`),
    ...(project instanceof Failure ? ['*'] : project.profiles).map((profile) => `--profile=${profile}`),
  ];
  const env = { PATH: process.env.PATH, HOME: process.env.HOME, PWD: folder, ...shell };
  const { code, stdout, stderr, trouble } = await tryRun(
    program,
    [...first, ...args, 'config', '--format=json'],
    { cwd: folder, env, timeoutMs: 60_000 },
  );
  if (trouble) throw new Error(trouble);
  if (code !== 0) return { kind: 'rejected', why: stderr.trim().split('\n').at(-1) ?? '' };
  if (project instanceof Failure) return { kind: 'read', ours: project.message, theirs: 'accepted' };
  const printed: Printed = JSON.parse(stdout.replaceAll('$$', '$'));
  const reread = readComposeProject(
    { ...labels, files: ['printed'], envFiles: [] },
    {
      shellVariables: { COMPOSE_PROFILES: '*' },
      resolve,
      read: (file) => (file === 'printed' ? stdout : undefined),
    },
  );
  return {
    kind: 'read',
    ours: {
      services: Object.fromEntries(
        project.services.map((service) => [service.name, ourService(service, project)]),
      ),
      differing: servicesComposeReadsDifferently(project.services, reread.services).flatMap((other) =>
        project.services
          .filter(({ name }) => name === other.name)
          .flatMap((own) =>
            differingKeys(comparableServiceValues(own), comparableServiceValues(other)).map(
              (key) =>
                `${own.name}.${key}: ${comparableServiceValues(own).get(key)}, but ${comparableServiceValues(other).get(key)}`,
            ),
          ),
      ),
      left: existing.filter((name) => !project.services.some((service) => service.name === name)),
    },
    theirs: {
      services: Object.fromEntries(
        Object.entries(printed.services).map(([name, one]) => [name, theirService(one, printed, shell)]),
      ),
      differing: [],
      left: [],
    },
  };
}

function orFailure<T>(work: () => T): T | Failure {
  try {
    return work();
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  }
}

const ourService = (service: ComposeService, { networks }: ComposeProject) => ({
  image: service.image,
  build: service.build && { context: service.build.context, dockerfile: service.build.dockerfile },
  command: service.command?.map(({ value }) => value),
  entrypoint: service.entrypoint?.map(({ value }) => value),
  environment: Object.fromEntries(
    [...service.environment].map(([name, value]) => [name, tracedTextToString(value)]),
  ),
  workingDir: service.workingDir,
  hostname: service.hostnames[1],
  mounts: Object.fromEntries(
    service.mounts.map(({ kind, source, target, isReadOnly, isSecret, inlineContent: content }) => [
      target,
      { kind, source, isReadOnly, content: isSecret || !content ? undefined : tracedTextToString(content) },
    ]),
  ),
  networkMode: service.networkMode,
  networks: Object.fromEntries(
    service.networks.map(({ key, name, address, aliases }) => {
      const { subnet, range } = networks.find((one) => one.key === key) ?? {};
      return [key, { name, address, aliases, subnet, range }];
    }),
  ),
  extraHosts: Object.fromEntries(service.extraHosts),
  ports: service.ports.map(({ hostIp, published, target }) => `${hostIp} ${published} ${target}`).sort(),
  profiles: service.profiles,
  dependsOn: [...service.dependsOn]
    .map(([name, { condition, restartsWithDependency }]) => `${name} ${condition} ${restartsWithDependency}`)
    .sort(),
  scale: service.scale,
});

function theirService(service: PrintedService, printed: Printed, shell: ByName<string>) {
  const ports = (service.ports ?? [])
    .filter(({ protocol }) => protocol === 'tcp')
    .map(
      ({ host_ip = '', published, target }) =>
        `${host_ip.replace('0.0.0.0', '')} ${Number(published) || undefined} ${target}`,
    );
  return {
    image: service.image,
    build: service.build && {
      context: service.build.context,
      dockerfile: resolve(service.build.context, service.build.dockerfile),
    },
    command: service.command ?? undefined,
    entrypoint: service.entrypoint ?? undefined,
    environment: Object.fromEntries(
      Object.entries(service.environment ?? {}).filter(([name, value]) => name !== '' && value !== null),
    ),
    workingDir: service.working_dir,
    hostname: service.hostname,
    mounts: theirMounts(service, printed, shell),
    networkMode: service.network_mode ?? '',
    networks: Object.fromEntries(
      Object.entries(service.networks ?? {}).map(([key, own]) => {
        const { name, ipam } = printed.networks?.[key] ?? {};
        const { subnet, ip_range } = ipam?.config?.[0] ?? {};
        return [
          key,
          { name, address: own?.ipv4_address, aliases: own?.aliases ?? [], subnet, range: ip_range },
        ];
      }),
    ),
    extraHosts: Object.fromEntries((service.extra_hosts ?? []).map((host) => host.split('='))),
    ports: [...new Set(ports)].sort(),
    profiles: service.profiles ?? [],
    dependsOn: Object.entries(service.depends_on ?? {})
      .map(([name, { condition, restart = false }]) => `${name} ${condition} ${restart}`)
      .sort(),
    scale: service.scale ?? service.deploy?.replicas ?? 1,
  };
}

function theirMounts(service: PrintedService, printed: Printed, shell: ByName<string>) {
  const mounts: ByName<{ kind: string; source: string; isReadOnly: boolean; content?: string | undefined }> =
    {};
  for (const from of service.volumes_from ?? []) {
    const other = printed.services[from.split(':')[0] ?? ''];
    for (const [target, mount] of Object.entries(other ? theirMounts(other, printed, shell) : {}))
      if (mount.kind !== 'fresh') mounts[target] = mount;
  }
  for (const { type, source, target, read_only = false } of service.volumes ?? [])
    mounts[posix.resolve(target)] = {
      kind: source ? type : 'fresh',
      source: (type === 'volume' ? printed.volumes?.[source ?? '']?.name : source && resolve(source)) ?? '',
      isReadOnly: read_only,
    };
  for (const tmpfs of service.tmpfs ?? [])
    mounts[tmpfs.split(':')[0] ?? ''] = { kind: 'fresh', source: '', isReadOnly: false };
  const provided = (file: string | undefined) => ({
    kind: file ? 'bind' : 'fresh',
    source: file ?? '',
    isReadOnly: file !== undefined,
  });
  for (const { source, target = source } of service.configs ?? []) {
    const { file, content, environment } = printed.configs?.[source] ?? {};
    mounts[posix.resolve('/', target)] = {
      ...provided(file),
      content: environment ? shell[environment] : content,
    };
  }
  for (const { source, target = source } of service.secrets ?? [])
    mounts[posix.resolve('/run/secrets', target)] = provided(printed.secrets?.[source]?.file);
  return mounts;
}
