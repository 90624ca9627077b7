import { basename, dirname } from 'node:path';
import { findDefaultComposeFiles, normalizeProjectName } from '../projects/project-defaults';
import { ProjectLoader } from '../read/load';
import type { ComposeFileSystem, ComposeProjectLabels } from '../read/model';
import { readComposeProject } from '../read/project';

/**
 * A project as Compose's options select it. All paths are absolute, and the folder is that of the first file. Without env
 * files, the folder's `.env` counts; without chosen profiles, those of `COMPOSE_PROFILES`.
 */
export type ComposeProjectChoice = Omit<
  ComposeProjectLabels,
  'name' | 'servicesWithContainers' | 'isFreshCheckout'
>;

/**
 * The project that a plain `docker compose up` would start in a folder; without files if there is none.
 * @throws Failure if an env file cannot be read
 */
export function defaultProjectOfFolder(
  folder: string,
  machine: ComposeFileSystem,
  envFiles: readonly string[] = [],
): ComposeProjectChoice {
  const { getVariable } = new ProjectLoader({ name: '', folder, files: [], envFiles }, machine);
  const files = findDefaultComposeFiles({ folder, getVariable }, machine);
  const projectFolder = files[0] === undefined ? folder : dirname(files[0]);
  if (projectFolder === folder) return { folder, files, envFiles };
  // Say .env has `COMPOSE_FILE=deploy/compose.yml`.
  // Compose then reads deploy/.env too, but the values of the first .env win.
  const defaultEnvFiles = [projectFolder, folder]
    .map((one) => machine.resolve(one, '.env'))
    .filter((file) => machine.read(file) !== undefined);
  return {
    folder: projectFolder,
    files,
    envFiles: envFiles.length > 0 ? envFiles : defaultEnvFiles,
    shellFolder: folder,
  };
}

/** The labels of a project, with the name that Compose would give it. @throws Failure */
export function projectLabelsOf(
  choice: ComposeProjectChoice,
  machine: ComposeFileSystem,
): ComposeProjectLabels {
  const labels = {
    ...choice,
    name: normalizeProjectName(basename(choice.folder)) || 'project',
    isFreshCheckout: true,
  };
  const mayDeclareName = [...choice.files, ...choice.envFiles, machine.resolve(choice.folder, '.env')].some(
    (file) => /^["']?name\b|COMPOSE_PROJECT_NAME/m.test(machine.read(file) ?? ''),
  );
  const writtenName = mayDeclareName
    ? readComposeProject(labels, machine).declaredName
    : machine.shellVariables.COMPOSE_PROJECT_NAME;
  return { ...labels, name: normalizeProjectName(writtenName ?? '') || labels.name };
}
