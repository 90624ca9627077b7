import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { installedPackage } from './installed-package';

const { project, fixture } = installedPackage();

const SINGLE = { image: 'redis:8.0', replicas: 0 };

/** A process with a topology, which does something and then has nothing left to do. */
async function program(options: object, body: string) {
  const source = `(async () => {
    const redis = await require('redis-topology-lab').startTopology(${JSON.stringify(options)});
    console.log(JSON.stringify(redis));
    ${body}
  })()`;
  // A group of its own stands in for the terminal's, to all of which Ctrl+C goes.
  const child = spawn(process.execPath, ['-e', source], {
    cwd: project,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = once(child, 'close');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => (await lines.next()).value;
  const redis: { name: string; env: Record<string, string> } = JSON.parse(await nextLine());
  const isGone = () => expect.poll(() => fixture.leftovers(redis.name), { timeout: 30_000 }).toEqual([]);
  return { group: -Number(child.pid), ended, redis, nextLine, isGone };
}

/** What would keep the process alive. Pipes are listed only while they do, except for the standard streams. */
const LIST_HANDLES = `console.log(process.getActiveResourcesInfo().filter((kind) => !before.includes(kind)).join());`;

test.each([
  [
    { shape: 'sentinel', downAfterMs: 1000, forward: true },
    [
      'status()',
      'failover()',
      "pause('replica')",
      "unpause('replica')",
      "stop('replica')",
      "start('replica')",
      "restart('replica')",
      'ready()',
      'logs()',
      'apply({ maxmemoryMb: 64 })',
      'checkCluster()',
      "drill({ fault: 'maxmemory' })",
      "kill('master')",
      'remove()',
    ],
  ],
  [{ shape: 'cluster', masters: 2, replicas: 0 }, ["reshard({ how: 'rebalance' })"]],
])(
  'each call keeps the process alive until it is answered, and no longer: %j',
  { tags: ['release'], timeout: 180_000 },
  async (options, calls) => {
    const steps = calls.map(
      (call) =>
        `await redis.${call}; await new Promise((done) => setTimeout(done, 50)); await new Promise(setImmediate); ${LIST_HANDLES}`,
    );
    const { nextLine, ended, isGone } = await program(
      { image: SINGLE.image, ...options },
      `const before = ['Immediate']; process.stdout.unref(); process.stderr.unref?.(); ${steps.join('\n')}`,
    );
    for (const call of calls) expect(await nextLine(), call).toBe('');
    expect(await ended).toEqual([0, null]);
    await isGone();
  },
);

test('a process ends without remove(), with its own exit code, and its topology and certificate go too', async () => {
  const { ended, isGone, redis } = await program({ ...SINGLE, tls: true }, 'process.exitCode = 7');
  expect(await ended).toEqual([7, null]);
  await isGone();
  expect(redis.env.REDIS_CA_FILE).toMatch(/\.crt$/);
  await expect.poll(() => existsSync(redis.env.REDIS_CA_FILE ?? '')).toBe(false);
});

test.each(['SIGINT', 'SIGKILL'] as const)(
  '%s ends a process as it would without us, and the next one gets its port',
  { tags: ['posix'] },
  async (signal) => {
    const { firstPort } = await fixture.spec('replication', SINGLE.image);
    const first = await program({ ...SINGLE, firstPort }, 'setInterval(() => {}, 1000)');
    process.kill(first.group, signal);
    expect(await first.ended).toEqual([null, signal]);
    const next = await program({ ...SINGLE, firstPort }, 'await redis.remove()');
    expect(next.redis.env.REDIS_PORT).toBe(String(firstPort));
    await first.isGone();
    await next.ended;
  },
);

test('a runner that handles Ctrl+C can still use the topology in its clean-up', {
  tags: ['posix'],
}, async () => {
  const { group, nextLine, ended, isGone } = await program(
    SINGLE,
    `const timer = setInterval(() => {}, 1000);
    process.on('SIGINT', async () => console.log((await redis.status())[0].role, clearInterval(timer) ?? 'seen'));
    console.log('listening');`,
  );
  await nextLine();
  process.kill(group, 'SIGINT');
  expect([await nextLine(), await ended]).toEqual(['master seen', [0, null]]);
  await isGone();
});

test('the library passes errors, progress steps and a cancellation on to the calling process', async () => {
  const { nextLine, ended } = await program(
    SINGLE,
    `const { startTopology } = require('redis-topology-lab');
    const tell = (error) => console.log(JSON.stringify([error instanceof Error, error.name, error.message]));
    await redis.kill('nobody').catch(tell);
    await startTopology({ shap: () => {} }).catch(tell);
    const canceled = new AbortController();
    await startTopology({ image: 'redis:8.0', signal: canceled.signal, onStep: () => canceled.abort() }).catch(tell);
    await redis.remove();
    await redis.status().catch(tell);`,
  );
  const told = async () => JSON.parse(await nextLine());
  expect(await told()).toEqual([true, 'Error', expect.stringContaining('There is no node nobody')]);
  expect(await told()).toEqual([true, 'Error', expect.stringContaining('Did you mean “shape”?')]);
  expect(await told()).toEqual([true, 'Cancelled', expect.any(String)]);
  expect(await told()).toEqual([true, 'Error', expect.stringContaining('has been removed')]);
  expect(await ended).toEqual([0, null]);
});

test('a start waits for the ports of a shared network that is being removed', {
  tags: ['release', 'docker'],
}, async () => {
  const { firstPort } = await fixture.spec('sentinel', SINGLE.image);
  const options = { image: SINGLE.image, shape: 'sentinel', clients: 'host', firstPort };
  for (const pauseMs of [600, 1000, 0]) {
    const { ended, isGone } = await program(options, '');
    expect(await ended).toEqual([0, null]);
    await (pauseMs > 0 ? sleep(pauseMs) : isGone());
  }
});
