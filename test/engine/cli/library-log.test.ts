import { expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import { uniqueName } from '../../lab/run-record';

test('with DEBUG, the library logs to standard error, without the password', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  vi.stubEnv('DEBUG', 'redis-topology-lab*');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    write.mockRestore();
  });
  const redis = await startTopologyInProcess({
    name: uniqueName('log'),
    image: 'redis:8.0',
    replicas: 1,
    password: 's3cret',
  });
  await redis.failover().finally(() => redis.remove());
  const printed = write.mock.calls.map(([line]) => line).join('');
  expect(printed).toMatch(/^\S+ redis-topology-lab:debug \[(INFO|DEBUG)\] \S/m);
  expect(printed).not.toContain('s3cret');
});
