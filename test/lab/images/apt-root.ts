import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram, installPackages } from '../debian';
import { cacheDir } from '../paths';
import { run } from '../run';
import { timedSay } from '../say';
import type { Release } from './releases';

const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** For relatives of Debian, such as Ubuntu, whose own mirrors have other packages. */
const DEBIAN = 'http://deb.debian.org/debian';

/** The newest Redis is in experimental, from which apt installs nothing by default. */
const preferences = `Package: redis*
Pin: release a=experimental
Pin-Priority: 990
`;

export interface AptRoot {
  /** Makes apt's programs use this root. The machine's own apt state is neither read nor changed. */
  readonly env: NodeJS.ProcessEnv;
  /** Folder of the downloaded package files. */
  readonly debDir: string;
  /** Downloads the signed package indexes again. */
  refresh(): Promise<void>;
}

/**
 * A private apt setup for one Debian suite, using the machine's mirror if it has one. Needs root only to install
 * Debian's keys on another system.
 * @throws Unavailable
 */
export async function aptRoot(suite: Release['suite']): Promise<AptRoot> {
  if (!existsSync(keyring)) await installPackages(['debian-archive-keyring'], timedSay());
  const root = join(cacheDir, 'images', suite);
  for (const folder of ['lists/partial', 'archives/partial', 'etc/preferences.d', 'etc/none.d', 'debs']) {
    mkdirSync(join(root, folder), { recursive: true });
  }
  writeFileSync(join(root, 'status'), '');
  const list = await aptSources(suite);
  writeFileSync(join(root, 'etc/sources.list'), list);
  writeFileSync(join(root, 'etc/preferences.d/servers'), preferences);
  const architecture = (await run('dpkg', ['--print-architecture'], { timeoutMs: 10_000 })).trim();
  writeFileSync(join(root, 'apt.conf'), settings(root, suite, architecture));

  const env = { ...process.env, APT_CONFIG: join(root, 'apt.conf') };
  const fetched = join(root, 'fetched.list');
  const refresh = async (): Promise<void> => {
    await run('apt-get', ['update'], { timeoutMs: 180_000, env });
    writeFileSync(fetched, list);
  };
  if (!existsSync(fetched) || readFileSync(fetched, 'utf8') !== list) await refresh();
  return { env, debDir: join(root, 'debs'), refresh };
}

/** The addresses of this machine's apt sources; none without apt. */
async function mirrors(): Promise<string[]> {
  if (!findProgram('apt-get')) return [];
  const targets = ['indextargets', '--no-release-info', '--format', '$(REPO_URI)', 'Created-By: Packages'];
  return (await run('apt-get', targets, { timeoutMs: 20_000 })).split('\n');
}

const isDebian = (uri: string): boolean => /\/debian\/?$/.test(uri);

export const hasDebianMirror = async (): Promise<boolean> => (await mirrors()).some(isDebian);

/** The lines of a sources.list for a suite. */
export async function aptSources(suite: Release['suite']): Promise<string> {
  const uris = await mirrors();
  const main = uris.find(isDebian) ?? DEBIAN;
  const security = uris.find((uri) => /\/debian-security\/?$/.test(uri)) ?? main.replace(/\/?$/, '-security');
  const more = suite === 'sid' ? `${main} experimental` : `${security} ${suite}-security`;
  return [`${main} ${suite}`, more].map((from) => `deb [signed-by=${keyring}] ${from} main\n`).join('');
}

function settings(root: string, suite: Release['suite'], architecture: string): string {
  return `// Read before the machine's own apt.conf.d would be; the first line turns that off.
Dir::Etc::parts "${root}/etc/none.d"; Dir::Etc::main "/dev/null";
Dir::Etc::sourcelist "${root}/etc/sources.list"; Dir::Etc::sourceparts "${root}/etc/none.d";
Dir::Etc::preferencesparts "${root}/etc/preferences.d"; Dir::Etc::preferences "/dev/null";
Dir::State::lists "${root}/lists"; Dir::State::status "${root}/status";
Dir::Cache::archives "${root}/archives"; Dir::Cache::pkgcache "${root}/pkgcache.bin"; Dir::Cache::srcpkgcache "";
APT::Architecture "${architecture}"; APT::Architectures {"${architecture}";};
APT::Sandbox::User "root";
// A mirror's copy of sid may be older than its Release file allows.
Acquire::Check-Valid-Until "${suite !== 'sid'}";
Acquire::Languages "none"; Acquire::PDiffs "false"; Acquire::Retries "3";
Debug::NoLocking "true"; quiet "2";
`;
}
