/** What Compose takes if no option says otherwise. */
import { delimiter } from 'node:path';
import type { Machine, Project } from '../read/model';

/** In the order in which Compose looks for them. */
export const DEFAULT_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
export const DEFAULT_OVERRIDES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

export const projectName = (written: string): string =>
  written
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');

/** The files that Compose takes in the project's folder if none is named. */
export function filesFound(
  { folder, variable }: Pick<Project, 'folder' | 'variable'>,
  machine: Machine,
): string[] {
  const inFolder = (names: readonly string[]) => names.map((name) => machine.resolve(folder, name));
  const listed = variable('COMPOSE_FILE');
  if (listed) return inFolder(listed.split(variable('COMPOSE_PATH_SEPARATOR') || delimiter));
  return [DEFAULT_FILES, DEFAULT_OVERRIDES].flatMap(
    (names) => inFolder(names).find((file) => machine.read(file) !== undefined) ?? [],
  );
}
