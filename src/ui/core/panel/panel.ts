import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as vscode from 'vscode';
import { l10n } from 'vscode';
import { pageHtml } from '../../../../webview-ui/shell';
import { MAX_ENTRIES } from '../../../core/activity/timeline';
import { Cancelled, errorMessage } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import { shownStart } from '../../../core/model/observed/next-start';
import { EngineMonitor } from '../../../core/monitor/engine-monitor';
import type { TopologySource } from '../../../core/monitor/roles';
import { ClientAccessWatch } from '../../../diagnosis/client-access/client-access-watch';
import { runningDrills } from '../../../drills/drill/running-drills';
import { ProgramList } from '../../../drills/programs/connected-programs';
import { transcriptOf } from '../../../learn/exercises/transcript';
import {
  type CallResult,
  type HostCall,
  type PageCall,
  parseToHost,
  readConsoleLayout,
  type ToPage,
  type WantedView,
  WORKING_MS,
} from '../../../protocol';
import { ShownDrill } from '../../drills/shown-drill';
import { stepStatuses } from '../../learn/step-statuses';
import type { Offer } from '../dialogs/inform';
import { t } from '../localize';
import { Pace } from './pace';
import { PageFeed, type Records } from './page-feed';

/** The keys in the workspace's storage. */
const AS_TABLE = 'dashboard.asTable';
const CONSOLE_LAYOUT = 'dashboard.consoleLayout';

/** Changes within this interval are sent together, ms. */
const GATHER_MS = 100;

export interface PanelOptions {
  readonly extension: vscode.Uri;
  /** Keeps whether the user prefers the table of nodes. */
  readonly workspaceState: vscode.Memento;
  readonly monitor: TopologySource;
  readonly log: Log;
  /** @throws PageFailure, Cancelled */
  readonly runPageCall: (topologyId: string, call: HostCall) => Promise<unknown>;
  readonly records: Records;
}

/** A failure as a page shows it: one message, and the same remedies as in a notification. */
export class PageFailure extends Error {
  override readonly name = 'PageFailure';
  constructor(
    message: string,
    readonly remedies: readonly Offer[],
  ) {
    super(message);
  }
}

/** A topology's dashboard panel: keeps its page up to date while it is visible, and handles the page's calls. */
export class Panel implements vscode.Disposable {
  readonly #panel: vscode.WebviewPanel;
  readonly #id: string;
  readonly #options: PanelOptions;
  readonly #feed: PageFeed;
  readonly #programs: ProgramList;
  readonly #access: ClientAccessWatch;
  readonly #drill: ShownDrill;
  readonly #logRefusal: (what: string) => void;
  readonly #subscriptions: vscode.Disposable[];
  /** Calls in progress by id, each with the timer that tells the page so. */
  readonly #calls = new Map<number, NodeJS.Timeout>();
  /** The remedies offered to the page; each is identified by its position. */
  readonly #remedies: Offer[] = [];
  #timer: NodeJS.Timeout | undefined;
  #wanted: WantedView | undefined;
  /** The node that was selected in the tree since the page was last updated. */
  #selected: string | undefined;
  #ready = false;
  #hasConsole = false;
  #watchesSteps = false;
  #isDisposed = false;
  #visible: boolean | undefined;
  readonly #pace = new Pace(() => this.#soon());

  constructor(panel: vscode.WebviewPanel, topologyId: string, options: PanelOptions) {
    this.#panel = panel;
    this.#id = topologyId;
    this.#options = options;
    // In English, there is no bundle of translations.
    this.#feed = new PageFeed(() => l10n.bundle ?? {}, options.records);
    this.#programs = new ProgramList(
      options.monitor,
      () => this.#soon(),
      () => options.records.timeline.latest(topologyId, MAX_ENTRIES),
    );
    this.#access = new ClientAccessWatch(options.monitor, () => this.#soon());
    this.#drill = new ShownDrill(options.monitor.store, topologyId);
    this.#logRefusal = refusalLog(options.log, options.monitor.now);
    const unsubscribe = options.monitor.store.subscribe((change) => {
      if (change.kind !== 'topology' || change.id === topologyId) this.#soon();
    });
    const { timeline, migrations, findings, nextStarts } = options.records;
    const recorded = [timeline, migrations, findings, nextStarts ?? [], runningDrills, stepStatuses]
      .flat()
      .map((source) =>
        source.onChange((id) => {
          if (id === topologyId) this.#soon();
        }),
      );
    // Only the topologies of an engine have a console.
    const transcript =
      options.monitor instanceof EngineMonitor ? transcriptOf(options.monitor, topologyId) : undefined;
    const typed = transcript?.onChange((news) => {
      // A page that is loaded later asks for a replay.
      if (this.#visible) this.#post({ kind: 'console', ...news });
    });
    this.#subscriptions = [
      ...[typed ?? [], unsubscribe, recorded].flat().map((end) => new vscode.Disposable(end)),
      panel.webview.onDidReceiveMessage((message) => this.#receive(message)),
      panel.onDidChangeViewState(() => this.#attend()),
    ];
    this.#load(this.#news());
    this.#attend();
  }

  /** Opens a view in the page, now or as soon as the page has the topology. */
  show(wanted: WantedView): void {
    this.#wanted = wanted;
    this.#selected = undefined;
    this.#soon();
  }

  /** Tells the page which node was selected in the tree. */
  follow(nodeId: string): void {
    this.#selected = nodeId;
    this.#soon();
  }

  /** Stops serving the page. The panel itself is closed by VS Code or {@link Panels}. */
  dispose(): void {
    this.#isDisposed = true;
    clearTimeout(this.#timer);
    this.#programs.dispose();
    this.#access.dispose();
    for (const timer of this.#calls.values()) clearInterval(timer);
    this.#options.monitor.attention(this.#who, undefined);
    vscode.Disposable.from(...this.#subscriptions).dispose();
    this.#pace.reset();
    this.#calls.clear();
    if (this.#hasConsole) void this.#run({ name: 'console', action: 'close' });
    if (this.#watchesSteps) void this.#run({ name: 'step', action: 'unwatch' });
  }

  get #who(): string {
    return `panel:${this.#id}`;
  }

  /** VS Code discards a hidden page and loads it again when it is shown; the page then reports that it is ready. */
  #attend(): void {
    const { visible } = this.#panel;
    if (visible === this.#visible) return;
    this.#visible = visible;
    this.#options.monitor.attention(this.#who, visible ? this.#id : undefined);
    if (visible) {
      this.#soon();
      return;
    }
    this.#ready = false;
    // VS Code reloads the page from this HTML when it is shown again, so it must not contain data that will be stale by
    // then.
    this.#load([]);
  }

  #load(first: readonly ToPage[]): void {
    const { extension, workspaceState } = this.#options;
    this.#panel.webview.html = pageHtml({
      ...pageFiles(extension),
      nonce: randomBytes(16).toString('base64url'),
      lang: vscode.env.language,
      title: this.#title(),
      first,
      asTable: workspaceState.get(AS_TABLE) === true,
      consoleLayout: readConsoleLayout(workspaceState.get(CONSOLE_LAYOUT)),
    });
  }

  #remember(key: string, value: unknown): void {
    const { workspaceState, log } = this.#options;
    workspaceState
      .update(key, value)
      .then(undefined, (error: unknown) => log.warn(`${key} was not saved: ${errorMessage(error)}`));
  }

  #news(): ToPage[] {
    const { store, now } = this.#options.monitor;
    const { history, findings, nextStarts } = this.#options.records;
    const next = nextStarts?.of(this.#id);
    return this.#feed.next({
      topology: store.get(this.#id),
      listed: store.listed,
      engine: store.engine,
      now: now(),
      programs: this.#programs.current,
      outages: history.outages(this.#id),
      notChecked: findings.notChecked(this.#id),
      conditions: findings.conditions(this.#id),
      access: this.#access.current,
      nextStart: next && shownStart(next),
      drill: this.#drill.current(),
      step: stepStatuses.of(this.#id),
    });
  }

  #soon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#update();
    }, GATHER_MS);
  }

  /** @param isUrgent whether the user is waiting for it, so that it does not wait for the window */
  #update(isUrgent = Boolean(this.#wanted ?? this.#selected)): void {
    this.#panel.title = this.#title();
    // Also while the page is hidden: whoever looks into a missing program's code expects it to be listed afterwards.
    const topology = this.#options.monitor.store.get(this.#id);
    if (topology) this.#programs.update(topology);
    if (!this.#ready || !this.#panel.visible) return;
    if (topology?.exercise && !this.#watchesSteps) {
      this.#watchesSteps = true;
      void this.#run({ name: 'step', action: 'watch' });
    }
    const examined = this.#options.records.findings.examined(this.#id);
    if (examined) this.#access.update(examined);
    const post = (): PromiseLike<unknown>[] => this.#news().map((message) => this.#post(message));
    if (isUrgent || !topology) post();
    else this.#pace.send(post);
    if (!topology) return;
    if (this.#wanted) this.#post({ kind: 'open', ...this.#wanted });
    if (this.#selected) this.#post({ kind: 'selected', node: this.#selected });
    this.#wanted = undefined;
    this.#selected = undefined;
  }

  #receive(raw: unknown): void {
    const message = parseToHost(raw);
    if (!message) {
      this.#logRefusal(`panel ${this.#id}: rejected a message that is not part of the protocol`);
    } else if (message.kind === 'refused') {
      this.#logRefusal(`panel ${this.#id}: the page refused a message: ${message.why}`);
    } else if (message.kind === 'ready') {
      this.#ready = true;
      this.#pace.reset();
      this.#feed.forget();
      this.#update(true);
    } else if (message.kind === 'showTable') {
      this.#remember(AS_TABLE, message.asTable);
    } else if (message.kind === 'consoleLayout') {
      this.#remember(CONSOLE_LAYOUT, readConsoleLayout(message));
    } else {
      this.#answer(message.id, message.call).catch((error: unknown) =>
        this.#options.log.error(`panel ${this.#id}: ${errorMessage(error)}`),
      );
    }
  }

  /**
   * Handles a call from the page, however long it takes, and meanwhile keeps telling the page that it is in progress.
   */
  async #answer(id: number, unchecked: unknown): Promise<void> {
    const call = (await import('../../../protocol-calls')).parsePageCall(unchecked);
    if (this.#isDisposed) return;
    if (!call) return this.#logRefusal(`panel ${this.#id}: rejected a call that is not part of the protocol`);
    this.#hasConsole ||= call.name === 'console';
    const timer = setInterval(() => this.#post({ kind: 'working', id }), WORKING_MS);
    // A reloaded page numbers its calls from 1 again, and must not receive the reply to an earlier call with the same
    // id.
    clearInterval(this.#calls.get(id));
    this.#calls.set(id, timer);
    const result = await this.#run(call);
    clearInterval(timer);
    if (this.#calls.get(id) !== timer) return;
    this.#calls.delete(id);
    this.#post({ kind: 'reply', id, result });
  }

  /** Runs a page's call and always returns a result, so that the page never waits forever. */
  async #run(call: PageCall): Promise<CallResult> {
    const { log, runPageCall } = this.#options;
    try {
      if (call.name === 'remedy') {
        await this.#remedies[call.id]?.run();
        return { ok: true };
      }
      const value = await runPageCall(this.#id, call);
      return value === undefined ? { ok: true } : { ok: true, value };
    } catch (error) {
      // The user canceled; there is nothing for the page to report.
      if (error instanceof Cancelled) return { ok: true };
      if (error instanceof PageFailure) {
        const remedies = error.remedies.map((one) => ({
          id: this.#remedies.push(one) - 1,
          title: one.title,
        }));
        return { ok: false, message: error.message, ...(remedies.length > 0 && { remedies }) };
      }
      log.error(
        `page call: ${error instanceof Error ? (error.stack ?? error.message) : errorMessage(error)}`,
      );
      return { ok: false, message: errorMessage(error) };
    }
  }

  #post(message: ToPage): PromiseLike<unknown> {
    return this.#panel.webview.postMessage(message).then(undefined, (error: unknown) => {
      // The panel was closed, or its page is not loaded yet; it asks for everything once it is.
      this.#options.log.debug(`panel ${this.#id}: message not delivered: ${errorMessage(error)}`);
    });
  }

  #title(): string {
    return this.#options.monitor.store.get(this.#id)?.name ?? (this.#panel.title || t('Topology'));
  }
}

/**
 * Minimum interval between two log entries, ms; refusals in between are only counted, so that a broken page cannot
 * flood the log.
 */
const QUIET_MS = 10_000;

const MAX_LOGGED_LENGTH = 200;

/** Logs messages refused by the page or by the extension. None should be. */
function refusalLog(log: Log, now: () => number): (what: string) => void {
  let last = Number.NEGATIVE_INFINITY;
  let unsaid = 0;
  return (what) => {
    const at = now();
    if (at - last < QUIET_MS) {
      unsaid++;
      return;
    }
    const more = unsaid === 0 ? '' : ` (and ${unsaid} more since the last that was written)`;
    // It may quote the page, so it is shortened and kept on one line.
    log.warn(what.replace(/\p{Cc}+/gu, ' ').slice(0, MAX_LOGGED_LENGTH) + more);
    last = at;
    unsaid = 0;
  };
}

let read: { readonly script: string; readonly style: string } | undefined;

/** The page's script and style sheet; read once. */
function pageFiles(extension: vscode.Uri) {
  const fileOf = (name: string) => readFileSync(vscode.Uri.joinPath(extension, 'dist', name).fsPath, 'utf8');
  read ??= { script: fileOf('page.js'), style: fileOf('page.css') };
  return read;
}
