import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { Fixture } from '../../fixtures/fixture';
import { ensureImages } from '../../lab/images';
import { cacheDir, projectDir } from '../../lab/paths';

/** An empty project in which the package is installed as users install it, but without a registry. */
export function installedPackage() {
  const project = mkdtempSync(join(tmpdir(), 'npm-project-'));
  const fixture = new Fixture();

  /** @throws Error with all that the program printed */
  function run(program: string, ...args: string[]): string {
    const { status, stdout, stderr } = spawnSync(program, args, { cwd: project, encoding: 'utf8' });
    if (status !== 0) throw new Error(`${[program, ...args].join(' ')}: ${status}\n${stdout}\n${stderr}`);
    return stdout;
  }

  /** Gives the project one of our own dependencies. */
  function link(name: string): void {
    const path = join(project, 'node_modules', name);
    if (!existsSync(path)) symlinkSync(join(projectDir, 'node_modules', name), path);
  }

  /** Adds a file to the project for one test: `node --test` would run those of the others, too. */
  function write(name: string, content: string): void {
    writeFileSync(join(project, name), content);
    onTestFinished(() => rmSync(join(project, name), { force: true }));
  }

  /** Expects that a program has named its topology, and that nothing stays of it. Other tests have topologies, too. */
  async function expectRemoved(said: string): Promise<void> {
    const [, name = ''] = /TOPOLOGY (\S+)/.exec(said) ?? [];
    expect(name, said).toMatch(/^(run|test)-/);
    expect(await fixture.leftovers(name)).toEqual([]);
  }

  beforeAll(async () => {
    await ensureImages(['redis:8', 'valkey/valkey:9'], () => {});
    const built = mkdtempSync(join(tmpdir(), 'npm-package-'));
    const env = { ...process.env, NPM_PACKAGE_FOLDER: built };
    execFileSync(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir, env });
    run('npm', 'pack', '--silent', built);
    rmSync(built, { recursive: true });
    const [packed = ''] = readdirSync(project);
    const scripts = { test: 'node --test --test-reporter=spec' };
    writeFileSync(join(project, 'package.json'), JSON.stringify({ private: true, scripts }));
    run('npm', 'install', '--offline', '--no-audit', '--no-fund', packed);
    link('ioredis');
  });
  afterAll(async () => {
    rmSync(project, { recursive: true });
    await fixture.dispose();
  });
  return { project, fixture, run, write, link, expectRemoved };
}

/** A code block of docs/ci.md, by words in it. */
export function documented(words: string): string {
  const blocks = readFileSync(join(projectDir, 'docs/ci.md'), 'utf8').matchAll(/^```\w+\n(.*?)^```$/gms);
  const found = [...blocks].find(([, block]) => block?.includes(words))?.[1];
  if (found === undefined) throw new Error(`docs/ci.md has no example with ${words}`);
  return found;
}

/** Not among our dependencies: their 400 packages would slow down everybody's first install. */
const TEST_TOOLS = ['jest@30.5.2', 'jest-environment-jsdom@30', 'nock@15', 'typescript@4.9.5'];

/** The path of a file of the tools that users test with. */
export function testTool(file: string): string {
  const folder = join(cacheDir, `test-tools-${hash('sha256', TEST_TOOLS.join()).slice(0, 12)}`);
  const path = join(folder, 'node_modules', file);
  if (!existsSync(path))
    execFileSync('npm', [
      'install',
      '--prefix',
      folder,
      '--prefer-offline',
      '--no-audit',
      '--no-fund',
      ...TEST_TOOLS,
    ]);
  return path;
}
