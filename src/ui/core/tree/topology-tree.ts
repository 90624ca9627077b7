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

/** A poll reports its nodes in several changes that follow each other at once. ms */
const UPDATE_DELAY_MS = 10;

/** VS Code draws one update at a time, so a change waits this long for others that would supersede it, ms. */
const SEND_DELAYS_MS = {
  /** A topology has another level of health, which is the last change of an event. */
  verdict: 0,
  /** The engine and each node report an event such as a kill over about this time. */
  news: 100,
  /** The change is not drawn, or says only that a node has not replied yet. */
  minor: 500,
} as const;

/**
 * The rows for the engines' stores, by id. It tells VS Code only about rows that changed: VS Code holds changes back while
 * they keep coming, and has to load the rows below a changed row again.
 */
export class TopologyTreeProvider implements TreeDataProvider<string>, Disposable {
  readonly #changeEmitter = new EventEmitter<string[] | undefined>();
  readonly onDidChangeTreeData = this.#changeEmitter.event;
  readonly #disposables: Disposable;
  #topRows: readonly TreeRow[] = [];
  #rowsById: ReadonlyMap<string, TreeRow> = new Map();
  readonly #clickCommands = new RowClickCommands((id) => this.#onRowClick(id));
  /** The tooltips that VS Code has asked for. It keeps each until its row is sent again. */
  readonly #resolvedTooltips = new Map<string, string>();
  /** The rows that VS Code has asked for. A change of another, such as a sentinel in a closed group, is not sent. */
  readonly #requestedIds = new Set<string>();
  /** The rows that have changed since VS Code was last told. */
  readonly #changedIds = new Set<string>();
  #updateTimer: NodeJS.Timeout | undefined;
  #nextSend: { readonly at: number; readonly timer: NodeJS.Timeout } | undefined;

  constructor(private readonly sessions: EngineSessions) {
    this.#buildRows();
    const scheduleUpdate = () => {
      this.#updateTimer ??= setTimeout(() => this.#update(), UPDATE_DELAY_MS);
    };
    this.#disposables = Disposable.from(
      this.#clickCommands,
      this.#changeEmitter,
      { dispose: sessions.subscribe(scheduleUpdate) },
      sessions.attachToAll(({ diagnostics }) => ({ dispose: diagnostics.onChange(scheduleUpdate) })),
    );
  }

  getChildren(id?: string): string[] {
    return idsOf(id === undefined ? this.#topRows : (this.#rowsById.get(id)?.children ?? []));
  }

  getTreeItem(id: string): TreeItem {
    const row = this.#rowsById.get(id);
    // The row has been removed; VS Code was told, but had already asked for it.
    if (!row) return new TreeItem('');
    this.#requestedIds.add(id);
    this.#resolvedTooltips.delete(id);
    const item = toTreeItem(row);
    if (row.appearance.click)
      item.command = { title: row.appearance.click.title, command: this.#clickCommands.commandIdOf(id) };
    return item;
  }

  resolveTreeItem(item: TreeItem, id: string): TreeItem {
    const tooltip = this.#tooltipOf(id);
    if (tooltip === undefined) return item;
    this.#resolvedTooltips.set(id, tooltip);
    // Neither trusted nor HTML: text from servers must not run commands or load anything.
    item.tooltip = new MarkdownString(tooltip);
    return item;
  }

  getParent(id: string): string | undefined {
    return [...this.#rowsById.values()].find(({ children }) => idsOf(children).includes(id))?.id;
  }

  dispose(): void {
    this.#disposables.dispose();
    clearTimeout(this.#updateTimer);
    clearTimeout(this.#nextSend?.timer);
  }

  #tooltipOf(id: string): string | undefined {
    return this.#rowsById.get(id)?.appearance.tooltip?.();
  }

  async #onRowClick(id: string): Promise<void> {
    const click = this.#rowsById.get(id)?.appearance.click;
    if (click) await commands.executeCommand(click.command, id, ...(click.options ? [click.options] : []));
  }

  #update(): void {
    this.#updateTimer = undefined;
    const previousTopRows = this.#topRows;
    const previousRows = this.#rowsById;
    this.#buildRows();
    const outdatedTooltipIds = [...this.#resolvedTooltips].flatMap(([id, shownTooltip]) =>
      this.#tooltipOf(id) === shownTooltip ? [] : id,
    );
    for (const id of outdatedTooltipIds) this.#resolvedTooltips.delete(id);
    for (const row of this.#rowsById.values()) {
      const previous = previousRows.get(row.id);
      if (!previous || !this.#requestedIds.has(row.id)) continue;
      if (comparisonKey(previous) === comparisonKey(row) && !outdatedTooltipIds.includes(row.id)) continue;
      this.#changedIds.add(row.id);
      this.#sendWithin(SEND_DELAYS_MS[classifyChange(previous, row)]);
    }
    if (idsOf(previousTopRows).join('\n') !== idsOf(this.#topRows).join('\n')) this.#sendChanges('all');
  }

  #sendWithin(delayMs: number): void {
    const at = performance.now() + delayMs;
    if (this.#nextSend && this.#nextSend.at <= at) return;
    clearTimeout(this.#nextSend?.timer);
    this.#nextSend = { at, timer: setTimeout(() => this.#sendChanges('changed'), delayMs) };
  }

  #sendChanges(rows: 'all' | 'changed'): void {
    const changedIds = [...this.#changedIds];
    this.#changedIds.clear();
    clearTimeout(this.#nextSend?.timer);
    this.#nextSend = undefined;
    this.#changeEmitter.fire(rows === 'all' ? undefined : changedIds);
  }

  #buildRows(): void {
    this.#topRows = buildTopLevelRows(this.sessions).map((row) => withSettledOrder(row, this.#rowsById));
    this.#rowsById = new Map(this.#topRows.flatMap(flattenRows).map((row) => [row.id, row]));
  }
}

const idsOf = (rows: readonly TreeRow[]): string[] => rows.map(({ id }) => id);

const flattenRows = (row: TreeRow): TreeRow[] => [row, ...row.children.flatMap(flattenRows)];

/**
 * Keeps a settled order until a row is added or removed. The shards of a topology that was not created here are known only
 * from its nodes' replies, which disagree during a failover.
 */
function withSettledOrder(row: TreeRow, previousRows: ReadonlyMap<string, TreeRow>): TreeRow {
  const previous = previousRows.get(row.id);
  const children = row.children.map((child) => withSettledOrder(child, previousRows));
  const order = idsOf(previous?.children ?? []);
  const hasSameChildren = order.length === children.length && children.every(({ id }) => order.includes(id));
  if (!previous?.isOrderSettled || !hasSameChildren) return { ...row, children };
  children.sort((a, b) => order.indexOf(a.id) - order.indexOf(b.id));
  return { ...row, children, isOrderSettled: true };
}

/** A size as `formatBytes` writes it. */
const BYTE_SIZE_PATTERN = /\b\d[\d.,]* [KMGT]?B\b/g;

/** Leaves out sizes that only screen readers get, such as the lag in a topology's sentence, which differs at every poll. */
const comparisonKey = ({ appearance: view, children }: TreeRow): string =>
  JSON.stringify([{ ...view, spoken: view.spoken.replace(BYTE_SIZE_PATTERN, '') }, idsOf(children)]);

/** Leaves out what is not drawn: the menu, and the words for screen readers. */
const drawingKey = ({ appearance, children }: TreeRow): string =>
  JSON.stringify([{ ...appearance, spoken: '', context: '' }, idsOf(children)]);

function classifyChange(previous: TreeRow, row: TreeRow): keyof typeof SEND_DELAYS_MS {
  if (row.appearance.awaitsFirstReply || drawingKey(previous) === drawingKey(row)) return 'minor';
  const oldLevel = previous.appearance.level;
  const { level } = row.appearance;
  // A replica often reports its broken link just before the engine reports the master's exit.
  const mayBeFirstSign = oldLevel === 'ok' && level === 'warning';
  return row.children.length > 0 && level !== oldLevel && !mayBeFirstSign ? 'verdict' : 'news';
}

function toTreeItem({ id, appearance: view, children }: TreeRow): TreeItem {
  const { None, Expanded, Collapsed } = TreeItemCollapsibleState;
  const isLeaf = children.length === 0 && !view.open;
  const item = new TreeItem(view.label, isLeaf ? None : view.open ? Expanded : Collapsed);
  item.id = id;
  item.contextValue = view.context;
  item.accessibilityInformation = { label: view.spoken };
  if (view.description !== undefined) item.description = view.description;
  item.iconPath = iconOf(view);
  return item;
}

/** Each level has its own shape, which no role has, so that nothing depends on color alone. */
const HEALTH_ICONS: Readonly<Record<Exclude<HealthLevel, 'pending'>, { id: string; color: string }>> = {
  ok: { id: 'pass-filled', color: 'testing.iconPassed' },
  warning: { id: 'warning', color: 'problemsWarningIcon.foreground' },
  error: { id: 'error', color: 'problemsErrorIcon.foreground' },
  off: { id: 'circle-outline', color: 'disabledForeground' },
};

function iconOf({ level, icon, healthyIcon }: TreeRow['appearance']): ThemeIcon {
  // Groups have an icon too: next to one without, VS Code misaligns rows that have no children.
  if (level === undefined) return new ThemeIcon(icon ?? 'eye');
  if (level === 'pending') return new ThemeIcon(icon ?? 'loading~spin');
  const { id, color } = HEALTH_ICONS[level];
  return new ThemeIcon(level === 'ok' ? (healthyIcon ?? id) : id, new ThemeColor(color));
}
