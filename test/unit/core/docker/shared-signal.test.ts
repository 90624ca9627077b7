import { setImmediate as tick } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runWithTimeout } from '../../../../src/core/docker/engine';

test('many requests share the signal of their operation without a warning', async () => {
  const { signal } = new AbortController();
  const warned = vi.fn();
  process.on('warning', warned);
  onTestFinished(() => void process.off('warning', warned));
  await Promise.all(Array.from({ length: 24 }, () => runWithTimeout(5000, signal, () => tick())));
  expect(warned).not.toHaveBeenCalled();
});
