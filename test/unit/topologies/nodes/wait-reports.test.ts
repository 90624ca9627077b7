import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { render, type Text, text } from '../../../../src/core/model/text';
import { ConditionNotMet, waitUntil } from '../../../../src/topologies/nodes/wait';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
afterEach(() => void vi.useRealTimers());

test('a wait is reported once it lasts, then for each new cause, and not after it has ended', async () => {
  const steps: string[] = [];
  const step = (what: Text): void => void steps.push(render(what));
  let answer: (found: ConditionNotMet | true) => void = () => {};
  const look = () =>
    new Promise<ConditionNotMet | true>((resolve) => {
      answer = resolve;
    });
  const options = { signal: NEVER_ABORTED, reportStep: step, timeoutMs: 60_000, pollIntervalMs: 0 };
  const waiting = waitUntil(text('Waiting for {0} to respond', 'a'), look, options);
  vi.advanceTimersByTime(1000);
  expect(steps).toEqual([]);
  // Its first request has not been answered yet.
  vi.advanceTimersByTime(10_000);
  const first = answer;
  answer(new ConditionNotMet('LOADING'));
  while (answer === first) await sleep(1);
  vi.advanceTimersByTime(10_000);
  answer(true);
  await waiting;
  expect(steps).toEqual(['Waiting for a to respond', 'Waiting for a to respond: LOADING']);
  expect(vi.getTimerCount()).toBe(0);
});
