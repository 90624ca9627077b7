import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterEach, expect } from 'vitest';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { PYTHON } from '../../../fixtures/client-programs';
import { requireContainerAddresses } from '../../../lab/container-addresses';

/** A program of a user: a process of its own, with its own log of when it was served. */
export class Program {
  readonly name: string;
  readonly #child: ChildProcess;
  /** When its writes were acknowledged, ms since 1970. */
  readonly #acknowledged: number[] = [];

  /** @param command prints the time of each acknowledged write */
  constructor(name: string, command: string, args: readonly string[]) {
    this.name = name;
    this.#child = spawn(command, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    let rest = '';
    this.#child.stdout?.on('data', (said: Buffer) => {
      const lines = (rest + said).split('\n');
      rest = lines.pop() ?? '';
      this.#acknowledged.push(...lines.map(Number));
    });
  }

  get writes(): number {
    return this.#acknowledged.length;
  }

  /** Its longest wait since a time (ms since 1970), in ms; if it still waits for the next write, until now. */
  longestWait(since: number, now = Date.now()): number {
    const moments = [...this.#acknowledged.filter((at) => at >= since - 1000), now];
    return Math.max(...moments.slice(1).map((to, i) => to - (moments[i] ?? to)));
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }
}

const running: Program[] = [];

/** Ends each test's programs. To be called once in a file. */
export const endPrograms = (): void =>
  afterEach(async () => {
    await Promise.all(running.splice(0).map((program) => program.stop()));
  });

/**
 * Starts programs of client-program.mjs, or of client-program.py, that use a topology. Their names are their kinds.
 * Resolves when all write.
 */
export async function startPrograms(topology: TopologySnapshot, ...kinds: string[]): Promise<Program[]> {
  await requireContainerAddresses(topology.nodes);
  const info = JSON.stringify(buildConnectionInfo(topology, 'containers', false));
  const started = kinds.map((kind) => {
    const [program, script] = kind.startsWith('redis-py')
      ? [PYTHON, 'client-program.py']
      : [process.execPath, 'client-program.mjs'];
    return new Program(kind, program, [join(__dirname, script), kind, info]);
  });
  running.push(...started);
  await expect
    .poll(() => Math.min(...started.map(({ writes }) => writes)), { timeout: 30_000 })
    .toBeGreaterThan(20);
  return started;
}

/** A report's times are within a second of the program's own, and another one for a machine with other tests on it. ms */
const TOLERANCE = 2000;

export function expectSameTimes(program: Program, impact: ClientProgramImpact | undefined, at: number): void {
  expect(impact, program.name).toBeDefined();
  const own = program.longestWait(at);
  const both = `${program.name} waited ${own} ms, and the report says ${JSON.stringify(impact)}`;
  if (impact?.outcome === 'unaffected') expect(own, both).toBeLessThan(1700);
  else expect(Math.abs((impact?.silentMs ?? 0) - own), both).toBeLessThan(TOLERANCE);
}
