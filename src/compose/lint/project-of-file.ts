/** Which files Compose is given together with one file. No file says that, so it is told from names and contents. */
import { basename, dirname } from 'node:path';
import { silentLog } from '../../core/model/log';
import { listFilesBelow } from '../projects/files-below';
import { DEFAULT_COMPOSE_FILES, DEFAULT_OVERRIDE_FILES } from '../projects/project-defaults';
import { undefinedOnFailure } from '../read/limits';
import type { ComposeFileSystem } from '../read/model';
import { readComposeProject } from '../read/project';
import {
  readYaml,
  type YamlMap,
  type YamlNode,
  yamlEntriesOf,
  yamlItemsOf,
  yamlNodeAt,
} from '../read/yaml-tree';
import { type ComposeProjectChoice, defaultProjectOfFolder, projectLabelsOf } from './project-choice';

/** Whether a file's name, without its folder, is a usual one for a Compose file. */
export const isComposeFileName = (name: string): boolean =>
  /^(?:(?:docker-)?compose(?!r\.).*|.+[-.]compose)\.ya?ml$/i.test(name);

/** A guess from the text, for a file that is not read as a project. */
export const textSeemsToDefineTopology = (content: string): boolean =>
  /redis|valkey/i.test(content) &&
  /replicaof|slaveof|sentinel|replication_mode|cluster-enabled|(?:redis|valkey)[-_]?(?:replica|slave|cluster)/i.test(
    content,
  );

/** How many folders above a file are searched for a project that includes it. */
const MAX_PARENT_LEVELS = 3;

/**
 * The project in which a file is judged. Starts no process.
 * @param file an absolute path
 * @returns undefined if it is no project by itself, and the files that complete it were not found
 * @throws Failure if it cannot be read, or the folder's env file
 */
export function projectOfFile(
  file: string,
  machine: ComposeFileSystem,
  envFiles: readonly string[] = [],
): ComposeProjectChoice | undefined {
  const folder = dirname(file);
  const defaultFolderProject = defaultProjectOfFolder(folder, machine, envFiles);
  if (defaultFolderProject.files.includes(file) && !isOverrideFile(defaultFolderProject.files[0] ?? file))
    return findIncludingProject(file, dirname(folder), machine, envFiles) ?? defaultFolderProject;
  return (
    findIncludingProject(file, folder, machine, envFiles) ??
    findIncludingSibling(file, machine, envFiles) ??
    projectWithBaseFiles(file, machine, envFiles)
  );
}

/** A file with those that it is an overlay of, or alone if it needs none. */
function projectWithBaseFiles(
  file: string,
  machine: ComposeFileSystem,
  envFiles: readonly string[],
): ComposeProjectChoice | undefined {
  const folder = dirname(file);
  const fileRoots = yamlRootsOf(file, machine);
  const undefinedNames = undefinedNamesIn(fileRoots);
  const isSelfContained = undefinedNames.length === 0 && !isOverrideFile(file);
  for (const base of possibleBasesOf(file, machine)) {
    const roots = undefinedOnFailure(() => base.flatMap((one) => yamlRootsOf(one, machine)));
    // A broken base, such as compose.yml under compose.prod.yml, is reported when it is linted itself.
    if (!roots) continue;
    if (
      isSelfContained
        ? usesHostDefinedIn(roots, file, machine)
        : undefinedNamesIn([...roots, ...fileRoots]).length === 0
    )
      return { folder, files: [...base, file], envFiles };
  }
  return undefinedNames.length === 0 ? { folder, files: [file], envFiles } : undefined;
}

/**
 * The files that a project takes in by `include` or `extends`, and that are linted with it. There are none if the
 * project cannot be read, because linting it then says why.
 */
export function includedFilesOf(choice: ComposeProjectChoice, machine: ComposeFileSystem): string[] {
  if (!choice.files.some((file) => /\b(?:include|extends)\b/.test(machine.read(file) ?? ''))) return [];
  const project = undefinedOnFailure(() => readComposeProject(projectLabelsOf(choice, machine), machine));
  // If test.yml only `extends` a service of compose.yml, then compose.yml is still linted as a project of its own.
  const isOnlyExtended = (file: string): boolean =>
    DEFAULT_COMPOSE_FILES.includes(basename(file)) &&
    !project?.yamlRoots.some(({ span }) => span.file === file);
  return (project?.inputFiles ?? []).filter((file) => !choice.files.includes(file) && !isOnlyExtended(file));
}

const isOverrideFile = (file: string): boolean => /\.override\.ya?ml$/i.test(file);

const yamlRootsOf = (file: string, machine: ComposeFileSystem): readonly YamlMap[] =>
  readYaml(file, machine.read(file) ?? '');

/** The default project of a folder, or of one above it, that lists, includes or extends a file. */
function findIncludingProject(
  file: string,
  startFolder: string,
  machine: ComposeFileSystem,
  envFiles: readonly string[],
): ComposeProjectChoice | undefined {
  for (let folder = startFolder, level = 0; level < MAX_PARENT_LEVELS; folder = dirname(folder), level++) {
    const project = undefinedOnFailure(() => defaultProjectOfFolder(folder, machine, envFiles));
    if (!project || isOverrideFile(project.files[0] ?? '')) continue;
    if (project.files.includes(file) || includedFilesOf(project, machine).includes(file)) return project;
  }
  return undefined;
}

/** A project of the same folder that includes or extends a file, unless that does the same in return. */
function findIncludingSibling(
  file: string,
  machine: ComposeFileSystem,
  envFiles: readonly string[],
): ComposeProjectChoice | undefined {
  const mentions = (one: string, other: string): boolean =>
    machine.read(one)?.includes(basename(other)) ?? false;
  return listFilesBelow(dirname(file), silentLog, { depth: 0, entries: 1 })
    .files.filter(
      (other) => isComposeFileName(basename(other)) && mentions(other, file) && !mentions(file, other),
    )
    .flatMap((other) => undefinedOnFailure(() => projectWithBaseFiles(other, machine, envFiles)) ?? [])
    .find((project) => includedFilesOf(project, machine).includes(file));
}

/**
 * The files that a file may be an overlay of, the likeliest first: `a.yml` for `a.prod.yml`, then the default file. The
 * default override is for development, so it comes last.
 */
function possibleBasesOf(file: string, machine: ComposeFileSystem): string[][] {
  const firstExisting = (names: readonly string[]): string[] =>
    names
      .map((name) => machine.resolve(dirname(file), name))
      .filter((one) => one !== file && machine.read(one) !== undefined)
      .slice(0, 1);
  // A docker-compose.yml beside a compose.yaml is an alternative to it, not an overlay: Compose reads only one of them.
  if (DEFAULT_COMPOSE_FILES.includes(basename(file))) return [];
  const stem = basename(file).replace(/[-._][^-._]+\.ya?ml$/i, '');
  const baseByStem = firstExisting([`${stem}.yaml`, `${stem}.yml`]);
  const defaultBase = firstExisting(DEFAULT_COMPOSE_FILES);
  return [
    baseByStem,
    defaultBase,
    [...defaultBase, ...baseByStem],
    [...defaultBase, ...firstExisting(DEFAULT_OVERRIDE_FILES)],
  ]
    .map((base) => [...new Set(base)])
    .filter((base) => base.length > 0);
}

const keysAt = (roots: readonly YamlMap[], section: string): string[] =>
  roots.flatMap((root) => yamlEntriesOf(yamlNodeAt(root, section))).map(({ key }) => key);

/** The keys of a map, or the items of a list, unless a variable decides them. */
const namesIn = (node: YamlNode | undefined): string[] =>
  [
    ...yamlEntriesOf(node).map(({ key }) => key),
    ...yamlItemsOf(node).flatMap((item) => (item.kind === 'scalar' ? item.text : [])),
  ].filter((name) => !name.includes('$'));

/** The services and networks for lack of which Compose would reject some files. */
function undefinedNamesIn(roots: readonly YamlMap[]): string[] {
  if (roots.some((root) => yamlNodeAt(root, 'include'))) return [];
  const services = roots.flatMap((root) => yamlEntriesOf(yamlNodeAt(root, 'services')));
  const startableServices = new Set(
    services
      .filter(({ value }) => ['image', 'build', 'extends', 'provider'].some((key) => yamlNodeAt(value, key)))
      .map(({ key }) => key),
  );
  const networks = new Set(['default', ...keysAt(roots, 'networks')]);
  return services.flatMap(({ key, value }) => [
    ...[key, ...namesIn(yamlNodeAt(value, 'depends_on'))].filter((name) => !startableServices.has(name)),
    ...namesIn(yamlNodeAt(value, 'networks')).filter((name) => !networks.has(name)),
  ]);
}

const HOST_REFERENCE_PATTERN =
  /(?:(?:replicaof|slaveof|monitor\W+[\w-]+|_HOST)\W+([\w.-]+))|([\w.-]+):2?[67]\d{3}\b/gi;

/** Whether a file, or a configuration file that it names, uses a host that only other files define. */
function usesHostDefinedIn(
  otherRoots: readonly YamlMap[],
  file: string,
  machine: ComposeFileSystem,
): boolean {
  const otherHosts = hostsOf(otherRoots);
  const fileHosts = hostsOf(yamlRootsOf(file, machine));
  const content = machine.read(file) ?? '';
  const configs = [...content.matchAll(/(?<![\w./-])\.[\w./-]+/g)]
    .filter(([path]) => path.endsWith('.conf'))
    .map(([path]) => machine.read(machine.resolve(dirname(file), path)) ?? '');
  return [content, ...configs]
    .flatMap((one) => [...one.replace(/^[ \t]*#.*/gm, '').matchAll(HOST_REFERENCE_PATTERN)])
    .some(
      ([, hostAfterKeyword, hostBeforePort = '']) =>
        otherHosts.has(hostAfterKeyword ?? hostBeforePort) &&
        !fileHosts.has(hostAfterKeyword ?? hostBeforePort),
    );
}

const hostsOf = (roots: readonly YamlMap[]): Set<string> =>
  new Set(
    roots
      .flatMap((root) => yamlEntriesOf(yamlNodeAt(root, 'services')))
      .flatMap(({ key, value }) => [
        key,
        ...['container_name', 'hostname'].flatMap((field) => namesIn(yamlNodeAt(value, field))),
        ...yamlEntriesOf(yamlNodeAt(value, 'networks')).flatMap((network) =>
          ['aliases', 'ipv4_address'].flatMap((field) => namesIn(yamlNodeAt(network.value, field))),
        ),
      ]),
  );
