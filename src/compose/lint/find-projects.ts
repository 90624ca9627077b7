/** The Compose projects that some files and folders stand for. */
import { basename, dirname, join } from 'node:path';
import { Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { text } from '../../core/model/text';
import { listFilesBelow } from '../projects/files-below';
import { ProjectFiles } from '../projects/project-files';
import { findMisindentedService, findTopLevelService } from '../read/file-layout';
import { undefinedOnFailure } from '../read/limits';
import { readYaml, yamlNodeAt } from '../read/yaml-tree';
import { type ComposeProjectChoice, defaultProjectOfFolder } from './project-choice';
import {
  includedFilesOf,
  isComposeFileName,
  projectOfFile,
  textSeemsToDefineTopology,
} from './project-of-file';

/** The files, folders and options that select projects. All paths are absolute. */
export interface ComposeProjectSelection {
  /** Files and folders. */
  readonly paths: readonly string[];
  /** The files of one project, as Compose's `-f` names them. */
  readonly files?: readonly string[] | undefined;
  /** Where Compose would be run with those files. */
  readonly shellFolder?: string | undefined;
  readonly envFiles?: readonly string[] | undefined;
  readonly profiles?: readonly string[] | undefined;
}

export interface ComposeProjectSearchHit {
  readonly projectChoice: ComposeProjectChoice;
  /**
   * False if a search has found the project, and it shows no sign of a topology, nor invalid YAML beside Redis. Such a
   * project need not be readable.
   */
  readonly isRelevant: boolean;
}

/** A Compose file whose project cannot be read. */
export interface UnreadableProject extends Pick<ComposeProjectSearchHit, 'isRelevant'> {
  readonly file: string;
  readonly failure: Failure;
}

export interface ProjectSearchResult {
  readonly projects: readonly ComposeProjectSearchHit[];
  readonly unreadableProjects: readonly UnreadableProject[];
  /** Files that are no projects by themselves, and of which it is unknown what they belong to. */
  readonly fragmentFiles: readonly string[];
  /** Files that a search has found, and that define no services. */
  readonly emptyFiles: readonly string[];
  /** Files that seem to define a topology, but do not have the name of a Compose file. */
  readonly unusuallyNamedFiles: readonly string[];
  /** Folders that are too large to be searched to their end. */
  readonly truncatedFolders: readonly string[];
}

const SEARCH_LIMITS = { depth: 32, entries: 500_000 };

/** Starts no process. @throws Failure if a path does not exist */
export function findComposeProjects(selection: ComposeProjectSelection, log: Log): ProjectSearchResult {
  const { paths, files = [], envFiles = [], profiles: chosenProfiles, shellFolder } = selection;
  const projectFiles = new ProjectFiles([], log);
  for (const path of [...paths, ...files, ...envFiles])
    if ((projectFiles.pathKindOf(path) ?? 'absent') === 'absent')
      throw new Failure(text('{0} is missing or cannot be read', path));
  const namedFiles = new Set([...files, ...paths.filter((path) => projectFiles.pathKindOf(path) === 'file')]);
  const mentionsRedis = (file: string): boolean =>
    namedFiles.has(file) || /redis|valkey/i.test(projectFiles.read(file) ?? 'redis');
  const isRelevant = (file: string): boolean => {
    const content = projectFiles.read(file);
    if (namedFiles.has(file) || content === undefined || textSeemsToDefineTopology(content)) return true;
    if (!mentionsRedis(file)) return false;
    const roots = undefinedOnFailure(() => readYaml(file, content));
    // Not worth an error: a template with `{{ … }}`, which is not meant to be valid YAML,
    // and a version 1 file (without `services:`) in a subfolder, which is probably a leftover.
    return roots
      ? paths.includes(dirname(file)) &&
          roots.some((root) => findTopLevelService(root) ?? findMisindentedService(root))
      : !/\{\{|\{%|<%|\{#/.test(content);
  };
  const projects = new Map<string, ComposeProjectSearchHit>();
  const unreadable: UnreadableProject[] = [];
  const fragments: string[] = [];
  const emptyFiles: string[] = [];
  const truncatedFolders: string[] = [];
  const unusuallyNamedFiles: string[] = [];
  const addProject = (choice: ComposeProjectChoice, file: string): void => {
    const key = choice.files.join('\n');
    if (choice.files.every((one) => definesNoServices(one, projectFiles))) {
      if (namedFiles.has(file))
        throw new Failure(text('{0} is not a Compose file, because it defines no services', file));
      emptyFiles.push(file);
    } else if (!projects.get(key)?.isRelevant)
      projects.set(key, {
        projectChoice: { ...choice, chosenProfiles },
        isRelevant: [file, ...choice.files].some(isRelevant),
      });
  };
  const [firstFile] = files;
  if (firstFile) addProject({ folder: dirname(firstFile), files, envFiles, shellFolder }, firstFile);

  const foundFiles = paths
    .filter((path) => !namedFiles.has(path))
    .flatMap((folder) => {
      const listing = listFilesBelow(folder, log, SEARCH_LIMITS);
      if (listing.isTruncated) truncatedFolders.push(folder);
      unusuallyNamedFiles.push(...listing.files.filter((file) => isUnusualComposeFile(file, log)));
      const foldersWithEnvFile = listing.files
        .filter((file) => basename(file) === '.env')
        .map((file) => dirname(file));
      return [
        ...[folder, ...foldersWithEnvFile].flatMap((one) =>
          filesInComposeFileVariable(one, projectFiles, envFiles),
        ),
        ...listing.files.filter((file) => isComposeFileName(basename(file))),
      ].sort();
    });
  for (const file of new Set([...paths.filter((path) => namedFiles.has(path)), ...foundFiles])) {
    try {
      const choice = projectOfFile(file, projectFiles, envFiles);
      if (choice) addProject(choice, file);
      else if (mentionsRedis(file)) fragments.push(file);
    } catch (failure) {
      if (!(failure instanceof Failure)) throw failure;
      unreadable.push({ file, failure, isRelevant: isRelevant(file) });
    }
  }

  const includedByProject = [...projects.values()].map(({ projectChoice: choice }) =>
    includedFilesOf(choice, projectFiles),
  );
  const includedFiles = new Set(includedByProject.flat());
  return {
    // A file that another extends is judged with that one. But if a.yml and b.yml extend each other, both stay.
    projects: [...projects.values()].filter(
      ({ projectChoice: choice }, index) =>
        !choice.files.every((file) => includedFiles.has(file)) ||
        isMutuallyIncluded(choice, includedByProject[index] ?? [], projectFiles),
    ),
    unreadableProjects: unreadable,
    fragmentFiles: fragments.filter((file) => !includedFiles.has(file)),
    emptyFiles,
    unusuallyNamedFiles: unusuallyNamedFiles.filter(
      (file) => !includedFiles.has(file) && !namedFiles.has(file) && !foundFiles.includes(file),
    ),
    truncatedFolders,
  };
}

function isUnusualComposeFile(file: string, log: Log): boolean {
  if (!/\.ya?ml$/i.test(file) || isComposeFileName(basename(file))) return false;
  // Each is read by itself, so that the YAML of a whole repository is not kept in memory.
  const content = new ProjectFiles([], log).read(file) ?? '';
  return (
    /^services:/m.test(content) &&
    /^[ \t]+(?:image|build):/m.test(content) &&
    textSeemsToDefineTopology(content)
  );
}

const isMutuallyIncluded = (
  choice: ComposeProjectChoice,
  includedFiles: readonly string[],
  projectFiles: ProjectFiles,
): boolean =>
  includedFiles
    .filter((includedFile) => /\.ya?ml$/i.test(includedFile))
    .flatMap((includedFile) =>
      includedFilesOf({ ...choice, folder: dirname(includedFile), files: [includedFile] }, projectFiles),
    )
    .some((file) => choice.files.includes(file));

/** The files of `COMPOSE_FILE`, which may have any name. */
function filesInComposeFileVariable(
  folder: string,
  projectFiles: ProjectFiles,
  envFiles: readonly string[],
): readonly string[] {
  const isListed =
    projectFiles.shellVariables.COMPOSE_FILE ||
    [join(folder, '.env'), ...envFiles].some((file) => projectFiles.read(file)?.includes('COMPOSE_FILE'));
  const files = isListed
    ? undefinedOnFailure(() => defaultProjectOfFolder(folder, projectFiles, envFiles).files)
    : [];
  return (files ?? []).filter((file) => projectFiles.pathKindOf(file) === 'file');
}

/** Also false if the file cannot be read, because linting it then says why. */
function definesNoServices(file: string, projectFiles: ProjectFiles): boolean {
  const content = projectFiles.read(file);
  const roots = content === undefined ? undefined : undefinedOnFailure(() => readYaml(file, content));
  return (
    roots?.every(
      (root) => !yamlNodeAt(root, 'services') && !yamlNodeAt(root, 'include') && !findTopLevelService(root),
    ) ?? false
  );
}
