import { chownSync, copyFileSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { serverImage } from '../../../lab/chosen-image';
import { copyImage } from '../../../lab/engines/docker-at';
import { AS_USER, type Machine, Parts, USER_ID } from '../../../lab/machines/machine';
import { projectDir } from '../../../lab/paths';
import { nextPorts } from '../../../lab/port-blocks';
import { run } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';

export const IMAGE = serverImage('redis:8.8');

const LIMITS = { timeoutMs: 240_000 };

/** A topology that a user has created. */
export interface Created {
  readonly name: string;
  readonly firstPort: number;
  readonly firstSentinelPort: number;
}

/** Somebody who has installed the npm package in a project, and works there. */
export class User {
  #project = '';
  #machine: Machine | undefined;

  /**
   * Lives as long as the test file.
   * @param start starts a machine, on which this is an ordinary user; otherwise, it is whoever runs the tests, on their engine
   */
  constructor(start?: (parts: Parts) => Promise<Machine>) {
    const parts = new Parts();
    afterAll(() => parts.dispose());
    beforeAll(async () => {
      this.#machine = await start?.(parts);
      this.#project = await installPackage(parts);
      if (!this.#machine) return;
      await copyImage(IMAGE, this.#machine.host);
      await copyNode(join(this.#project, 'node_modules/.bin'));
      mkdirSync(join(this.#project, 'home'));
      chownSync(join(this.#project, 'home'), USER_ID, USER_ID);
    }, 600_000);
  }

  /** Runs a command, which must succeed. @returns its standard output */
  run(...command: string[]): Promise<string> {
    const [cwd, machine] = [this.#project, this.#machine];
    const home = join(cwd, 'home');
    // The copy of Node may look for OpenSSL's configuration beside the original.
    const own = machine
      ? {
          HOME: home,
          TMPDIR: home,
          OPENSSL_CONF: '/dev/null',
          DOCKER_HOST: machine.host,
          LAB_RUN: process.env.LAB_RUN,
        }
      : process.env;
    const env = { ...own, PATH: `${cwd}/node_modules/.bin:${machine ? '/usr/bin:/bin' : process.env.PATH}` };
    return run('env', [...(machine ? [...machine.enter, ...AS_USER] : []), ...command], {
      ...LIMITS,
      cwd,
      env,
    });
  }

  lab(...args: string[]): Promise<string> {
    return this.run('redis-topology-lab', ...args);
  }

  /** Creates a topology, which is removed after the test. */
  async up(shape: string, ...options: string[]): Promise<Created> {
    const created = { name: uniqueName(`t-${shape.slice(0, 4)}`), ...nextPorts() };
    if (shape === 'sentinel') options.push('--set', `firstSentinelPort=${created.firstSentinelPort}`);
    await this.lab(
      'up',
      created.name,
      '--shape',
      shape,
      '--image',
      IMAGE,
      '--port',
      `${created.firstPort}`,
      ...options,
    );
    onTestFinished(async () => void (await this.lab('down', created.name)));
    return created;
  }

  /** Expects consecutive ports to answer at the first attempt. Asking the product for them would give them time. */
  async ping(first: number, count: number): Promise<void> {
    await this.run(
      'node',
      'program.cjs',
      'ping',
      ...Array.from({ length: count }, (_, index) => `${first + index}`),
    );
  }

  /** Writes keys with a value, or expects them to have it, connected as `env` says. */
  async keys(name: string, action: 'write' | 'read', value: string): Promise<void> {
    const script =
      'set -e; variables=$(redis-topology-lab env "$0"); eval "$variables"; node program.cjs "$@"';
    await this.run('sh', '-c', script, name, action, value);
  }
}

/** Our Node may be in root's home folder. Some builds have libraries of their own, which they look for in ../lib. */
async function copyNode(bin: string): Promise<void> {
  copyFileSync(process.execPath, join(bin, 'node'));
  mkdirSync(join(bin, '../lib'));
  for (const library of (await run('ldd', [process.execPath], LIMITS)).match(/\S+\/\.\.\/lib\/\S+/g) ?? [])
    copyFileSync(library, join(bin, '../lib', basename(library)));
}

/** @returns a project with the packed and installed package, and with program.mjs and its client as program.cjs */
async function installPackage(parts: Parts): Promise<string> {
  const [checkout, cwd] = [parts.folder(), parts.folder()];
  // Other tests replace the project's own dist-npm meanwhile.
  for (const entry of readdirSync(projectDir).filter((name) => name !== 'dist-npm'))
    symlinkSync(join(projectDir, entry), join(checkout, entry));
  await run(process.execPath, ['scripts/build-npm.mjs'], { ...LIMITS, cwd: checkout });
  const packed = await run('npm', ['pack', '--silent', join(checkout, 'dist-npm')], { ...LIMITS, cwd });
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }');
  await run('npm', ['install', '--offline', '--no-audit', '--no-fund', packed.trim()], { ...LIMITS, cwd });
  await build({
    entryPoints: [join(projectDir, 'test/engine/cli/machines/program.mjs')],
    outfile: join(cwd, 'program.cjs'),
    bundle: true,
    platform: 'node',
    external: ['redis-topology-lab'],
  });
  return cwd;
}
