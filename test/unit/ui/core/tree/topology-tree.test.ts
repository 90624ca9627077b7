import { expect, onTestFinished, test, vi } from 'vitest';
import type { NodeSnapshot, PollResult } from '../../../../../src/core/model/snapshot';
import { TopologyTreeProvider } from '../../../../../src/ui/core/tree/topology-tree';
import { executed, registered } from '../../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';
import { on, put, sessionsWith } from '../../../../fixtures/offline/unreachable-sessions';

test('a click opens a topology’s dashboard or inspects a node, without arguments that VS Code could forget', async () => {
  const sessions = sessionsWith();
  put(sessions.main, on('t1', 'c1'));
  const tree = new TopologyTreeProvider(sessions, async () => {});
  const clicks = ['t1', 't1/n0'].map((id) => tree.getTreeItem(id).command);
  expect(clicks.map((click) => click?.arguments)).toEqual([undefined, undefined]);
  executed.length = 0;
  for (const click of clicks) await registered.get(click?.command ?? '')?.();
  expect(executed).toEqual([
    ['redisTopologyLab.openDashboard', 't1'],
    ['redisTopologyLab.inspect', 't1/n0', { preserveFocus: true }],
  ]);
  expect(tree.getTreeItem('t1').command).toEqual(clicks[0]);
  tree.dispose();
  expect(clicks.filter((click) => registered.has(click?.command ?? ''))).toEqual([]);
  sessions.dispose();
});

test('a row gets a new id when it gets its first children, and only then', async () => {
  const sessions = sessionsWith();
  const tree = new TopologyTreeProvider(sessions, async () => {});
  const head = observed(0, master());
  const idAmong = async (...nodes: NodeSnapshot[]) => {
    const updated = new Promise((resolve) => tree.onDidChangeTreeData(resolve));
    put(sessions.main, topology('replication', nodes));
    await updated;
    return tree.getTreeItem(head.id).id;
  };
  const alone = await idAmong(head);
  const parent = await idAmong(head, observed(1, replica(0)));
  expect(parent).not.toBe(alone);
  expect(await idAmong(head, observed(1, replica(0)), observed(2, replica(0)))).toBe(parent);
  expect(await idAmong(head)).toBe(parent);
  await idAmong();
  expect([alone, parent]).not.toContain(await idAmong(head, observed(1, replica(0))));
  tree.dispose();
  sessions.dispose();
});

function watchedTree(...first: NodeSnapshot[]) {
  vi.useFakeTimers();
  const sessions = sessionsWith();
  const show = (...nodes: NodeSnapshot[]) => put(sessions.main, topology('replication', nodes));
  show(...first);
  const tree = new TopologyTreeProvider(sessions, async () => {});
  const sent: number[] = [];
  const began = performance.now();
  tree.onDidChangeTreeData(() => sent.push(performance.now() - began));
  onTestFinished(() => {
    tree.dispose();
    sessions.dispose();
    vi.useRealTimers();
  });
  return { tree, sent, show };
}

test('a change is sent at once, and the next only when VS Code would not hold it back', async () => {
  const { sent, show } = watchedTree(observed(0, master()));
  show(observed(0, master()), observed(1, replica(0)));
  await vi.advanceTimersByTimeAsync(50);
  show(observed(0, master()));
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toEqual([10, 220]);
});

test('a growing replication offset refreshes no row', async () => {
  const at = (offset: number) => [observed(0, master(offset, [[1, 1]])), observed(1, replica(0))];
  const { sent, show } = watchedTree(...at(1000));
  show(...at(1500));
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toEqual([]);
});

test('the seconds that replicas have been without their master send no row', async () => {
  const downFor = (linkDownSeconds: number): PollResult => {
    const answer = replica(0, 'down');
    if (answer.kind !== 'data' || answer.replication.role !== 'replica') throw new Error('no replica');
    return { ...answer, replication: { ...answer.replication, linkDownSeconds } };
  };
  const killed = observed(0, { kind: 'notRunning', since: 1 }, { container: { state: 'exited' } });
  const { sent, show } = watchedTree(killed, observed(1, downFor(0)), observed(2, downFor(0)));
  show(killed, observed(1, downFor(7)), observed(2, downFor(8)));
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toEqual([]);
});

test('a growing lag sends no row that has rows below it', async () => {
  const lagging = (offset: number): NodeSnapshot[] => {
    const answer = master(offset, [[1, 1]]);
    if (answer.kind !== 'data' || answer.replication.role !== 'master') throw new Error('no master');
    const replicas = answer.replication.replicas.map((one) => ({
      ...one,
      ackDelay: { ms: 9000, offset: 2, since: 1 },
    }));
    return [
      observed(0, { ...answer, replication: { ...answer.replication, replicas } }),
      observed(1, replica(0)),
    ];
  };
  const { tree, show } = watchedTree(...lagging(1000));
  const sent: unknown[] = [];
  tree.onDidChangeTreeData((ids) => sent.push(ids));
  show(...lagging(5_000_000));
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toEqual([[observed(1, replica(0)).id]]);
});

test('a tooltip is worked out on request, and only then is its row sent to renew it', async () => {
  const withImage = (image: string) => observed(0, master(), { container: { image } });
  const { tree, sent, show } = watchedTree(withImage('first'));
  const { id } = withImage('');
  expect(tree.getTreeItem(id).tooltip).toBeUndefined();
  show(withImage('second'));
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toEqual([]);
  expect(tree.resolveTreeItem(tree.getTreeItem(id), id).tooltip).toMatchObject({
    value: expect.stringContaining('second'),
  });
  show(withImage('third'));
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toHaveLength(1);
});
