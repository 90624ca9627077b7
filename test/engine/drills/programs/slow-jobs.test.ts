// @module-tag posix
// @module-tag release
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import { quickFailover } from '../../../fixtures/fixture';
import { drill } from './catalog/run-logged';
import { sentinels } from './catalog/test-entry';

/** Its busy client leaves a silent master. The job has a client of its own, with these options. */
const program = (options: string): string => `
const connect = (options) => new (require('ioredis').Redis)(process.env.REDIS_URL, options).on('error', () => {});
const [web, jobs] = [connect({ socketTimeout: 2000 }), connect({ ${options} })];
setInterval(() => web.incr('visits').catch(() => {}), 250);
const job = () => jobs.incr('reports').catch(() => {});
job();
setInterval(job, 25_000);`;

test.for([
  ['', 1, /^The drill failed\./],
  ['socketTimeout: 2000', 0, /came back after [\d.]+ s and lost no writes\.$/],
] as const)(
  'with --slow-jobs, a job with the options “%s” is judged',
  async ([options, exitCode, verdict]) => {
    const fault = ['--drill', 'freeze', '--hold', '8s', '--slow-jobs', '25s'];
    const { code, report, said } = await drill(
      [...sentinels(2000), '--endpoint', ...fault],
      ['node', '-e', program(options)],
    );
    expect([code, report.trimEnd().split('\n').at(-1)], said).toEqual([
      exitCode,
      expect.stringMatching(verdict),
    ]);
  },
);

test('with slowJobsMs, the library judges a job whose connection stays on the old master', async () => {
  await using redis = await startTopologyInProcess({
    image: 'redis:8.6',
    endpoint: true,
    ...quickFailover(2000),
  });
  const repeat = (everyMs: number, options: object): void => {
    const client = new Redis(redis.url, { connectionName: 'shop', ...options }).on('error', () => {});
    const work = () => client.incr(`every:${everyMs}`).catch(() => {});
    const timer = setInterval(work, everyMs);
    void work();
    onTestFinished(() => {
      clearInterval(timer);
      client.disconnect();
    });
  };
  repeat(250, { socketTimeout: 2000 });
  repeat(25_000, {});
  const { programs } = await redis.drill({ fault: 'freeze', holdMs: 8000, slowJobsMs: 25_000 });
  expect(programs).toMatchObject([{ name: 'shop', verdict: 'failed' }]);
});
