import { expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';
import { ConditionNotMet, waitUntil } from '../../../../src/topologies/nodes/wait';

test('a wait that is canceled ends at once, not with the next look', async () => {
  const abort = new AbortController();
  let looks = 0;
  const look = async () => {
    looks++;
    setImmediate(() => abort.abort());
    return new ConditionNotMet('nothing there');
  };
  const options = { signal: abort.signal, timeoutMs: 600_000, pollIntervalMs: 300_000 };
  await expect(waitUntil(text('waiting for {0}', 'it'), look, options)).rejects.toThrow(Cancelled);
  expect(looks).toBe(1);
});
