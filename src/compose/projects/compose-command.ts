/** The commands that a user can paste. Compose remembers none of the options that select a project. */
import { basename, dirname, relative, sep } from 'node:path';
import { powerShellString, shellWord } from '../../core/model/quoting';
import type { Invocation } from '../next-step';
import type { Machine, Project } from '../read/model';
import { namedProfiles } from './compose-config';
import { filesFound, projectName } from './project-defaults';

/**
 * A command for the folder in which Compose was run.
 * @param compose the words that start Compose
 * @param engine the options of `docker` that select the engine
 */
export function commandLine(
  { program, args }: Invocation,
  compose: readonly string[],
  project: Project,
  machine: Machine,
  engine: readonly string[] = [],
): string {
  const words = program === 'docker' ? ['docker'] : [...compose, ...projectOptions(project, machine)];
  return [...words.toSpliced(1, 0, ...engine), ...args].map(quoted).join(' ');
}

/** The options that select a project, such as `-f` and `-p`, where they differ from Compose's defaults. */
function projectOptions(project: Project, machine: Machine): string[] {
  const { name, folder, files, envFiles, writtenName, shellFolder = folder } = project;
  const fromShell = (path: string) => relative(shellFolder, path).split(sep).join('/') || '.';
  const isSame = (a: readonly string[], b: readonly string[]) => a.join('\n') === b.join('\n');
  const areFound = shellFolder === folder && isSame(files, filesFound(project, machine));
  const hasDefaultEnv = isSame(envFiles, [machine.resolve(folder, '.env')]);
  const defaultName = projectName(writtenName ?? basename(folder));
  return [
    ...(name === defaultName ? [] : ['-p', name]),
    ...(areFound ? [] : files.flatMap((file) => ['-f', fromShell(file)])),
    ...(dirname(files[0] ?? '') === folder ? [] : ['--project-directory', fromShell(folder)]),
    ...(hasDefaultEnv ? [] : envFiles.flatMap((file) => ['--env-file', fromShell(file)])),
    ...(namedProfiles(project) ?? []).flatMap((profile) => ['--profile', profile]),
  ];
}

function quoted(word: string): string {
  if (/^[\w./=-]+$/.test(word)) return word;
  if (process.platform !== 'win32') return shellWord(word);
  // Only double quotes work in both PowerShell and cmd.
  return /^[\p{L}\p{N} .:/_()-]+$/u.test(word) ? `"${word}"` : powerShellString(word);
}
