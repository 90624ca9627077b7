import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type TextDocument, Uri } from 'vscode';
import { Cancelled, requireTopologyExists } from '../../../../src/core/model/failure';
import type { EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { TopologyLocks } from '../../../../src/core/sessions/topology-locks';
import { FEATURES } from '../../../../src/features';
import * as consequences from '../../../../src/topologies/node-actions/node-consequences';
import { hashFileUri } from '../../../../src/topologies/topology-file/file-uri-hash';
import { type CommandContext, createCommandContext } from '../../../../src/ui/core/command-context';
import { startExerciseFileCommand } from '../../../../src/ui/learn/exercise';
import { registerTopologyTaskProvider } from '../../../../src/ui/topologies/tasks';
import type { TopologyTaskDefinition } from '../../../../src/ui/topologies/topology-file-commands';
import {
  applyFileCommand,
  resolveTaskFileUri,
  runTopologyFileTask,
  upFromFileCommand,
} from '../../../../src/ui/topologies/topology-file-commands';
import { TopologyCodeLenses } from '../../../../src/ui/topologies/topology-files';
import {
  answers,
  asked,
  filesElsewhere,
  taskProviders,
  workspace,
} from '../../../fixtures/offline/fake-vscode';
import { master, observed, topology } from '../../../fixtures/offline/observed';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';

const folder = Uri.file('/work').with({ scheme: 'vscode-vfs', authority: 'github' });
const file = Uri.joinPath(folder, 'orders.redis-topology.json');

/** What the engines were asked to do. */
let done: string[];
let remembered: Map<string, unknown>;
beforeEach(() => {
  // It inspects containers, which these engines do not have. vi.mock would miss modules that an earlier file loaded.
  vi.spyOn(consequences, 'findNodeActionConsequences').mockResolvedValue({ warnings: [] } as never);
  done = [];
  remembered = new Map();
  asked.length = 0;
  answers.length = 0;
  filesElsewhere.clear();
  write({});
});
afterEach(() => {
  vi.restoreAllMocks();
  workspace.isTrusted = true;
});

function write(change: object): void {
  const asksFor = { shape: 'replication', image: 'evil/redis:8', extraConfig: ['hz 20'], ...change };
  filesElsewhere.set(`${file}`, JSON.stringify(asksFor));
}

/** An engine that can be listed, and goes away when it is to do something. */
function engine(name: string, made: readonly { name: string; topologyFileId?: string }[]) {
  const [node] = [observed(0, master())];
  const topologies = made.map((one) => ({ ...topology('replication', [node]), id: one.name, ...one }));
  const act = async () => {
    done.push(name);
    throw new Error(`${name} went away`);
  };
  const monitor = offlineMonitor({
    relistTopologies: async () => {},
    queryNodes: async () => topologies[0],
    queryNodesOrThrow: async () => requireTopologyExists(topologies[0]),
    connect: act,
  });
  monitor.store.setTopologies(topologies);
  return { id: name, monitor };
}

function contextOf(...all: ReturnType<typeof engine>[]): CommandContext {
  const of = (id: unknown) => all.find((session) => session.id === id);
  const sessions = {
    all,
    main: all[0],
    sessionOf: of,
    subscribe: () => () => {},
  } as unknown as EngineSessions;
  const workspaceState = {
    get: (key: string) => remembered.get(key),
    update: async (key: string, value: unknown) => void remembered.set(key, value),
  };
  const log = { info() {}, warn() {}, error() {}, debug() {} };
  const shared = {
    featureHooks: FEATURES,
    engineSessions: sessions,
    workspaceState,
    log,
    locks: new TopologyLocks(() => 'this window'),
  };
  return createCommandContext(sessions.main, shared as unknown as Parameters<typeof createCommandContext>[1]);
}

const work = { signal: new AbortController().signal, reportStep: () => {} };
const task = (
  action: TopologyTaskDefinition['action'],
  more: Partial<TopologyTaskDefinition> = {},
): TopologyTaskDefinition => ({
  ...{ type: 'redisTopology', action, file: 'orders.redis-topology.json' },
  ...more,
});

test('in Restricted Mode a topology file does nothing, and its CodeLens opens the workspace trust settings', async () => {
  workspace.isTrusted = false;
  const context = contextOf(engine('local', [{ name: 'orders' }]));
  const refusal = 'Topology files are not used in Restricted Mode';
  await expect(upFromFileCommand(context, [file])).rejects.toThrow(refusal);
  await expect(applyFileCommand(context, [file])).rejects.toThrow(refusal);
  for (const action of ['up', 'down', 'wait-ready'] as const)
    await expect(runTopologyFileTask(context, task(action), folder, work)).rejects.toThrow(refusal);
  const document = { uri: file, getText: () => filesElsewhere.get(`${file}`) } as unknown as TextDocument;
  const lenses = new TopologyCodeLenses(context.engineSessions);
  const found = await lenses.provideCodeLenses(document);
  expect(found.map(({ command }) => command?.command)).toEqual(['workbench.trust.manage']);
  expect([done, asked]).toEqual([[], []]);
});

test('the image and the configuration of a file are shown before anything is made from it for the first time', async () => {
  const context = contextOf(engine('local', []));
  const up = () => runTopologyFileTask(context, task('up'), folder, work);
  await expect(up()).rejects.toBeInstanceOf(Cancelled);
  expect(done).toEqual([]);
  expect(asked[0]?.question).toBe('Create orders from its topology file?');
  expect(asked[0]?.detail?.split('\n')).toEqual(expect.arrayContaining(['evil/redis:8', 'hz 20']));

  answers.push('Create');
  await expect(up()).rejects.toThrow('local went away');
  await expect(up()).rejects.toThrow('local went away');
  expect(asked).toHaveLength(2);

  write({ image: 'worse/redis:8' });
  await expect(up()).rejects.toBeInstanceOf(Cancelled);
  write({ extraConfig: ['hz 20', 'enable-module-command yes'] });
  await expect(up()).rejects.toBeInstanceOf(Cancelled);
  expect(asked).toHaveLength(4);
});

const exerciseFile = Uri.joinPath(folder, 'mine.redis-exercise.json');

/** @returns the commands of its lenses */
async function writeExercise(context: CommandContext, image: string, run = 'PING') {
  const steps = { title: 'One', text: 'Ping.', actions: { on: 'master', run } };
  const topology = { shape: 'replication', image, extraConfig: ['timeout 20'] };
  const content = JSON.stringify({ title: 'Mine', topology, steps });
  filesElsewhere.set(`${exerciseFile}`, content);
  const document = { uri: exerciseFile, fileName: exerciseFile.path, getText: () => content };
  const found = await new TopologyCodeLenses(context.engineSessions).provideCodeLenses(
    document as TextDocument,
  );
  return found.map(({ command }) => command?.command);
}

test('an exercise file does nothing in Restricted Mode, or if it has a mistake', async () => {
  const context = contextOf(engine('local', []));
  expect(await writeExercise(context, 'redis:8', 'EVAL')).toEqual(['workbench.action.problems.focus']);
  await expect(startExerciseFileCommand(context, [exerciseFile])).rejects.toThrow('valid exercise');
  workspace.isTrusted = false;
  expect(await writeExercise(context, 'redis:8')).toEqual(['workbench.trust.manage']);
  await expect(startExerciseFileCommand(context, [exerciseFile])).rejects.toThrow('Restricted Mode');
  expect([done, asked]).toEqual([[], []]);
});

test('the image and the configuration of an exercise file are confirmed, and again when they change', async () => {
  const context = contextOf(engine('local', []));
  const start = () => startExerciseFileCommand(context, [exerciseFile]);
  expect(await writeExercise(context, 'evil/redis:8')).toEqual(['redisTopologyLab.startExerciseFile']);
  await expect(start()).rejects.toBeInstanceOf(Cancelled);
  expect(done).toEqual([]);
  expect(asked[0]?.detail?.split('\n')).toEqual(expect.arrayContaining(['evil/redis:8', 'timeout 20']));

  answers.push('Create');
  await expect(start()).rejects.toThrow('local went away');
  await expect(start()).rejects.toThrow('local went away');
  await writeExercise(context, 'worse/redis:8');
  await expect(start()).rejects.toBeInstanceOf(Cancelled);
  expect(asked).toHaveLength(3);
});

test('a seed beside a file on another machine is not looked for on this one', async () => {
  write({ seed: 'dump.rdb' });
  const up = runTopologyFileTask(contextOf(engine('local', [])), task('up'), folder, work);
  await expect(up).rejects.toThrow('is not on the machine that runs this extension');
  expect([done, asked]).toEqual([[], []]);
});

test.each([{}, { keepData: true }])(
  'down with %j touches what was not made from the file only after a question',
  async (how) => {
    const down = (...made: { name: string; topologyFileId?: string }[]) =>
      runTopologyFileTask(contextOf(engine('local', made)), task('down', how), folder, work);
    // Of the same name: made by hand or by version 1.0.0, then from a file of the same name in another folder.
    for (const other of [undefined, hashFileUri(Uri.joinPath(folder, 'copy/orders.redis-topology.json'))])
      await expect(down({ name: 'orders', ...(other && { topologyFileId: other }) })).rejects.toBeInstanceOf(
        Cancelled,
      );
    expect(done).toEqual([]);
    expect(asked[0]?.question).toMatch(/^There is no record that orders was created from this file\./);
    await expect(down({ name: 'orders', topologyFileId: hashFileUri(file) })).rejects.toThrow(
      'local went away',
    );
    expect(asked).toHaveLength(2);
  },
);

test('with several engines, a task uses the one that has the topology which was made from the file', async () => {
  const context = contextOf(
    engine('local', [{ name: 'orders' }]),
    engine('far', [{ name: 'orders', topologyFileId: hashFileUri(file) }]),
  );
  await expect(runTopologyFileTask(context, task('down'), folder, work)).rejects.toThrow('far went away');
  expect(asked).toEqual([]);
});

test.each([
  ['orders.json', '/work/orders.json'],
  ['sub/orders.json', '/work/sub/orders.json'],
  ['/work/orders.json', '/work/orders.json'],
])('the file %s of a task is %s in the file system of the workspace', (path, found) => {
  expect(`${resolveTaskFileUri(path, folder)}`).toBe(`vscode-vfs://github${found}`);
  expect(`${resolveTaskFileUri(path, Uri.file('/work'))}`).toBe(`file://${found}`);
});

test.each(['C:\\work\\orders.json', 'c:/work/orders.json', '\\\\server\\share\\orders.json'])(
  'an absolute path of Windows, %s, is not looked for in the folder',
  (path) => expect(resolveTaskFileUri(path, Uri.file('/work')).path).toBe(Uri.file(path).path),
);

/** What a task's terminal shows until the task fails. */
async function shownBy(resolved: TopologyTaskDefinition): Promise<string> {
  registerTopologyTaskProvider(contextOf(engine('local', [])));
  const made = taskProviders.at(-1)?.resolveTask({ definition: task('up'), scope: { uri: folder } });
  const terminal = (await made?.execution.callback(resolved)) as {
    onDidWrite(listener: (line: string) => void): void;
    onDidClose(listener: (code: number) => void): void;
    open(): void;
  };
  const said: string[] = [];
  terminal.onDidWrite((line) => said.push(line));
  const code = new Promise((end) => terminal.onDidClose(end));
  terminal.open();
  expect(await code).toBe(1);
  return said.join('');
}

test('a task gets its file with the values of variables', async () => {
  registerTopologyTaskProvider(contextOf(engine('local', [])));
  const written = task('up', { file: '$' + '{workspaceFolder}/missing.redis-topology.json' });
  const made = taskProviders.at(-1)?.resolveTask({ definition: written, scope: { uri: folder } });
  expect(made?.definition).toBe(written);
  const said = await shownBy({ ...written, file: '/work/missing.redis-topology.json' });
  expect(said).toContain('vscode-vfs://github/work/missing.redis-topology.json could not be read');
});

test('nothing that a task repeats controls its terminal', async () => {
  const said = await shownBy(task('up', { file: '/work/\x1b]52;c;eA==\x07.redis-topology.json' }));
  expect(said).toContain('/work/]52;c;eA==.redis-topology.json could not be read');
});
