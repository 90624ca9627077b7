import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cachedFolder } from './cached-folder';
import { condaPackages } from './conda';
import { findProgram } from './debian';
import { NetworkNamespace } from './engines/network-namespace';
import { programOf } from './engines/program';
import { removeFolder } from './engines/remove-folder';
import { type Service, startService } from './engines/service';
import { freshClone } from './fresh-clone';
import { aptSources } from './images/apt-root';
import { projectDir } from './paths';
import { type RunResult, run, tryRun } from './run';
import { Unavailable } from './unavailable';

const SUITES = { 12: 'bookworm', 13: 'trixie' } as const;
export type DebianVersion = keyof typeof SUITES;

/** What Docker grants a container by default. No container engine can start with these. */
const CONTAINER_CAPABILITIES =
  '-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap';

const USERS = {
  root: [],
  'root in a container': ['setpriv', `--bounding-set=${CONTAINER_CAPABILITIES}`],
  'an ordinary user': ['setpriv', '--reuid=1000', '--regid=1000', '--clear-groups'],
} as const;
export type User = keyof typeof USERS;

const HOME = '/home/newcomer';
const CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt';
/** Where slirp4netns answers for this machine's name server. */
const NAME_SERVER = '10.0.2.3';
const LIMITS = { timeoutMs: 600_000 };

/** A Debian with nothing but Node 26, npm, git and a clone of this project. It has its own processes and network. */
export class BareDebian {
  readonly #root = mkdtempSync(join(tmpdir(), 'bare-'));
  readonly #network = new NetworkNamespace();
  #uplink: Service | undefined;

  /** The clone, as this machine sees it. */
  readonly clone = join(this.#root, HOME, 'my clone');

  constructor(
    private readonly version: DebianVersion,
    private readonly user: User,
  ) {}

  /** @throws Unavailable */
  async install(): Promise<void> {
    await this.#network.create();
    chmodSync(this.#root, 0o755);
    await run('tar', ['-xf', await baseSystem(this.version), '-C', this.#root], LIMITS);
    await this.#addNode();
    await this.#connect();
    await freshClone(join(this.#root, HOME));
    if (this.user === 'an ordinary user') {
      await run('chroot', [this.#root, 'useradd', '--uid', '1000', '--home-dir', HOME, 'newcomer'], LIMITS);
      await run('chown', ['-R', '1000:1000', join(this.#root, HOME)], LIMITS);
    }
  }

  /** Runs a shell command in the clone. Whatever it leaves running ends with it. */
  run(line: string, user: User = this.user): Promise<RunResult> {
    const [program, ...args] = [
      ...this.#network.enter,
      ...['unshare', '--mount', '--ipc', '--uts', '--pid', '--fork', '--kill-child'],
      ...['sh', join(projectDir, 'test', 'lab', 'enter-root.sh'), this.#root],
      ...USERS[user],
      ...['env', '-i', `--chdir=${HOME}/my clone`, `HOME=${HOME}`, `NODE_EXTRA_CA_CERTS=${CERTIFICATES}`],
      ...['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin', 'sh', '-c', line],
    ];
    return tryRun(program, args, { timeoutMs: 30 * 60_000 });
  }

  /** Where no registry can be reached, the images that Debian lacks are built with it. */
  addMicromamba(): void {
    const program = findProgram('micromamba');
    if (!program) throw new Unavailable('micromamba');
    copyFileSync(program, join(this.#root, 'usr/local/bin/micromamba'));
  }

  async dispose(): Promise<void> {
    await this.#uplink?.stop();
    await this.#network.delete();
    await removeFolder(this.#root);
  }

  /** Debian's own npm would bring Python with it. */
  async #addNode(): Promise<void> {
    await run(
      'cp',
      ['-a', await condaPackages('node-26', ['nodejs=26']), join(this.#root, 'opt/node')],
      LIMITS,
    );
    // This Node looks for openssl.cnf where it was installed on this machine. A missing file is fine, a closed folder is not.
    chmodSync(join(this.#root, 'root'), 0o755);
    for (const name of ['node', 'npm', 'npx'])
      symlinkSync(`/opt/node/bin/${name}`, join(this.#root, 'usr/local/bin', name));
  }

  /** Lets it reach the package mirrors as this machine does, without a change to this machine's firewall. */
  async #connect(): Promise<void> {
    const write = (file: string, content: string): void => writeFileSync(join(this.#root, file), content);
    write('etc/resolv.conf', `nameserver ${NAME_SERVER}\n`);
    write('etc/hosts', '127.0.0.1 localhost bare\n');
    write('etc/apt/apt.conf.d/mirror', await mirrorSettings());
    if (existsSync(CERTIFICATES)) copyFileSync(CERTIFICATES, join(this.#root, CERTIFICATES));
    mkdirSync(join(this.#root, HOME));
    write(`${HOME}/.npmrc`, `registry=${await run('npm', ['config', 'get', 'registry'], LIMITS)}`);

    const options = ['--configure', '--mtu=65520', '--disable-host-loopback', '--netns-type=path'];
    const slirp = await programOf('slirp4netns', ['slirp4netns']);
    this.#uplink = await startService(slirp, [...options, this.#network.path, 'uplink'], {
      log: join(this.#root, 'var/log/uplink'),
      serves: async () => (await this.#network.ip('route')).includes('default'),
    });
  }
}

/** This machine's settings for reaching its mirror, in the syntax of apt.conf. */
const mirrorSettings = (): Promise<string> =>
  run('apt-config', ['dump', 'Acquire::http', 'Acquire::Check-Valid-Until', 'Acquire::Check-Date'], LIMITS);

/** @returns a tar file */
async function baseSystem(version: DebianVersion): Promise<string> {
  const suite = SUITES[version];
  const folder = await cachedFolder(`bare-${suite}`, async (partial) => {
    const options = [
      '--variant=minbase',
      '--include=git,ca-certificates',
      `--aptopt=${await mirrorSettings()}`,
    ];
    const sources = (await aptSources(suite)).trim().split('\n');
    const mmdebstrap = await programOf('mmdebstrap', ['mmdebstrap']);
    await run(mmdebstrap, [...options, suite, join(partial, 'root.tar'), ...sources], LIMITS);
  });
  return join(folder, 'root.tar');
}
