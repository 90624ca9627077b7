import { expect, test } from 'vitest';
import { parseMessageToPage } from '../../../../../src/protocol';
import { diffPageSnapshots } from '../../../../../src/ui/dashboard/page-feed';
import { cluster, hundredNodes } from '../../../../page/snapshots/cluster';

test('a node’s view of the cluster is sent only when it changed', () => {
  const before = cluster();
  const after = {
    ...before,
    nodes: before.nodes.map((n, i) =>
      n.answer.kind !== 'data'
        ? n
        : {
            ...n,
            answer: { ...n.answer, cluster: i === 0 ? structuredClone(n.answer.cluster) : n.answer.cluster },
          },
    ),
  };
  const sent = diffPageSnapshots(before, after)?.nodes.map((n) =>
    n.answer.kind === 'data' ? n.answer.cluster : undefined,
  );
  expect(sent?.[0]).toMatchObject({ state: 'ok' });
  expect(sent?.slice(1)).toEqual(['same', 'same', 'same', 'same', 'same']);
});

test('the update of a hundred nodes after one second is smaller than 120 KB', () => {
  const before = hundredNodes();
  const after = {
    ...before,
    nodes: before.nodes.map((n) => (n.answer.kind === 'data' ? { ...n, answer: { ...n.answer, at: 1 } } : n)),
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
      order: ['a'],
      nodes: [{ id: 'a', answer: { kind: 'data', cluster } }],
    },
    now: 1,
  });
  expect(parseMessageToPage(message('same'))).toBeDefined();
  expect(parseMessageToPage(message('other'))).toBeUndefined();
  expect(parseMessageToPage(message(7))).toBeUndefined();
});
