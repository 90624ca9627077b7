import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { type EngineSession, EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { createCommandContext } from '../../../../src/ui/core/command-context';
import { pickNodes, pickTopology } from '../../../../src/ui/core/dialogs/pick';
import * as dialogs from '../../../../src/ui/core/dialogs/quick-pick';
import { setSelectedRowId } from '../../../../src/ui/core/tree/selection';
import { showLostWritesCommand } from '../../../../src/ui/topologies/lost-writes';
import { choices, offered } from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';

/** A window with two engines, each of which has its topologies; the first is the current one. */
const engines = new Map(['current', 'other'].map((name) => [name, new TopologyStore()]));
const sessions = new EngineSessions((asked = 'current') => {
  const monitor = {
    store: engines.get(asked),
    connect: async () => ({}),
    get otherMonitors() {
      return sessions.all.map((session) => session.monitor).filter((one) => one !== session.monitor);
    },
  };
  const session = {
    id: `engine:${asked}`,
    requestedEngine: asked,
    monitor,
    dispose() {},
  } as unknown as EngineSession;
  return session;
});
sessions.setAdditionalEngines(['other']);
const context = createCommandContext(sessions.main, { engineSessions: sessions } as unknown as Parameters<
  typeof createCommandContext
>[1]);

const replication = (id: string) => {
  const nodes = [observed(0, master()), observed(1, replica(0))].map((node) => ({
    ...node,
    id: `${id}#${node.name}`,
    name: `${id}-${node.name}`,
  }));
  return { ...topology('replication', nodes), id, name: id };
};

beforeEach(() => {
  offered.length = 0;
  for (const [name, store] of engines) store.setEngineStatus({ kind: 'ready', name, version: '1' });
  engines.get('current')?.setTopologies(['alpha', 'beta'].map(replication));
  engines.get('other')?.setTopologies([replication('gamma')]);
});
afterEach(() => setSelectedRowId(undefined));

test('a command from the palette offers the selected row first, where Enter takes it', async () => {
  const first = async (row: string | undefined) => {
    setSelectedRowId(row);
    choices.push('alpha', 'alpha-n');
    await pickTopology(context, [], text('Which?'), 'running');
    await pickNodes(context, [], text('Which?'), 'stoppable');
    return offered.splice(0).map((labels) => labels.slice(0, 2));
  };
  expect(await first(undefined)).toEqual([
    ['alpha', 'beta'],
    ['alpha · current', 'alpha-n0'],
  ]);
  expect(await first('beta')).toEqual([
    ['beta', 'alpha'],
    ['beta · current', 'beta-n0'],
  ]);
  expect(await first('beta#n1')).toEqual([
    ['beta', 'alpha'],
    ['beta · current', 'beta-n1'],
  ]);
});

test('what the user picks on another engine comes with the context of that engine', async () => {
  choices.push('gamma', 'gamma-n1', 'alpha');
  const { context: ofTopology } = await pickTopology(context, [], text('Which?'), 'running');
  const { context: ofNode } = await pickNodes(context, [], text('Which?'), 'stoppable');
  const { context: ofCurrent } = await pickTopology(context, [], text('Which?'), 'running');
  expect([ofTopology, ofNode, ofCurrent].map(({ monitor }) => monitor.store)).toEqual(
    ['other', 'other', 'current'].map((name) => engines.get(name)),
  );
});

test('a command on a topology can be invoked on one of its nodes', async () => {
  const { topology } = await pickTopology(context, ['beta#n1'], text('Which?'), 'running');
  expect(topology.name).toBe('beta');
});

test('no selected node is left out silently because it is on another engine', async () => {
  const pick = (...ids: string[]) => pickNodes(context, [ids[0], ids], text('Which?'), 'stoppable');
  expect((await pick('alpha#n0', 'beta#n1')).chosenNodes.map(({ node }) => node.id)).toEqual([
    'alpha#n0',
    'beta#n1',
  ]);
  await expect(pick('alpha#n0', 'gamma#n1')).rejects.toThrow('The selected nodes are on different engines');
});

test('the only candidate is taken without asking, unless it would be stopped or another topology is selected', async () => {
  engines.get('current')?.setTopologies([{ ...replication('alpha'), state: 'creating' }]);
  expect((await pickTopology(context, [], text('Which?'), 'running')).topology.name).toBe('gamma');
  expect(offered).toEqual([]);
  choices.push('gamma', 'gamma');
  await pickTopology(context, [], text('Which?'), 'stoppableAll');
  setSelectedRowId('alpha');
  await pickTopology(context, [], text('Which?'), 'running');
  expect(offered).toEqual([['gamma'], ['gamma']]);
});

test('of several selected nodes, the clicked one comes first, where a command for one node takes it', async () => {
  const { chosenNodes } = await pickNodes(
    context,
    ['beta#n1', ['alpha#n0', 'beta#n1']],
    text('Which?'),
    'logs',
  );
  expect(chosenNodes.map(({ node }) => node.id)).toEqual(['beta#n1', 'alpha#n0']);
});

test('a command that gets no row from the tree asks, even if there is only one candidate', async () => {
  const alpha = replication('alpha');
  engines.get('current')?.setTopologies([{ ...alpha, nodes: alpha.nodes.slice(0, 1) }]);
  engines.get('other')?.setTopologies([]);
  const noRow = [undefined, undefined];
  choices.push('alpha', 'alpha-n0', 'alpha-n0');
  await pickTopology(context, noRow, text('Which?'), 'running');
  await pickNodes(context, noRow, text('Which?'), 'stoppable');
  await pickNodes(context, noRow, text('Which?'), 'logs');
  expect(offered.map((labels) => labels.at(-1))).toEqual(['alpha', 'alpha-n0', 'alpha-n0']);
});

test.each([[[undefined, ['alpha#n0', undefined]]], [['alpha#n0', ['alpha#n0', undefined]]]])(
  'if one of several selected rows is missing, the user ticks the nodes: %j',
  async (args) => {
    const ask = vi.spyOn(dialogs, 'quickPickMany').mockImplementation(async (items) => items.slice(-2));
    onTestFinished(() => ask.mockRestore());
    const { chosenNodes } = await pickNodes(context, args, text('Which?'), 'stoppable');
    expect(chosenNodes.map(({ node }) => node.name)).toEqual(['gamma-n0', 'gamma-n1']);
  },
);

test('Show Lost Writes asks too if it gets no row', async () => {
  engines.get('current')?.setTopologies([]);
  await expect(showLostWritesCommand(context, [undefined, undefined])).rejects.toBeInstanceOf(Cancelled);
  expect(offered).toEqual([['gamma']]);
});
