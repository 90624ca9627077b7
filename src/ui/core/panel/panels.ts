import * as vscode from 'vscode';
import { errorMessage } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import { isString } from '../../../core/model/util/guards';
import { isRecord } from '../../../core/model/util/json';
import type { EngineSessions, Session } from '../../../core/monitor/engine-sessions';
import type { TopologySource } from '../../../core/monitor/roles';
import type { Store } from '../../../core/monitor/store';
import type { WantedView } from '../../../protocol';
import { t } from '../localize';
import type { Records } from './page-feed';
import { Panel, type PanelOptions } from './panel';

const VIEW_TYPE = 'redisTopologyLab.dashboard';

/**
 * Script and style sheet are part of the page's HTML. It loads no files, so it needs no folder, and VS Code need not
 * start the webview's service worker before the first paint.
 */
const OPTIONS: vscode.WebviewOptions = { enableScripts: true, localResourceRoots: [] };

interface OpenPanel {
  readonly panel: vscode.WebviewPanel;
  readonly work: Panel;
  readonly home: Home;
  /** Stops serving the panel, which stays open. */
  readonly parts: vscode.Disposable;
}

/** The open dashboards, at most one per topology, including those that VS Code restores after a reload. */
export class Panels implements vscode.Disposable {
  readonly #parts: Omit<PanelOptions, keyof Home>;
  readonly #open = new Map<string, OpenPanel>();
  readonly #serializer: vscode.Disposable;
  readonly #unsubscribe: () => void;

  constructor(
    context: vscode.ExtensionContext,
    private readonly homes: Homes,
    runPageCall: PanelOptions['runPageCall'],
    log: Log,
  ) {
    const { extensionUri, workspaceState } = context;
    this.#parts = { extension: extensionUri, workspaceState, log, runPageCall };
    this.#unsubscribe = homes.onChange(() => this.#moveHome());
    this.#serializer = vscode.window.registerWebviewPanelSerializer(VIEW_TYPE, {
      deserializeWebviewPanel: async (panel, state) => this.#restore(panel, state),
    });
  }

  /**
   * Opens a topology's dashboard or brings it to the front, optionally at a certain view. VS Code itself takes 2.5 s if
   * another dashboard was closed less than a second ago.
   */
  open(topologyId: string, wanted?: WantedView, preserveFocus = false): void {
    const present = this.#open.get(topologyId);
    if (present) present.panel.reveal(undefined, preserveFocus);
    else this.#create(topologyId, preserveFocus);
    if (wanted) this.#open.get(topologyId)?.work.show(wanted);
  }

  isVisible(topologyId: string): boolean {
    return this.#open.get(topologyId)?.panel.visible ?? false;
  }

  /** If a row is a node, and its dashboard shows the details of another one, shows this one's instead. */
  follow(rowId: string): void {
    for (const [id, { home, work }] of this.#open)
      if (home.monitor.store.findNode(rowId)?.topology.id === id) work.follow(rowId);
  }

  /** Closes the dashboards of an engine that is no longer shown. */
  closeOf(monitor: TopologySource): void {
    for (const { panel, home } of [...this.#open.values()]) if (home.monitor === monitor) panel.dispose();
  }

  dispose(): void {
    this.#unsubscribe();
    this.#serializer.dispose();
    // The panels themselves are left open for VS Code to close and restore.
    for (const { parts } of this.#open.values()) parts.dispose();
    this.#open.clear();
  }

  #create(topologyId: string, preserveFocus: boolean): void {
    const home = this.homes.of(topologyId);
    const title = home.monitor.store.get(topologyId)?.name ?? t('Topology');
    const place = { viewColumn: vscode.ViewColumn.Active, preserveFocus };
    const panel = vscode.window.createWebviewPanel(VIEW_TYPE, title, place, OPTIONS);
    this.#take(panel, topologyId, home);
  }

  async #restore(panel: vscode.WebviewPanel, state: unknown): Promise<void> {
    const id = isRecord(state) && state.topologyId;
    if (!isString(id) || id === '' || this.#open.has(id)) {
      // The panel was closed before its page was first filled, or it is a duplicate: there is nothing to restore.
      panel.dispose();
      return;
    }
    let closed = false;
    const watching = panel.onDidDispose(() => {
      closed = true;
    });
    const home = await this.homes.find(id);
    watching.dispose();
    if (closed) return;
    // The user has opened the dashboard meanwhile.
    if (this.#open.has(id)) {
      panel.dispose();
      return;
    }
    panel.webview.options = OPTIONS;
    this.#take(panel, id, home);
  }

  /**
   * Connects each dashboard to the engine that has its topology now: one that could not be reached when the dashboard
   * was restored, or the same engine in another session.
   */
  #moveHome(): void {
    for (const [id, { panel, home, parts }] of [...this.#open]) {
      const now = this.homes.of(id);
      // If the topology was removed, its dashboard stays with the old engine, where it is most likely to be created again.
      if (now.monitor === home.monitor || !now.monitor.store.get(id)) continue;
      parts.dispose();
      this.#take(panel, id, now);
    }
  }

  #take(panel: vscode.WebviewPanel, topologyId: string, home: Home): void {
    panel.iconPath = vscode.Uri.joinPath(this.#parts.extension, 'media', 'icon.png');
    const work = new Panel(panel, topologyId, { ...this.#parts, ...home });
    const leave = () => {
      this.#open.get(topologyId)?.parts.dispose();
      this.#open.delete(topologyId);
    };
    const succeeded = onSuccessor(home.monitor.store, topologyId, panel, (successor) => {
      if (this.#open.has(successor)) return;
      leave();
      this.#take(panel, successor, home);
    });
    const parts = vscode.Disposable.from(
      work,
      panel.onDidDispose(leave),
      new vscode.Disposable(succeeded),
      closeWhenRemoved(home.monitor.store, topologyId, panel),
    );
    this.#open.set(topologyId, { panel, work, home, parts });
  }
}

/**
 * Watches for a new topology that has the name of a removed one. Usually it replaces that one, so it gets its dashboard.
 * A topology that was there before the removal is a different one.
 * @returns a function that stops watching
 */
function onSuccessor(
  store: Store,
  topologyId: string,
  panel: vscode.WebviewPanel,
  act: (successorId: string) => void,
): () => void {
  const idsNow = () => store.topologies.map(({ id }) => id);
  let present = store.get(topologyId) ? idsNow() : [];
  return store.subscribe(({ kind }) => {
    if (kind !== 'list' || !store.listed) return;
    if (store.get(topologyId)) {
      present = idsNow();
      return;
    }
    const successor = store.topologies.find(({ id, name }) => name === panel.title && !present.includes(id));
    if (successor) act(successor.id);
  });
}

/** How long the dashboard of a removed topology waits for a successor, ms. Compose may take a while to bring one up. */
const LINGER_MS = { created: 3000, discovered: 30_000, address: 3000, kubernetes: 30_000 } as const;

/** A topology that was never seen, or whose engine is away or was switched, is not known to be removed. */
function closeWhenRemoved(store: Store, topologyId: string, panel: vscode.WebviewPanel): vscode.Disposable {
  let origin = store.get(topologyId)?.origin;
  let timer: NodeJS.Timeout | undefined;
  const unsubscribe = store.subscribe(() => {
    const topology = store.get(topologyId);
    if (topology || !store.listed || store.engine.kind !== 'ready') {
      origin = topology?.origin;
      clearTimeout(timer);
      timer = undefined;
    } else if (origin) timer ??= setTimeout(() => panel.dispose(), LINGER_MS[origin]);
  });
  return new vscode.Disposable(() => {
    clearTimeout(timer);
    unsubscribe();
  });
}

/** The monitor of the engine that a topology is on, and the topology's records. */
type Home = Pick<PanelOptions, 'monitor' | 'records'>;

interface Homes {
  /** The engine of a known topology; the current engine if the topology is unknown. */
  of(topologyId: string): Home;
  /**
   * Also finds a topology on an engine that has not been queried yet. Never rejects: errors show as the engine's state.
   */
  find(topologyId: string): Promise<Home>;
  /** Calls back when topologies or engines were added or removed. @returns a function that unsubscribes */
  onChange(listener: () => void): () => void;
}

/** The homes on all engines of this window. */
export function homesOn(
  sessions: EngineSessions,
  migrations: Records['migrations'],
  nextStarts?: Records['nextStarts'],
): Homes {
  const homeOn = ({ monitor, history, timeline, diagnostics }: Session): Home => ({
    monitor,
    records: { history, timeline, migrations, findings: diagnostics, nextStarts },
  });
  const of = (id: string) => homeOn(sessions.byAddress(id) ?? sessions.of(id) ?? sessions.main);
  return {
    of,
    async find(id) {
      const warnOn = (monitor: TopologySource) => (error: unknown) =>
        monitor.log.warn(`restored panel ${id}: ${errorMessage(error)}`);
      const addresses = sessions.byAddress(id);
      if (addresses) {
        const { monitor } = addresses;
        await monitor.relist().catch(warnOn(monitor));
        // The topologies of a namespace are not known until its pods have answered.
        if (!monitor.store.get(id)) await monitor.askAll(id);
        return homeOn(addresses);
      }
      const found = Promise.withResolvers<void>();
      const asking = sessions.all.map(async ({ monitor }) => {
        await monitor.connect().catch(warnOn(monitor));
        if (monitor.store.get(id)) found.resolve();
      });
      // With only one engine, the page need not wait for its answer.
      if (sessions.several) await Promise.race([found.promise, Promise.all(asking)]);
      return of(id);
    },
    onChange: (listener) =>
      sessions.subscribe((change) => {
        if (change === undefined || change.kind === 'list') listener();
      }),
  };
}
