// Compose projects in a temporary folder, and the command line in it.
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import type { LintJson } from '../../../../src/compose/lint/lint-json';
import { type Result, runInProcess } from '../../../engine/cli/states/in-process';
import { compose, server } from './project';

export const replicaOf = (address: string): string =>
  compose({ master: '', replica: server(`--replicaof ${address}`) });

export const WORKING = replicaOf('master 6379');

/** Its one error is in line 6. */
export const BROKEN = replicaOf('127.0.0.1 6379');

export class Folder {
  readonly path = realpathSync(mkdtempSync(join(tmpdir(), 'lint-')));

  /** There is no engine. No Compose is installed, unless `bin/docker` is among the files. */
  constructor(files: Record<string, string | Buffer>) {
    onTestFinished(() => {
      vi.unstubAllEnvs();
      rmSync(this.path, { recursive: true, force: true });
    });
    vi.stubEnv('PATH', this.at('bin'));
    vi.stubEnv('DOCKER_HOST', `unix://${this.at('no-engine.sock')}`);
    vi.stubEnv('GITHUB_WORKSPACE', '');
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(this.at(name)), { recursive: true });
      writeFileSync(this.at(name), content, { mode: name.startsWith('bin/') ? 0o755 : 0o644 });
    }
  }

  at(name: string): string {
    return join(this.path, name);
  }

  read(name: string): string {
    return readFileSync(this.at(name), 'utf8');
  }

  async run(...args: string[]): Promise<Result> {
    const { argv } = process;
    const cwd = vi.spyOn(process, 'cwd').mockReturnValue(this.path);
    process.argv = ['node', 'main.js', ...args];
    try {
      return await runInProcess(...args);
    } finally {
      process.argv = argv;
      cwd.mockRestore();
    }
  }

  lint(...args: string[]): Promise<Result> {
    return this.run('lint', ...args);
  }

  async json(...args: string[]): Promise<LintJson> {
    return JSON.parse((await this.lint('--json', ...args)).stdout);
  }
}

/** Follows the summary of a project without errors. */
export const THE_REST =
  'Only what concerns the servers was checked; “docker compose config” checks the rest.';
