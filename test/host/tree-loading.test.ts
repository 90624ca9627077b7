import { strict as assert } from 'node:assert';
import { commands } from 'vscode';
import type { TestApi } from '../../src/extension';
import { eventually } from './eventually';
import { activated } from './extension';
import { Topologies } from './topologies';

describe('while VS Code is loading the tree', function () {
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

  /** Runs `meanwhile` before VS Code's next request for a row's children is answered, as if the request were slow. */
  function delayChildrenOf(parent: string, meanwhile: () => Promise<unknown>): Promise<unknown> {
    const { dataProvider: tree } = api.view;
    const original = tree.getChildren;
    return new Promise((resolve) => {
      const getChildren = (id?: string) => {
        if (id !== parent) return original.call(tree, id);
        tree.getChildren = original;
        const waited = meanwhile();
        resolve(waited);
        return waited.then(() => tree.getChildren(id));
      };
      Object.assign(tree, { getChildren });
    });
  }

  it('a replica that is promoted stays selected @long', async () => {
    const { view, monitor } = api;
    const topology = await topologies.make('replication', 'selection');
    const master = await eventually('the master’s row', () => view.dataProvider.getChildren(topology)[0]);
    await eventually('the replicas’ rows', () => view.dataProvider.getChildren(master).length === 2);
    const [promoted, other] = view.dataProvider.getChildren(master);
    assert.ok(promoted && other);
    const isSelected = () => view.selection.includes(promoted);
    await view.reveal(promoted);
    await eventually('the replica is selected', isSelected);

    await commands.executeCommand('redisTopologyLab.stop', other);
    await (await monitor.connectionTo(promoted)).run(['REPLICAOF', 'NO', 'ONE']);
    await eventually('the row has moved', () => view.dataProvider.getParent(promoted) === topology);

    await eventually('the new master is selected', isSelected);
  });

  it('a row that the user expands stays expanded @long', async () => {
    const { view } = api;
    const topology = await topologies.make('sentinel', 'expansion');
    await eventually('the rows', () => view.dataProvider.getChildren(topology).length === 2);
    const [master, sentinels] = view.dataProvider.getChildren(topology);
    assert.ok(master && sentinels);
    const replica = await eventually('a replica’s row', () => view.dataProvider.getChildren(master)[0]);
    await commands.executeCommand('redisTopologyLab.topologies.focus');
    await eventually('the sentinels are the last row', async () =>
      (await selectLastRow(topology)).includes(sentinels),
    );

    const loaded = delayChildrenOf(master, async () => commands.executeCommand('list.expand'));
    await commands.executeCommand('redisTopologyLab.pause', replica);
    await loaded;
    await commands.executeCommand('redisTopologyLab.unpause', replica);

    // Until VS Code has finished loading, the row is expanded either way, but has no children.
    await eventually('a sentinel is the last row', async () =>
      (await selectLastRow(topology)).some((id) => view.dataProvider.getParent(id) === sentinels),
    );
  });
});
