// What really happened to a program, by its own log and by the data. The product is only run as a command.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { IOREDIS_RECONNECT_CODE } from '../../../../src/topologies/connection-code/libraries/client-libraries';
import { ensureStockClients, PYTHON } from '../../../fixtures/client-programs';

export interface Recipe {
  /** Its client name. */
  readonly name: string;
  readonly library: 'ioredis' | 'node-redis' | 'redis-py';
  readonly work?: 'script' | 'slow-script' | 'queue' | 'subscribe' | 'publish';
  /** Whether it only knows the first master's address. */
  readonly fixed?: boolean;
  /** Whether it has no handler for errors. */
  readonly unhandled?: boolean;
  /** Debian's if omitted. */
  readonly python?: string | undefined;
  /** Lines of advice, which it runs as they are. */
  readonly fix?: readonly string[];
}

export type Variables = Readonly<Record<string, string>>;

export interface Truth {
  /** Units that were acknowledged, and are not in the data. */
  readonly lost: number;
  /** The longest time between two units that are. */
  readonly waitMs: number;
  /** The longest time between two replies on the connection where a worker waits for jobs; 0 without one. */
  readonly blockedMs: number;
  /** Whether it still did not work in the end. */
  readonly dead: boolean;
  readonly lastError: string | undefined;
}

/** A program that has done nothing for this long does not work. ms */
const DEAD_MS = 3000;

const gapsOf = (moments: readonly number[]) => moments.slice(1).map((at, i) => at - (moments[i] ?? at));

export const commandOf = (recipe: Recipe): [string, ...string[]] =>
  recipe.library === 'redis-py'
    ? [recipe.python ?? PYTHON, join(__dirname, 'logging-program.py'), JSON.stringify(recipe)]
    : [process.execPath, join(__dirname, 'logging-program.mjs'), JSON.stringify(recipe)];

/** A program in a process of its own, which ends with the test. */
export class LoggingProgram {
  readonly recipe: Recipe;
  readonly stop: () => void;
  readonly #done: { readonly at: number; readonly unit: string }[] = [];
  /** Units that were acknowledged before they were done. */
  readonly #accepted: string[] = [];
  readonly #wokenAt: number[] = [];
  #lastError: string | undefined;

  constructor(recipe: Recipe, variables: Variables) {
    this.recipe = recipe;
    const [program, ...args] = commandOf(recipe);
    const child = spawn(program, args, {
      env: { ...process.env, ...variables },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.stop = () => child.kill('SIGKILL');
    onTestFinished(this.stop);
    createInterface(child.stdout).on('line', (line) => {
      const [at, result, ...words] = line.split(' ');
      if (result === 'ok') this.#done.push({ at: Number(at), unit: words.join(' ') });
      else if (result === 'accepted') this.#accepted.push(words.join(' '));
      else if (result === 'woken') this.#wokenAt.push(Number(at));
      else this.#lastError = words.join(' ');
    });
    createInterface(child.stderr).on('line', (line) => {
      if (/^\w*Error/.test(line)) this.#lastError = line;
    });
  }

  /** Resolves when it has worked for a second. */
  async working(): Promise<void> {
    const state = () => (this.#done.length >= 10 ? 'works' : `${this.recipe.name}: ${this.#lastError}`);
    await expect.poll(state, { timeout: 60_000 }).toBe('works');
  }

  /** @param from and `to` limit the time that is judged, ms since 1970 */
  async truth(data: Redis | Cluster, from: number, to: number): Promise<Truth> {
    const { name, work } = this.recipe;
    const isKept = async (unit: string): Promise<boolean> => {
      if (work === 'subscribe' || work === 'publish') return true;
      const found =
        work === 'queue' ? data.exists(`${name}:{b}:job-${unit}`) : data.sismember(`{b}:${name}`, unit);
      return (await found) === 1;
    };
    const done = this.#done.filter(({ at }) => at <= to);
    const units = [...new Set([...this.#accepted, ...done.map(({ unit }) => unit)])];
    const areKept = await Promise.all(units.map(isKept));
    const lost = new Set(units.filter((_, i) => !areKept[i]));
    // A job from before the fault is kept, but its completion on a replaced master is not: it is done again, or not yet.
    const doneAt = new Map(done.map(({ unit, at }) => [unit, at]));
    const kept: number[] = [];
    for (const [unit, at] of doneAt)
      if (
        !lost.has(unit) &&
        (work !== 'queue' || (await data.hexists(`${name}:{b}:job-${unit}`, 'finishedOn')))
      )
        kept.push(at);
    kept.sort((a, b) => a - b);
    const waits = gapsOf([from, ...kept.filter((at) => at > from), to]);
    const blockedMs = Math.max(0, ...gapsOf(this.#wokenAt.filter((at) => at > from && at <= to)));
    const dead = (waits.at(-1) ?? 0) > DEAD_MS;
    return { lost: lost.size, waitMs: Math.max(...waits), blockedMs, dead, lastError: this.#lastError };
  }
}

const addresses = (list: string) =>
  list.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));

/** Starts programs, and for subscribers one that publishes. Resolves when all work. */
export async function startLogging(
  recipes: readonly Recipe[],
  variables: Variables,
): Promise<LoggingProgram[]> {
  if (recipes.some(({ library }) => library === 'redis-py')) await ensureStockClients();
  if (recipes.some(({ work }) => work === 'subscribe')) startPublisher(variables);
  const programs = recipes.map((recipe) => new LoggingProgram(recipe, variables));
  await Promise.all(programs.map((program) => program.working()));
  return programs;
}

/** In a cluster, it uses a node that no drill breaks; under sentinels, it follows them at once. */
function startPublisher(variables: Variables): void {
  const other = addresses(variables.REDIS_CLUSTER_NODES ?? '').at(2);
  const recipe = {
    name: 'publisher',
    library: 'ioredis',
    work: 'publish',
    fixed: other !== undefined,
  } as const;
  new LoggingProgram(
    { ...recipe, fix: ['failoverDetector: true, disconnectTimeout: 50', IOREDIS_RECONNECT_CODE] },
    { ...variables, ...(other && { REDIS_HOST: `${other.host}`, REDIS_PORT: `${other.port}` }) },
  );
}

/** Reads the data from the current master. */
export function dataClient(variables: Variables): Redis | Cluster {
  const {
    REDIS_CLUSTER_NODES: nodes,
    REDIS_SENTINELS: sentinels,
    REDIS_SENTINEL_MASTER: name,
    REDIS_URL: url = '',
  } = variables;
  const client = nodes
    ? new Cluster(addresses(nodes))
    : sentinels
      ? new Redis({ sentinels: addresses(sentinels), name })
      : new Redis(url);
  onTestFinished(() => client.disconnect());
  return client;
}
