import { basename, dirname } from 'node:path';
import { textOf } from '../../core/startup/traced';
import { filesFound, projectName } from '../projects/project-defaults';
import { Loader } from '../read/load';
import type { Machine, ProjectLabels } from '../read/model';
import { readProject } from '../read/project';

/** A project as Compose's options select it. All paths are absolute. */
export interface ProjectChoice {
  /** That of the first file. */
  readonly folder: string;
  readonly files: readonly string[];
  /** Empty for the folder's `.env`. */
  readonly envFiles: readonly string[];
  /** Undefined for those of `COMPOSE_PROFILES`. */
  readonly profiles?: readonly string[] | undefined;
  /** Where Compose is run, which is the value of `PWD`. By default, in the folder. */
  readonly shellFolder?: string | undefined;
}

/**
 * The project that a plain `docker compose up` would start in a folder; without files if there is none.
 * @throws Failure if an env file cannot be read
 */
export function defaultProject(
  folder: string,
  machine: Machine,
  envFiles: readonly string[] = [],
): ProjectChoice {
  const { variables } = new Loader({ name: '', folder, files: [], envFiles }, machine).scope;
  const variable = (name: string): string => textOf(variables(name) ?? []);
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
export function labelsOf({ profiles, ...choice }: ProjectChoice, machine: Machine): ProjectLabels {
  const labels = {
    ...choice,
    name: projectName(basename(choice.folder)) || 'project',
    chosenProfiles: profiles,
    isCheckout: true,
  };
  const mayBeNamed = [...choice.files, ...choice.envFiles, machine.resolve(choice.folder, '.env')].some(
    (file) => /^["']?name\b|COMPOSE_PROJECT_NAME/m.test(machine.read(file) ?? ''),
  );
  const written = mayBeNamed
    ? readProject(labels, machine).writtenName
    : machine.variables.COMPOSE_PROJECT_NAME;
  return { ...labels, name: projectName(written ?? '') || labels.name };
}
