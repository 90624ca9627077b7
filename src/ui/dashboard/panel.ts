import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as vscode from 'vscode';
import { l10n } from 'vscode';
import { pageHtml } from '../../../webview-ui/shell';
import { MAX_ACTIVITY_ENTRIES } from '../../core/activity/activity-log';
import { Cancelled, errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { summarizeNextStart } from '../../core/model/observed/next-start';
import { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';
import { ClientAccessWatch } from '../../diagnosis/watch/client-access-watch';
import { runningDrills } from '../../drills/drill/running-drills';
import { ConnectedProgramList } from '../../drills/programs/connected-programs';
import { transcriptOf } from '../../learn/console/transcript';
import {
  CALL_HEARTBEAT_INTERVAL_MS,
  type MessageToPage,
  type PageCall,
  type PageCallResult,
  parseMessageToExtension,
  type RequestedDashboardView,
  readConsoleLayout,
  type TopologyPageCall,
} from '../../protocol';
import { onAskingChange } from '../core/dialogs/open-questions';
import { t } from '../core/localize';
import type { NotificationButton } from '../core/notice';
import { DashboardDrillSelector } from '../drills/dashboard-drill';
import { exerciseStepStatuses } from '../learn/step-statuses';
import { DashboardMessageFeed, type PageDataSources } from './page-feed';
import { PageLoadWatchdog } from './page-load-watchdog';
import { DashboardUpdateThrottle } from './update-throttle';

/** The keys in the workspace's storage. */
const SHOW_AS_TABLE_KEY = 'dashboard.asTable';
const CONSOLE_LAYOUT_KEY = 'dashboard.consoleLayout';

/** Changes within this interval are sent together, ms. */
const UPDATE_DELAY_MS = 100;

export interface DashboardPanelOptions {
  readonly extensionUri: vscode.Uri;
  /** Keeps whether the user prefers the table of nodes. */
  readonly workspaceState: vscode.Memento;
  readonly monitor: TopologySource;
  readonly log: Log;
  /** @throws PageFailure, Cancelled */
  readonly runPageCall: (topologyId: string, call: TopologyPageCall) => Promise<unknown>;
  readonly dataSources: PageDataSources;
  /** Opens a new panel in place of this one, whose page does not load. */
  readonly replacePanel: (failedLoadCount: number, pendingView: RequestedDashboardView | undefined) => void;
  /** How often the page has failed to load in the panels that this one replaces. */
  readonly failedLoadCount: number;
}

/** A failure as a page shows it: one message, and the same remedies as in a notification. */
export class PageFailure extends Error {
  override readonly name = 'PageFailure';
  constructor(
    message: string,
    readonly remedies: readonly NotificationButton[],
  ) {
    super(message);
  }
}

/** A topology's dashboard panel: keeps its page up to date while it is visible, and handles the page's calls. */
export class DashboardPanel implements vscode.Disposable {
  readonly #panel: vscode.WebviewPanel;
  readonly #topologyId: string;
  readonly #options: DashboardPanelOptions;
  readonly #feed: DashboardMessageFeed;
  readonly #connectedPrograms: ConnectedProgramList;
  readonly #clientAccess: ClientAccessWatch;
  readonly #drill: DashboardDrillSelector;
  readonly #logRejectedMessage: (message: string) => void;
  readonly #loadWatchdog: PageLoadWatchdog;
  readonly #subscriptions: vscode.Disposable[];
  /** Calls in progress by id, each with the timer that tells the page so. */
  readonly #heartbeatTimersByCallId = new Map<number, NodeJS.Timeout>();
  /** The remedies offered to the page; each is identified by its position. */
  readonly #remedies: NotificationButton[] = [];
  #updateTimer: NodeJS.Timeout | undefined;
  #pendingView: RequestedDashboardView | undefined;
  /** The node that was selected in the tree since the page was last updated. */
  #selectedNodeId: string | undefined;
  #isPageReady = false;
  #hasConsole = false;
  #isWatchingExerciseSteps = false;
  #isDisposed = false;
  #isVisible: boolean | undefined;
  readonly #throttle = new DashboardUpdateThrottle(() => this.#scheduleUpdate());

  constructor(panel: vscode.WebviewPanel, topologyId: string, options: DashboardPanelOptions) {
    this.#panel = panel;
    this.#topologyId = topologyId;
    this.#options = options;
    // In English, there is no bundle of translations.
    this.#feed = new DashboardMessageFeed(() => l10n.bundle ?? {}, options.dataSources);
    this.#connectedPrograms = new ConnectedProgramList(
      options.monitor,
      () => this.#scheduleUpdate(),
      () => options.dataSources.activity.latestEntries(topologyId, MAX_ACTIVITY_ENTRIES),
    );
    this.#clientAccess = new ClientAccessWatch(options.monitor, () => this.#scheduleUpdate());
    this.#drill = new DashboardDrillSelector(options.monitor.store, topologyId);
    this.#logRejectedMessage = createRejectedMessageLogger(options.log, options.monitor.now);
    this.#loadWatchdog = new PageLoadWatchdog((count) => this.#onLoadTimeout(count), options.failedLoadCount);
    const unsubscribe = options.monitor.store.subscribe((change) => {
      if (change.kind !== 'topology' || change.id === topologyId) this.#scheduleUpdate();
    });
    const { activity, migrations, diagnoser: findings, nextStartCache: nextStarts } = options.dataSources;
    const unsubscribeSources = [
      activity,
      migrations,
      findings,
      nextStarts ?? [],
      runningDrills,
      exerciseStepStatuses,
    ]
      .flat()
      .map((source) =>
        source.onChange((id) => {
          if (id === topologyId) this.#scheduleUpdate();
        }),
      );
    // Only the topologies of an engine have a console.
    const transcript =
      options.monitor instanceof EngineMonitor ? transcriptOf(options.monitor, topologyId) : undefined;
    const unsubscribeConsole = transcript?.onChange((change) => {
      // A page that is loaded later asks for a replay.
      if (this.#isVisible) this.#post({ kind: 'console', ...change });
    });
    const unsubscribeAsking = onAskingChange((isAsking) => this.#post({ kind: 'asking', isAsking }));
    this.#subscriptions = [
      ...[unsubscribeConsole ?? [], unsubscribeAsking, unsubscribe, unsubscribeSources]
        .flat()
        .map((dispose) => new vscode.Disposable(dispose)),
      panel.webview.onDidReceiveMessage((message) => this.#onMessage(message)),
      panel.onDidChangeViewState(() => this.#onVisibilityChanged()),
    ];
    this.#loadPage(this.#pendingMessages());
    this.#onVisibilityChanged();
  }

  /** Opens a view in the page, now or as soon as the page has the topology. */
  showView(view: RequestedDashboardView): void {
    this.#pendingView = view;
    this.#selectedNodeId = undefined;
    this.#scheduleUpdate();
  }

  /** Makes the page show the topology instead of a report, unless another view has just been requested. */
  closeReport(): void {
    this.#pendingView ??= { closesReport: true };
    this.#scheduleUpdate();
  }

  /** Tells the page which node was selected in the tree. */
  selectNode(nodeId: string): void {
    this.#selectedNodeId = nodeId;
    this.#scheduleUpdate();
  }

  /** Stops serving the page. The panel itself is closed by VS Code or {@link DashboardPanels}. */
  dispose(): void {
    this.#isDisposed = true;
    clearTimeout(this.#updateTimer);
    this.#loadWatchdog.stop();
    this.#connectedPrograms.dispose();
    this.#clientAccess.dispose();
    for (const timer of this.#heartbeatTimersByCallId.values()) clearInterval(timer);
    this.#options.monitor.setViewing(this.#viewerId, undefined);
    vscode.Disposable.from(...this.#subscriptions).dispose();
    this.#throttle.reset();
    this.#heartbeatTimersByCallId.clear();
    if (this.#hasConsole) void this.#runCall({ name: 'console', action: 'close' });
    if (this.#isWatchingExerciseSteps) void this.#runCall({ name: 'step', action: 'unwatch' });
  }

  get #viewerId(): string {
    return `panel:${this.#topologyId}`;
  }

  /** VS Code discards a hidden page and loads it again when it is shown; the page then reports that it is ready. */
  #onVisibilityChanged(): void {
    const { visible } = this.#panel;
    if (visible === this.#isVisible) return;
    this.#isVisible = visible;
    this.#options.monitor.setViewing(this.#viewerId, visible ? this.#topologyId : undefined);
    if (visible) {
      if (!this.#isPageReady) this.#loadWatchdog.start();
      this.#scheduleUpdate();
      return;
    }
    this.#loadWatchdog.stop();
    this.#isPageReady = false;
    // VS Code reloads the page from this HTML when it is shown again, so it must not contain data that will be stale by
    // then.
    this.#loadPage([]);
  }

  /**
   * New HTML keeps the tab and the page's state, so it is tried first. It does not help if VS Code's own frame around the
   * page has not loaded; only a new panel gets a new frame.
   */
  #onLoadTimeout(failedLoadCount: number): void {
    this.#options.log.warn(`panel ${this.#topologyId}: the page has not loaded; loading it again`);
    if (failedLoadCount > 1) {
      this.#options.replacePanel(failedLoadCount, this.#pendingView);
      return;
    }
    this.#feed.reset();
    this.#loadPage(this.#pendingMessages());
    this.#loadWatchdog.start();
  }

  #loadPage(initialMessages: readonly MessageToPage[]): void {
    const { extensionUri, workspaceState } = this.#options;
    this.#panel.webview.html = pageHtml({
      ...readPageFiles(extensionUri),
      nonce: randomBytes(16).toString('base64url'),
      lang: vscode.env.language,
      title: this.#title(),
      initialMessages,
      showsNodeTable: workspaceState.get(SHOW_AS_TABLE_KEY) === true,
      consoleLayout: readConsoleLayout(workspaceState.get(CONSOLE_LAYOUT_KEY)),
    });
  }

  #savePreference(key: string, value: unknown): void {
    const { workspaceState, log } = this.#options;
    workspaceState
      .update(key, value)
      .then(undefined, (error: unknown) => log.warn(`${key} was not saved: ${errorMessage(error)}`));
  }

  #pendingMessages(): MessageToPage[] {
    const { store, now } = this.#options.monitor;
    const { history, diagnoser: findings, nextStartCache: nextStarts } = this.#options.dataSources;
    const nextStart = nextStarts?.predictionOf(this.#topologyId);
    return this.#feed.nextMessages({
      topology: store.get(this.#topologyId),
      areContainersListed: store.hasBeenListed,
      engineStatus: store.engineStatus,
      now: now(),
      connectedPrograms: this.#connectedPrograms.current,
      outages: history.outages(this.#topologyId),
      uncheckedNote: findings.describeUnchecked(this.#topologyId),
      failoverConditions: findings.failoverConditionsOf(this.#topologyId),
      clientAccess: this.#clientAccess.current,
      nextStart: nextStart && summarizeNextStart(nextStart),
      runningDrill: this.#drill.current(),
      exerciseStepStatus: exerciseStepStatuses.of(this.#topologyId),
    });
  }

  #scheduleUpdate(): void {
    this.#updateTimer ??= setTimeout(() => {
      this.#updateTimer = undefined;
      this.#update();
    }, UPDATE_DELAY_MS);
  }

  /** @param isUrgent whether the user is waiting for the update, which then bypasses the throttle */
  #update(isUrgent = Boolean(this.#pendingView ?? this.#selectedNodeId)): void {
    this.#panel.title = this.#title();
    // Also while the page is hidden: whoever looks into a missing program's code expects it to be listed afterwards.
    const topology = this.#options.monitor.store.get(this.#topologyId);
    if (topology) this.#connectedPrograms.update(topology);
    if (!this.#isPageReady || !this.#panel.visible) return;
    if (topology?.exercise && !this.#isWatchingExerciseSteps) {
      this.#isWatchingExerciseSteps = true;
      void this.#runCall({ name: 'step', action: 'watch' });
    }
    const examinedTopology = this.#options.dataSources.diagnoser.topologyWithEvidence(this.#topologyId);
    if (examinedTopology) this.#clientAccess.update(examinedTopology);
    const postPendingMessages = (): PromiseLike<unknown>[] =>
      this.#pendingMessages().map((message) => this.#post(message));
    if (isUrgent || !topology) postPendingMessages();
    else this.#throttle.send(postPendingMessages);
    if (!topology) return;
    if (this.#pendingView) this.#post({ kind: 'open', ...this.#pendingView });
    if (this.#selectedNodeId) this.#post({ kind: 'selected', node: this.#selectedNodeId });
    this.#pendingView = undefined;
    this.#selectedNodeId = undefined;
  }

  #onMessage(raw: unknown): void {
    this.#loadWatchdog.onPageLoaded();
    const message = parseMessageToExtension(raw);
    if (!message) {
      this.#logRejectedMessage(
        `panel ${this.#topologyId}: rejected a message that is not part of the protocol`,
      );
    } else if (message.kind === 'refused') {
      this.#logRejectedMessage(`panel ${this.#topologyId}: the page refused a message: ${message.why}`);
    } else if (message.kind === 'ready') {
      this.#isPageReady = true;
      this.#throttle.reset();
      this.#feed.reset();
      this.#update(true);
    } else if (message.kind === 'showTable') {
      this.#savePreference(SHOW_AS_TABLE_KEY, message.asTable);
    } else if (message.kind === 'consoleLayout') {
      this.#savePreference(CONSOLE_LAYOUT_KEY, readConsoleLayout(message));
    } else {
      this.#handleCall(message.id, message.call).catch((error: unknown) =>
        this.#options.log.error(`panel ${this.#topologyId}: ${errorMessage(error)}`),
      );
    }
  }

  /**
   * Handles a call from the page, however long it takes, and meanwhile keeps telling the page that it is in progress.
   */
  async #handleCall(id: number, rawCall: unknown): Promise<void> {
    const call = (await import('../../protocol-calls')).parsePageCall(rawCall);
    if (this.#isDisposed) return;
    if (!call)
      return this.#logRejectedMessage(
        `panel ${this.#topologyId}: rejected a call that is not part of the protocol`,
      );
    this.#hasConsole ||= call.name === 'console';
    const timer = setInterval(() => this.#post({ kind: 'working', id }), CALL_HEARTBEAT_INTERVAL_MS);
    // A reloaded page numbers its calls from 1 again, and must not receive the reply to an earlier call with the same
    // id.
    clearInterval(this.#heartbeatTimersByCallId.get(id));
    this.#heartbeatTimersByCallId.set(id, timer);
    const result = await this.#runCall(call);
    clearInterval(timer);
    if (this.#heartbeatTimersByCallId.get(id) !== timer) return;
    this.#heartbeatTimersByCallId.delete(id);
    this.#post({ kind: 'reply', id, result });
  }

  /** Runs a page's call and always returns a result, so that the page never waits forever. */
  async #runCall(call: PageCall): Promise<PageCallResult> {
    const { log, runPageCall } = this.#options;
    try {
      if (call.name === 'remedy') {
        await this.#remedies[call.id]?.run();
        return { ok: true };
      }
      const value = await runPageCall(this.#topologyId, call);
      return value === undefined ? { ok: true } : { ok: true, value };
    } catch (error) {
      // The user canceled; there is nothing for the page to report.
      if (error instanceof Cancelled) return { ok: true };
      if (error instanceof PageFailure) {
        const remedies = error.remedies.map((remedy) => ({
          id: this.#remedies.push(remedy) - 1,
          title: remedy.title,
        }));
        return { ok: false, message: error.message, ...(remedies.length > 0 && { remedies }) };
      }
      log.error(
        `page call: ${error instanceof Error ? (error.stack ?? error.message) : errorMessage(error)}`,
      );
      return { ok: false, message: errorMessage(error) };
    }
  }

  #post(message: MessageToPage): PromiseLike<unknown> {
    return this.#panel.webview.postMessage(message).then(undefined, (error: unknown) => {
      // The panel was closed, or its page is not loaded yet; it asks for everything once it is.
      this.#options.log.debug(`panel ${this.#topologyId}: message not delivered: ${errorMessage(error)}`);
    });
  }

  #title(): string {
    return this.#options.monitor.store.get(this.#topologyId)?.name ?? (this.#panel.title || t('Topology'));
  }
}

/**
 * Minimum interval between two log entries, ms; refusals in between are only counted, so that a broken page cannot
 * flood the log.
 */
const MIN_LOG_INTERVAL_MS = 10_000;

const MAX_LOGGED_LENGTH = 200;

/** Logs messages refused by the page or by the extension. None should be. */
function createRejectedMessageLogger(log: Log, now: () => number): (description: string) => void {
  let lastLoggedAt = Number.NEGATIVE_INFINITY;
  let suppressedCount = 0;
  return (description) => {
    const at = now();
    if (at - lastLoggedAt < MIN_LOG_INTERVAL_MS) {
      suppressedCount++;
      return;
    }
    const suffix =
      suppressedCount === 0 ? '' : ` (and ${suppressedCount} more since the last that was written)`;
    // It may quote the page, so it is shortened and kept on one line.
    log.warn(description.replace(/\p{Cc}+/gu, ' ').slice(0, MAX_LOGGED_LENGTH) + suffix);
    lastLoggedAt = at;
    suppressedCount = 0;
  };
}

let cachedPageFiles: { readonly script: string; readonly style: string } | undefined;

/** The page's script and style sheet; read once. */
function readPageFiles(extensionUri: vscode.Uri) {
  const readDistFile = (name: string) =>
    readFileSync(vscode.Uri.joinPath(extensionUri, 'dist', name).fsPath, 'utf8');
  cachedPageFiles ??= { script: readDistFile('page.js'), style: readDistFile('page.css') };
  return cachedPageFiles;
}
