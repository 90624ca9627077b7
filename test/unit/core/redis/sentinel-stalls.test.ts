import { expect, test, vi } from 'vitest';
import { SentinelStallDetector } from '../../../../src/core/redis/sentinel-stall-detector';

function inTilt(isWaitingForDns: () => Promise<boolean>): SentinelStallDetector {
  const stalls = new SentinelStallDetector({ routesKey: 's', name: 's', isSentinel: true, isWaitingForDns });
  stalls.observe(true);
  return stalls;
}

test('a sentinel that is waiting for a DNS server is asked no more until it has replied', async () => {
  const stalls = inTilt(async () => true);
  let reply = (_: string) => {};
  const first = new Promise<string>((resolve) => {
    reply = resolve;
  });
  await expect(stalls.runUnlessStalled(() => first)).rejects.toThrow('waiting for a DNS server');
  const next = vi.fn(async () => 'PONG');
  await expect(stalls.runUnlessStalled(next)).rejects.toThrow('waiting for a DNS server');
  expect(next).not.toHaveBeenCalled();
  reply('PONG');
  await vi.waitFor(async () => expect(await stalls.runUnlessStalled(next)).toBe('PONG'));
});

test.each([
  ['is not waiting for one', async () => false],
  ['cannot be examined', () => Promise.reject(new Error('no shell'))],
])('a slow sentinel gets its full time if it %s', async (_, isWaitingForDns) => {
  const slowly = () => new Promise((resolve) => setTimeout(resolve, 400, 'PONG'));
  expect(await inTilt(isWaitingForDns).runUnlessStalled(slowly)).toBe('PONG');
});
