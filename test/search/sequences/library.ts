import { setTimeout as sleep } from 'node:timers/promises';
import type { TestTopology, TopologyOptions } from '../../../src/cli/library-types';
import { messageOf } from '../../lab/say';
import { type Ended, type Programs, TIMEOUT_MS } from './programs';
import type { OurStep } from './sequence';

const METHODS = ['stop', 'start', 'restart', 'kill', 'pause', 'unpause', 'failover', 'drain'] as const;

type Method = (typeof METHODS)[number];

/** Repairs, backups and restores are left to the command line. */
export const isInLibrary = (command: string): command is Method => METHODS.some((one) => one === command);

/** A topology of the test library. No call passes `acceptLoss`. */
export class Library {
  private constructor(
    private readonly topology: TestTopology,
    /** What the library has reported since the last step ended. */
    private readonly reported: string[],
  ) {}

  static async start(programs: Programs, options: TopologyOptions): Promise<Library> {
    const reported: string[] = [];
    const topology = await programs.startTopology({ ...options, onStep: (line) => void reported.push(line) });
    reported.length = 0;
    return new Library(topology, reported);
  }

  remove(): Promise<void> {
    return this.topology.remove();
  }

  /** The least that every call does before it acts. */
  async look(): Promise<void> {
    await this.topology.status();
  }

  /**
   * Makes a call for each node, until one rejects.
   * @throws Error if a call crashes or hangs
   */
  async run(method: Method, names: readonly string[], { waits }: OurStep): Promise<Ended> {
    const calls = async (): Promise<undefined> => {
      for (const name of names)
        if (method === 'drain') await this.topology.reshard({ how: 'drain', from: [name] });
        else await this.topology[method](name);
      if (waits) await this.topology.ready();
    };
    const hang = sleep(2 * TIMEOUT_MS, undefined, { ref: false }).then(() => {
      throw new Error(`${method} did not end within ${(2 * TIMEOUT_MS) / 1000} s`);
    });
    const refusal = await Promise.race([calls().catch(refusalOf), hang]);
    const stderr = [...new Set(this.reported.splice(0))].join('\n');
    return { refusal, isCanceled: false, stdout: JSON.stringify({ error: refusal }), stderr };
  }
}

/** The library gives each failure that it expects a cause. */
function refusalOf(error: unknown): string {
  if (error instanceof Error && error.cause) return messageOf(error);
  throw error;
}
