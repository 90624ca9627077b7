import { strict as assert } from 'node:assert';
import { commands } from 'vscode';
import type { TestApi } from '../../src/extension';
import { eventually } from './eventually';
import { activated } from './extension';
import { Topologies } from './topologies';

describe('when VS Code loads a topology’s rows again', function () {
  this.timeout(90_000);
  let api: TestApi;
  let topologies: Topologies;

  beforeEach(async () => {
    api = await activated();
    topologies = new Topologies(api, 25_479);
    await commands.executeCommand('redisTopologyLab.topologies.focus');
  });

  afterEach(() => topologies.removeAll());

  const isWithin = (topology: string, id: unknown): boolean =>
    typeof id === 'string' && (id === topology || isWithin(topology, api.view.dataProvider.getParent(id)));

  /**
   * Extensions cannot ask whether a row is expanded, but the keyboard only reaches rows that are shown.
   * It skips the rows of other topologies, which the engine may have too.
   */
  async function selectLastRow(topology: string): Promise<readonly string[]> {
    for (const command of ['list.clear', 'list.focusLast', 'list.toggleSelection'])
      await commands.executeCommand(command);
    const seen = new Set<string | undefined>();
    for (;;) {
      const [id] = api.view.selection;
      if (isWithin(topology, id) || seen.has(id)) return api.view.selection;
      seen.add(id);
      for (const command of ['list.toggleSelection', 'list.focusUp', 'list.toggleSelection'])
        await commands.executeCommand(command);
    }
  }

  it('a replica that is promoted stays selected and in its place @long', async () => {
    const { view, monitor } = api;
    const topology = await topologies.make('replication', 'selection');
    const rows = () => view.dataProvider.getChildren(topology);
    await eventually('the nodes’ rows', () => rows().length === 3);
    const before = rows();
    const [, promoted, other] = before;
    assert.ok(promoted && other);
    const isSelected = () => view.selection.includes(promoted);
    await view.reveal(promoted);
    await eventually('the replica is selected', isSelected);

    await commands.executeCommand('redisTopologyLab.stop', other);
    await (await monitor.connectionTo(promoted)).run(['REPLICAOF', 'NO', 'ONE']);
    await eventually('the row says master', () =>
      String(view.dataProvider.getTreeItem(promoted).description).startsWith('master'),
    );

    await eventually('the new master is selected', isSelected);
    assert.deepEqual(rows(), before);
  });

  it('the sentinels stay expanded @long', async () => {
    const { dataProvider: tree } = api.view;
    const topology = await topologies.make('sentinel', 'expansion');
    await eventually('the rows', () => tree.getChildren(topology).length === 4);
    const [, replica, , sentinels] = tree.getChildren(topology);
    assert.ok(replica && sentinels);
    await commands.executeCommand('redisTopologyLab.topologies.focus');
    await eventually('the sentinels are the last row', async () =>
      (await selectLastRow(topology)).includes(sentinels),
    );

    await commands.executeCommand('list.expand');
    await commands.executeCommand('redisTopologyLab.pause', replica);
    await commands.executeCommand('redisTopologyLab.unpause', replica);

    await eventually('a sentinel is the last row', async () =>
      (await selectLastRow(topology)).some((id) => tree.getParent(id) === sentinels),
    );
  });
});
