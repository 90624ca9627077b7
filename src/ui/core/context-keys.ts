import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { commands, Disposable, workspace } from 'vscode';
import type { Application } from '../../core/application';
import { BuiltInEngineStartFailure, builtInEngineFolder } from '../../core/docker/built-in-engine';
import {
  type EngineConnectionProblem,
  engineConnectionProblemOf,
  WindowsContainersFailure,
} from '../../core/docker/engine-errors';
import { displayRoleOf, nodeCapabilities } from '../../core/model/capabilities';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { EngineStatus } from '../../core/monitor/store';
import type { EngineSessions } from '../../core/sessions/engine-sessions';
import { addressMonitorOf } from '../../diagnosis/watch/address-monitor';
import { isTopologyFile, TOPOLOGY_FILE_GLOB } from '../../topologies/topology-file/topology-file-name';
import { editorCapabilities } from './editor-capabilities';

/**
 * Delay after the first of several changes before the context keys are recomputed, ms: nodes may answer many times a
 * second.
 */
const UPDATE_DELAY_MS = 200;

/**
 * Keeps the context keys used in the manifest's when clauses up to date; a key is only set when its value changes.
 * `engine` is the state of the current engine: if there are several, each has its own row with its state. `can` holds a
 * word for each action that is possible now, from which the Command Palette selects its commands; the rows of the tree
 * use the same words. Until the topologies are `listed`, the palette offers the most common commands, which list them.
 * Until an engine `hasTopologies`, it also offers the ways to find some.
 */
export function syncContextKeys(
  sessions: EngineSessions,
  migrations: Application['migrations'],
  log: Log,
): Disposable {
  const currentValues = new Map<string, unknown>();
  const setKey = (key: string, value: unknown) => {
    if (currentValues.get(key) === value) return;
    currentValues.set(key, value);
    void commands.executeCommand('setContext', key, value);
  };
  let timer: NodeJS.Timeout | undefined;
  const update = () => {
    clearTimeout(timer);
    timer = undefined;
    setKey('redisTopologyLab.engine', engineState(sessions.main.monitor.store.engineStatus));
    setKey(
      'redisTopologyLab.empty',
      !addressMonitorOf(sessions)?.surveys.length &&
        sessions.all.every(
          ({ monitor: { store } }) =>
            store.engineStatus.kind === 'ready' && store.hasBeenListed && store.topologies.length === 0,
        ),
    );
    setKey(
      'redisTopologyLab.listed',
      sessions.all.every(
        ({ monitor: { store } }) => store.hasBeenListed || store.engineStatus.kind === 'unavailable',
      ),
    );
    setKey(
      'redisTopologyLab.hasTopologies',
      sessions.all.some(
        ({ monitor: { store } }) => store.engineStatus.kind === 'ready' && store.topologies.length > 0,
      ),
    );
    setKey('redisTopologyLab.can', [...currentEditorCapabilities(sessions, migrations)].sort().join(' '));
  };
  const scheduleUpdate = () => {
    timer ??= setTimeout(update, UPDATE_DELAY_MS);
  };
  // VS Code's own platform keys describe the machine of the window, which may not be the one that runs the extension.
  setKey('redisTopologyLab.builtInEngine', process.platform === 'linux');
  update();
  return Disposable.from(
    { dispose: sessions.subscribe((change) => (change?.kind === 'topology' ? scheduleUpdate() : update())) },
    { dispose: migrations.onChange(scheduleUpdate) },
    { dispose: () => clearTimeout(timer) },
    watchTopologyFiles((hasFiles) => setKey('redisTopologyLab.file', hasFiles), log),
  );
}

/** The actions that are possible on at least one topology, node or other item. */
export function currentEditorCapabilities(
  sessions: EngineSessions,
  migrations: Application['migrations'],
): ReadonlySet<string> {
  const migrationStates = migrations.runningTopologyIds.map((id) => migrations.progressOf(id)?.state);
  const stores = sessions.engineAndAddressSessions
    .map(({ monitor }) => monitor.store)
    .filter(({ engineStatus: engine }) => engine.kind === 'ready');
  const topologies = stores.flatMap((store) => store.topologies);
  return new Set([
    ...topologies.flatMap(editorCapabilities),
    ...topologies.flatMap((topology) =>
      topology.nodes.flatMap((node) => nodeCapabilities(displayRoleOf(node), node, topology)),
    ),
    ...topologies.flatMap(({ joiningNodes: joining = [] }) =>
      joining.some(({ state }) => state === 'abandoned') ? ['abandoned', 'leavable'] : [],
    ),
    ...(topologies.some(hasLeftoverSampleKeys) ? ['leftoverSample'] : []),
    ...(stores.some(({ backups }) => backups.length > 0) ? ['saved'] : []),
    ...(stores.some(({ backups, hasUnfinishedBackups }) => backups.length > 0 || hasUnfinishedBackups)
      ? ['deletableBackup']
      : []),
    ...(addressMonitorOf(sessions)?.surveys.length ? ['dismissible'] : []),
    ...(sessions.hasSeveralEngines ? ['hideable'] : []),
    ...(migrationStates.length > 0 ? ['migrating'] : []),
    ...(migrationStates.some((state) => state !== 'paused') ? ['pausableMigration'] : []),
    ...(migrationStates.includes('paused') ? ['pausedMigration'] : []),
    ...(existsSync(builtInEngineFolder(process.env, homedir())) ? ['removableEngine'] : []),
  ]);
}

/** Whether sample keys have outlived their traffic, as after a restore. Stopping the traffic removes them otherwise. */
function hasLeftoverSampleKeys({ nodes }: TopologySnapshot): boolean {
  const servers = nodes.flatMap(({ pollResult }) => (pollResult.kind === 'data' ? pollResult.server : []));
  return (
    servers.some(({ hasSampleData }) => hasSampleData) && !servers.some(({ sampleTraffic }) => sampleTraffic)
  );
}

/**
 * Reports whether the workspace contains a topology file. If it does, VS Code activates the extension by itself. Its
 * watcher misses files that are created while the window is starting, so opening one counts too.
 */
function watchTopologyFiles(onResult: (hasFiles: boolean) => void, log: Log): Disposable {
  let searchCount = 0;
  const searchFiles = (): void => {
    const searchNumber = ++searchCount;
    workspace.findFiles(TOPOLOGY_FILE_GLOB, '**/node_modules/**', 1).then(
      // An earlier search may end after a later one.
      (files) => searchNumber === searchCount && onResult(files.length > 0),
      (error: unknown) => log.warn(`looking for topology files: ${errorMessage(error)}`),
    );
  };
  const watcher = workspace.createFileSystemWatcher(TOPOLOGY_FILE_GLOB, false, true, false);
  searchFiles();
  return Disposable.from(
    watcher,
    watcher.onDidCreate(searchFiles),
    watcher.onDidDelete(searchFiles),
    workspace.onDidOpenTextDocument(({ uri }) => isTopologyFile(uri.path) && searchFiles()),
  );
}

/**
 * Sets a key that no snapshot decides: new terminals have a topology's address, the active tab previews a patch, or a
 * cluster check runs.
 */
export function setContextKey(
  key: 'inTerminals' | 'previewsPatch' | 'checkingCluster',
  value: boolean,
): void {
  void commands.executeCommand('setContext', `redisTopologyLab.${key}`, value);
}

/** The values of the context key `redisTopologyLab.engine`, which selects the welcome text. */
type EngineState =
  'idle' | 'connecting' | 'ready' | 'notStarted' | 'windowsContainers' | EngineConnectionProblem;

/** Classifies an engine's status by what the user has to do about it. */
function engineState(status: EngineStatus): EngineState {
  if (status.kind !== 'unavailable') return status.kind;
  if (status.failure instanceof BuiltInEngineStartFailure) return 'notStarted';
  if (status.failure instanceof WindowsContainersFailure) return 'windowsContainers';
  return engineConnectionProblemOf(status.failure) ?? 'unreachable';
}

/** The engine's display name; empty before the engine is first needed. */
export const engineDisplayName = ({ store: { engineStatus: engine } }: EngineMonitor): string =>
  engine.kind === 'idle' ? '' : engine.name;
