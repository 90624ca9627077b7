import { expect, test } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { stopServerContainer } from '../../../../src/core/docker/servers/stop-server';

const YEAR = 365 * 24 * 3600;

test('no engine kills a server that cannot save, even long after the stop was cancelled', async () => {
  const asked: number[] = [];
  const stop = async ({ t }: { t: number }) => void asked.push(t);
  const inspect = async () => ({ Config: {}, HostConfig: { PidMode: 'host' }, State: { Running: true } });
  const engine = { docker: { getContainer: () => ({ stop, inspect }) } } as unknown as Engine;
  await stopServerContainer(engine, 'id');
  expect(asked).toHaveLength(1);
  expect(asked[0]).toBeGreaterThan(10 * YEAR);
});
