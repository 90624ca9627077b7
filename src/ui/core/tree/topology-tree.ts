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
import type { Level } from '../../../core/model/snapshot';
import type { EngineSessions } from '../../../core/monitor/engine-sessions';
import { RowClicks } from './row-clicks';
import { formerElement, formerItemId, RowLoader } from './row-loader';
import { topRows } from './top-rows';
import type { Row } from './topology-rows';

/** One event, such as a kill, is reported in several changes that follow each other at once. ms */
const GATHER_MS = 10;

/**
 * VS Code passes a change on at once only if none came in the 200 ms before it. Otherwise it waits for such a pause, which
 * steady changes would never leave (`extHostTreeViews.ts`). ms
 */
const PAUSE_MS = 210;

/** A size as `formatBytes` writes it. */
const SIZE = /\b\d[\d.,]* [KMGT]?B\b/g;

/**
 * All rows below a row are drawn again with it. So such a row is not sent for a size that is only spoken, such as a
 * replica's lag, which differs at every look.
 */
const looks = ({ view, children }: Row): string =>
  JSON.stringify(children.length === 0 ? view : { ...view, spoken: view.spoken.replace(SIZE, '') });

/** The rows for the engines' stores, by id. Tells VS Code only about rows that changed. */
export class TopologyTree implements TreeDataProvider<string>, Disposable {
  readonly #changes = new EventEmitter<string[] | undefined>();
  readonly onDidChangeTreeData = this.#changes.event;
  readonly #displaced = new EventEmitter<readonly string[]>();
  /**
   * Rows that VS Code may deselect. One that got its first children is a new row to it. One that moved to another
   * parent can be missing for a moment: VS Code asks for one level at a time, and the move may fall between two levels.
   */
  readonly onDidDisplaceRows = this.#displaced.event;
  readonly #sessions: EngineSessions;
  readonly #parts: Disposable;
  #top: readonly Row[] = [];
  #rows: ReadonlyMap<string, Row> = new Map();
  #parentOf = new Map<string, string>();
  /**
   * Ids for VS Code of rows that got their first children, latest first. It only expands rows that are new to it, and a request to
   * expand one (`reveal`) is silently dropped if the tree changes again meanwhile.
   */
  readonly #itemIds = new Map<string, readonly string[]>();
  /** Earlier item ids, by the childless row that carries them. The window never asks for that row's children. */
  readonly #formers = new Map<string, readonly string[]>();
  readonly #loader: RowLoader;
  readonly #clicks = new RowClicks((id) => this.#click(id));
  /** The tooltips that VS Code has asked for. It keeps each until its row is sent again. */
  readonly #tooltips = new Map<string, string>();
  #updates = 0;
  #isStale = false;
  /** Set from a change until the pause after it has ended. */
  #timer: NodeJS.Timeout | undefined;
  #isDisposed = false;

  /** @param reveal that of the view which shows this tree */
  constructor(sessions: EngineSessions, reveal: (element: string) => PromiseLike<void>) {
    this.#sessions = sessions;
    this.#loader = new RowLoader(reveal);
    this.#setTop(topRows(sessions));
    const soon = () => this.#soon();
    this.#parts = Disposable.from(
      this.#clicks,
      { dispose: sessions.subscribe(soon) },
      sessions.eachShown(({ diagnostics }) => ({ dispose: diagnostics.onChange(soon) })),
    );
  }

  getChildren(id?: string): string[] {
    if (id === undefined) return this.#top.map((row) => row.id);
    const formers = this.#loader.isLoading ? this.#formers.get(id) : undefined;
    return [...(formers ?? this.#rows.get(id)?.children.map((row) => row.id) ?? [])];
  }

  getTreeItem(id: string): TreeItem {
    this.#loader.endProbe(id);
    const former = formerItemId(id);
    if (former !== undefined) return { id: former, label: '' };
    const row = this.#rows.get(id);
    // The row has been removed; VS Code was told, but had already asked for it.
    if (!row) return new TreeItem('');
    this.#tooltips.delete(id);
    const item = treeItem(row, this.#itemIds.get(id)?.[0] ?? id);
    if (row.view.click) item.command = { title: row.view.click.title, command: this.#clicks.commandOf(id) };
    return item;
  }

  resolveTreeItem(item: TreeItem, id: string): TreeItem {
    const tooltip = this.#rows.get(id)?.view.tooltip?.();
    if (tooltip === undefined) return item;
    this.#tooltips.set(id, tooltip);
    // Neither trusted nor HTML: text from servers must not run commands or load anything.
    item.tooltip = new MarkdownString(tooltip);
    return item;
  }

  getParent(id: string): string | Promise<string> | undefined {
    return this.#loader.parentOf(id) ?? this.#parentOf.get(id);
  }

  dispose(): void {
    this.#isDisposed = true;
    this.#parts.dispose();
    clearTimeout(this.#timer);
    this.#changes.dispose();
    this.#displaced.dispose();
  }

  async #click(id: string): Promise<void> {
    const click = this.#rows.get(id)?.view.click;
    if (click) await commands.executeCommand(click.command, id, ...(click.options ? [click.options] : []));
  }

  #soon(): void {
    this.#isStale = true;
    this.#timer ??= setTimeout(() => void this.#catchUp(), GATHER_MS);
  }

  async #catchUp(): Promise<void> {
    if (this.#isStale) await this.#loader.idle();
    this.#timer = undefined;
    if (this.#isStale && !this.#isDisposed) this.#update();
  }

  #update(): void {
    this.#isStale = false;
    const top = this.#top;
    const rows = this.#rows;
    const parentOf = this.#parentOf;
    this.#setTop(topRows(this.#sessions));
    const parents = newParents(rows, this.#rows.values());
    this.#updates++;
    for (const id of this.#itemIds.keys()) if (!this.#rows.has(id)) this.#itemIds.delete(id);
    for (const id of parents)
      this.#itemIds.set(id, [`${id}#${this.#updates}`, ...(this.#itemIds.get(id) ?? [id])]);
    this.#placeFormers();
    this.#send(treeDifference(top, this.#top));
    const moved = [...parentOf.keys()].filter(
      (id) => this.#rows.has(id) && this.#parentOf.get(id) !== parentOf.get(id),
    );
    const displaced = [...parents, ...moved];
    if (displaced.length > 0) this.#displaced.fire(displaced);
  }

  #send(difference: Difference): void {
    const outdated = [...this.#tooltips].flatMap(([id, shown]) =>
      this.#rows.get(id)?.view.tooltip?.() === shown ? [] : id,
    );
    for (const id of outdated) this.#tooltips.delete(id);
    const ids =
      difference === 'all'
        ? undefined
        : [...new Set([...difference, ...outdated.filter((id) => this.#rows.has(id))])];
    if (ids?.length === 0) return;
    const below = [...this.#rows.values()].map(({ children }) => children[0]?.id);
    const formers = [...this.#formers.values()].map(([first]) => first);
    const firsts = [this.#top[0]?.id, ...below, ...formers].filter((id) => id !== undefined);
    void this.#loader.send(() => this.#changes.fire(ids), firsts);
    // Started after VS Code's own timer, so that it also ends after it on a busy machine.
    this.#timer = setTimeout(() => void this.#catchUp(), PAUSE_MS);
  }

  /** They stay below their own top-level row, which is sent whenever they or their carrier change. */
  #placeFormers(): void {
    this.#formers.clear();
    for (const top of this.#top) {
      const rows = flatten(top);
      const carrier = rows.find(({ view, children }) => children.length === 0 && !view.container);
      if (!carrier) continue;
      const formers = rows.flatMap(({ id }) =>
        (this.#itemIds.get(id) ?? []).slice(1).map((itemId) => formerElement(id, itemId)),
      );
      this.#formers.set(carrier.id, formers);
      for (const former of formers) this.#parentOf.set(former, carrier.id);
    }
  }

  #setTop(top: readonly Row[]): void {
    const rows = top.flatMap(flatten);
    this.#top = top;
    this.#rows = new Map(rows.map((row) => [row.id, row]));
    this.#parentOf = new Map(rows.flatMap(({ id, children }) => children.map((child) => [child.id, id])));
  }
}

const flatten = (row: Row): Row[] => [row, ...row.children.flatMap(flatten)];

/** What has to be redrawn: everything, or certain rows including those below them. */
type Difference = 'all' | readonly string[];

/**
 * Compares two states of the tree. Rows whose looks changed are listed themselves. Where rows were added, removed or
 * moved, the top-level row above them is listed instead: VS Code holds the old rows while it fetches the new ones, and
 * cannot have the same id under two parents.
 */
export function treeDifference(before: readonly Row[], after: readonly Row[]): Difference {
  if (before.map((row) => row.id).join('\n') !== after.map((row) => row.id).join('\n')) return 'all';
  return after.flatMap((row, place) => {
    const old = before[place];
    if (!old || outline(old) !== outline(row)) return [row.id];
    return differingLooks(old, row);
  });
}

function outline(row: Row): string {
  return `${row.id}(${row.children.map(outline).join()})`;
}

function differingLooks(before: Row, after: Row): string[] {
  const beneath = after.children.flatMap((row, place) => {
    const old = before.children[place];
    return old ? differingLooks(old, row) : [row.id];
  });
  return looks(before) === looks(after) ? beneath : [after.id, ...beneath];
}

/**
 * Rows that now have children to show and had none, such as a replica that became master. That includes rows that were
 * missing: VS Code skips states that do not last, and may still know them from before.
 */
export function newParents(before: ReadonlyMap<string, Row>, after: Iterable<Row>): string[] {
  return [...after]
    .filter(({ view, children }) => view.open && !view.container && children.length > 0)
    .filter(({ id }) => !before.get(id)?.children.length)
    .map((row) => row.id);
}

function treeItem({ view, children }: Row, itemId: string): TreeItem {
  const item = new TreeItem(view.label, collapsibleState(view, children.length));
  item.id = itemId;
  item.contextValue = view.context;
  item.accessibilityInformation = { label: view.spoken };
  if (view.description !== undefined) item.description = view.description;
  item.iconPath = iconOf(view);
  return item;
}

function collapsibleState(view: Row['view'], children: number): TreeItemCollapsibleState {
  // A topology whose nodes are not known yet is not expandable: VS Code only expands rows that were expandable when it
  // first saw them.
  const empty = children === 0 && !view.container;
  if (empty) return TreeItemCollapsibleState.None;
  return view.open ? TreeItemCollapsibleState.Expanded : TreeItemCollapsibleState.Collapsed;
}

/** Each level has its own shape, so that nothing depends on color alone. */
const HEALTH_ICONS: Readonly<Record<Exclude<Level, 'pending'>, { id: string; color: string }>> = {
  ok: { id: 'pass-filled', color: 'testing.iconPassed' },
  warning: { id: 'warning', color: 'problemsWarningIcon.foreground' },
  error: { id: 'error', color: 'problemsErrorIcon.foreground' },
  off: { id: 'circle-outline', color: 'disabledForeground' },
};

function iconOf({ level, icon }: Row['view']): ThemeIcon {
  // Groups have an icon too: next to one without, VS Code misaligns rows that have no children.
  if (level === undefined) return new ThemeIcon(icon ?? 'eye');
  if (level === 'pending') return new ThemeIcon(icon ?? 'loading~spin');
  return new ThemeIcon(HEALTH_ICONS[level].id, new ThemeColor(HEALTH_ICONS[level].color));
}
