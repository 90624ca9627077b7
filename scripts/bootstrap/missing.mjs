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

const WITHOUT_ENGINE = ['lint', 'types', 'unit', 'page', 'built-in'];
const WITH_BROWSER = ['page', 'host', 'journey', 'start', 'kubernetes'];
const TIERS = [...WITHOUT_ENGINE, ...WITH_BROWSER, 'engine', 'endurance', 'windows'];

/**
 * Says what one of the README's commands lacks on this machine, and exits if it cannot succeed.
 * @param {string} script
 * @param {readonly string[]} args
 */
export function reportMissing(script, args) {
  const isTest = script === 'scripts/test.ts';
  if (!isTest && script !== 'scripts/start.ts') return;
  const missing = isTest ? forTests(args) : [...forEngine(), ...forEditor(args.includes('--check'))];
  if (missing.length === 0) return;
  console.error(
    `${isTest ? 'npm test' : 'npm start'} needs the following, which it cannot set up by itself here:`,
  );
  for (const { what } of missing) console.error(`  - ${what}`);
  if (missing.every(({ isOptional }) => isOptional)) {
    console.error('The other tests will run.\n');
    return;
  }
  console.error(`Then try again.${isTest ? ' Until then, you can run: npm test -- lint types unit' : ''}`);
  process.exit(1);
}

/**
 * Some programs on the PATH only print how to get the real one, such as `docker` in WSL and Ubuntu's `chromium-browser`.
 * @param {string} program
 * @param {readonly string[]} args
 * @returns {string | undefined} what it said, if it failed
 */
function failureOf(program, ...args) {
  const options = /** @type {const} */ ({ encoding: 'utf8', timeout: 30_000 });
  // On Windows, only a shell can start a .cmd file, such as a wrapper for Docker in WSL.
  const { status, stdout, stderr, error } = program.endsWith('.cmd')
    ? spawnSync([`"${program}"`, ...args].join(' '), { ...options, shell: true })
    : spawnSync(program, args, options);
  return status === 0 ? undefined : (error?.message ?? (stderr.trim() || stdout.trim()).replace(/\s+/g, ' '));
}

/** @returns {Missing[]} */
function forEngine() {
  if (canInstallPackages()) return [];
  const docker = findProgram('docker');
  const broken = docker && failureOf(docker, '--version');
  if (broken !== undefined) return [{ what: `A docker command that works. (${broken})` }];
  const forBuiltIn = ['docker', 'proot', 'perl'].filter((name) => !findProgram(name));
  const builtIn = `these commands for the built-in engine: ${forBuiltIn.join(', ')}`;
  if (forBuiltIn.length === 0) return [];
  if (process.env.LAB_ENGINE === 'built-in') return [{ what: `With LAB_ENGINE=built-in, ${builtIn}.` }];
  const otherwise = process.platform === 'linux' ? ` Or, where Docker cannot run, ${builtIn}.` : '';
  if (!docker)
    return [{ what: `Docker (Debian: docker.io, and from Debian 13 on also docker-cli).${otherwise}` }];
  const why = failureOf(docker, 'version');
  if (why === undefined) return [];
  const what = /permission denied/i.test(why)
    ? 'Access to Docker: join the group "docker", and log in again.'
    : `A running Docker: start it, or check DOCKER_HOST and your context.${otherwise}`;
  return [{ what: `${what} (${why})` }];
}

/** @returns {Missing[]} */
function forBrowser() {
  const what = 'Chrome, Edge or Chromium (Debian: chromium). Set CHROMIUM if yours is in an unusual place.';
  const path = chromiumPath();
  if (!path) return canInstallChromium() ? [] : [{ what }];
  // On Windows, this would open a window.
  const why = process.platform === 'win32' ? undefined : failureOf(path, '--version');
  return why === undefined ? [] : [{ what: `${what} (${path} does not work: ${why})` }];
}

/**
 * @param {boolean} isCheck
 * @returns {Missing[]}
 */
function forEditor(isCheck) {
  if (process.platform !== 'win32') return isCheck ? forBrowser() : [];
  if (isCheck) return [{ what: 'Linux, macOS or WSL, because --check uses VS Code in the browser.' }];
  return desktopCode() ? [] : [{ what: 'VS Code. Install it with "Add to PATH", and open a new terminal.' }];
}

/** @returns {Missing[]} */
function forClients() {
  if (canInstallPackages()) return [];
  const hasRedisPy = process.platform === 'win32' || failureOf(PYTHON, '-c', 'import redis') === undefined;
  return [
    ...(findProgram('redis-cli') ? [] : [{ what: 'redis-cli (Debian: redis-tools).' }]),
    ...(hasRedisPy ? [] : [{ what: `redis-py for ${PYTHON} (Debian: python3-redis).` }]),
  ];
}

/**
 * @param {readonly string[]} args
 * @returns {Missing[]}
 */
function forTests(args) {
  // The first runs nothing, and the second follows a run that was checked.
  if (args.includes('--list') || args.includes('--failed')) return [];
  const on = /--on[ =](built-in|current-docker|podman)/.exec(args.join(' '))?.[1];
  if (on && !canInstallPackages()) return [{ what: `Root on Debian, for --on ${on}.` }];
  const named = TIERS.filter((tier) => args.includes(tier));
  const tiers = named.length > 0 ? named : TIERS;
  const optional = [
    ...(tiers.some((tier) => WITH_BROWSER.includes(tier)) ? forBrowser() : []),
    ...(tiers.includes('engine') ? forClients() : []),
  ];
  return [
    ...(tiers.every((tier) => WITHOUT_ENGINE.includes(tier)) ? [] : forEngine()),
    ...optional.map((one) => ({ ...one, isOptional: true })),
  ];
}
