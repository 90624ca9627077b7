import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDir, projectDir } from '../../lab/paths';
import { tryRun } from '../../lab/run';
import type { Project } from './project';
import { ADMIN_PASSWORD } from './setup';

export interface Finding {
  readonly id: string;
  readonly kind: string;
  readonly severity: string;
  readonly what: string;
  readonly remedy: string;
  readonly evidence: readonly { readonly node: string; readonly text: string }[];
  readonly causedBy?: string;
  readonly repairable: boolean;
}

interface Topology {
  readonly id: string;
  readonly nodes: readonly { readonly container?: { readonly name: string } }[];
}

export interface Status {
  readonly isAlarm: boolean;
  readonly headline: string;
  readonly findings: readonly Finding[];
}

/** The command line, as its user sees it. `LAB_COMMAND_LINE` names another build of it, such as a release. */
export class Product {
  #id: string | undefined;

  constructor(private readonly project: Project) {}

  /** Finds the topology that has most of the setup's containers. */
  async #find(): Promise<void> {
    const { result } = await this.#run<Topology[]>('ls');
    if (!Array.isArray(result)) throw new Error(`ls: ${JSON.stringify(result)}`);
    const count = ({ nodes }: Topology): number =>
      nodes.filter(({ container }) => container?.name.startsWith(`${this.project.name}-`)).length;
    const own = result.filter(count).sort((a, b) => count(b) - count(a));
    this.#id = own[0]?.id ?? this.project.name;
  }

  async status(): Promise<Status> {
    type Result = { health?: { sentence: string }; findings?: Finding[]; nodes?: Topology['nodes'] };
    const { code, result } = await this.#run<Result>('status', ...this.#topology());
    const { health, findings = [], nodes = [] } = result;
    if (this.#id === undefined && nodes.length * 2 <= this.project.setup.services.length) {
      await this.#find();
      return this.status();
    }
    return { isAlarm: code !== 0, headline: health?.sentence ?? JSON.stringify(result), findings };
  }

  async repair(): Promise<{ readonly isResolved: boolean; readonly said: string }> {
    type Result = { summary?: string; remaining?: Finding[]; unchecked?: string[] };
    const { code, result } = await this.#run<Result>('repair', ...this.#topology(), '--yes');
    const { summary = JSON.stringify(result), remaining = [], unchecked = [] } = result;
    return {
      isResolved: code === 0,
      said: [summary, ...remaining.map(({ what }) => what), ...unchecked].join('\n    '),
    };
  }

  /** Removes the backups that repairs have made. */
  async removeBackups(): Promise<void> {
    const { result } = await this.#run<{ id: string; topology: unknown }[]>('backups');
    for (const { id, topology } of result)
      if (JSON.stringify(topology).includes(this.project.name)) await this.#run('remove-backup', id, '--yes');
  }

  #topology(): string[] {
    const { name, setup, folder } = this.project;
    if (setup.style !== 'users') return [this.#id ?? name];
    const file = join(folder, 'password');
    writeFileSync(file, ADMIN_PASSWORD);
    return [this.#id ?? name, '--user', 'admin', '--password-file', file];
  }

  async #run<T>(...args: string[]): Promise<{ code: number; result: T }> {
    const program = process.env.LAB_COMMAND_LINE ?? join(projectDir, 'dist', 'command-line.js');
    const { code, stdout, stderr, trouble } = await tryRun(
      process.execPath,
      [program, '--engine', `unix://${this.project.engineSocket}`, '--json', '--timeout', '90s', ...args],
      { timeoutMs: 150_000, env: { ...process.env, NODE_COMPILE_CACHE: join(cacheDir, 'compiled') } },
    );
    if (code === undefined || !stdout) throw new Error(`${args[0]}: ${trouble ?? stderr}`);
    return { code, result: JSON.parse(stdout) as T };
  }
}
