/** The commands that a user can paste. Compose remembers none of the options that select a project. */
import { basename, dirname, relative, sep } from 'node:path';
import { quotePowerShellString, quoteShellArg } from '../../core/model/quoting';
import type { ProjectCommand } from '../plan-rollout';
import type { ComposeFileSystem, ComposeProject } from '../read/model';
import { explicitProfilesOf } from './compose-config';
import { findDefaultComposeFiles, normalizeProjectName } from './project-defaults';

/**
 * Formats a command for the folder in which Compose was run.
 * @param composeCommand the words that start Compose
 * @param engineOptions the options of `docker` that select the engine
 */
export function formatProjectCommand(
  { program, args }: ProjectCommand,
  composeCommand: readonly string[],
  project: ComposeProject,
  machine: ComposeFileSystem,
  engineOptions: readonly string[] = [],
): string {
  const baseArgs =
    program === 'docker' ? ['docker'] : [...composeCommand, ...projectOptions(project, machine)];
  return [...baseArgs.toSpliced(1, 0, ...engineOptions), ...args].map(quoteArgument).join(' ');
}

/** The options that select a project, such as `-f` and `-p`, where they differ from Compose's defaults. */
function projectOptions(project: ComposeProject, machine: ComposeFileSystem): string[] {
  const { name, folder, files, envFiles, declaredName, shellFolder = folder } = project;
  const relativeToShell = (path: string) => relative(shellFolder, path).split(sep).join('/') || '.';
  const isSameList = (a: readonly string[], b: readonly string[]) => a.join('\n') === b.join('\n');
  const areDefaultFiles =
    shellFolder === folder && isSameList(files, findDefaultComposeFiles(project, machine));
  const hasDefaultEnv = isSameList(envFiles, [machine.resolve(folder, '.env')]);
  const defaultName = normalizeProjectName(declaredName ?? basename(folder));
  return [
    ...(name === defaultName ? [] : ['-p', name]),
    ...(areDefaultFiles ? [] : files.flatMap((file) => ['-f', relativeToShell(file)])),
    ...(dirname(files[0] ?? '') === folder ? [] : ['--project-directory', relativeToShell(folder)]),
    ...(hasDefaultEnv ? [] : envFiles.flatMap((file) => ['--env-file', relativeToShell(file)])),
    ...(explicitProfilesOf(project) ?? []).flatMap((profile) => ['--profile', profile]),
  ];
}

function quoteArgument(arg: string): string {
  if (/^[\w./=-]+$/.test(arg)) return arg;
  if (process.platform !== 'win32') return quoteShellArg(arg);
  // Only double quotes work in both PowerShell and cmd.
  return /^[\p{L}\p{N} .:/_()-]+$/u.test(arg) ? `"${arg}"` : quotePowerShellString(arg);
}
