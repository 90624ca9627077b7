// @module-tag release
// The code for Redisson passes the drills as it is, with a loop that writes added to it.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import { GENERATED_CLIENT_NAME } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo, connectionThroughEndpoint } from '../../../../src/core/model/connection-info';
import { redissonCode } from '../../../../src/topologies/connection-code/redisson';
import { succeed } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { topology } from '../../../fixtures/offline/observed';
import { buildJavaCode } from './java-code';

/** In a cluster, the slot of its key belongs to the first master. */
const LOOP = `
for (;; Thread.sleep(100)) {
    try {
        System.out.println(redisson.getAtomicLong("{b}:visits").incrementAndGet());
    } catch (org.redisson.client.RedisException error) {
        System.err.println(error);
    }
}
} finally {`;

/** @returns what waits until the program has written ten more times */
async function startWriting(code: string): Promise<() => Promise<void>> {
  const [java = '', ...args] = await buildJavaCode('Redisson', code.replace('} finally {', LOOP));
  const child = spawn(java, args);
  onTestFinished(() => void child.kill('SIGKILL'));
  const seen = { writes: 0, errors: '' };
  createInterface(child.stdout).on('line', () => seen.writes++);
  child.stderr.on('data', (data: Buffer) => {
    seen.errors = `${seen.errors}${data}`.slice(-1000);
  });
  return async () => {
    seen.writes = 0;
    await expect.poll(() => seen.writes >= 10 || seen.errors, { timeout: 60_000 }).toBe(true);
  };
}

const WAYS = {
  sentinel: { shape: 'sentinel', clients: 'host', ...quickFailover(2000) },
  cluster: { shape: 'cluster', clients: 'host', nodeTimeoutMs: 2000 },
  endpoint: { endpoint: true, ...quickFailover(2000) },
} as const;

test.for(['sentinel', 'cluster', 'endpoint'] as const)(
  '%s: the code for Redisson survives a killed and a frozen master',
  { timeout: 600_000 },
  async (way) => {
    await using redis = await startTopologyInProcess({ image: 'redis:8.6', ...WAYS[way] });
    const direct = buildConnectionInfo(topology('sentinel', []), 'host', false);
    const working = await startWriting(
      redis.endpoint
        ? redissonCode(connectionThroughEndpoint(direct, redis.endpoint))
        : await succeed('code', redis.name, '--library', 'redisson'),
    );
    for (const fault of ['kill', 'freeze'] as const) {
      await working();
      const oldConnections = fault === 'kill' ? 'silent' : 'keep';
      const { programs, lostWrites } = await redis.drill({
        fault,
        ...(redis.endpoint && { oldConnections }),
      });
      // If the master took writes of the test clients with it, no program can be said to have lost none.
      const verdict = lostWrites === 0 ? 'survived' : expect.not.stringMatching('failed');
      expect
        .soft(programs, `${fault}: ${programs.map(({ summary }) => summary).join('; ')}`)
        .toMatchObject([{ name: GENERATED_CLIENT_NAME, outcome: 'back', verdict }]);
    }
  },
);
