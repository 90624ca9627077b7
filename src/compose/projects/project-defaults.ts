/** The defaults that Compose uses if no option says otherwise. */
import { delimiter } from 'node:path';
import type { ComposeFileSystem, ComposeProject } from '../read/model';

/** In the order in which Compose looks for them. */
export const DEFAULT_COMPOSE_FILES = [
  'compose.yaml',
  'compose.yml',
  'docker-compose.yml',
  'docker-compose.yaml',
];
export const DEFAULT_OVERRIDE_FILES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

export const normalizeProjectName = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');

/** The files that Compose takes in the project's folder if none is named. */
export function findDefaultComposeFiles(
  { folder, getVariable }: Pick<ComposeProject, 'folder' | 'getVariable'>,
  machine: ComposeFileSystem,
): string[] {
  const inFolder = (names: readonly string[]) => names.map((name) => machine.resolve(folder, name));
  const composeFileVariable = getVariable('COMPOSE_FILE');
  if (composeFileVariable)
    return inFolder(composeFileVariable.split(getVariable('COMPOSE_PATH_SEPARATOR') || delimiter));
  return [DEFAULT_COMPOSE_FILES, DEFAULT_OVERRIDE_FILES].flatMap(
    (names) => inFolder(names).find((file) => machine.read(file) !== undefined) ?? [],
  );
}
