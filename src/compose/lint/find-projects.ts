/** The Compose projects that some files and folders stand for. */
import { basename, dirname, join } from 'node:path';
import { Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { text } from '../../core/model/text';
import { filesBelow } from '../projects/files-below';
import { ProjectFiles } from '../projects/project-files';
import { misindentedService, serviceAtTop } from '../read/file-layout';
import { readable } from '../read/limits';
import { readYaml, valueAt } from '../read/yaml-tree';
import { defaultProject, type ProjectChoice } from './project-choice';
import { isComposeName, partsOf, projectOfFile, seemsToHaveTopology } from './project-of-file';

/** All paths are absolute. */
export interface Selection {
  /** Files and folders. */
  readonly paths: readonly string[];
  /** The files of one project, as Compose's `-f` names them. */
  readonly files?: readonly string[] | undefined;
  /** Where Compose would be run with those files. */
  readonly shellFolder?: string | undefined;
  readonly envFiles?: readonly string[] | undefined;
  readonly profiles?: readonly string[] | undefined;
}

export interface FoundProject {
  readonly choice: ProjectChoice;
  /** False if a search has found it, and it shows no sign of a topology, nor invalid YAML beside Redis. Then it need not be readable. */
  readonly matters: boolean;
}

/** A Compose file whose project cannot be read. */
export interface Unreadable extends Pick<FoundProject, 'matters'> {
  readonly file: string;
  readonly failure: Failure;
}

export interface Found {
  readonly projects: readonly FoundProject[];
  readonly unreadable: readonly Unreadable[];
  /** Files that are no projects by themselves, and of which it is unknown what they belong to. */
  readonly fragments: readonly string[];
  /** Files that a search has found, and that define no services. */
  readonly empty: readonly string[];
  /** Files that seem to define a topology, but do not have the name of a Compose file. */
  readonly unusual: readonly string[];
  /** Folders that are too large to be searched to their end. */
  readonly cut: readonly string[];
}

const SEARCH = { depth: 32, entries: 500_000 };

/** Starts no process. @throws Failure if a path does not exist */
export function findProjects(selection: Selection, log: Log): Found {
  const { paths, files = [], envFiles = [], profiles: chosenProfiles, shellFolder } = selection;
  const machine = new ProjectFiles([], log);
  for (const path of [...paths, ...files, ...envFiles])
    if ((machine.kindOf(path) ?? 'absent') === 'absent')
      throw new Failure(text('{0} is missing or cannot be read', path));
  const named = new Set([...files, ...paths.filter((path) => machine.kindOf(path) === 'file')]);
  const mentionsRedis = (file: string): boolean =>
    named.has(file) || /redis|valkey/i.test(machine.read(file) ?? 'redis');
  const matters = (file: string): boolean => {
    const content = machine.read(file);
    if (named.has(file) || content === undefined || seemsToHaveTopology(content)) return true;
    if (!mentionsRedis(file)) return false;
    const roots = readable(() => readYaml(file, content));
    // Not worth an error: a template with `{{ … }}`, which is not meant to be valid YAML,
    // and a version 1 file (without `services:`) in a subfolder, which is probably a leftover.
    return roots
      ? paths.includes(dirname(file)) && roots.some((root) => serviceAtTop(root) ?? misindentedService(root))
      : !/\{\{|\{%|<%|\{#/.test(content);
  };
  const projects = new Map<string, FoundProject>();
  const unreadable: Unreadable[] = [];
  const fragments: string[] = [];
  const empty: string[] = [];
  const cut: string[] = [];
  const unusual: string[] = [];
  const add = (choice: ProjectChoice, file: string): void => {
    const key = choice.files.join('\n');
    if (choice.files.every((one) => definesNothing(one, machine))) {
      if (named.has(file))
        throw new Failure(text('{0} is not a Compose file, because it defines no services', file));
      empty.push(file);
    } else if (!projects.get(key)?.matters)
      projects.set(key, {
        choice: { ...choice, chosenProfiles },
        matters: [file, ...choice.files].some(matters),
      });
  };
  const [first] = files;
  if (first) add({ folder: dirname(first), files, envFiles, shellFolder }, first);

  const searched = paths
    .filter((path) => !named.has(path))
    .flatMap((folder) => {
      const below = filesBelow(folder, log, SEARCH);
      if (below.isCut) cut.push(folder);
      unusual.push(...below.files.filter((file) => isUnusualComposeFile(file, log)));
      const withVariables = below.files
        .filter((file) => basename(file) === '.env')
        .map((file) => dirname(file));
      return [
        ...[folder, ...withVariables].flatMap((one) => listedIn(one, machine, envFiles)),
        ...below.files.filter((file) => isComposeName(basename(file))),
      ].sort();
    });
  for (const file of new Set([...paths.filter((path) => named.has(path)), ...searched])) {
    try {
      const choice = projectOfFile(file, machine, envFiles);
      if (choice) add(choice, file);
      else if (mentionsRedis(file)) fragments.push(file);
    } catch (failure) {
      if (!(failure instanceof Failure)) throw failure;
      unreadable.push({ file, failure, matters: matters(file) });
    }
  }

  const partsByProject = [...projects.values()].map(({ choice }) => partsOf(choice, machine));
  const parts = new Set(partsByProject.flat());
  return {
    // A file that another extends is judged with that one. But if a.yml and b.yml extend each other, both stay.
    projects: [...projects.values()].filter(
      ({ choice }, i) =>
        !choice.files.every((file) => parts.has(file)) ||
        takesFromItsTaker(choice, partsByProject[i] ?? [], machine),
    ),
    unreadable,
    fragments: fragments.filter((file) => !parts.has(file)),
    empty,
    unusual: unusual.filter((file) => !parts.has(file) && !named.has(file) && !searched.includes(file)),
    cut,
  };
}

function isUnusualComposeFile(file: string, log: Log): boolean {
  if (!/\.ya?ml$/i.test(file) || isComposeName(basename(file))) return false;
  // Each is read by itself, so that the YAML of a whole repository is not kept in memory.
  const content = new ProjectFiles([], log).read(file) ?? '';
  return (
    /^services:/m.test(content) && /^[ \t]+(?:image|build):/m.test(content) && seemsToHaveTopology(content)
  );
}

const takesFromItsTaker = (choice: ProjectChoice, parts: readonly string[], machine: ProjectFiles): boolean =>
  parts
    .filter((part) => /\.ya?ml$/i.test(part))
    .flatMap((part) => partsOf({ ...choice, folder: dirname(part), files: [part] }, machine))
    .some((file) => choice.files.includes(file));

/** The files of `COMPOSE_FILE`, which may have any name. */
function listedIn(folder: string, machine: ProjectFiles, envFiles: readonly string[]): readonly string[] {
  const isListed =
    machine.variables.COMPOSE_FILE ||
    [join(folder, '.env'), ...envFiles].some((file) => machine.read(file)?.includes('COMPOSE_FILE'));
  const files = isListed ? readable(() => defaultProject(folder, machine, envFiles).files) : [];
  return (files ?? []).filter((file) => machine.kindOf(file) === 'file');
}

/** False also if it cannot be read: judging it says why. */
function definesNothing(file: string, machine: ProjectFiles): boolean {
  const content = machine.read(file);
  const roots = content === undefined ? undefined : readable(() => readYaml(file, content));
  return (
    roots?.every((root) => !valueAt(root, 'services') && !valueAt(root, 'include') && !serviceAtTop(root)) ??
    false
  );
}
