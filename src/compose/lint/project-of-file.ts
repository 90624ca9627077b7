/** Which files Compose is given together with one file. No file says that, so it is told from names and contents. */
import { basename, dirname } from 'node:path';
import { silentLog } from '../../core/model/log';
import { filesBelow } from '../projects/files-below';
import { DEFAULT_FILES, DEFAULT_OVERRIDES } from '../projects/project-defaults';
import { readable } from '../read/limits';
import type { Machine } from '../read/model';
import { readProject } from '../read/project';
import { entriesOf, listOf, readYaml, valueAt, type YamlMap, type YamlNode } from '../read/yaml-tree';
import { defaultProject, labelsOf, type ProjectChoice } from './project-choice';

/** Whether a file's name, without its folder, is a usual one for a Compose file. */
export const isComposeName = (name: string): boolean =>
  /^(?:(?:docker-)?compose(?!r\.).*|.+[-.]compose)\.ya?ml$/i.test(name);

/** For a file that is not read as a project. */
export const seemsToHaveTopology = (content: string): boolean =>
  /redis|valkey/i.test(content) &&
  /replicaof|slaveof|sentinel|replication_mode|cluster-enabled|(?:redis|valkey)[-_]?(?:replica|slave|cluster)/i.test(
    content,
  );

/** How many folders above a file are searched for a project that includes it. */
const LEVELS_UP = 3;

/**
 * The project in which a file is judged. Starts no process.
 * @param file an absolute path
 * @returns undefined if it is no project by itself, and the files that complete it were not found
 * @throws Failure if it cannot be read, or the folder's env file
 */
export function projectOfFile(
  file: string,
  machine: Machine,
  envFiles: readonly string[] = [],
): ProjectChoice | undefined {
  const folder = dirname(file);
  const usual = defaultProject(folder, machine, envFiles);
  if (usual.files.includes(file) && !isOverride(usual.files[0] ?? file))
    return includerOf(file, dirname(folder), machine, envFiles) ?? usual;
  return (
    includerOf(file, folder, machine, envFiles) ??
    includerBeside(file, machine, envFiles) ??
    onItsBase(file, machine, envFiles)
  );
}

/** A file with those that it is an overlay of, or alone if it needs none. */
function onItsBase(file: string, machine: Machine, envFiles: readonly string[]): ProjectChoice | undefined {
  const folder = dirname(file);
  const own = rootsOf(file, machine);
  const needs = needsOf(own);
  const isWhole = needs.length === 0 && !isOverride(file);
  for (const base of basesOf(file, machine)) {
    const roots = readable(() => base.flatMap((one) => rootsOf(one, machine)));
    // A broken base, such as compose.yml under compose.prod.yml, is reported when it is linted itself.
    if (!roots) continue;
    if (isWhole ? namesHostOf(roots, file, machine) : needsOf([...roots, ...own]).length === 0)
      return { folder, files: [...base, file], envFiles };
  }
  return needs.length === 0 ? { folder, files: [file], envFiles } : undefined;
}

/**
 * The files that a project takes in by `include` or `extends`, and that are judged with it. None if it cannot be read:
 * judging it says why.
 */
export function partsOf(choice: ProjectChoice, machine: Machine): string[] {
  if (!choice.files.some((file) => /\b(?:include|extends)\b/.test(machine.read(file) ?? ''))) return [];
  const project = readable(() => readProject(labelsOf(choice, machine), machine));
  // If test.yml only `extends` a service of compose.yml, then compose.yml is still linted as a project of its own.
  const isLender = (file: string): boolean =>
    DEFAULT_FILES.includes(basename(file)) && !project?.roots.some(({ span }) => span.file === file);
  return (project?.inputFiles ?? []).filter((file) => !choice.files.includes(file) && !isLender(file));
}

const isOverride = (file: string): boolean => /\.override\.ya?ml$/i.test(file);

const rootsOf = (file: string, machine: Machine): readonly YamlMap[] =>
  readYaml(file, machine.read(file) ?? '');

/** The default project of a folder, or of one above it, that lists, includes or extends a file. */
function includerOf(
  file: string,
  start: string,
  machine: Machine,
  envFiles: readonly string[],
): ProjectChoice | undefined {
  for (let folder = start, level = 0; level < LEVELS_UP; folder = dirname(folder), level++) {
    const project = readable(() => defaultProject(folder, machine, envFiles));
    if (!project || isOverride(project.files[0] ?? '')) continue;
    if (project.files.includes(file) || partsOf(project, machine).includes(file)) return project;
  }
  return undefined;
}

/** A project of the same folder that includes or extends a file, unless that does the same in return. */
function includerBeside(
  file: string,
  machine: Machine,
  envFiles: readonly string[],
): ProjectChoice | undefined {
  const names = (one: string, other: string): boolean =>
    machine.read(one)?.includes(basename(other)) ?? false;
  return filesBelow(dirname(file), silentLog, { depth: 0, entries: 1 })
    .files.filter((other) => isComposeName(basename(other)) && names(other, file) && !names(file, other))
    .flatMap((other) => readable(() => onItsBase(other, machine, envFiles)) ?? [])
    .find((project) => partsOf(project, machine).includes(file));
}

/**
 * What a file may be meant to lie on, the likeliest first: `a.yml` for `a.prod.yml`, then the default file. The default
 * override is for development, so it comes last.
 */
function basesOf(file: string, machine: Machine): string[][] {
  const first = (names: readonly string[]): string[] =>
    names
      .map((name) => machine.resolve(dirname(file), name))
      .filter((one) => one !== file && machine.read(one) !== undefined)
      .slice(0, 1);
  // A docker-compose.yml beside a compose.yaml is an alternative to it, not an overlay: Compose reads only one of them.
  if (DEFAULT_FILES.includes(basename(file))) return [];
  const stem = basename(file).replace(/[-._][^-._]+\.ya?ml$/i, '');
  const named = first([`${stem}.yaml`, `${stem}.yml`]);
  const usual = first(DEFAULT_FILES);
  return [named, usual, [...usual, ...named], [...usual, ...first(DEFAULT_OVERRIDES)]]
    .map((base) => [...new Set(base)])
    .filter((base) => base.length > 0);
}

const keysAt = (roots: readonly YamlMap[], section: string): string[] =>
  roots.flatMap((root) => entriesOf(valueAt(root, section))).map(({ key }) => key);

/** The keys of a map, or the items of a list, unless a variable decides them. */
const namesIn = (node: YamlNode | undefined): string[] =>
  [
    ...entriesOf(node).map(({ key }) => key),
    ...listOf(node).flatMap((item) => (item.kind === 'scalar' ? item.text : [])),
  ].filter((name) => !name.includes('$'));

/** The services and networks for lack of which Compose would reject some files. */
function needsOf(roots: readonly YamlMap[]): string[] {
  if (roots.some((root) => valueAt(root, 'include'))) return [];
  const services = roots.flatMap((root) => entriesOf(valueAt(root, 'services')));
  const startable = new Set(
    services
      .filter(({ value }) => ['image', 'build', 'extends', 'provider'].some((key) => valueAt(value, key)))
      .map(({ key }) => key),
  );
  const networks = new Set(['default', ...keysAt(roots, 'networks')]);
  return services.flatMap(({ key, value }) => [
    ...[key, ...namesIn(valueAt(value, 'depends_on'))].filter((name) => !startable.has(name)),
    ...namesIn(valueAt(value, 'networks')).filter((name) => !networks.has(name)),
  ]);
}

const HOST = /(?:(?:replicaof|slaveof|monitor\W+[\w-]+|_HOST)\W+([\w.-]+))|([\w.-]+):2?[67]\d{3}\b/gi;

/** Whether a file, or a configuration file that it names, uses a host that only other files define. */
function namesHostOf(others: readonly YamlMap[], file: string, machine: Machine): boolean {
  const theirs = hostsOf(others);
  const own = hostsOf(rootsOf(file, machine));
  const content = machine.read(file) ?? '';
  const configs = [...content.matchAll(/(?<![\w./-])\.[\w./-]+/g)]
    .filter(([path]) => path.endsWith('.conf'))
    .map(([path]) => machine.read(machine.resolve(dirname(file), path)) ?? '');
  return [content, ...configs]
    .flatMap((one) => [...one.replace(/^[ \t]*#.*/gm, '').matchAll(HOST)])
    .some(([, named, withPort = '']) => theirs.has(named ?? withPort) && !own.has(named ?? withPort));
}

const hostsOf = (roots: readonly YamlMap[]): Set<string> =>
  new Set(
    roots
      .flatMap((root) => entriesOf(valueAt(root, 'services')))
      .flatMap(({ key, value }) => [
        key,
        ...['container_name', 'hostname'].flatMap((field) => namesIn(valueAt(value, field))),
        ...entriesOf(valueAt(value, 'networks')).flatMap((network) =>
          ['aliases', 'ipv4_address'].flatMap((field) => namesIn(valueAt(network.value, field))),
        ),
      ]),
  );
