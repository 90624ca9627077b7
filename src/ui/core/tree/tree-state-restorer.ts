import { setTimeout as sleep } from 'node:timers/promises';
import { Disposable, type Event, type TreeView } from 'vscode';
import { debugOnError } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import { rowIdOfElement } from './tree-row-reloader';

/**
 * A failover causes several refreshes in a row. VS Code silently drops a `reveal` that one of them overtakes, and a late
 * one can undo a `reveal` that worked. So the selection is checked this often after its row was displaced.
 */
const SELECTION_CHECK_COUNT = 10;

const SELECTION_CHECK_INTERVAL_MS = 250;

/** Restores the selection and the expanded rows, which VS Code can lose while it loads the tree. */
export class TreeStateRestorer implements Disposable {
  readonly #disposables: Disposable;
  /** The rows that were last selected. The view's own `selection` leaves out rows that it is reloading. */
  #selectedRowIds: readonly string[] = [];
  /** How many calls of `#keepSelected` are running. While any is, an empty selection is VS Code's doing. */
  #restoringCount = 0;
  /** Rows that were just expanded and are waiting for the loading to finish. Collapsing any row cancels them all. */
  readonly #expandingRowIds = new Set<string>();

  /** @param onDidRecreateOrMoveRows fires with the rows that VS Code may deselect */
  constructor(
    private readonly view: TreeView<string>,
    onDidRecreateOrMoveRows: Event<readonly string[]>,
    private readonly log: Log,
  ) {
    this.#disposables = Disposable.from(
      onDidRecreateOrMoveRows((ids) => void this.#keepSelected(ids)),
      view.onDidChangeSelection(({ selection }) => {
        if (selection.length > 0 || this.#restoringCount === 0)
          this.#selectedRowIds = selection.map(rowIdOfElement);
      }),
      view.onDidExpandElement(({ element }) => void this.#keepExpanded(element)),
      view.onDidCollapseElement(() => this.#expandingRowIds.clear()),
    );
  }

  dispose(): void {
    this.#disposables.dispose();
  }

  async #keepSelected(displacedRowIds: readonly string[]): Promise<void> {
    const [id, ...others] = this.#selectedRowIds;
    // An extension can only select one row.
    if (id === undefined || others.length > 0 || !displacedRowIds.includes(id)) return;
    this.#restoringCount++;
    for (let check = 0; check < SELECTION_CHECK_COUNT && this.#selectedRowIds[0] === id; check++) {
      if (check === 0 || this.view.selection.length === 0)
        await this.#reveal(id, { select: true, expand: true });
      await sleep(SELECTION_CHECK_INTERVAL_MS);
    }
    this.#restoringCount--;
  }

  /** VS Code silently collapses a row again if it was expanded while its parent was loading (asyncDataTree.ts). */
  async #keepExpanded(id: string): Promise<void> {
    this.#expandingRowIds.add(id);
    // This returns once the loading has finished. The user may have changed their mind by then.
    await this.#reveal(id, { select: false });
    if (this.#expandingRowIds.delete(id)) await this.#reveal(id, { select: false, expand: true });
  }

  /** Does nothing while the view is hidden, because `reveal` would open it. */
  async #reveal(id: string, options: { select: boolean; expand?: boolean }): Promise<void> {
    if (!this.view.visible) return;
    // The row may have been removed meanwhile.
    await this.view
      .reveal(id, { ...options, focus: false })
      .then(undefined, debugOnError(this.log, `row ${id}`));
  }
}
