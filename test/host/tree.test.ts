import { strict as assert } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { commands, env, type TreeItem, TreeItemCollapsibleState, window } from 'vscode';
import type { OperationContext } from '../../src/core/model/operation-context';
import { defaultSpec } from '../../src/core/model/spec';
import type { TestApi } from '../../src/extension';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import { uniqueName } from '../lab/run-record';
import { eventually } from './eventually';
import { activated } from './extension';

const name = uniqueName('host');
const work: OperationContext = { signal: new AbortController().signal, reportStep: () => {} };

describe('the tree', function () {
  this.timeout(60_000);
  let api: TestApi;
  let id: string;

  const rows = (under?: string) => api.view.dataProvider.getChildren(under);
  const row = (rowId: string): TreeItem => api.view.dataProvider.getTreeItem(rowId);
  /** All row ids of the topology, as drawn from top to bottom. */
  const outline = (under = id): string[] => [under, ...rows(under).flatMap((child) => outline(child))];
  const icon = (rowId: string) => {
    const { iconPath } = row(rowId);
    return typeof iconPath === 'object' && 'id' in iconPath ? iconPath.id : undefined;
  };
  const showsIcon = (rowId: string, wanted: string) =>
    eventually(`${rowId} shows ${wanted}`, () => icon(rowId) === wanted, {
      instead: () => `but ${icon(rowId)}: ${row(rowId).description}`,
    });
  const replica = () =>
    `${id}/${api.monitor.store.get(id)?.nodes.find((n) => n.intendedRole === 'replica')?.name}`;

  before(async () => {
    api = await activated();
    await commands.executeCommand('redisTopologyLab.topologies.focus');
    const spec = { ...defaultSpec('replication', name, 'redis:8.0'), firstPort: 25_379 };
    ({ id } = await createTopology({ monitor: api.monitor, operation: work }, spec, {}));
    await showsIcon(id, 'pass-filled');
  });

  after(async () => {
    if (id) await removeTopology({ monitor: api.monitor, operation: work }, id);
  });

  it('shows a topology, and its nodes directly beneath it', () => {
    assert.ok(rows().includes(id));
    const item = row(id);
    assert.equal(item.label, name);
    assert.match(String(item.description), /^Replication · 3 nodes$/);
    assert.match(item.accessibilityInformation?.label ?? '', /healthy/);
    const [master, ...replicas] = rows(id).map(row);
    assert.equal(master?.description, 'master');
    assert.equal(replicas.length, 2);
    for (const { description } of replicas) assert.match(String(description), /^replica of .*\d+$/);
    for (const node of rows(id)) assert.equal(row(node).collapsibleState, TreeItemCollapsibleState.None);
  });

  it('opens the dashboard at a click on a topology or a node, without arguments that VS Code could forget', async () => {
    const isOpen = () => window.tabGroups.activeTabGroup.activeTab?.label === name;
    for (const clicked of [id, replica()]) {
      const { command } = row(clicked);
      assert.ok(command, `${clicked} has no command`);
      assert.equal(command.arguments, undefined);
      await commands.executeCommand(command.command);
      await eventually(`a click on ${clicked} opens the dashboard`, isOpen);
      await commands.executeCommand('workbench.action.closeAllEditors');
      await eventually('the dashboard is closed', () => !isOpen());
    }
  });

  it('tells in a tooltip where a node runs', () => {
    const { tooltip } = api.view.dataProvider.resolveTreeItem(row(replica()), replica());
    const told = typeof tooltip === 'object' ? tooltip.value : '';
    for (const one of ['Container id', 'Container address', 'Published port', 'redis\\:8\\.0', 'Server']) {
      assert.ok(told.includes(one), `${one} is missing in ${told}`);
    }
  });

  it('keeps ids through stop and start, and changes the state at once @long', async () => {
    const before = outline();
    const node = replica();
    await commands.executeCommand('redisTopologyLab.stop', node);
    await showsIcon(node, 'circle-outline');
    assert.match(row(node).contextValue ?? '', /\bstartable\b/);
    assert.doesNotMatch(row(node).contextValue ?? '', /\bstoppable\b/);
    assert.deepEqual(outline(), before);
    await showsIcon(id, 'warning');
    await commands.executeCommand('redisTopologyLab.start', node);
    await showsIcon(node, 'copy');
    await showsIcon(id, 'pass-filled');
    assert.deepEqual(outline(), before);
  });

  it('shows a paused node as paused, and lets it go on', async () => {
    const node = replica();
    await commands.executeCommand('redisTopologyLab.pause', node);
    await showsIcon(node, 'warning');
    assert.match(row(node).contextValue ?? '', /\bunpausable\b/);
    await commands.executeCommand('redisTopologyLab.unpause', node);
    await showsIcon(node, 'copy');
  });

  it('acts on all selected rows @long', async () => {
    const nodes = rows(id).slice(1);
    await commands.executeCommand('redisTopologyLab.kill', nodes[0], nodes);
    for (const node of nodes) {
      await eventually(`${node} ended`, () => row(node).contextValue?.includes('startable'));
    }
    await commands.executeCommand('redisTopologyLab.startAll', id);
    for (const node of nodes) await showsIcon(node, 'copy');
  });

  it('sends no change while the topology is healthy and takes writes', async () => {
    await showsIcon(id, 'pass-filled');
    const master = await api.monitor.connectionTo(rows(id)[0] ?? '');
    const sent: unknown[] = [];
    const listening = api.view.dataProvider.onDidChangeTreeData((ids) => {
      sent.push(...(ids ?? []).filter((one) => one.startsWith(id)));
    });
    for (let i = 0; i < 60; i++) {
      await master.run(['SET', `key:${i}`, 'value']);
      await sleep(50);
    }
    listening.dispose();
    assert.deepEqual(sent, []);
  });

  it('copies the address under which a node is published', async () => {
    await commands.executeCommand('redisTopologyLab.copyAddress', replica());
    assert.match(await env.clipboard.readText(), /^127\.0\.0\.1:\d+$/);
  });
});
