/**
 * Modules that ship with an image and that its entry point loads with `--loadmodule`, as redis:8 does. CONFIG REWRITE,
 * which sentinels and failovers also trigger, writes them into the configuration file. At the next start the server
 * would load them twice and exit (redis/redis#14178), so they must be removed from the file first.
 */

import type { BundledModules } from '../observed/evidence/engine';

const SERVER_EXECUTABLE = /(^|\/)(redis|valkey)-server$/;

/** A command that starts a data node's server through scripts, with a configuration file the server can rewrite. */
interface ScriptedServerCommand {
  /** The words before the server: script names, or a script itself. */
  readonly scripts: readonly string[];
  /** As written in the command; may be relative to the working directory. */
  readonly configFile: string;
}

/** Parses a container's command; undefined if no script precedes the server or the server has no configuration file. */
export function parseScriptedServerCommand(command: readonly string[]): ScriptedServerCommand | undefined {
  const programIndex = command.findLastIndex((word) => word.endsWith('.sh')) + 1;
  const [program = '', ...args] = command.slice(programIndex);
  // Entry points accept a bare configuration file as "start the server with this file".
  const [configFile = ''] = SERVER_EXECUTABLE.test(program)
    ? args
    : [program].filter((word) => word.endsWith('.conf'));
  if (programIndex === 0 || configFile === '' || configFile.startsWith('-') || args.includes('--sentinel'))
    return undefined;
  return { scripts: command.slice(0, programIndex), configFile };
}

/**
 * Whether a script already deals with modules loaded by the configuration file, as {@link moduleCleanupEntryPoint}
 * does.
 */
export const handlesDuplicateModules = (script: string): boolean =>
  /\b(grep|sed)\b.*\bloadmodule\b/.test(script);

/** The files and folders a script loads modules from. */
export function modulePathsIn(script: string): string[] {
  if (!script.includes('--loadmodule')) return [];
  const pathPattern = /(?:--loadmodule\s+|\w*module\w*=)["']?(\/[\w./-]*[\w-])/gi;
  return [...new Set([...script.matchAll(pathPattern)].map(([, path = '']) => path))];
}

/**
 * Configuration lines that load the same modules as a command or script does, each with a line break. Arguments that
 * come from variables are left out.
 */
export function loadModuleLinesOf(script: string): string {
  const loadPattern = /--(loadmodule[ \t]+\/[\w./-]+\.so(?:[ \t]+[\w./][\w./-]*)*)/g;
  return [...script.matchAll(loadPattern)].map(([, line]) => `${line}\n`).join('');
}

/** Where the entry point of Redis 8 finds its modules. A script that we cannot follow may still end up there. */
const REDIS_MODULES_DIR = '/usr/local/lib/redis/modules';

/**
 * Shell commands that add the modules which a script loads to a configuration file. They leave out those that the file
 * loads already, and those that the server could not load, such as one that was only mounted into the script's container.
 * @param file a word of the shell
 */
export const addModulesScript = (script: string, file: string): string =>
  [
    `loadmodule() { [ ! -x "$1" ] || grep -qF "/\${1##*/}" ${file} || echo "loadmodule $*" >> ${file}; }`,
    // With their arguments. These lines have no character that the shell would interpret.
    loadModuleLinesOf(script),
    `for m in ${[...modulePathsIn(script), REDIS_MODULES_DIR].map(moduleGlob).join(' ')}; do loadmodule "$m"; done`,
  ].join('\n');

const moduleGlob = (path: string): string => (path.endsWith('.so') ? path : `${path}/*.so`);

/** The lines of a configuration file that load bundled modules a second time. */
export const bundledModuleLines = (conf: string, modulePaths: readonly string[]): string[] =>
  conf.split('\n').filter((line) => loadsBundledModule(line, modulePaths));

export const withoutBundledModules = (conf: string, modulePaths: readonly string[]): string =>
  conf
    .split('\n')
    .filter((line) => !loadsBundledModule(line, modulePaths))
    .join('\n');

/** {@link withoutBundledModules} as a shell command. @param file a word of the shell */
export const removeBundledModulesCommand = (modulePaths: readonly string[], file: string): string =>
  `sed -i "${modulePaths.map((path) => `\\|${loadModulePattern(path)}|d`).join(';')}" ${file}`;

/**
 * An entry point that removes bundled modules from the configuration file and then runs the original entry point. This
 * way the server survives a restart no matter who triggers it.
 */
export const moduleCleanupEntryPoint = (
  entryPoint: readonly string[],
  { modulePaths: from, configFile }: BundledModules,
): string[] => [
  'sh',
  '-c',
  `${removeBundledModulesCommand(from, '"$0"')}; exec "$@"`,
  configFile,
  ...entryPoint,
];

const loadsBundledModule = (line: string, modulePaths: readonly string[]): boolean =>
  modulePaths.some((path) => new RegExp(loadModulePattern(path)).test(line));

/** Works in both JavaScript and sed. A path that does not end in `.so` is a folder of modules. */
const loadModulePattern = (path: string): string =>
  `^loadmodule ${path.replaceAll('.', '[.]')}${path.endsWith('.so') ? '' : '/'}`;
