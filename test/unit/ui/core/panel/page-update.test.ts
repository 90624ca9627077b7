import { expect, test } from 'vitest';
import { parseMessageToPage } from '../../../../../src/protocol';
import { diffPageSnapshots } from '../../../../../src/ui/dashboard/page-feed';
import { cluster, hundredNodes } from '../../../../page/snapshots/cluster';

test('a node’s view of the cluster is sent only when it changed', () => {
  const before = cluster();
  const after = {
    ...before,
    nodes: before.nodes.map((n, i) =>
      n.pollResult.kind !== 'data'
        ? n
        : {
            ...n,
            pollResult: {
              ...n.pollResult,
              cluster: i === 0 ? structuredClone(n.pollResult.cluster) : n.pollResult.cluster,
            },
          },
    ),
  };
  const sent = diffPageSnapshots(before, after)?.changedNodes.map((n) =>
    n.pollResult.kind === 'data' ? n.pollResult.cluster : undefined,
  );
  expect(sent?.[0]).toMatchObject({ state: 'ok' });
  expect(sent?.slice(1)).toEqual(['same', 'same', 'same', 'same', 'same']);
});

test('the update of a hundred nodes after one second is smaller than 120 KB', () => {
  const before = hundredNodes();
  const after = {
    ...before,
    nodes: before.nodes.map((n) =>
      n.pollResult.kind === 'data' ? { ...n, pollResult: { ...n.pollResult, at: 1 } } : n,
    ),
  };
  const size = JSON.stringify(diffPageSnapshots(before, after)).length;
  process.stdout.write(`update of 100 nodes: ${size} bytes\n`);
  expect(size).toBeLessThan(120_000);
});

test('an update whose cluster field is neither a view nor “same” is refused', () => {
  const message = (cluster: unknown) => ({
    kind: 'update',
    update: {
      revision: 1,
      name: 'o',
      state: 'complete',
      allNodeIds: ['a'],
      changedNodes: [{ id: 'a', pollResult: { kind: 'data', cluster } }],
    },
    now: 1,
  });
  expect(parseMessageToPage(message('same'))).toBeDefined();
  expect(parseMessageToPage(message('other'))).toBeUndefined();
  expect(parseMessageToPage(message(7))).toBeUndefined();
});
