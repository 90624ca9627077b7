import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { BuiltInEngineStartFailure } from '../../../../src/core/docker/built-in-engine';
import { Failure } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { syncContextKeys } from '../../../../src/ui/core/context-keys';
import { executed } from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { readJson } from '../../../fixtures/offline/project-files';
import { holds } from '../../project/manifest/when-clause';
import { cluster, HEALTHY, partitioned, UNUSUAL } from './states';

interface Manifest {
  contributes: {
    commands: { command: string }[];
    menus: { commandPalette: { command: string; when: string }[] };
  };
}
const { commands, menus } = readJson<Manifest>('package.json').contributes;

/** What the palette offers with the context keys that the extension has set. */
function offered(otherKeys: Readonly<Record<string, unknown>> = {}): string[] {
  const keys = new Map<string, unknown>(Object.entries(otherKeys));
  for (const [id, key, value] of executed) if (id === 'setContext') keys.set(String(key), value);
  const hidden = menus.commandPalette.filter(({ when }) => !holds(when, keys)).map(({ command }) => command);
  return commands
    .filter(({ command }) => !hidden.includes(command))
    .map(({ command }) => command.replace(/^.*\./, ''));
}

let store: TopologyStore;
let migrations: MigrationRegistry;
let keeping: { dispose(): void };

beforeEach(() => {
  executed.length = 0;
  vi.stubEnv('XDG_DATA_HOME', '/nowhere');
  store = new TopologyStore();
  migrations = new MigrationRegistry();
});
afterEach(() => {
  keeping?.dispose();
  vi.unstubAllEnvs();
});

function keep(...topologies: TopologySnapshot[]): void {
  const session = { id: 'engine:', requestedEngine: undefined, monitor: { store }, dispose() {} };
  keeping = syncContextKeys(new EngineSessions(() => session as never), migrations, silentLog);
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  store.setTopologies(topologies);
}

const ALWAYS = ['createTopology', 'checkCompose', 'help', 'startExercise'];

const BACKUPS = [{ id: 'b', name: 'before' }] as never;

/** The keys that the editor sets for the file in front. */
const FILES_IN_FRONT = ['a.txt', 'compose.yaml', 'a.redis-topology.json', 'a.redis-exercise.json'].map(
  (resourceFilename) => ({ resourceFilename, resourceScheme: 'file', isWorkspaceTrusted: true }),
);

test('before activation, the palette offers the ways in, and the everyday commands for topologies that may exist', () => {
  expect(offered().sort()).toEqual(
    [...ALWAYS, 'openDashboard', 'failover', 'drill', 'reshard', 'stop', 'startAll'].sort(),
  );
});

test('on an empty engine it offers the ways to get a topology, and nothing that needs one', () => {
  keep();
  expect(
    offered()
      .filter((id) => id !== 'startBuiltInEngine')
      .sort(),
  ).toEqual([...ALWAYS, 'chooseContext', 'addServers', 'showLog'].sort());
});

test('without Docker it offers the ways to another engine', () => {
  keep();
  store.setEngineStatus({ kind: 'unavailable', name: 'default', failure: new Failure(text('It is gone')) });
  expect(offered()).toEqual(expect.arrayContaining([...ALWAYS, 'chooseContext', 'addServers', 'showLog']));
  expect(offered().includes('startBuiltInEngine')).toBe(process.platform === 'linux');
  expect(offered().length).toBeLessThanOrEqual(12);
});

test.each(FILES_IN_FRONT)(
  'without a topology it has at most 12 commands beside $resourceFilename',
  (file) => {
    const keys = { ...file, 'redisTopologyLab.file': true };
    expect(offered(keys).length).toBeLessThanOrEqual(12);
    keep();
    store.setBackups(BACKUPS);
    // The search for topology files has not answered yet, so `keys` decides.
    expect(offered(keys)).toEqual(expect.arrayContaining(['restoreData', 'upFromFile']));
    expect(offered(keys).length).toBeLessThanOrEqual(12);
    expect(offered(keys).includes('fixCompose')).toBe(file.resourceFilename === 'compose.yaml');
  },
);

test.each(Object.entries(HEALTHY))('with %s it has at most 30 commands, and the everyday ones', (_, one) => {
  keep(one);
  expect(offered().length).toBeLessThanOrEqual(30);
  expect(offered()).toEqual(
    expect.arrayContaining([...ALWAYS, 'openDashboard', 'failover', 'drill', 'stop', 'start', 'kill']),
  );
  expect(offered().includes('reshard')).toBe(one.shape === 'cluster');
  expect(offered().includes('removeTopology')).toBe(one.origin === 'created');
  expect(offered().includes('fixFiles')).toBe(one.origin === 'discovered');
});

test.each(Object.entries(UNUSUAL))('with %s and backups it has at most 33 commands', (_, one) => {
  keep(one);
  store.setBackups(BACKUPS);
  expect(offered().length).toBeLessThanOrEqual(33);
  expect(offered()).toEqual(expect.arrayContaining([...ALWAYS, 'openDashboard', 'restoreData']));
});

test('in a partition it offers to heal and to kill, and nothing that would be refused', () => {
  keep(partitioned(cluster));
  expect(offered()).toEqual(expect.arrayContaining(['heal', 'kill', 'showLostWrites', 'removeTopology']));
  const refused = ['pause', 'saveData', 'fix', 'stopAll', 'stop', 'failover', 'drill', 'reshard', 'addShard'];
  expect(offered().filter((id) => refused.includes(id))).toEqual([]);
});

test('with a replication topology it offers what fits its nodes, and nothing of clusters and sentinels', () => {
  const ours = topology('replication', [observed(0, master()), observed(1, replica(0))]);
  keep(ours);
  expect(offered()).toEqual(
    expect.arrayContaining([
      'verify',
      'failover',
      'addSentinels',
      'stop',
      'kill',
      'openConsole',
      'removeTopology',
    ]),
  );
  for (const not of [
    ...[
      'reshard',
      'drain',
      'addShard',
      'addSentinel',
      'chooseClientPlace',
      'finishTopology',
      'finishAddition',
    ],
    ...['unpause', 'enterPassword', 'ignoreContainer', 'copyPassword', 'exportCa'],
    ...[
      'pauseMigration',
      'undoMigration',
      'restoreData',
      'exportBackup',
      'deleteSavedData',
      'hideEngine',
      'runWithout',
    ],
    ...['upFromFile', 'showFileDifferences', 'showIgnored', 'removeBuiltInEngine'],
  ])
    expect(offered()).not.toContain(not);
  // If they were hidden, typing their names would select Stop or Restart.
  expect(offered()).toEqual(expect.arrayContaining(['start', 'startAll']));

  const stopped = ours.nodes.map((node) => ({
    ...node,
    container: { ...requireContainer(node), state: 'exited' as const },
  }));
  store.setTopologies([{ ...ours, nodes: stopped }]);
  expect(offered()).toEqual(expect.arrayContaining(['start', 'startAll', 'removeTopology', 'showLogs']));
  for (const not of ['stop', 'stopAll', 'verify', 'openConsole']) expect(offered()).not.toContain(not);

  store.setEngineStatus({ kind: 'unavailable', name: 'default', failure: new Failure(text('It is gone')) });
  expect(offered()).not.toContain('start');
});

test('it has one entry for saving and exporting, and one for sample traffic unless keys are left over', () => {
  const withServer = (sample: object): TopologySnapshot => {
    const node = observed(0, master());
    if (node.pollResult.kind !== 'data') throw new Error('not a data node');
    return topology('replication', [
      { ...node, pollResult: { ...node.pollResult, server: { ...node.pollResult.server, ...sample } } },
    ]);
  };
  const twins = (sample: object): string[] => {
    keeping?.dispose();
    keep(withServer(sample));
    return offered().filter((id) => /Traffic|^export|^save(?!Data)/.test(id));
  };
  const usual = ['chooseTraffic', 'exportCommands'];
  expect(twins({})).toEqual(usual);
  expect(twins({ hasSampleData: true, sampleTraffic: { rate: 200, hotKey: false } })).toEqual(usual);
  expect(twins({ hasSampleData: true })).toEqual(['chooseTraffic', 'removeTraffic', 'exportCommands']);
});

test('a built-in engine that cannot be started is not taken for a Docker engine that does not respond', () => {
  keep();
  const failure = new BuiltInEngineStartFailure('install "proot"');
  store.setEngineStatus({ kind: 'unavailable', name: 'Built-in engine', failure });
  expect(executed).toContainEqual(['setContext', 'redisTopologyLab.engine', 'notStarted']);
});

test('a running migration can be paused and canceled, a paused one continued', async () => {
  keep(cluster);
  expect(offered()).toEqual(expect.arrayContaining(['reshard', 'rebalance', 'addShard']));
  const ofMigrations = () => offered().filter((id) => /Migration$/.test(id));
  const { promise, resolve } = Promise.withResolvers<void>();
  const over = migrations.run('t', { signal: new AbortController().signal }, async (_, tell) => {
    tell({ state: 'running' } as never);
    await promise;
  });
  await vi.waitFor(() => expect(ofMigrations()).toEqual(['pauseMigration', 'cancelMigration']));
  migrations.pause('t');
  await vi.waitFor(() => expect(ofMigrations()).toEqual(['continueMigration', 'cancelMigration']));
  resolve();
  await over;
  await vi.waitFor(() => expect(ofMigrations()).toEqual([]));
});

test('the commands for the topology file in front are offered before the workspace has been searched', () => {
  const offeredOn = (file: string) => {
    const keys = new Map<string, unknown>([
      ['resourceFilename', file],
      ['isWorkspaceTrusted', true],
    ]);
    return menus.commandPalette.filter(({ when }) => holds(when, keys)).map(({ command }) => command);
  };
  const forFiles = ['redisTopologyLab.upFromFile', 'redisTopologyLab.applyFile'];
  expect(offeredOn('Shop.Redis-Topology.json')).toEqual(expect.arrayContaining(forFiles));
  expect(offeredOn('package.json')).not.toEqual(expect.arrayContaining(forFiles));
});
