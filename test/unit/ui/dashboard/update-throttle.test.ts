import { expect, onTestFinished, test, vi } from 'vitest';
import { DashboardUpdateThrottle } from '../../../../src/ui/dashboard/update-throttle';

test('updates wait until the window has taken the last one, and then go as one, but never wait for ever', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const sent: (() => void)[] = [];
  const update = () => pace.send(() => [new Promise<void>((taken) => sent.push(taken))]);
  const pace: DashboardUpdateThrottle = new DashboardUpdateThrottle(update);
  for (let i = 0; i < 10; i++) update();
  expect(sent).toHaveLength(1);
  sent[0]?.();
  await vi.advanceTimersByTimeAsync(0);
  update();
  expect(sent).toHaveLength(2);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(sent).toHaveLength(3);
});
