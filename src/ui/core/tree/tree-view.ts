import { setTimeout as sleep } from 'node:timers/promises';
import { Disposable, type Event, EventEmitter, type TreeView, window } from 'vscode';
import { debugOf, errorMessage, Failure } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import { EngineMonitor } from '../../../core/monitor/engine-monitor';
import type { EngineSessions } from '../../../core/monitor/engine-sessions';
import type { TopologySource } from '../../../core/monitor/roles';
import { t } from '../localize';
import { rowIdOf } from './row-loader';
import { selectRow } from './selection';
import { TopologyTree } from './topology-tree';

/**
 * A failover causes several refreshes in a row. VS Code silently drops a `reveal` that one of them overtakes, and a late
 * one can undo a `reveal` that worked. So the selection is checked this often after its row was displaced.
 */
const SELECTION_CHECKS = 10;
const CHECK_EVERY_MS = 250;

/** Restores the selection and the expanded rows, which VS Code can lose while it loads the tree. */
export class RowKeeper implements Disposable {
  readonly #parts: Disposable;
  /** The rows that were last selected. The view's own `selection` leaves out rows that it is reloading. */
  #selected: readonly string[] = [];
  /** How many calls of `#keepSelected` are running. While any is, an empty selection is VS Code's doing. */
  #restoring = 0;
  /** Rows that were just expanded and are waiting for the loading to finish. Collapsing any row cancels them all. */
  readonly #expanding = new Set<string>();

  /** @param onDidDisplaceRows fires with the rows that VS Code may deselect */
  constructor(
    private readonly view: TreeView<string>,
    onDidDisplaceRows: Event<readonly string[]>,
    private readonly log: Log,
  ) {
    this.#parts = Disposable.from(
      onDidDisplaceRows((ids) => void this.#keepSelected(ids)),
      view.onDidChangeSelection(({ selection }) => {
        if (selection.length > 0 || this.#restoring === 0) this.#selected = selection.map(rowIdOf);
      }),
      view.onDidExpandElement(({ element }) => void this.#keepExpanded(element)),
      view.onDidCollapseElement(() => this.#expanding.clear()),
    );
  }

  dispose(): void {
    this.#parts.dispose();
  }

  async #keepSelected(displaced: readonly string[]): Promise<void> {
    const [id, ...others] = this.#selected;
    // An extension can only select one row.
    if (id === undefined || others.length > 0 || !displaced.includes(id)) return;
    this.#restoring++;
    for (let check = 0; check < SELECTION_CHECKS && this.#selected[0] === id; check++) {
      if (check === 0 || this.view.selection.length === 0)
        await this.#reveal(id, { select: true, expand: true });
      await sleep(CHECK_EVERY_MS);
    }
    this.#restoring--;
  }

  /** VS Code silently collapses a row again if it was expanded while its parent was loading (asyncDataTree.ts). */
  async #keepExpanded(id: string): Promise<void> {
    this.#expanding.add(id);
    // This returns once the loading has finished. The user may have changed their mind by then.
    await this.#reveal(id, { select: false });
    if (this.#expanding.delete(id)) await this.#reveal(id, { select: false, expand: true });
  }

  /** Does nothing while the view is hidden, because `reveal` would open it. */
  async #reveal(id: string, options: { select: boolean; expand?: boolean }): Promise<void> {
    if (!this.view.visible) return;
    // The row may have been removed meanwhile.
    await this.view.reveal(id, { ...options, focus: false }).then(undefined, debugOf(this.log, `row ${id}`));
  }
}

/** The tree view. Engines are connected to when it is first visible, and watched only while it is visible. */
export class TopologyView implements Disposable {
  readonly tree: TopologyTree;
  readonly #view: TreeView<string>;
  readonly #parts: Disposable;
  readonly #selections = new EventEmitter<string>();
  /** Fires with a row that was selected, but not when it gets back a selection that VS Code has lost. */
  readonly onDidSelect = this.#selections.event;
  #lastSelection: readonly string[] = [];

  constructor(
    private readonly sessions: EngineSessions,
    private readonly log: Log,
  ) {
    this.tree = new TopologyTree(sessions, (element) => this.#view.reveal(element));
    this.#view = window.createTreeView(VIEW_ID, {
      treeDataProvider: this.tree,
      showCollapseAll: true,
      canSelectMany: true,
    });
    this.#parts = Disposable.from(
      this.#view,
      this.tree,
      this.#selections,
      new RowKeeper(this.#view, this.tree.onDidDisplaceRows, log),
      this.#view.onDidChangeSelection(({ selection }) => this.#select(selection.map(rowIdOf))),
      this.#view.onDidChangeVisibility(({ visible }) => this.#look(visible)),
      { dispose: sessions.subscribe((change) => change?.kind !== 'topology' && this.#describe()) },
      sessions.eachShown(({ monitor }) => {
        if (this.#view.visible) this.#lookAt(monitor);
        return { dispose: () => monitor.attention('tree', undefined) };
      }),
    );
    this.#describe();
  }

  /** The selected rows, except those that VS Code is reloading. */
  get selection(): readonly string[] {
    return this.#view.selection.map(rowIdOf);
  }

  /** Selects a row if the view is visible; never opens the view or takes the focus. */
  async reveal(id: string): Promise<void> {
    if (this.#view.visible) await this.#view.reveal(id, { select: true, focus: false, expand: true });
  }

  dispose(): void {
    this.#parts.dispose();
  }

  #select(selection: readonly string[]): void {
    selectRow(selection[0]);
    if (selection.length === 0) return;
    const before = this.#lastSelection;
    this.#lastSelection = selection;
    const added = selection.findLast((id) => !before.includes(id));
    const id = added ?? (selection.length < before.length ? selection.at(-1) : undefined);
    if (id !== undefined) this.#selections.fire(id);
  }

  #look(visible: boolean): void {
    for (const { monitor } of this.sessions.shown) {
      if (visible) this.#lookAt(monitor);
      else monitor.attention('tree', undefined);
    }
  }

  #lookAt(monitor: TopologySource): void {
    monitor.attention('tree', 'all');
    if (monitor instanceof EngineMonitor && monitor.store.engine.kind !== 'ready') this.#connect(monitor);
  }

  /** Progress is shown in the view. Errors need no message here: the engine's row or the welcome text explains them. */
  #connect(monitor: EngineMonitor): void {
    const connected = monitor.connect().catch((error: unknown) => {
      if (error instanceof Failure) this.log.warn(error.message);
      else this.log.error(`connecting: ${errorMessage(error)}`);
    });
    void window.withProgress({ location: { viewId: VIEW_ID } }, () => connected);
  }

  /**
   * Shows the current engine in the title ("Redis Topologies: default"), because VS Code does not show a description
   * there.
   */
  #describe(): void {
    const { all, several, main } = this.sessions;
    const name = main.name.replace(/(unix|npipe):\/\/.*/, t('local'));
    const title = several ? t('{0} engines', all.length) : name;
    if (title !== '' && this.#view.title !== title) this.#view.title = title;
  }
}

/** The view's id in the manifest. */
export const VIEW_ID = 'redisTopologyLab.topologies';
