import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const project = resolve(fileURLToPath(new URL('../..', import.meta.url)));
export const bin = join(project, 'node_modules', '.bin');

/**
 * Runs npm. Its output goes to standard error, because callers of `npm pack` read the file's name from standard output.
 * @param {readonly string[]} args
 * @returns {string | undefined} why it failed
 */
function npm(args) {
  // The npm that started us passes on its own options, such as those of `npm pack --dry-run`.
  const all = [...args, '--dry-run=false', '--no-audit', '--no-fund', '--loglevel=error'];
  const options = { cwd: project, stdio: ['ignore', 2, 2] };
  // On Windows, npm is a .cmd file, which only a shell can start.
  const { status, error } =
    process.platform === 'win32'
      ? spawnSync(`npm ${all.map((arg) => `"${arg}"`).join(' ')}`, { ...options, shell: true })
      : spawnSync('npm', all, options);
  return status === 0 ? undefined : (error?.message ?? `exit status ${status}`);
}

/** Installs what the lock file lists, unless it is there. Exits if that fails. */
export function installDependencies() {
  if (isInstalled()) return;
  console.error(`installing the dependencies into ${join(project, 'node_modules')} (npm ci)`);
  // The dependencies' install scripts only compile optional add-ons, and our own would start this file again.
  const failure = npm(['ci', '--ignore-scripts', '--include=dev', '--global=false', '--prefix', project]);
  if (failure === undefined) return;
  console.error(`npm ci failed (${failure}). Check your connection to the npm registry, and try again.`);
  process.exit(1);
}

/** @returns {boolean} whether every package that all platforms need is installed in the right version */
function isInstalled() {
  // Windows and WSL may share a clone, but not its binaries.
  const binary = join(project, 'node_modules', '@esbuild', `${process.platform}-${process.arch}`);
  if (!existsSync(join(bin, 'tsx')) || !existsSync(binary)) return false;
  const { packages } = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8'));
  return Object.entries(packages).every(([path, locked]) => {
    if (path === '' || locked.optional || locked.devOptional || locked.peer) return true;
    try {
      return JSON.parse(readFileSync(join(project, path, 'package.json'), 'utf8')).version === locked.version;
    } catch {
      // Missing, or half written by an installation that was interrupted.
      return false;
    }
  });
}
