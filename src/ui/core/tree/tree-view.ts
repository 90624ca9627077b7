import { Disposable, EventEmitter, type TreeView, window } from 'vscode';
import { errorMessage, Failure } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import { EngineMonitor } from '../../../core/monitor/engine-monitor';
import type { TopologySource } from '../../../core/monitor/monitor-interfaces';
import type { EngineSessions } from '../../../core/sessions/engine-sessions';
import { t } from '../localize';
import { setSelectedRowId } from './selection';
import { TopologyTreeProvider } from './topology-tree';

/** The tree view. Engines are connected to when it is first visible, and watched only while it is visible. */
export class TopologyTreeView implements Disposable {
  readonly dataProvider: TopologyTreeProvider;
  readonly #view: TreeView<string>;
  readonly #disposables: Disposable;
  readonly #selectEmitter = new EventEmitter<string>();
  /** Fires with the row that was added to the selection, or with the last one that remains. */
  readonly onDidSelect = this.#selectEmitter.event;
  #lastSelection: readonly string[] = [];

  constructor(
    private readonly sessions: EngineSessions,
    private readonly log: Log,
  ) {
    this.dataProvider = new TopologyTreeProvider(sessions);
    this.#view = window.createTreeView(TREE_VIEW_ID, {
      treeDataProvider: this.dataProvider,
      showCollapseAll: true,
      canSelectMany: true,
    });
    this.#disposables = Disposable.from(
      this.#view,
      this.dataProvider,
      this.#selectEmitter,
      this.#view.onDidChangeSelection(({ selection }) => this.#onSelectionChanged(selection)),
      this.#view.onDidChangeVisibility(({ visible }) => this.#onVisibilityChanged(visible)),
      { dispose: sessions.subscribe((change) => change?.kind !== 'topology' && this.#updateTitle()) },
      sessions.attachToAll(({ monitor }) => {
        if (this.#view.visible) this.#startWatching(monitor);
        return { dispose: () => monitor.setViewing('tree', undefined) };
      }),
    );
    this.#updateTitle();
  }

  /** The selected rows, except those that VS Code is reloading. */
  get selection(): readonly string[] {
    return this.#view.selection;
  }

  /** Selects a row if the view is visible; never opens the view or takes the focus. */
  async reveal(id: string): Promise<void> {
    if (this.#view.visible) await this.#view.reveal(id, { select: true, focus: false, expand: true });
  }

  dispose(): void {
    this.#disposables.dispose();
  }

  #onSelectionChanged(selection: readonly string[]): void {
    setSelectedRowId(selection[0]);
    if (selection.length === 0) return;
    const previous = this.#lastSelection;
    this.#lastSelection = selection;
    const addedRowId = selection.findLast((id) => !previous.includes(id));
    const id = addedRowId ?? (selection.length < previous.length ? selection.at(-1) : undefined);
    if (id !== undefined) this.#selectEmitter.fire(id);
  }

  #onVisibilityChanged(visible: boolean): void {
    for (const { monitor } of this.sessions.engineAndAddressSessions) {
      if (visible) this.#startWatching(monitor);
      else monitor.setViewing('tree', undefined);
    }
  }

  #startWatching(monitor: TopologySource): void {
    monitor.setViewing('tree', 'all');
    if (monitor instanceof EngineMonitor && monitor.store.engineStatus.kind !== 'ready')
      this.#connect(monitor);
  }

  /** Progress is shown in the view. Errors need no message here: the engine's row or the welcome text explains them. */
  #connect(monitor: EngineMonitor): void {
    const connecting = monitor.connect().catch((error: unknown) => {
      if (error instanceof Failure) this.log.warn(error.message);
      else this.log.error(`connecting: ${errorMessage(error)}`);
    });
    void window.withProgress({ location: { viewId: TREE_VIEW_ID } }, () => connecting);
  }

  /**
   * Shows the current engine in the title ("Redis Topologies: default"), because VS Code does not show a description
   * there.
   */
  #updateTitle(): void {
    const { all, hasSeveralEngines, main } = this.sessions;
    const name = main.name.replace(/(unix|npipe):\/\/.*/, t('local'));
    const title = hasSeveralEngines ? t('{0} engines', all.length) : name;
    if (title !== '' && this.#view.title !== title) this.#view.title = title;
  }
}

/** The view's id in the manifest. */
export const TREE_VIEW_ID = 'redisTopologyLab.topologies';
