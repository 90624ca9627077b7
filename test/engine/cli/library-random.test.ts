// @module-tag release
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import type { NodeStatus, TestTopology } from '../../../src/cli/library-types';
import { pickOne, randomNumbers } from '../../lab/random';

const SEEDS = process.env.LIBRARY_SEEDS?.split(',').map(Number) ?? [1, 2];
const CALLS = 14;

const SHAPES = [
  { shape: 'sentinel', downAfterMs: 1000 },
  { shape: 'cluster', nodeTimeoutMs: 1000 },
] as const;

/** What the server at a node's port says itself; undefined if it does not answer. */
async function roleAt({ port }: NodeStatus): Promise<string | undefined> {
  if (port === undefined) return undefined;
  const client = new Redis({
    port,
    host: '127.0.0.1',
    commandTimeout: 1500,
    retryStrategy: null,
    enableReadyCheck: false,
  });
  client.on('error', () => {});
  try {
    return String((await client.role())[0]);
  } catch {
    return undefined;
  } finally {
    client.disconnect();
  }
}

interface Broken {
  readonly name: string;
  readonly role: string;
  readonly cure: 'start' | 'unpause';
}

/** A test's calls in any order. At most one node is broken at a time, so that `ready()` has a chance. */
class Caller {
  readonly log: string[] = [];
  #broken: Broken | undefined;
  constructor(
    private readonly redis: TestTopology,
    private readonly random: () => number,
  ) {}

  async next(): Promise<void> {
    const role = this.random() < 0.7 ? 'master' : 'replica';
    const choices = this.#broken
      ? [() => this.cure(), () => this.ready(), () => this.failover()]
      : [
          ...(['kill', 'stop', 'pause'] as const).map((how) => () => this.break(how, role)),
          () => this.failover(),
          () => this.restart(role),
        ];
    await pickOne(choices, this.random())?.();
  }

  /** @returns undefined if the call was rejected, which is allowed */
  async #try<T>(what: string, call: () => Promise<T>): Promise<{ value: T } | undefined> {
    const began = Date.now();
    try {
      const value = await call();
      this.log.push(`${what} (${Date.now() - began} ms)`);
      return { value };
    } catch (error) {
      this.log.push(`${what} (${Date.now() - began} ms) rejected: ${error}`);
      expect((error as Error).cause, this.log.join('\n')).toMatchObject({ name: 'Failure' });
    }
  }

  async #roleOf(name: string): Promise<string | undefined> {
    const node = (await this.redis.status()).find((one) => one.name === name);
    return node && roleAt(node);
  }

  async break(how: 'kill' | 'stop' | 'pause', role: string): Promise<void> {
    if (!(await this.#try(`${how} ${role}`, () => this.redis[how](role)))) return;
    const down = (await this.redis.status()).filter(({ state }) => state !== 'running');
    expect(down, this.log.join('\n')).toMatchObject([{ state: how === 'pause' ? 'paused' : 'exited' }]);
    this.#broken = { name: down[0]?.name ?? '', role, cure: how === 'pause' ? 'unpause' : 'start' };
  }

  async cure(): Promise<void> {
    if (!this.#broken) return;
    const { name, role, cure } = this.#broken;
    if (!(await this.#try(`${cure} ${role}`, () => this.redis[cure](role)))) return;
    expect(await this.#roleOf(name), this.log.join('\n')).toBeDefined();
    this.#broken = undefined;
  }

  async failover(): Promise<void> {
    const done = await this.#try('failover', () => this.redis.failover());
    if (!done) return;
    const roles = [await this.#roleOf(done.value.from), await this.#roleOf(done.value.to)];
    expect(roles, this.log.join('\n')).toEqual(['slave', 'master']);
  }

  async restart(role: string): Promise<void> {
    const starts = async () => (await this.redis.logs()).match(/Ready to accept connections/g)?.length ?? 0;
    const before = await starts();
    if (await this.#try(`restart ${role}`, () => this.redis.restart(role)))
      expect(await starts(), this.log.join('\n')).toBeGreaterThan(before);
  }

  async ready(): Promise<void> {
    if (!(await this.#try('ready', () => this.redis.ready()))) return;
    const { nodes, sentinels, masterName } = this.redis;
    const client =
      sentinels.length > 0 ? new Redis({ sentinels, name: masterName }) : new Redis.Cluster(nodes);
    client.on('error', () => {});
    // One key in each third of the slots.
    await Promise.all(['a', 'b', 'c'].map((key) => client.incr(key))).finally(() => client.disconnect());
  }
}

test.each(SHAPES.flatMap((options) => SEEDS.map((seed) => ({ ...options, seed }))))(
  'in a random sequence, each library call has its effect or rejects: $shape, seed $seed',
  { timeout: 400_000 },
  async ({ seed, ...options }) => {
    const redis = await startTopologyInProcess({ image: 'redis:8.0', ...options });
    onTestFinished(() => redis.remove());
    const caller = new Caller(redis, randomNumbers(seed));
    for (let call = 0; call < CALLS; call++) await caller.next();
    await caller.cure();
    process.stdout.write(`${caller.log.join('\n')}\n`);
    await expect(redis.ready(), caller.log.join('\n')).resolves.toBeUndefined();
  },
);

test.each(SHAPES)(
  'after a takeover, unpause undoes pause, and a failover works at once: $shape',
  async (options) => {
    const redis = await startTopologyInProcess({ image: 'redis:8.0', ...options });
    onTestFinished(() => redis.remove());
    await redis.pause('master');
    await redis.ready();
    await redis.unpause('master');
    expect((await redis.status()).filter(({ state }) => state !== 'running')).toEqual([]);
    await redis.ready();
    const { to } = await redis.failover();
    expect((await redis.status()).find(({ name }) => name === to)?.role).toBe('master');
  },
);
