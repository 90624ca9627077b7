import { describe, expect, it, vi } from 'vitest';
import { Cancelled } from '../../src/core/model/failure';
import { poll, retry, waitWhile } from '../../src/core/wait';

const PATIENT = { timeoutMs: 60_000, intervalMs: 1 };
const OVER = { timeoutMs: 0, intervalMs: 1 };

describe('poll', () => {
  it('returns the first result that meets the condition', async () => {
    let looks = 0;
    expect(
      await poll(
        () => ++looks,
        (found) => found === 3,
        PATIENT,
      ),
    ).toBe(3);
  });

  it('checks once even if the deadline has passed, and returns that result', async () => {
    let looks = 0;
    expect(
      await poll(
        () => ++looks,
        () => false,
        OVER,
      ),
    ).toBe(1);
  });

  it('is canceled during a pause', async () => {
    await expect(poll(() => false, Boolean, { ...PATIENT, signal: AbortSignal.abort() })).rejects.toThrow(
      Cancelled,
    );
  });
});

describe('waitWhile', () => {
  it('does not check after the deadline', async () => {
    const holds = vi.fn(() => true);
    await waitWhile(holds, OVER);
    expect(holds).not.toHaveBeenCalled();
  });
});

describe('retry', () => {
  const failingOnce = () =>
    vi.fn<() => Promise<string>>().mockRejectedValueOnce(new Error('busy')).mockResolvedValue('done');

  it('tries again after an error that may pass', async () => {
    expect(await retry(failingOnce(), () => true, PATIENT)).toBe('done');
  });

  it('throws any other error, and every error after the deadline', async () => {
    await expect(retry(failingOnce(), () => false, PATIENT)).rejects.toThrow('busy');
    await expect(retry(failingOnce(), () => true, OVER)).rejects.toThrow('busy');
  });
});
