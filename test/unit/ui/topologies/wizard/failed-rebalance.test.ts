import { expect, test, vi } from 'vitest';
import { Failure } from '../../../../../src/core/model/failure';
import { text } from '../../../../../src/core/model/text';
import { rebalanceAfterAddingShard } from '../../../../../src/ui/topologies/migration';
import { topology } from '../../../../fixtures/offline/observed';

test('if a new shard gets no slots, the error says that it was added, and Try Again repeats only the move', async () => {
  const query = vi.fn().mockRejectedValue(new Failure(text('n1 is down'), { remedies: ['retry'] }));
  const context = { monitor: { queryNodesOrThrow: query } } as never;
  const failure = await rebalanceAfterAddingShard(context, topology('cluster', [])).catch((error) => error);
  expect(failure).toMatchObject({
    message: expect.stringMatching(/^The shard was added.*n1 is down/),
    remedies: ['retry'],
  });
  await expect(failure.continuations.retry(context, [])).rejects.toThrow('The shard was added');
  expect(query).toHaveBeenCalledTimes(2);
});
