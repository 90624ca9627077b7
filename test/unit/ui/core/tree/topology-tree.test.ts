import { expect, onTestFinished, test, vi } from 'vitest';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { TopologyTreeProvider } from '../../../../../src/ui/core/tree/topology-tree';
import {
  answering,
  changed,
  cluster,
  sentinelSays,
  stopped,
  watched,
} from '../../../../fixtures/offline/broken';
import { executed, registered } from '../../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';
import { on, put, sessionsWith } from '../../../../fixtures/offline/unreachable-sessions';

test('a click opens a topology’s dashboard or inspects a node, without arguments that VS Code could forget', async () => {
  const sessions = sessionsWith();
  put(sessions.main, on('t1', 'c1'));
  const tree = new TopologyTreeProvider(sessions);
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

/** A tree of which VS Code has drawn all but the closed groups. */
function treeOf(first: TopologySnapshot) {
  vi.useFakeTimers();
  const sessions = sessionsWith();
  put(sessions.main, first);
  const tree = new TopologyTreeProvider(sessions);
  for (const id of ['t', ...tree.getChildren('t')]) tree.getTreeItem(id);
  const sent: (string[] | undefined)[] = [];
  tree.onDidChangeTreeData((ids) => sent.push(ids));
  onTestFinished(() => {
    tree.dispose();
    sessions.dispose();
    vi.useRealTimers();
  });
  const updateAndWait = async (ms: number, ...topologies: TopologySnapshot[]) => {
    put(sessions.main, ...topologies);
    await vi.advanceTimersByTimeAsync(ms);
  };
  const update = (...topologies: TopologySnapshot[]) => updateAndWait(1000, ...topologies);
  return { tree, sent, update, updateAndWait };
}

function watchedTree(...first: NodeSnapshot[]) {
  const { tree, sent, update } = treeOf(topology('replication', first));
  return { tree, sent, show: (...nodes: NodeSnapshot[]) => update(topology('replication', nodes)) };
}

const inShard = (shard: number) => (node: NodeSnapshot) => ({ ...node, shard });

test('a new or removed row is sent without delay: the topology if its nodes come or go, and all if topologies do', async () => {
  const nodes = [observed(0, master()), observed(1, replica(0))];
  const { sent, updateAndWait } = treeOf(topology('replication', nodes));
  await updateAndWait(120, topology('replication', [...nodes, observed(2, replica(0))]));
  await updateAndWait(100);
  expect(sent).toEqual([['t'], undefined]);
});

const awaitingFirstReply = () => changed(cluster(), { n1: answering({ kind: 'pending' }) });

test('a node that returns and replies soon is sent once, as soon as it has replied', async () => {
  const { sent, updateAndWait } = treeOf(changed(cluster(), { n1: stopped }));
  await updateAndWait(200, awaitingFirstReply());
  expect(sent).toEqual([]);
  await updateAndWait(20, cluster());
  expect(sent).toEqual([expect.arrayContaining(['t', 't/n1'])]);
  await updateAndWait(1000, cluster());
  expect(sent).toHaveLength(1);
});

test('a kill that a replica reports before the engine does is sent once', async () => {
  const disconnected = observed(1, replica(0, 'down'));
  const { sent, updateAndWait } = treeOf(
    topology('replication', [observed(0, master()), observed(1, replica(0))]),
  );
  await updateAndWait(60, topology('replication', [observed(0, master()), disconnected]));
  await updateAndWait(20, topology('replication', [stopped(observed(0, master())), disconnected]));
  expect(sent).toEqual([expect.arrayContaining(['t/n0', 't/n1'])]);
});

test('a promotion is sent without waiting for more', async () => {
  const killed = stopped(observed(0, master()));
  const { sent, updateAndWait } = treeOf(topology('replication', [killed, observed(1, replica(0, 'down'))]));
  await updateAndWait(20, topology('replication', [killed, observed(1, master())]));
  expect(sent).toEqual([expect.arrayContaining(['t', 't/n1'])]);
});

test('a node that returns and does not reply is sent all the same', async () => {
  const { sent, update } = treeOf(changed(cluster(), { n1: stopped }));
  await update(awaitingFirstReply());
  expect(sent).toEqual([expect.arrayContaining(['t/n1'])]);
});

test('while a node is down, the steps of the others do not send their topology', async () => {
  const killed = stopped(observed(0, master()));
  const promoted = observed(1, master());
  const { sent, show } = watchedTree(killed, promoted, observed(2, replica(0, 'down')));
  await show(killed, promoted, observed(2, replica(1)));
  expect(sent).toEqual([['t/n2']]);
});

test('a sentinel in a closed group is not sent', async () => {
  const failingOver = (failoverState: string) =>
    changed(watched(), { n0: stopped, n3: answering(sentinelSays(3, { failoverState })) });
  const { tree, sent, update } = treeOf(failingOver('select_slave'));
  await update(failingOver('wait_promotion'));
  expect(sent).toEqual([]);
  tree.getTreeItem('t/n3');
  await update(failingOver('select_slave'));
  expect(sent).toEqual([['t/n3']]);
});

test('the nodes of a discovered cluster stay in place when its replies put one in another shard', async () => {
  const discovered: TopologySnapshot = { ...cluster(), origin: 'discovered' };
  const unasked = changed(discovered, { n1: (node) => inShard(3)(answering({ kind: 'pending' })(node)) });
  const { tree, update } = treeOf(unasked);
  const inOrder = discovered.nodes.map(({ id }) => id);
  await update(discovered);
  expect(tree.getChildren('t')).toEqual(inOrder);
  await update(unasked);
  await update(changed(discovered, { n0: (node) => inShard(3)(stopped(node)) }));
  expect(tree.getChildren('t')).toEqual(inOrder);
});

test.each([
  ['sentinel', watched()],
  ['cluster', cluster()],
])('traffic on a healthy %s topology sends nothing, even after every tooltip was shown', async (_, idle) => {
  const { tree, sent, update } = treeOf(idle);
  for (const id of ['t', ...tree.getChildren('t')]) tree.resolveTreeItem(tree.getTreeItem(id), id);
  const nodes = idle.nodes.map((node): NodeSnapshot => {
    const { pollResult } = node;
    if (pollResult.kind !== 'data') return node;
    const server = { ...pollResult.server, keyCount: 5000, opsPerSecond: 200, usedMemory: 9_000_000 };
    const offset = pollResult.replication.role === 'master' ? 90_000 : 80_000;
    return {
      ...node,
      pollResult: { ...pollResult, server, replication: { ...pollResult.replication, offset } },
    };
  });
  await update({ ...idle, nodes });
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
  await show(killed, observed(1, downFor(7)), observed(2, downFor(8)));
  expect(sent).toEqual([]);
});

test('a growing lag sends no row', async () => {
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
  const { tree, sent, show } = watchedTree(...lagging(1000));
  await show(...lagging(5_000_000));
  expect(sent).toEqual([]);
  expect(tree.getTreeItem('t/n1').accessibilityInformation?.label).toMatch(/replica of n0 · lagging$/);
});

test('a tooltip is worked out on request, and only then is its row sent to renew it', async () => {
  const withImage = (image: string) => observed(0, master(), { container: { image } });
  const { tree, sent, show } = watchedTree(withImage('first'));
  const { id } = withImage('');
  expect(tree.getTreeItem(id).tooltip).toBeUndefined();
  await show(withImage('second'));
  expect(sent).toEqual([]);
  expect(tree.resolveTreeItem(tree.getTreeItem(id), id).tooltip).toMatchObject({
    value: expect.stringContaining('second'),
  });
  await show(withImage('third'));
  expect(sent).toHaveLength(1);
});

test('the icon of a healthy node is its role, and that of any other is its health', () => {
  const { tree } = treeOf(changed(watched(), { n2: stopped }));
  const icons = ['t/n0', 't/n1', 't/n2', 't/n3'].map((id) => tree.getTreeItem(id).iconPath);
  expect(icons).toMatchObject(['star-full', 'copy', 'circle-outline', 'eye'].map((id) => ({ id })));
});
