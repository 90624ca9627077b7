// Clients that only the long tests need, so they are not among the project's dependencies.
import { createHash } from 'node:crypto';
import { globSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { cachedFolder } from '../../../lab/cached-folder';
import { condaPackages } from '../../../lab/conda';
import { installPackages } from '../../../lab/debian';
import { programOf } from '../../../lab/engines/program';
import { aptRoot } from '../../../lab/images/apt-root';
import { packageFile } from '../../../lab/images/packages';
import { run, tryRun } from '../../../lab/run';
import { timedSay } from '../../../lab/say';

/** @returns the PHP that has phpredis @throws Unavailable */
export async function phpWithRedis(): Promise<string> {
  const php = await programOf('php', ['php-cli', 'php-redis']);
  const { code } = await tryRun(php, ['--ri', 'redis'], { timeoutMs: 60_000 });
  if (code !== 0) await installPackages(['php-redis'], timedSay());
  return php;
}

const LIMITS = { timeoutMs: 300_000 };

const folderName = (registry: string, packages: readonly string[]): string =>
  `${registry}-${createHash('sha256').update(packages.join()).digest('hex').slice(0, 12)}`;

const PYTHON_VERSION = '3.15';

/** Installs packages from PyPI into a virtual environment. @returns the path of its Python @throws Unavailable */
export async function virtualEnvWith(...packages: string[]): Promise<string> {
  const name = `python-${PYTHON_VERSION}`;
  const pythonIn = (folder: string): string => join(folder, 'bin', 'python');
  const python = pythonIn(await condaPackages(name, [`python=${PYTHON_VERSION}`, 'pip']));
  const folder = await cachedFolder(folderName(name, packages), async (target) => {
    await run(python, ['-m', 'venv', '--without-pip', target], LIMITS);
    await run(python, ['-m', 'pip', '--python', pythonIn(target), 'install', '--quiet', ...packages], LIMITS);
  });
  return pythonIn(folder);
}

/** @returns the command of a Python that has these packages from PyPI @throws Unavailable */
export async function pythonWith(...packages: string[]): Promise<string[]> {
  return ['env', 'PYTHONUNBUFFERED=1', await virtualEnvWith(...packages)];
}

/** @returns the node_modules folder that has these packages from npm */
export async function nodeModulesWith(...packages: string[]): Promise<string> {
  const folder = await cachedFolder(folderName('npm', packages), (prefix) =>
    run('npm', ['install', '--ignore-scripts', '--prefix', prefix, ...packages], { ...LIMITS, cwd: prefix }),
  );
  return join(folder, 'node_modules');
}

const SIDEKIQ_PACKAGES = [
  'ruby-sidekiq',
  'ruby-redis-client',
  'ruby-connection-pool',
  'ruby-rack',
  'ruby-concurrent',
];

/** Provides Sidekiq 7 from Debian 13, whose packages run on an older Ruby too. @returns its command @throws Unavailable */
export async function sidekiqCommand(): Promise<string[]> {
  const ruby = await programOf('ruby', ['ruby']);
  const folder = await cachedFolder('sidekiq-trixie', async (target) => {
    const root = await aptRoot('trixie');
    for (const name of SIDEKIQ_PACKAGES)
      await run('dpkg', ['-x', await packageFile(root, name), target], { timeoutMs: 60_000 });
  });
  const find = (pattern: string): string[] =>
    globSync(pattern, { cwd: folder }).map((one) => join(folder, one));
  const libraries = [
    ...find('usr/share/rubygems-integration/all/gems/*/lib{,/concurrent-ruby}'),
    ...find('usr/lib/ruby/vendor_ruby'),
  ];
  return [
    ruby,
    '-I',
    libraries.join(delimiter),
    ...find('usr/share/rubygems-integration/all/gems/*/bin/sidekiq'),
  ];
}
