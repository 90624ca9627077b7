import { describe, expect, test } from 'vitest';
import { displayRoleOf, nodeCapabilities } from '../../../../src/core/model/capabilities';
import { findActionRefusal, type GuardedTopologyAction } from '../../../../src/core/model/conditions';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { COMMAND_GROUPS } from '../../../../src/ui/core/command-groups';
import { editorCapabilities } from '../../../../src/ui/core/editor-capabilities';
import { readJson } from '../../../fixtures/offline/project-files';
import { SECTIONS } from '../../project/manifest/what-commands-do';
import { holds } from '../../project/manifest/when-clause';
import { cluster, HEALTHY, partitioned, UNUSUAL } from './states';

interface Entry {
  readonly command?: string;
  readonly submenu?: string;
  readonly when: string;
  readonly group?: string;
}

const { menus } = readJson<{ contributes: { menus: Record<string, Entry[]> } }>('package.json').contributes;

const nameOf = (id: string): string => id.replace('redisTopologyLab.', '');

/** The paths of the commands in a menu, such as `check > verify`. */
const pathsIn = (menu: string, isShown: (entry: Entry) => boolean): string[] =>
  (menus[menu] ?? [])
    .filter((entry) => !entry.group?.startsWith('inline') && isShown(entry))
    .flatMap(({ command, submenu = '' }) =>
      command ? nameOf(command) : pathsIn(submenu, isShown).map((path) => `${nameOf(submenu)} > ${path}`),
    );

const commandOf = (path: string): string => path.replace(/.* > /, '');

function viewMenu(menu: string, words: readonly string[]): string[] {
  const keys = new Map<string, unknown>([
    ['view', 'redisTopologyLab.topologies'],
    ['viewItem', words.join(' ')],
    ['redisTopologyLab.can', 'saved restorable deletableBackup removableEngine'],
    ['redisTopologyLab.builtInEngine', true],
    ['config.redisTopologyLab.discovery.ignore', '["a"]'],
  ]);
  return pathsIn(menu, ({ when }) => holds(when, keys));
}

const rowMenu = (words: readonly string[]): string[] => viewMenu('view/item/context', words);

const topologyMenu = (topology: TopologySnapshot): string[] =>
  rowMenu(['topology', 'repairable', ...editorCapabilities(topology)]);

const nodeMenus = (topology: TopologySnapshot): string[][] =>
  topology.nodes.map((node) => rowMenu(nodeCapabilities(displayRoleOf(node), node, topology)));

const allCommandsOn = (topology: TopologySnapshot): string[] =>
  [...topologyMenu(topology), ...nodeMenus(topology).flat()].map(commandOf);

const STATES = Object.entries({ ...HEALTHY, ...UNUSUAL });

test('no menu is more than two levels deep, counting a list of commands as a level', () => {
  const lists = [...Object.keys(COMMAND_GROUPS), 'exportCommands', 'exportTopology'];
  const depthOf = (path: string): number =>
    path.split(' > ').length + Number(lists.includes(commandOf(path)));
  const paths = Object.keys(menus).flatMap((menu) => pathsIn(menu, () => true));
  expect(paths.filter((path) => depthOf(path) > 2)).toEqual([]);
});

test('a command that the palette lacks, always or once there is a topology, is in a menu that shows it', () => {
  const forKeyBindings = SECTIONS.find(({ title }) => title === 'Only for key bindings and buttons');
  const lacking = (menus.commandPalette ?? [])
    .filter(({ when }) => when === 'false' || when.includes('!redisTopologyLab.hasTopologies'))
    .flatMap(({ command = '' }) => (command in (forKeyBindings?.commands ?? {}) ? [] : nameOf(command)));
  const reachable = [
    ...STATES.flatMap(([, topology]) => allCommandsOn(topology)),
    ...[['engine', 'hideable'], ['saved']].flatMap(rowMenu),
    ...viewMenu('view/title', []),
  ];
  expect(lacking.length).toBeGreaterThan(25);
  expect(lacking.filter((command) => !reachable.includes(command))).toEqual([]);
});

test('Help is in the title menu of the view', () => {
  expect(viewMenu('view/title', [])).toContain('help');
});

describe('an entry is where a student looks for it', () => {
  test('drills are among the faults', () => {
    const groupOf = (name: string) =>
      menus['view/item/context']
        ?.find(({ command }) => command === `redisTopologyLab.${name}`)
        ?.group?.split('@')[0];
    expect(new Set(['kill', 'pause', 'partition', 'drill'].map(groupOf))).toEqual(new Set(['3_faults']));
  });

  test('a cluster offers drills, resizing and sample traffic at the top level', () => {
    expect(topologyMenu(cluster)).toEqual(
      expect.arrayContaining(['drill', 'reshard', 'rebalance', 'addShard', 'chooseTraffic']),
    );
  });

  test('the report is with the exercise', () => {
    expect(rowMenu(['topology', 'exercise'])).toContain('exercise > saveTopologyReport');
  });

  test('only the masters of our clusters offer Remove Shard', () => {
    const offering = STATES.filter(([name]) => name in HEALTHY).filter(([, topology]) =>
      nodeMenus(topology).flat().includes('removeShard'),
    );
    expect(offering.map(([name]) => name)).toEqual(['a cluster']);
  });

  test('the node that was cut off offers Heal Partition', () => {
    expect(nodeMenus(partitioned(cluster))[1]).toEqual(expect.arrayContaining(['heal', 'kill']));
  });
});

/** The commands that each action guards. */
const GUARDED_COMMANDS: Readonly<Partial<Record<GuardedTopologyAction, readonly string[]>>> = {
  start: ['start', 'startAll'],
  change: ['stop', 'restart', 'stopAll', 'chooseClientPlace'],
  pause: ['pause'],
  kill: ['kill'],
  partition: ['partition'],
  repair: ['fix'],
  verify: ['verify'],
  failOver: ['failover'],
  drill: ['drill'],
  moveSlots: ['reshard', 'rebalance', 'drain', 'moveSlotOfKey'],
  addNodes: ['addShard', 'addReplica', 'addSentinel', 'addSentinels'],
  removeNode: ['removeNode', 'removeShard'],
  apply: ['changeSettings', 'changeVersion'],
  sendTraffic: ['chooseTraffic'],
  backUp: ['saveData'],
  restore: ['restoreData', 'compareBackup', 'importData'],
};

test.each(STATES)('no menu of %s offers what would be refused', (_, topology) => {
  const refused = Object.entries(GUARDED_COMMANDS).flatMap(([action, commands]) =>
    findActionRefusal(topology, action as GuardedTopologyAction) ? commands : [],
  );
  expect(allCommandsOn(topology).filter((command) => refused.includes(command))).toEqual([]);
});
