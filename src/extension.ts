import { hostname } from 'node:os';
import { commands, Disposable, type ExtensionContext, ExtensionMode, window, workspace } from 'vscode';
import { createLazyTopologyLabApi } from './api/api';
import type { TopologyLabApi } from './api/types';
import { MigrationRegistry } from './core/activity/running-migrations';
import { setRegistryPrefixSource } from './core/docker/images/registry-prefix';
import { withLogFile } from './core/log-file';
import { isLoopback } from './core/model/addresses/addresses';
import { errorMessage, Failure } from './core/model/failure';
import type { Log } from './core/model/log';
import type { EngineMonitor } from './core/monitor/engine-monitor';
import { EngineSession, EngineSessions, MonitoringSession } from './core/sessions/engine-sessions';
import { TopologyLocks } from './core/sessions/topology-locks';
import { createEngineMonitor, FEATURES } from './features';
import type { TopologyPageCall } from './protocol';
import { stopAllTrafficAndRemoveKeys } from './topologies/traffic/running-traffic';
import { registerAssistantTools } from './ui/assistant-tools';
import type { CommandId } from './ui/command-ids';
import { reportComposeProblems } from './ui/compose/lazy-problems';
import { type CommandContext, createCommandContext } from './ui/core/command-context';
import { syncContextKeys } from './ui/core/context-keys';
import { showNotices } from './ui/core/dialogs/inform';
import {
  engineEndpoint,
  followDockerContext,
  resolveEndpointAndStartBuiltIn,
} from './ui/core/docker-contexts';
import { t } from './ui/core/localize';
import { ComposeNextStartCache } from './ui/core/next-start-cache';
import { explainRemoteWindow } from './ui/core/remote-window';
import { registerReportProvider, showReport } from './ui/core/report-documents';
import { runCommandReportingErrors } from './ui/core/run-command';
import { settings } from './ui/core/settings';
import { showStatusBar } from './ui/core/status-bar';
import { isRowMissing, setSelectedRowId } from './ui/core/tree/selection';
import { TopologyTreeView } from './ui/core/tree/tree-view';
import { ActivityStorage } from './ui/dashboard/activity-storage';
import { createPanelBackends, DashboardPanels } from './ui/dashboard/panels';
import { SavedAddressMonitor } from './ui/diagnosis/saved-addresses';
import { engineLogSource, NodeLogChannels, podLogSource } from './ui/topologies/node-logs';
import { registerTopologyTaskProvider } from './ui/topologies/tasks';
import { registerSpecDiffContentProvider, TopologyCodeLenses } from './ui/topologies/topology-files';

/** What the tests in a real editor inspect; other extensions get only {@link TopologyLabApi}. */
export interface TestApi extends TopologyLabApi {
  readonly monitor: EngineMonitor;
  readonly context: CommandContext;
  readonly view: TopologyTreeView;
  /** CPU time of the activation, excluding loading the code, ms. */
  readonly activationMs: number;
}

/** Work that remains when the window closes; set on activation. */
let shutDown: () => Promise<void> = async () => {};

/** VS Code awaits this before it ends the extension host. */
export const deactivate = (): Promise<void> => shutDown();

/** Creates the parts of the extension and connects them. No engine is contacted until something needs one. */
export function activate(context: ExtensionContext): TopologyLabApi | TestApi {
  const cpuAtStart = process.cpuUsage();
  const outputChannel = window.createOutputChannel('Redis Topology Lab', { log: true });
  const log = withLogFile(outputChannel);
  applyTimeoutScale();
  setRegistryPrefixSource(settings.registryPrefix);
  const migrations = new MigrationRegistry();
  const locks = new TopologyLocks(() => (workspace.name ? `${workspace.name} (${hostname()})` : hostname()));
  const sessions = createEngineSessions(context, log, migrations);
  const addressSession = new MonitoringSession(
    {
      monitor: new SavedAddressMonitor(context, log),
      intervalMs: settings.pollIntervalMs,
    },
    FEATURES,
  );
  sessions.setWatchedAddressSession(addressSession);
  const nodeLogs = sessions.attachToAll((session) => {
    const source =
      session instanceof EngineSession
        ? engineLogSource(session.monitor)
        : podLogSource(addressSession.monitor);
    return new NodeLogChannels(source, log);
  });
  const activityStorages = sessions.attachToAll(
    ({ monitor, activity }) => new ActivityStorage(context.workspaceState, activity, monitor.store, log),
  );
  shutDown = async () => {
    const flushes = [...sessions.all, ...activityStorages.bySession.values()].map((one) => one.flush());
    try {
      // The removal of sample data adds to the activity, but may take longer than VS Code waits.
      const trafficRemoval = stopAllTrafficAndRemoveKeys().then(() =>
        Promise.all(sessions.all.map((one) => one.flush())),
      );
      await Promise.all([locks.release(), trafficRemoval, ...flushes]);
    } finally {
      // Not among the subscriptions: VS Code disposes of those without waiting for `deactivate`.
      sessions.dispose();
      outputChannel.dispose();
    }
  };
  const view = new TopologyTreeView(sessions, log);
  const nextStarts: ComposeNextStartCache = new ComposeNextStartCache(
    sessions,
    log,
    async ({ id }, examination) =>
      (await import('./ui/deferred')).predictNextStart(commandContext.contextForEngineOf(id), examination),
  );
  const runDashboardCall = async (id: string, call: TopologyPageCall) =>
    (await import('./ui/deferred')).runPageCall(commandContext.contextForEngineOf(id), id, call);
  const panels: DashboardPanels = new DashboardPanels(
    context,
    createPanelBackends(sessions, migrations, nextStarts),
    runDashboardCall,
    log,
  );
  // The environment may hold a password, so it must not be written to disk. Terminals restored after a reload lose it.
  context.environmentVariableCollection.persistent = false;
  const commandContext = createCommandContext(sessions.main, {
    engineSessions: sessions,
    featureHooks: FEATURES,
    log,
    migrations,
    locks,
    maxBlockingCallMs: settings.migrationBlockBudgetMs,
    notify: (what, options) => showNotices(log, [{ message: what, ...options }]),
    version: String(context.extension.packageJSON.version),
    openDashboard: (topologyId, wantedView, preserveFocus) =>
      panels.open(topologyId, wantedView, preserveFocus),
    followLogs: (nodeId) =>
      nodeLogs.bySession
        .get(sessions.watchedAddressSessionOf(nodeId) ?? sessions.sessionOf(nodeId) ?? sessions.main)
        ?.show(nodeId),
    showReport,
    revealInTree: (id) => view.reveal(id),
    terminalEnvironment: context.environmentVariableCollection,
    workspaceState: context.workspaceState,
    globalState: context.globalState,
    storageFolder: context.globalStorageUri.fsPath,
    extensionUri: context.extensionUri,
    showExtensionLog: () => outputChannel.show(),
    nextStartCache: nextStarts,
    isWorkspaceTrusted: () => workspace.isTrusted,
  });
  context.subscriptions.push(
    followDockerContext(sessions),
    settings.onDiscoveryChange(() => {
      for (const { monitor } of sessions.all) monitor.onDiscoverySettingsChange();
    }),
    warnOfOpenPorts(),
    explainRemoteWindow(context, sessions),
    settings.onTimeoutScaleChange(applyTimeoutScale),
    registerCommands(commandContext, context.extension.packageJSON.contributes.commands),
    syncContextKeys(sessions, migrations, log),
    showStatusBar(sessions, locks),
    new TopologyCodeLenses(sessions),
    registerSpecDiffContentProvider(),
    registerTopologyTaskProvider(commandContext),
    registerAssistantTools(commandContext, context.extension),
    sessions.attachToAll(({ monitor }) => ({ dispose: () => panels.closeAllOf(monitor) })),
    sessions.attachToEngines((session) =>
      cleanUpInterruptedOperations(commandContext.contextForEngineOf(session.id)),
    ),
    reportComposeProblems(nextStarts, log),
    nextStarts,
    panels,
    view.onDidSelect((id) => panels.followSelection(id)),
    activityStorages,
    registerReportProvider(),
    nodeLogs,
    view,
  );
  const api = createLazyTopologyLabApi(commandContext, () => import('./ui/deferred'));
  if (context.extensionMode !== ExtensionMode.Test) return api;
  return {
    ...api,
    monitor: sessions.main.monitor,
    context: commandContext,
    view,
    activationMs: (({ user, system }) => (user + system) / 1000)(process.cpuUsage(cpuAtStart)),
  };
}

/** The engines selected in the settings. Each is connected to on first use. */
export function createEngineSessions(
  { secrets }: ExtensionContext,
  log: Log,
  migrations: MigrationRegistry,
): EngineSessions {
  const sessions: EngineSessions = new EngineSessions((engineSetting) => {
    const monitor: EngineMonitor = createEngineMonitor({
      endpoint: () => resolveEndpointAndStartBuiltIn(engineSetting),
      peekEndpoint: () => engineEndpoint(engineSetting),
      log,
      intervalMs: settings.pollIntervalMs,
      discoverySettings: settings.discovery,
      containerSettings: settings.containers,
      secretStore: secrets,
      otherMonitors: () => sessions.all.map((one) => one.monitor).filter((one) => one !== monitor),
    });
    const isMigratingSlots = (id: string) => migrations.progressOf(id) !== undefined;
    return new EngineSession(
      {
        requestedEngine: engineSetting,
        monitor,
        intervalMs: settings.pollIntervalMs,
        isMovingSlots: isMigratingSlots,
      },
      FEATURES,
    );
  });
  sessions.setAdditionalEngines(settings.additionalEngines());
  return sessions;
}

/** Cleans up after drills whose windows were closed, and operations that have left temporary changes, as soon as any are listed. */
function cleanUpInterruptedOperations(context: CommandContext): Disposable {
  const { store } = context.monitor;
  const runDeferred = (name: 'undoInterruptedDrills' | 'undoAllLeftoverChanges', logLabel: string): void => {
    import('./ui/deferred')
      .then((deferred) => deferred[name](context))
      .catch((error: unknown) => context.log.error(`${logLabel}: ${errorMessage(error)}`));
  };
  const unsubscribe = store.subscribe(({ kind }) => {
    if (kind !== 'list') return;
    if (store.interruptedDrills.length > 0) runDeferred('undoInterruptedDrills', 'interrupted drills');
    if (store.topologies.some(({ temporaryChanges }) => temporaryChanges === 'left'))
      runDeferred('undoAllLeftoverChanges', 'interrupted operations');
  });
  return new Disposable(unsubscribe);
}

function applyTimeoutScale(): void {
  try {
    settings.applyTimeoutScale();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    void window.showErrorMessage(t('{0}. The default time limits apply.', error.what));
  }
}

/** Warns when the settings publish ports beyond this machine. */
export function warnOfOpenPorts(): Disposable {
  return settings.onPublishOnChange(() => {
    const { publishOn } = settings.containers();
    if (isLoopback(publishOn)) return;
    void window.showWarningMessage(
      t(
        'New topologies will be open to everyone who can reach this machine on {0}. Protect them with users or a password, and TLS.',
        publishOn,
      ),
    );
  });
}

/**
 * Delay after the first use of an engine before the commands' code is loaded, ms. It is most of the extension, and a
 * window that has only opened a YAML file does not need it.
 */
const PRELOAD_DELAY_MS = 1500;

/** Registers every command behind a common error handler. */
function registerCommands(
  context: CommandContext,
  declaredCommands: readonly { command: CommandId }[],
): Disposable {
  // Loading errors are ignored here: the first command to run tries again and reports them.
  const preload = () => import('./ui/deferred').catch(() => undefined);
  let preloadTimer: NodeJS.Timeout | undefined;
  return Disposable.from(
    new Disposable(
      context.engineSessions.subscribe(() => {
        preloadTimer ??= setTimeout(preload, PRELOAD_DELAY_MS);
      }),
    ),
    new Disposable(() => clearTimeout(preloadTimer)),
    ...declaredCommands.map(({ command: id }) =>
      commands.registerCommand(id, async (...args: unknown[]) => {
        // A right-click does not select its row, so the selection must not stand in for one that is missing.
        if (isRowMissing(args)) setSelectedRowId(undefined);
        const { COMMANDS } = await import('./ui/deferred');
        await runCommandReportingErrors(context, id, toCommandArguments(args), COMMANDS[id]);
      }),
    ),
  );
}

/**
 * The tree passes the row's id to a command; a dashboard's context menu passes the whole context of the clicked
 * element.
 */
function toCommandArguments(args: readonly unknown[]): readonly unknown[] {
  const [clicked] = args;
  if (typeof clicked !== 'object' || clicked === null) return args;
  if ('redisNode' in clicked) return [clicked.redisNode];
  return 'redisTopology' in clicked ? [clicked.redisTopology] : args;
}
