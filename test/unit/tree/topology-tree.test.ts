import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../src/domain/snapshot';
import { TopologyTree } from '../../../src/ui/tree/topology-tree';
import { master, observed, replica, topology } from '../../fixtures/offline/observed';
import { on, put, sessionsWith } from '../../fixtures/offline/unreachable-sessions';

test('a click on a topology opens its dashboard; one on a node only selects it', () => {
  const sessions = sessionsWith();
  put(sessions.main, on('t1', 'c1'));
  const tree = new TopologyTree(sessions);
  expect(tree.getTreeItem('t1').command).toMatchObject({
    command: 'redisTopologyLab.openDashboard',
    arguments: ['t1'],
  });
  expect(tree.getChildren('t1')).toEqual(['t1/n0']);
  expect(tree.getTreeItem('t1/n0').command).toBeUndefined();
  tree.dispose();
  sessions.dispose();
});

test('a row is new to VS Code when it gets its first children, and only then', async () => {
  const sessions = sessionsWith();
  const tree = new TopologyTree(sessions);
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
