import { Disposable, type TreeView, window } from 'vscode';
import { errorMessage, Failure } from '../../domain/failure';
import type { Log } from '../../domain/log';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import type { EngineSessions } from '../../monitor/engine-sessions';
import { t } from '../localize';
import { selectRow } from './selection';
import { TopologyTree } from './topology-tree';

/** VS Code silently drops a `reveal` that a refresh overtakes, and a failover causes several refreshes in a row. */
const REVEAL_ATTEMPTS = 5;

/** The tree view. Engines are connected to when it is first visible, and watched only while it is visible. */
export class TopologyView implements Disposable {
  readonly tree: TopologyTree;
  readonly #view: TreeView<string>;
  readonly #parts: Disposable;
  /** The rows that were last selected. The view's own `selection` leaves out rows that it is reloading. */
  #selected: readonly string[] = [];
  /** How many calls of `#keepSelected` are running. While any is, an empty selection is VS Code's doing. */
  #restoring = 0;
  /** The row that was last expanded, until the user collapses any row. */
  #expanded: string | undefined;

  constructor(
    private readonly sessions: EngineSessions,
    private readonly log: Log,
  ) {
    this.tree = new TopologyTree(sessions);
    this.#view = window.createTreeView(VIEW_ID, {
      treeDataProvider: this.tree,
      showCollapseAll: true,
      canSelectMany: true,
    });
    this.#parts = Disposable.from(
      this.#view,
      this.tree,
      this.tree.onDidDisplaceRows((ids) => void this.#keepSelected(ids)),
      this.#view.onDidChangeSelection(({ selection }) => {
        if (selection.length > 0 || this.#restoring === 0) this.#selected = selection;
        selectRow(selection[0]);
      }),
      this.#view.onDidExpandElement(({ element }) => void this.#keepExpanded(element)),
      this.#view.onDidCollapseElement(() => {
        this.#expanded = undefined;
      }),
      this.#view.onDidChangeVisibility(({ visible }) => this.#look(visible)),
      { dispose: sessions.subscribe((change) => change?.kind !== 'topology' && this.#describe()) },
      sessions.each(({ monitor }) => {
        if (this.#view.visible) this.#lookAt(monitor);
        return { dispose: () => monitor.attention('tree', undefined) };
      }),
    );
    this.#describe();
  }

  /** The selected rows, except those that VS Code is reloading. */
  get selection(): readonly string[] {
    return this.#view.selection;
  }

  /** Selects a row if the view is visible; never opens the view or takes the focus. */
  async reveal(id: string): Promise<void> {
    if (this.#view.visible) await this.#view.reveal(id, { select: true, focus: false, expand: true });
  }

  /** Selects the selected row again if it is one of those that VS Code may deselect. */
  async #keepSelected(displaced: readonly string[]): Promise<void> {
    const [id, ...others] = this.#selected;
    if (id === undefined || others.length > 0 || !displaced.includes(id)) return;
    this.#restoring++;
    for (let attempt = 0; attempt < REVEAL_ATTEMPTS; attempt++) {
      // The row may have been removed meanwhile.
      await this.reveal(id).catch((error: unknown) => this.log.debug(`row ${id}: ${errorMessage(error)}`));
      if (this.selection.length > 0) break;
    }
    this.#restoring--;
  }

  /** VS Code silently collapses a row again if it was expanded while its parent was loading (asyncDataTree.ts). */
  async #keepExpanded(id: string): Promise<void> {
    this.#expanded = id;
    try {
      // This returns once the loading has finished. The user may have changed their mind by then.
      await this.#view.reveal(id, { select: false });
      if (this.#expanded === id && this.#view.visible)
        await this.#view.reveal(id, { select: false, expand: true });
    } catch (error) {
      // The row may have been removed meanwhile.
      this.log.debug(`row ${id}: ${errorMessage(error)}`);
    }
  }

  dispose(): void {
    this.#parts.dispose();
  }

  #look(visible: boolean): void {
    for (const { monitor } of this.sessions.all) {
      if (visible) this.#lookAt(monitor);
      else monitor.attention('tree', undefined);
    }
  }

  #lookAt(monitor: EngineMonitor): void {
    monitor.attention('tree', 'all');
    if (monitor.store.engine.kind !== 'ready') this.#connect(monitor);
  }

  /** Progress is shown in the view. Errors need no message here: the engine's row or the welcome text explains them. */
  #connect(monitor: EngineMonitor): void {
    const connected = monitor.connect().then(
      () => undefined,
      (error: unknown) => {
        if (error instanceof Failure) this.log.warn(error.message);
        else this.log.error(`connecting: ${errorMessage(error)}`);
      },
    );
    void window.withProgress({ location: { viewId: VIEW_ID } }, () => connected);
  }

  /**
   * Shows the current engine in the title ("Redis Topologies: default"), because VS Code does not show a description
   * there.
   */
  #describe(): void {
    const { all, several, main } = this.sessions;
    const title = several ? t('{0} engines', all.length) : main.name;
    if (title !== '' && this.#view.title !== title) this.#view.title = title;
  }
}

/** The view's id in the manifest. */
export const VIEW_ID = 'redisTopologyLab.topologies';
