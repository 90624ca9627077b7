import * as vscode from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { isString } from '../../core/model/util/guards';
import { isRecord } from '../../core/model/util/json';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';
import type { TopologyStore } from '../../core/monitor/store';
import type { EngineSessions, MonitoringSession } from '../../core/sessions/engine-sessions';
import type { RequestedDashboardView } from '../../protocol';
import { t } from '../core/localize';
import type { PageDataSources } from './page-feed';
import { DashboardPanel, type DashboardPanelOptions } from './panel';

const VIEW_TYPE = 'redisTopologyLab.dashboard';

/**
 * Script and style sheet are part of the page's HTML. It loads no files, so it needs no folder, and VS Code need not
 * start the webview's service worker before the first paint.
 */
const WEBVIEW_OPTIONS: vscode.WebviewOptions = { enableScripts: true, localResourceRoots: [] };

interface OpenPanel {
  readonly panel: vscode.WebviewPanel;
  readonly dashboard: DashboardPanel;
  readonly backend: PanelBackend;
  /** Stops serving the panel, which stays open. */
  readonly disposables: vscode.Disposable;
}

/** The open dashboards, at most one per topology, including those that VS Code restores after a reload. */
export class DashboardPanels implements vscode.Disposable {
  readonly #sharedOptions: Pick<
    DashboardPanelOptions,
    'extensionUri' | 'workspaceState' | 'log' | 'runPageCall'
  >;
  readonly #openPanels = new Map<string, OpenPanel>();
  readonly #serializerRegistration: vscode.Disposable;
  readonly #unsubscribe: () => void;

  constructor(
    context: vscode.ExtensionContext,
    private readonly backends: PanelBackends,
    runPageCall: DashboardPanelOptions['runPageCall'],
    log: Log,
  ) {
    const { extensionUri, workspaceState } = context;
    this.#sharedOptions = { extensionUri, workspaceState, log, runPageCall };
    this.#unsubscribe = backends.onChange(() => this.#reattachPanels());
    this.#serializerRegistration = vscode.window.registerWebviewPanelSerializer(VIEW_TYPE, {
      deserializeWebviewPanel: async (panel, state) => this.#restore(panel, state),
    });
  }

  /**
   * Opens a topology's dashboard or brings it to the front, optionally at a certain view. VS Code itself takes 2.5 s if
   * another dashboard was closed less than a second ago.
   */
  open(topologyId: string, view?: RequestedDashboardView, preserveFocus = false): void {
    const openPanel = this.#openPanels.get(topologyId);
    if (openPanel) openPanel.panel.reveal(undefined, preserveFocus);
    else this.#create(topologyId, { viewColumn: vscode.ViewColumn.Active, preserveFocus });
    if (view) this.#openPanels.get(topologyId)?.dashboard.showView(view);
    else openPanel?.dashboard.closeReport();
  }

  /** If a row is a node, and its dashboard shows the details of another one, shows this one's instead. */
  followSelection(rowId: string): void {
    for (const [id, { backend, dashboard }] of this.#openPanels)
      if (backend.monitor.store.findNode(rowId)?.topology.id === id) dashboard.selectNode(rowId);
  }

  /** Closes the dashboards of an engine that is no longer shown. */
  closeAllOf(monitor: TopologySource): void {
    for (const { panel, backend } of [...this.#openPanels.values()])
      if (backend.monitor === monitor) panel.dispose();
  }

  dispose(): void {
    this.#unsubscribe();
    this.#serializerRegistration.dispose();
    // The panels themselves are left open for VS Code to close and restore.
    for (const { disposables } of this.#openPanels.values()) disposables.dispose();
    this.#openPanels.clear();
  }

  #create(
    topologyId: string,
    showOptions: { readonly viewColumn: vscode.ViewColumn; readonly preserveFocus: boolean },
    failedLoadCount = 0,
  ): void {
    const backend = this.backends.backendOf(topologyId);
    const title = backend.monitor.store.get(topologyId)?.name ?? t('Topology');
    const panel = vscode.window.createWebviewPanel(VIEW_TYPE, title, showOptions, WEBVIEW_OPTIONS);
    this.#attach(panel, topologyId, backend, failedLoadCount);
  }

  async #restore(panel: vscode.WebviewPanel, state: unknown): Promise<void> {
    const id = isRecord(state) && state.topologyId;
    if (!isString(id) || id === '' || this.#openPanels.has(id)) {
      // The panel was closed before its page was first filled, or it is a duplicate: there is nothing to restore.
      panel.dispose();
      return;
    }
    let isClosed = false;
    const disposeListener = panel.onDidDispose(() => {
      isClosed = true;
    });
    const backend = await this.backends.find(id);
    disposeListener.dispose();
    if (isClosed) return;
    // The user has opened the dashboard meanwhile.
    if (this.#openPanels.has(id)) {
      panel.dispose();
      return;
    }
    panel.webview.options = WEBVIEW_OPTIONS;
    this.#attach(panel, id, backend);
    // The report of an earlier session would hide what has happened since.
    if (isRecord(state) && state.drill !== undefined) this.#openPanels.get(id)?.dashboard.closeReport();
  }

  /**
   * Connects each dashboard to the engine that has its topology now: one that could not be reached when the dashboard
   * was restored, or the same engine in another session.
   */
  #reattachPanels(): void {
    for (const [id, { panel, backend, disposables }] of [...this.#openPanels]) {
      const currentBackend = this.backends.backendOf(id);
      // If the topology was removed, its dashboard stays with the old engine, where it is most likely to be created again.
      if (currentBackend.monitor === backend.monitor || !currentBackend.monitor.store.get(id)) continue;
      disposables.dispose();
      this.#attach(panel, id, currentBackend);
    }
  }

  #attach(panel: vscode.WebviewPanel, topologyId: string, backend: PanelBackend, failedLoadCount = 0): void {
    panel.iconPath = vscode.Uri.joinPath(this.#sharedOptions.extensionUri, 'media', 'icon.png');
    const detach = () => {
      if (this.#openPanels.get(topologyId)?.panel !== panel) return;
      this.#openPanels.get(topologyId)?.disposables.dispose();
      this.#openPanels.delete(topologyId);
    };
    const dashboard = new DashboardPanel(panel, topologyId, {
      ...this.#sharedOptions,
      ...backend,
      failedLoadCount,
      replacePanel: (count, pendingView) => {
        detach();
        // The user may be typing elsewhere. The old tab is closed last, because an empty editor group would close too.
        const viewColumn = panel.viewColumn ?? vscode.ViewColumn.Active;
        this.#create(topologyId, { viewColumn, preserveFocus: true }, count);
        if (pendingView) this.#openPanels.get(topologyId)?.dashboard.showView(pendingView);
        panel.dispose();
      },
    });
    const stopWatching = watchForReplacementTopology(
      backend.monitor.store,
      topologyId,
      panel,
      (successorId) => {
        if (this.#openPanels.has(successorId)) return;
        detach();
        this.#attach(panel, successorId, backend);
      },
    );
    const disposables = vscode.Disposable.from(
      dashboard,
      panel.onDidDispose(detach),
      new vscode.Disposable(stopWatching),
      closeWhenRemoved(backend.monitor.store, topologyId, panel),
    );
    this.#openPanels.set(topologyId, { panel, dashboard, backend, disposables });
  }
}

/**
 * Watches for a new topology that has the name of a removed one. Usually it replaces that one, so it gets its dashboard.
 * A topology that was there before the removal is a different one.
 * @returns a function that stops watching
 */
function watchForReplacementTopology(
  store: TopologyStore,
  topologyId: string,
  panel: vscode.WebviewPanel,
  onSuccessor: (successorId: string) => void,
): () => void {
  const currentIds = () => store.topologies.map(({ id }) => id);
  let idsBeforeRemoval = store.get(topologyId) ? currentIds() : [];
  return store.subscribe(({ kind }) => {
    if (kind !== 'list' || !store.hasBeenListed) return;
    if (store.get(topologyId)) {
      idsBeforeRemoval = currentIds();
      return;
    }
    const successor = store.topologies.find(
      ({ id, name }) => name === panel.title && !idsBeforeRemoval.includes(id),
    );
    if (successor) onSuccessor(successor.id);
  });
}

/** How long the dashboard of a removed topology waits for a successor, ms. Compose may take a while to bring one up. */
const CLOSE_DELAY_MS = { created: 3000, discovered: 30_000, address: 3000, kubernetes: 30_000 } as const;

/** A topology that was never seen, or whose engine is away or was switched, is not known to be removed. */
function closeWhenRemoved(
  store: TopologyStore,
  topologyId: string,
  panel: vscode.WebviewPanel,
): vscode.Disposable {
  let origin = store.get(topologyId)?.origin;
  let timer: NodeJS.Timeout | undefined;
  const unsubscribe = store.subscribe(() => {
    const topology = store.get(topologyId);
    if (topology || !store.hasBeenListed || store.engineStatus.kind !== 'ready') {
      origin = topology?.origin;
      clearTimeout(timer);
      timer = undefined;
    } else if (origin) timer ??= setTimeout(() => panel.dispose(), CLOSE_DELAY_MS[origin]);
  });
  return new vscode.Disposable(() => {
    clearTimeout(timer);
    unsubscribe();
  });
}

/** The monitor of the engine that a topology is on, and the sources of the topology's recorded data. */
type PanelBackend = Pick<DashboardPanelOptions, 'monitor' | 'dataSources'>;

interface PanelBackends {
  /** The engine of a known topology; the current engine if the topology is unknown. */
  backendOf(topologyId: string): PanelBackend;
  /**
   * Also finds a topology on an engine that has not been queried yet. Never rejects: errors show as the engine's state.
   */
  find(topologyId: string): Promise<PanelBackend>;
  /** Calls back when topologies or engines were added or removed. @returns a function that unsubscribes */
  onChange(listener: () => void): () => void;
}

/** The backends of all engines of this window. */
export function createPanelBackends(
  sessions: EngineSessions,
  migrations: PageDataSources['migrations'],
  nextStarts?: PageDataSources['nextStartCache'],
): PanelBackends {
  const backendOfSession = ({
    monitor,
    history,
    activity,
    diagnostics,
  }: MonitoringSession): PanelBackend => ({
    monitor,
    dataSources: { history, activity, migrations, diagnoser: diagnostics, nextStartCache: nextStarts },
  });
  const backendOf = (id: string) =>
    backendOfSession(sessions.watchedAddressSessionOf(id) ?? sessions.sessionOf(id) ?? sessions.main);
  return {
    backendOf,
    async find(id) {
      const warningLogger = (monitor: TopologySource) => (error: unknown) =>
        monitor.log.warn(`restored panel ${id}: ${errorMessage(error)}`);
      const addressSession = sessions.watchedAddressSessionOf(id);
      if (addressSession) {
        const { monitor } = addressSession;
        await monitor.relistTopologies().catch(warningLogger(monitor));
        // The topologies of a namespace are not known until its pods have answered.
        if (!monitor.store.get(id)) await monitor.queryNodes(id);
        return backendOfSession(addressSession);
      }
      const topologyFound = Promise.withResolvers<void>();
      const connections = sessions.all.map(async ({ monitor }) => {
        await monitor.connect().catch(warningLogger(monitor));
        if (monitor.store.get(id)) topologyFound.resolve();
      });
      // With only one engine, the page need not wait for its answer.
      if (sessions.hasSeveralEngines) await Promise.race([topologyFound.promise, Promise.all(connections)]);
      return backendOf(id);
    },
    onChange: (listener) =>
      sessions.subscribe((change) => {
        if (change === undefined || change.kind === 'list') listener();
      }),
  };
}
