// Where we cannot install anything, one message names all that is missing, before the first download.
import { spawnSync } from 'node:child_process';
import {
  canInstallChromium,
  canInstallPackages,
  chromiumPath,
  desktopCode,
  findProgram,
  PYTHON,
} from './programs.mjs';

/** @typedef {{ what: string, isOptional?: boolean }} Missing */

const BROWSER = 'Chrome, Edge or Chromium (Debian: chromium). Set CHROMIUM if yours is in an unusual place.';

/**
 * Says what one of the README's commands lacks on this machine, and exits if it cannot succeed.
 * @param {string} script
 * @param {readonly string[]} args
 */
export function reportMissing(script, args) {
  // Arguments select tests, and these say themselves what they need.
  const isTest = script === 'scripts/test.ts' && args.length === 0;
  if (!isTest && script !== 'scripts/start.ts') return;
  const missing = [...forEngine(), ...(isTest ? forTests() : forEditor(args.includes('--check')))];
  if (missing.length === 0) return;
  console.error(
    `${isTest ? 'npm test' : 'npm start'} needs the following, and can install programs only as root on Debian:`,
  );
  for (const { what } of missing) console.error(`  - ${what}`);
  if (missing.every(({ isOptional }) => isOptional)) {
    console.error('The tests that need them will be listed as not run.\n');
    return;
  }
  console.error('Provide them, and try again.');
  if (isTest) console.error('Until then, you can run: npm test -- lint types unit');
  process.exit(1);
}

/** @returns {Missing[]} */
function forEngine() {
  if (canInstallPackages()) return [];
  const docker = findProgram('docker');
  const forBuiltIn = ['docker', 'proot', 'perl'].filter((name) => !findProgram(name));
  const builtIn = `these commands for the built-in engine: ${forBuiltIn.join(', ')}`;
  if (forBuiltIn.length === 0) return [];
  if (process.env.LAB_ENGINE === 'built-in') return [{ what: `With LAB_ENGINE=built-in, ${builtIn}.` }];
  const otherwise = process.platform === 'linux' ? ` Or, where Docker cannot run, ${builtIn}.` : '';
  if (!docker)
    return [{ what: `Docker (Debian: docker.io, and from Debian 13 on also docker-cli).${otherwise}` }];
  const { status, stderr, error } = spawnSync(docker, ['version'], { encoding: 'utf8', timeout: 15_000 });
  if (status === 0) return [];
  const why = error?.message ?? stderr.trim().split('\n').at(-1) ?? '';
  const what = /permission denied/i.test(why)
    ? 'Access to Docker: join the group "docker", and log in again.'
    : `A running Docker: start it, or check DOCKER_HOST and your context.${otherwise}`;
  return [{ what: `${what} (${why})` }];
}

/**
 * @param {boolean} isCheck
 * @returns {Missing[]}
 */
function forEditor(isCheck) {
  if (process.platform !== 'win32') return isCheck && lacksBrowser() ? [{ what: BROWSER }] : [];
  if (isCheck) return [{ what: 'Linux, macOS or WSL, because --check uses VS Code in the browser.' }];
  return desktopCode() ? [] : [{ what: 'VS Code. Install it with "Add to PATH", and open a new terminal.' }];
}

/** @returns {Missing[]} */
function forTests() {
  const missing = lacksBrowser() ? [BROWSER] : [];
  if (!canInstallPackages()) {
    if (!findProgram('redis-cli')) missing.push('redis-cli (Debian: redis-tools).');
    if (process.platform !== 'win32' && spawnSync(PYTHON, ['-c', 'import redis']).status !== 0)
      missing.push(`redis-py for ${PYTHON} (Debian: python3-redis).`);
  }
  return missing.map((what) => ({ what, isOptional: true }));
}

const lacksBrowser = () => !chromiumPath() && !canInstallChromium();
