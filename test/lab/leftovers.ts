import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir, uptime } from 'node:os';
import { basename, join } from 'node:path';
import { createEngineClient } from '../../src/core/docker/connect-engine';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { isCreatorGone, thisCreator } from './creator';
import { endProcessesWith } from './engines/end-processes';
import { removeFolder } from './engines/remove-folder';
import { removeNamed } from './engines/remove-named';
import { projectDir } from './paths';
import { tryRun } from './run';
import type { RunEntry } from './run-record';
import { messageOf, type Say } from './say';

/** The first line of a run's record. */
interface Header {
  readonly creator: string;
  readonly startedAt: number;
  /** Holds all of the run's temporary files. */
  readonly temporary: string;
}

type Entry = RunEntry | { readonly engine: string };

/**
 * A run of tests or benchmarks, with a record of what it creates: temporary files, processes, and things on the engine.
 * It removes those at its end, and those of earlier runs that were killed. Nothing else is touched.
 */
export class Run {
  /** Marks a process, and everything that it starts, as part of this run. */
  readonly env: Readonly<Record<string, string>>;
  readonly #file: string;
  #hasEngine = false;

  constructor(
    private readonly say: Say,
    private readonly records = join(projectDir, '.lab', 'runs'),
  ) {
    // macOS allows 104 bytes for the path of a socket, and its own temporary folder takes half of them.
    const parent = process.platform === 'darwin' ? '/tmp' : tmpdir();
    const temporary = realpathSync(mkdtempSync(join(parent, 'lab-')));
    // Like /tmp: some tests, and apt, run programs as another user.
    chmodSync(temporary, 0o1777);
    this.#file = join(records, `${basename(temporary)}.jsonl`);
    this.env = { LAB_RUN: this.#file, TMPDIR: temporary, TEMP: temporary, TMP: temporary };
    const header: Header = { creator: thisCreator(), startedAt: Date.now(), temporary };
    mkdirSync(records, { recursive: true });
    writeFileSync(`${this.#file}.new`, `${JSON.stringify(header)}\n`);
    renameSync(`${this.#file}.new`, this.#file);
  }

  /** Removes what killed runs left. What is on an engine waits for {@link useEngine}. */
  async removeLeftovers(): Promise<void> {
    for (const name of readdirSync(this.records).filter((one) => one.endsWith('.jsonl'))) {
      const file = join(this.records, name);
      try {
        if (file !== this.#file && isOver(read(file)[0]) && (await this.#remove(file)))
          this.say('removed what an interrupted run left behind');
      } catch (error) {
        this.say(`could not remove everything that ${file} lists: ${messageOf(error)}`);
      }
    }
  }

  /** Call once the engine that `docker` uses responds. */
  async useEngine(): Promise<void> {
    appendFileSync(this.#file, `${JSON.stringify({ engine: (await endpoint()).host })}\n`);
    this.#hasEngine = true;
    await this.removeLeftovers();
  }

  /** Call while the engine still runs. */
  async end(): Promise<void> {
    await this.#remove(this.#file);
  }

  /** @returns false if the rest is on an engine that this run does not use */
  async #remove(file: string): Promise<boolean> {
    const [{ temporary }, ...entries] = read(file);
    endProcessesWith(`LAB_RUN=${file}`);
    // Fails where the test has cleaned up itself.
    for (const [program, ...args] of entries.flatMap((entry) => ('undo' in entry ? [entry.undo] : [])))
      await tryRun(program, args, { timeoutMs: 20_000 });
    await removeFolder(temporary);

    const names = entries.flatMap((entry) => ('name' in entry ? entry.name : []));
    const host = entries.find((entry) => 'engine' in entry)?.engine;
    if (host !== undefined && names.length > 0) {
      const current = this.#hasEngine ? await endpoint() : undefined;
      if (current?.host !== host) return false;
      const engine = createEngineClient(current);
      await removeNamed(engine, names).finally(() => engine.dispose());
    }
    rmSync(file, { force: true });
    return true;
  }
}

const endpoint = () => resolveEngineEndpoint({ env: process.env, home: homedir() });

const read = (file: string): [Header, ...Entry[]] =>
  JSON.parse(`[${readFileSync(file, 'utf8').trim().replaceAll('\n', ',')}]`);

/** After a reboot, a process id says nothing. */
const isOver = ({ creator, startedAt }: Header): boolean =>
  isCreatorGone(creator) || startedAt < Date.now() - uptime() * 1000;
