import {
  commands,
  Disposable,
  EventEmitter,
  MarkdownString,
  ThemeColor,
  ThemeIcon,
  type TreeDataProvider,
  TreeItem,
  TreeItemCollapsibleState,
} from 'vscode';
import type { HealthLevel } from '../../../core/model/snapshot';
import type { EngineSessions } from '../../../core/sessions/engine-sessions';
import { RowClickCommands } from './row-clicks';
import { buildTopLevelRows } from './top-rows';
import type { TreeRow } from './topology-rows';
import { elementForFormerItemId, parseFormerItemId, TreeRowReloader } from './tree-row-reloader';

/** One event, such as a kill, is reported in several changes that follow each other at once. ms */
const UPDATE_DELAY_MS = 10;

/**
 * VS Code passes a change on at once only if none came in the 200 ms before it. Otherwise it waits for such a pause, which
 * steady changes would never leave (`extHostTreeViews.ts`). ms
 */
const MIN_UPDATE_INTERVAL_MS = 210;

/** A size as `formatBytes` writes it. */
const BYTE_SIZE_PATTERN = /\b\d[\d.,]* [KMGT]?B\b/g;

/**
 * Serializes a row's appearance for comparison. All rows below a row are drawn again with it, so a row with children is
 * not sent for a size that only screen readers get, such as a replica's lag, which differs at every poll.
 */
const appearanceKey = ({ appearance: view, children }: TreeRow): string =>
  JSON.stringify(
    children.length === 0 ? view : { ...view, spoken: view.spoken.replace(BYTE_SIZE_PATTERN, '') },
  );

/** The rows for the engines' stores, by id. Tells VS Code only about rows that changed. */
export class TopologyTreeProvider implements TreeDataProvider<string>, Disposable {
  readonly #changeEmitter = new EventEmitter<string[] | undefined>();
  readonly onDidChangeTreeData = this.#changeEmitter.event;
  readonly #displaceEmitter = new EventEmitter<readonly string[]>();
  /**
   * Rows that VS Code may deselect. One that got its first children is a new row to it. One that moved to another
   * parent can be missing for a moment: VS Code asks for one level at a time, and the move may fall between two levels.
   */
  readonly onDidRecreateOrMoveRows = this.#displaceEmitter.event;
  readonly #sessions: EngineSessions;
  readonly #disposables: Disposable;
  #topRows: readonly TreeRow[] = [];
  #rowsById: ReadonlyMap<string, TreeRow> = new Map();
  #parentIds = new Map<string, string>();
  /**
   * Ids for VS Code of rows that got their first children, latest first. It only expands rows that are new to it, and a request to
   * expand one (`reveal`) is silently dropped if the tree changes again meanwhile.
   */
  readonly #itemIdsByRowId = new Map<string, readonly string[]>();
  /** Earlier item ids, by the childless row that carries them. The window never asks for that row's children. */
  readonly #formerElementsByCarrierId = new Map<string, readonly string[]>();
  readonly #rowReloader: TreeRowReloader;
  readonly #clickCommands = new RowClickCommands((id) => this.#onRowClick(id));
  /** The tooltips that VS Code has asked for. It keeps each until its row is sent again. */
  readonly #resolvedTooltips = new Map<string, string>();
  #updateCount = 0;
  #isStale = false;
  /** Set from a change until the pause after it has ended. */
  #updateTimer: NodeJS.Timeout | undefined;
  #isDisposed = false;

  /** @param reveal the `reveal` of the view that shows this tree */
  constructor(sessions: EngineSessions, reveal: (element: string) => PromiseLike<void>) {
    this.#sessions = sessions;
    this.#rowReloader = new TreeRowReloader(reveal);
    this.#setTopRows(buildTopLevelRows(sessions));
    const scheduleUpdate = () => this.#scheduleUpdate();
    this.#disposables = Disposable.from(
      this.#clickCommands,
      { dispose: sessions.subscribe(scheduleUpdate) },
      sessions.attachToAll(({ diagnostics }) => ({ dispose: diagnostics.onChange(scheduleUpdate) })),
    );
  }

  getChildren(id?: string): string[] {
    if (id === undefined) return this.#topRows.map((row) => row.id);
    const formerElements = this.#rowReloader.isLoading ? this.#formerElementsByCarrierId.get(id) : undefined;
    return [...(formerElements ?? this.#rowsById.get(id)?.children.map((row) => row.id) ?? [])];
  }

  getTreeItem(id: string): TreeItem {
    this.#rowReloader.throwIfProbe(id);
    const formerId = parseFormerItemId(id);
    if (formerId !== undefined) return { id: formerId, label: '' };
    const row = this.#rowsById.get(id);
    // The row has been removed; VS Code was told, but had already asked for it.
    if (!row) return new TreeItem('');
    this.#resolvedTooltips.delete(id);
    const item = toTreeItem(row, this.#itemIdsByRowId.get(id)?.[0] ?? id);
    if (row.appearance.click)
      item.command = { title: row.appearance.click.title, command: this.#clickCommands.commandIdOf(id) };
    return item;
  }

  resolveTreeItem(item: TreeItem, id: string): TreeItem {
    const tooltip = this.#rowsById.get(id)?.appearance.tooltip?.();
    if (tooltip === undefined) return item;
    this.#resolvedTooltips.set(id, tooltip);
    // Neither trusted nor HTML: text from servers must not run commands or load anything.
    item.tooltip = new MarkdownString(tooltip);
    return item;
  }

  getParent(id: string): string | Promise<string> | undefined {
    return this.#rowReloader.parentOfProbe(id) ?? this.#parentIds.get(id);
  }

  dispose(): void {
    this.#isDisposed = true;
    this.#disposables.dispose();
    clearTimeout(this.#updateTimer);
    this.#changeEmitter.dispose();
    this.#displaceEmitter.dispose();
  }

  async #onRowClick(id: string): Promise<void> {
    const click = this.#rowsById.get(id)?.appearance.click;
    if (click) await commands.executeCommand(click.command, id, ...(click.options ? [click.options] : []));
  }

  #scheduleUpdate(): void {
    this.#isStale = true;
    this.#updateTimer ??= setTimeout(() => void this.#updateIfStale(), UPDATE_DELAY_MS);
  }

  async #updateIfStale(): Promise<void> {
    if (this.#isStale) await this.#rowReloader.waitUntilIdle();
    this.#updateTimer = undefined;
    if (this.#isStale && !this.#isDisposed) this.#update();
  }

  #update(): void {
    this.#isStale = false;
    const previousTopRows = this.#topRows;
    const previousRows = this.#rowsById;
    const previousParentIds = this.#parentIds;
    this.#setTopRows(buildTopLevelRows(this.#sessions));
    const newParentIds = findRowsThatGainedChildren(previousRows, this.#rowsById.values());
    this.#updateCount++;
    for (const id of this.#itemIdsByRowId.keys())
      if (!this.#rowsById.has(id)) this.#itemIdsByRowId.delete(id);
    for (const id of newParentIds)
      this.#itemIdsByRowId.set(id, [`${id}#${this.#updateCount}`, ...(this.#itemIdsByRowId.get(id) ?? [id])]);
    this.#attachFormerElements();
    this.#fireTreeChange(treeDifference(previousTopRows, this.#topRows));
    const movedRowIds = [...previousParentIds.keys()].filter(
      (id) => this.#rowsById.has(id) && this.#parentIds.get(id) !== previousParentIds.get(id),
    );
    const displacedRowIds = [...newParentIds, ...movedRowIds];
    if (displacedRowIds.length > 0) this.#displaceEmitter.fire(displacedRowIds);
  }

  #fireTreeChange(difference: TreeDifference): void {
    const outdatedTooltipIds = [...this.#resolvedTooltips].flatMap(([id, cachedTooltip]) =>
      this.#rowsById.get(id)?.appearance.tooltip?.() === cachedTooltip ? [] : id,
    );
    for (const id of outdatedTooltipIds) this.#resolvedTooltips.delete(id);
    const ids =
      difference === 'all'
        ? undefined
        : [...new Set([...difference, ...outdatedTooltipIds.filter((id) => this.#rowsById.has(id))])];
    if (ids?.length === 0) return;
    const firstChildIds = [...this.#rowsById.values()].map(({ children }) => children[0]?.id);
    const firstFormerElements = [...this.#formerElementsByCarrierId.values()].map(([first]) => first);
    const elementsToReload = [this.#topRows[0]?.id, ...firstChildIds, ...firstFormerElements].filter(
      (id) => id !== undefined,
    );
    void this.#rowReloader.fireChangeAndReload(() => this.#changeEmitter.fire(ids), elementsToReload);
    // Started after VS Code's own timer, so that it also ends after it on a busy machine.
    this.#updateTimer = setTimeout(() => void this.#updateIfStale(), MIN_UPDATE_INTERVAL_MS);
  }

  /**
   * Former elements stay below their own top-level row, which is sent whenever they or the row that carries them
   * change.
   */
  #attachFormerElements(): void {
    this.#formerElementsByCarrierId.clear();
    for (const topRow of this.#topRows) {
      const rows = flattenRows(topRow);
      const carrierRow = rows.find(
        ({ appearance: view, children }) => children.length === 0 && !view.container,
      );
      if (!carrierRow) continue;
      const formerElements = rows.flatMap(({ id }) =>
        (this.#itemIdsByRowId.get(id) ?? []).slice(1).map((itemId) => elementForFormerItemId(id, itemId)),
      );
      this.#formerElementsByCarrierId.set(carrierRow.id, formerElements);
      for (const element of formerElements) this.#parentIds.set(element, carrierRow.id);
    }
  }

  #setTopRows(rootRows: readonly TreeRow[]): void {
    const rows = rootRows.flatMap(flattenRows);
    this.#topRows = rootRows;
    this.#rowsById = new Map(rows.map((row) => [row.id, row]));
    this.#parentIds = new Map(rows.flatMap(({ id, children }) => children.map((child) => [child.id, id])));
  }
}

const flattenRows = (row: TreeRow): TreeRow[] => [row, ...row.children.flatMap(flattenRows)];

/** The rows to redraw: all, or certain rows including those below them. */
type TreeDifference = 'all' | readonly string[];

/**
 * Compares two states of the tree. Rows whose looks changed are listed themselves. Where rows were added, removed or
 * moved, the top-level row above them is listed instead: VS Code holds the old rows while it fetches the new ones, and
 * cannot have the same id under two parents.
 */
export function treeDifference(before: readonly TreeRow[], after: readonly TreeRow[]): TreeDifference {
  if (before.map((row) => row.id).join('\n') !== after.map((row) => row.id).join('\n')) return 'all';
  return after.flatMap((row, index) => {
    const previous = before[index];
    if (!previous || structureKey(previous) !== structureKey(row)) return [row.id];
    return changedRowIds(previous, row);
  });
}

function structureKey(row: TreeRow): string {
  return `${row.id}(${row.children.map(structureKey).join()})`;
}

function changedRowIds(before: TreeRow, after: TreeRow): string[] {
  const changedChildIds = after.children.flatMap((row, index) => {
    const previous = before.children[index];
    return previous ? changedRowIds(previous, row) : [row.id];
  });
  return appearanceKey(before) === appearanceKey(after) ? changedChildIds : [after.id, ...changedChildIds];
}

/**
 * Rows that now have children to show and had none, such as a replica that became master. That includes rows that were
 * missing: VS Code skips states that do not last, and may still know them from before.
 */
export function findRowsThatGainedChildren(
  before: ReadonlyMap<string, TreeRow>,
  after: Iterable<TreeRow>,
): string[] {
  return [...after]
    .filter(({ appearance: view, children }) => view.open && !view.container && children.length > 0)
    .filter(({ id }) => !before.get(id)?.children.length)
    .map((row) => row.id);
}

function toTreeItem({ appearance: view, children }: TreeRow, itemId: string): TreeItem {
  const item = new TreeItem(view.label, collapsibleState(view, children.length));
  item.id = itemId;
  item.contextValue = view.context;
  item.accessibilityInformation = { label: view.spoken };
  if (view.description !== undefined) item.description = view.description;
  item.iconPath = iconOf(view);
  return item;
}

function collapsibleState(view: TreeRow['appearance'], childCount: number): TreeItemCollapsibleState {
  // A topology whose nodes are not known yet is not expandable: VS Code only expands rows that were expandable when it
  // first saw them.
  const isLeaf = childCount === 0 && !view.container;
  if (isLeaf) return TreeItemCollapsibleState.None;
  return view.open ? TreeItemCollapsibleState.Expanded : TreeItemCollapsibleState.Collapsed;
}

/** Each level has its own shape, so that nothing depends on color alone. */
const HEALTH_ICONS: Readonly<Record<Exclude<HealthLevel, 'pending'>, { id: string; color: string }>> = {
  ok: { id: 'pass-filled', color: 'testing.iconPassed' },
  warning: { id: 'warning', color: 'problemsWarningIcon.foreground' },
  error: { id: 'error', color: 'problemsErrorIcon.foreground' },
  off: { id: 'circle-outline', color: 'disabledForeground' },
};

function iconOf({ level, icon }: TreeRow['appearance']): ThemeIcon {
  // Groups have an icon too: next to one without, VS Code misaligns rows that have no children.
  if (level === undefined) return new ThemeIcon(icon ?? 'eye');
  if (level === 'pending') return new ThemeIcon(icon ?? 'loading~spin');
  return new ThemeIcon(HEALTH_ICONS[level].id, new ThemeColor(HEALTH_ICONS[level].color));
}
