import { basename, dirname } from 'node:path';
import { filesFound, projectName } from '../projects/project-defaults';
import { Loader } from '../read/load';
import type { Machine, ProjectLabels } from '../read/model';
import { readProject } from '../read/project';

/**
 * A project as Compose's options select it. All paths are absolute, and the folder is that of the first file. Without env
 * files, the folder's `.env` counts; without chosen profiles, those of `COMPOSE_PROFILES`.
 */
export type ProjectChoice = Omit<ProjectLabels, 'name' | 'existing' | 'isCheckout'>;

/**
 * The project that a plain `docker compose up` would start in a folder; without files if there is none.
 * @throws Failure if an env file cannot be read
 */
export function defaultProject(
  folder: string,
  machine: Machine,
  envFiles: readonly string[] = [],
): ProjectChoice {
  const { variable } = new Loader({ name: '', folder, files: [], envFiles }, machine);
  const files = filesFound({ folder, variable }, machine);
  const own = files[0] === undefined ? folder : dirname(files[0]);
  if (own === folder) return { folder, files, envFiles };
  // Say .env has `COMPOSE_FILE=deploy/compose.yml`.
  // Compose then reads deploy/.env too, but the values of the first .env win.
  const both = [own, folder]
    .map((one) => machine.resolve(one, '.env'))
    .filter((file) => machine.read(file) !== undefined);
  return { folder: own, files, envFiles: envFiles.length > 0 ? envFiles : both, shellFolder: folder };
}

/** With the name that Compose would give the project. @throws Failure */
export function labelsOf(choice: ProjectChoice, machine: Machine): ProjectLabels {
  const labels = { ...choice, name: projectName(basename(choice.folder)) || 'project', isCheckout: true };
  const mayBeNamed = [...choice.files, ...choice.envFiles, machine.resolve(choice.folder, '.env')].some(
    (file) => /^["']?name\b|COMPOSE_PROJECT_NAME/m.test(machine.read(file) ?? ''),
  );
  const written = mayBeNamed
    ? readProject(labels, machine).writtenName
    : machine.variables.COMPOSE_PROJECT_NAME;
  return { ...labels, name: projectName(written ?? '') || labels.name };
}
