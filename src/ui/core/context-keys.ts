import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { commands, Disposable, workspace } from 'vscode';
import type { Application } from '../../core/application';
import { BuiltInNotStarted, builtInFolder } from '../../core/docker/connection/built-in-engine';
import { type EngineTrouble, engineTrouble, WindowsContainers } from '../../core/docker/engine-errors';
import { nodeCapabilities, shownRole, topologyCapabilities } from '../../core/model/capabilities';
import { hidesFindings } from '../../core/model/exercise-steps';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { EngineSessions } from '../../core/monitor/engine-sessions';
import type { EngineStatus } from '../../core/monitor/store';
import { addressMonitorOf } from '../../diagnosis/addresses/address-monitor';
import { FILE_GLOB, isTopologyFile } from '../../topologies/topology-file/topology-file-name';

/**
 * Delay after the first of several changes before the context keys are recomputed, ms: nodes may answer many times a
 * second.
 */
const GATHER_MS = 200;

/**
 * Keeps the context keys used in the manifest's when clauses up to date; a key is only set when its value changes.
 * `engine` is the state of the current engine: if there are several, each has its own row with its state. `can` holds a
 * word for each action that is possible now, from which the Command Palette selects its commands; the rows of the tree
 * use the same words. Until the topologies are `listed`, the palette offers all that might be possible.
 */
export function keepContextKeys(
  sessions: EngineSessions,
  migrations: Application['migrations'],
  log: Log,
): Disposable {
  const known = new Map<string, unknown>();
  const set = (key: string, value: unknown) => {
    if (known.get(key) === value) return;
    known.set(key, value);
    void commands.executeCommand('setContext', key, value);
  };
  let timer: NodeJS.Timeout | undefined;
  const update = () => {
    clearTimeout(timer);
    timer = undefined;
    set('redisTopologyLab.engine', engineState(sessions.main.monitor.store.engine));
    set(
      'redisTopologyLab.empty',
      !addressMonitorOf(sessions)?.surveys.length &&
        sessions.all.every(
          ({ monitor: { store } }) =>
            store.engine.kind === 'ready' && store.listed && store.topologies.length === 0,
        ),
    );
    set(
      'redisTopologyLab.listed',
      sessions.all.every(({ monitor: { store } }) => store.listed || store.engine.kind === 'unavailable'),
    );
    set('redisTopologyLab.can', [...possibleNow(sessions, migrations)].sort().join(' '));
  };
  const soon = () => {
    timer ??= setTimeout(update, GATHER_MS);
  };
  // VS Code's own platform keys describe the machine of the window, which may not be the one that runs the extension.
  set('redisTopologyLab.builtInEngine', process.platform === 'linux');
  update();
  return Disposable.from(
    { dispose: sessions.subscribe((change) => (change?.kind === 'topology' ? soon() : update())) },
    { dispose: migrations.onChange(soon) },
    { dispose: () => clearTimeout(timer) },
    watchTopologyFiles((are) => set('redisTopologyLab.file', are), log),
  );
}

/** The actions that are possible on at least one topology, node or other item. */
export function possibleNow(
  sessions: EngineSessions,
  migrations: Application['migrations'],
): ReadonlySet<string> {
  const states = migrations.running.map((id) => migrations.of(id)?.state);
  const stores = sessions.shown
    .map(({ monitor }) => monitor.store)
    .filter(({ engine }) => engine.kind === 'ready');
  const topologies = stores.flatMap((store) => store.topologies);
  return new Set([
    ...topologies.flatMap(topologyCapabilities),
    ...topologies.flatMap((topology) =>
      topology.nodes.flatMap((node) => nodeCapabilities(shownRole(node), node, topology)),
    ),
    ...topologies.flatMap(({ joining = [] }) =>
      joining.some(({ state }) => state === 'abandoned') ? ['abandoned', 'leavable'] : [],
    ),
    ...(topologies.every(hidesFindings) ? [] : ['diagnosable']),
    ...(topologies.some(hasLeftoverSample) ? ['leftoverSample'] : []),
    ...(stores.some(({ saved }) => saved.length > 0) ? ['saved'] : []),
    ...(stores.some(({ saved, hasUnfinishedBackups }) => saved.length > 0 || hasUnfinishedBackups)
      ? ['deletableBackup']
      : []),
    ...(addressMonitorOf(sessions)?.surveys.length ? ['dismissible'] : []),
    ...(sessions.several ? ['hideable'] : []),
    ...(states.length > 0 ? ['migrating'] : []),
    ...(states.some((state) => state !== 'paused') ? ['pausableMigration'] : []),
    ...(states.includes('paused') ? ['pausedMigration'] : []),
    ...(existsSync(builtInFolder(process.env, homedir())) ? ['removableEngine'] : []),
  ]);
}

/** Whether sample keys have outlived their traffic, as after a restore. Stopping the traffic removes them otherwise. */
function hasLeftoverSample({ nodes }: TopologySnapshot): boolean {
  const servers = nodes.flatMap(({ answer }) => (answer.kind === 'data' ? answer.server : []));
  return (
    servers.some(({ hasSampleData }) => hasSampleData) && !servers.some(({ sampleTraffic }) => sampleTraffic)
  );
}

/**
 * Reports whether the workspace contains a topology file. If it does, VS Code activates the extension by itself. Its
 * watcher misses files that are created while the window is starting, so opening one counts too.
 */
function watchTopologyFiles(tell: (are: boolean) => void, log: Log): Disposable {
  let searches = 0;
  const look = (): void => {
    const search = ++searches;
    workspace.findFiles(FILE_GLOB, '**/node_modules/**', 1).then(
      // An earlier search may end after a later one.
      (found) => search === searches && tell(found.length > 0),
      (error: unknown) => log.warn(`looking for topology files: ${errorMessage(error)}`),
    );
  };
  const watcher = workspace.createFileSystemWatcher(FILE_GLOB, false, true, false);
  look();
  return Disposable.from(
    watcher,
    watcher.onDidCreate(look),
    watcher.onDidDelete(look),
    workspace.onDidOpenTextDocument(({ uri }) => isTopologyFile(uri.path) && look()),
  );
}

/** For what no snapshot tells: new terminals have a topology's address, the active tab previews a patch, a check runs. */
export function setContextKey(key: 'inTerminals' | 'previewsPatch' | 'checkingCluster', is: boolean): void {
  void commands.executeCommand('setContext', `redisTopologyLab.${key}`, is);
}

/** The values of the context key `redisTopologyLab.engine`, which selects the welcome text. */
type EngineState = 'idle' | 'connecting' | 'ready' | 'notStarted' | 'windowsContainers' | EngineTrouble;

/** Classifies an engine's status by what the user has to do about it. */
function engineState(status: EngineStatus): EngineState {
  if (status.kind !== 'unavailable') return status.kind;
  if (status.failure instanceof BuiltInNotStarted) return 'notStarted';
  if (status.failure instanceof WindowsContainers) return 'windowsContainers';
  return engineTrouble(status.failure) ?? 'unreachable';
}

/** The engine's display name; empty before the engine is first needed. */
export const engineName = ({ store: { engine } }: EngineMonitor): string =>
  engine.kind === 'idle' ? '' : engine.name;
