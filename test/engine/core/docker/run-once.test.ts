// @module-tag prefer-docker
import { expect, onTestFinished, test } from 'vitest';
import { runInTemporaryContainer } from '../../../../src/core/docker/containers/helper-container';
import { EngineRelay } from '../../../fixtures/engine-relay';
import { IMAGE } from './lab';

test('the exit of a short program is not missed if the engine gets our wait late', async () => {
  const relay = new EngineRelay();
  await relay.listen();
  const monitor = relay.monitor();
  onTestFinished(async () => {
    await monitor.dispose();
    await relay.close();
  });
  relay.intercept(/\/wait\b/, { delayMs: 2000 });
  const program = { entrypoint: ['sh', '-c', 'echo done; exit 3'], labels: {} };
  expect(await runInTemporaryContainer(await monitor.connect(), IMAGE, program)).toEqual({
    exitCode: 3,
    output: 'done\n',
  });
  expect(relay.intercepted).toBe(1);
});
