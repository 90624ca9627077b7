import { SECRET_MASK } from '../../src/core/model/mask';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { ServerCommandInfo } from '../../src/learn/console/command-list';
import {
  type ConsoleEntry,
  type ConsoleUpdate,
  MAX_CONSOLE_ENTRIES,
  mergeConsoleEntries,
} from '../../src/learn/console/entry';
import { hasPromptOrShellProgram } from '../../src/learn/paste/line-patterns';
import type { ConsoleCall, PageCallResult } from '../../src/protocol';
import { t } from '../l10n';
import { memoizeLast } from '../rendering/memo';
import { isKeyPathOutdated } from './outdated-path';
import { PasteController } from './paste-controller';
import type { PastedTextContext } from './pasted-text';
import type { PersistedConsole } from './persisted-console';
import { type ConsoleLineOutcome, ConsoleLineQueues, type QueuedLine } from './queues';

/** How long the diagram shows the path of a key, which says nothing about the present. ms */
const KEY_PATH_BADGE_DURATION_MS = 30_000;

/** Changes of the input within this interval reach the extension together, ms. */
const SAVE_UNSENT_DELAY_MS = 100;

const EMPTY = { commands: [], names: {} } as const;

const withoutCleared = memoizeLast(
  (entries: readonly ConsoleEntry[], cleared: readonly string[] | undefined) =>
    cleared?.length ? entries.filter(({ id }) => !cleared.includes(id)) : entries,
);

/** The page's side of the console: the entries, the input, and the servers' command lists. */
export class ConsoleModel {
  entries: readonly ConsoleEntry[] = [];
  modeByNodeName: ConsoleUpdate['promptSuffixByNode'] = {};
  unsavedReason: string | undefined;
  lastCallError: string | undefined;
  /** The text in the input. It may hold a password, so VS Code is never asked to keep it. */
  inputText = '';
  /** The last command that was typed since the page was loaded. The diagram shows the path of its key. */
  latestEntry: ConsoleEntry | undefined;
  readonly pasteController = new PasteController({
    pasteContext: () => this.pasteContext(),
    modeByNodeName: () => this.modeByNodeName,
    send: ({ node, line }) => {
      this.lastCallError = undefined;
      return this.lineQueues.run(node.id, { line, isPasted: true });
    },
    cancel: (node) => this.cancel(node),
    rememberNodeAliases: (names) => this.persist({ names: { ...this.persistedState?.names, ...names } }),
    onChange: () => this.onInputChanged(),
  });
  readonly lineQueues = new ConsoleLineQueues((node, line) => this.send(node, line));
  private target: { readonly current: NodeSnapshot; readonly topology: TopologySnapshot } | undefined;
  /** The topology when the path of the latest key became known. */
  private topologyAtLatestKeyPath: TopologySnapshot | undefined;
  /** Whether the draft has pasted lines, which are reviewed before they run. */
  private hasPastedLines = false;
  /** The draft that a proposed command has displaced. */
  private displacedDraft: { readonly node: string; readonly inputText: string } | undefined;
  private proposedLine: string | undefined;
  private saveTimer: ReturnType<typeof setTimeout> | undefined;
  private savedUnsentInput = '';
  /** How many lines at the start of the draft have returned from a queue. */
  private returnedLineCount = 0;
  private readonly commandListsByRunId = new Map<string, readonly ServerCommandInfo[]>();
  /** The run ids of servers whose commands are on their way. */
  private readonly fetchingRunIds = new Set<string>();
  /** The run ids of servers whose commands could not be fetched. */
  private readonly failedRunIds = new Set<string>();
  /** The ids of the entries whose start the page has seen. */
  private readonly startedEntryIds = new Set<string>();
  private historyCursor: { readonly lines: readonly string[]; at: number } | undefined;
  private replayState: 'needed' | 'asked' | 'failed' | 'done' = 'needed';

  constructor(
    private readonly callHost: (call: ConsoleCall) => Promise<PageCallResult>,
    private readonly redraw: () => void,
    /** Called when there is news about a command that was typed here. */
    private readonly onProgress: (entry: ConsoleEntry, previous: ConsoleEntry | undefined) => void,
    private readonly onPersist: (change: PersistedConsole) => void = () => {},
    public persistedState?: PersistedConsole | undefined,
  ) {}

  /** The entries in the log. Those that were cleared away are still in the history and the report. */
  get visibleEntries(): readonly ConsoleEntry[] {
    return withoutCleared(this.entries, this.persistedState?.cleared);
  }

  get hasStashedInput(): boolean {
    return this.displacedDraft !== undefined;
  }

  /** Called whenever the console is drawn. */
  setTargetNode(current: NodeSnapshot, topology: TopologySnapshot): void {
    this.target = { current, topology };
  }

  /** Called before the diagram is drawn. Drops the path of a key that a node may have discarded. */
  dropOutdatedKeyPath(topology: TopologySnapshot): void {
    const path = this.latestEntry?.path;
    if (!path) return;
    this.topologyAtLatestKeyPath ??= topology;
    if (isKeyPathOutdated(path, this.topologyAtLatestKeyPath, topology)) this.latestEntry = undefined;
  }

  isCommandRunningOn({ name }: NodeSnapshot): boolean {
    return this.entries.some(({ node, state, stream }) => node === name && state === 'running' && !stream);
  }

  /**
   * Whether the console may change its node by itself. No input may have been begun for the present node, and a command
   * must mean the same on both. Until the replay, neither is known.
   */
  canSwitchNode(from: NodeSnapshot, to: NodeSnapshot): boolean {
    const isIdle =
      this.inputText === '' &&
      this.pasteController.state === 'none' &&
      !this.lineQueues.isBusy(from.id) &&
      !this.isCommandRunningOn(from);
    return (
      this.replayState === 'done' &&
      isIdle &&
      !this.modeByNodeName[from.name] &&
      !this.modeByNodeName[to.name]
    );
  }

  persist(change: PersistedConsole): void {
    this.persistedState = { ...this.persistedState, ...change };
    this.onPersist(change);
    this.redraw();
  }

  clear(): void {
    this.lastCallError = undefined;
    this.persist({ cleared: this.entries.flatMap(({ id, state }) => (state === 'running' ? [] : id)) });
  }

  applyUpdate({ entries, promptSuffixByNode: modes, saveError: unsaved }: ConsoleUpdate): void {
    for (const entry of entries) {
      if (entry.state === 'running') this.startedEntryIds.add(entry.id);
      if ((entry.state === 'running' && !entry.stream) || entry.id === this.latestEntry?.id)
        this.latestEntry = entry;
      if (entry === this.latestEntry && !entry.path) this.topologyAtLatestKeyPath = undefined;
      if (entry === this.latestEntry && entry.path)
        setTimeout(() => this.removeKeyPath(entry), KEY_PATH_BADGE_DURATION_MS);
      if (this.startedEntryIds.has(entry.id))
        this.onProgress(
          entry,
          this.entries.find(({ id }) => id === entry.id),
        );
    }
    this.entries = mergeConsoleEntries(this.entries, entries).slice(-MAX_CONSOLE_ENTRIES);
    this.modeByNodeName = modes;
    this.unsavedReason = unsaved;
  }

  /** Fetches the earlier entries, once. */
  loadHistory(): void {
    if (this.replayState !== 'needed') return;
    this.replayState = 'asked';
    // By a second attempt, the extension may have this page's own input, which must not be added twice.
    const hasSavedInputBefore = this.savedUnsentInput !== '';
    void this.call({ name: 'console', action: 'replay' }, () => {
      this.replayState = 'failed';
    }).then((unsent) => {
      if (!hasSavedInputBefore && typeof unsent === 'string' && unsent !== '') {
        this.savedUnsentInput = unsent;
        this.setInputText([unsent, this.inputText].filter(Boolean).join('\n'));
      }
      if (this.replayState !== 'asked') return;
      this.replayState = 'done';
      this.redraw();
    });
  }

  /** A node's commands; none until they have been fetched. */
  commandInfosOf({ id, pollResult }: NodeSnapshot): readonly ServerCommandInfo[] {
    if (!('server' in pollResult)) return [];
    const { runId } = pollResult.server;
    if (!this.commandListsByRunId.has(runId)) {
      this.commandListsByRunId.set(runId, []);
      this.fetchingRunIds.add(runId);
      void this.call({ name: 'console', action: 'commands', node: id }).then((list) => {
        if (Array.isArray(list) && list.length > 0) this.commandListsByRunId.set(runId, list);
        else this.failedRunIds.add(runId);
        this.fetchingRunIds.delete(runId);
        this.redraw();
      });
    }
    return this.commandListsByRunId.get(runId) ?? EMPTY.commands;
  }

  setInputText(draft: string): void {
    if (this.inputText === '') this.forgetFailedFetches();
    this.inputText = draft;
    this.hasPastedLines &&= draft !== '';
    this.historyCursor = undefined;
    this.onInputChanged();
  }

  /** Puts a proposed command into the input. What the user had typed returns after it. */
  proposeLine(line: string): void {
    if (this.inputText.trim() !== '' && this.inputText !== this.proposedLine) {
      const node = this.target?.current.name ?? '';
      const earlierDrafts = this.displacedDraft
        ? [this.withPromptIfOtherNode(this.displacedDraft.node, this.displacedDraft.inputText)]
        : [];
      this.displacedDraft = { node, inputText: [this.inputText, ...earlierDrafts].join('\n') };
    }
    this.proposedLine = line;
    this.hasPastedLines = false;
    this.setInputText(line);
  }

  /** Moves through the earlier lines, beyond the newest of which is the draft. */
  recallHistoryLine(direction: -1 | 1): void {
    const typedEntries = this.entries.filter(
      ({ by, line }) => by === 'user' && !line.includes(SECRET_MASK) && !line.endsWith('…'),
    );
    const lines = typedEntries.map(({ line }) => line).filter((line, i, all) => line !== all[i + 1]);
    this.historyCursor ??= { lines: [...lines, this.inputText], at: lines.length };
    const line = this.historyCursor.lines[this.historyCursor.at + direction];
    if (line === undefined) return;
    this.historyCursor.at += direction;
    this.inputText = line;
    this.redraw();
  }

  /** Runs the draft's lines in order; those that are not sent return to the input. Lines from a tutorial are reviewed first. */
  async submit(node: NodeSnapshot): Promise<void> {
    const { inputText: draft, pasteController: paste } = this;
    const needsReview = this.hasPastedLines || hasPromptOrShellProgram(draft);
    this.lastCallError =
      needsReview && paste.state === 'running'
        ? t('Wait for the pasted commands to finish, or stop them.')
        : undefined;
    if (this.lastCallError) return this.redraw();
    // The input is emptied last, because it keeps the console on its node.
    if (needsReview || /^\s*(clear|cls)\s*$/i.test(draft)) {
      if (needsReview) paste.addForReview(draft);
      else this.clear();
      return this.resetInput();
    }
    if (paste.state === 'review') paste.show('paused');
    const lines = draft.split('\n').filter((line) => !/^\s*(#|$)/.test(line));
    const results = Promise.all(lines.map((line) => this.lineQueues.run(node.id, { line, isPasted: false })));
    this.resetInput();
    const outcomes = await results;
    const unsent = lines.filter((_, i) => outcomes[i] === 'unsent');
    if (unsent.length > 0) this.returnToInput(node.name, unsent);
    this.onInputChanged();
  }

  /** Esc: ends the nearest thing that is going on. @returns whether there was one */
  interrupt(node: NodeSnapshot): boolean {
    const stream = this.entries.findLast((entry) => entry.stream && entry.state === 'running');
    if (this.pasteController.state === 'running') this.pasteController.stop();
    else if (this.isCommandRunningOn(node) || this.lineQueues.isBusy(node.id)) this.cancel(node);
    else if (this.inputText !== '' || this.displacedDraft) this.resetInput();
    else if (this.pasteController.state === 'review') this.editPaste();
    else if (stream) this.stopStream(stream.id);
    else return false;
    return true;
  }

  cancel({ id }: NodeSnapshot): void {
    this.lineQueues.dropWaitingLines(id);
    void this.call({ name: 'console', action: 'cancel', node: id });
  }

  stopStream(entryId: string): void {
    void this.call({ name: 'console', action: 'stop', entry: entryId });
  }

  /** @returns whether the text goes to review; otherwise it belongs into the input */
  tryReviewPaste(text: string): boolean {
    if (this.inputText.trim() !== '' || this.pasteController.state === 'running') {
      this.hasPastedLines ||= text.trim().includes('\n');
      return false;
    }
    if (!this.pasteController.needsReview(text)) return false;
    this.lastCallError = undefined;
    this.pasteController.addForReview(text);
    return true;
  }

  editPaste(): void {
    const { unsentText } = this.pasteController;
    this.pasteController.discard();
    this.setInputText([unsentText, this.inputText].filter(Boolean).join('\n'));
    this.hasPastedLines = this.inputText !== '';
  }

  private pasteContext(): PastedTextContext | undefined {
    if (!this.target) return undefined;
    const { current, topology } = this.target;
    const source = [current, ...topology.nodes].find(({ pollResult }) => pollResult.kind === 'data');
    const list = source ? this.commandInfosOf(source) : EMPTY.commands;
    const isFetching =
      source && 'server' in source.pollResult && this.fetchingRunIds.has(source.pollResult.server.runId);
    return {
      topology,
      consoleNode: current,
      list: isFetching ? undefined : list,
      rememberedNodeNames: this.persistedState?.names ?? EMPTY.names,
    };
  }

  resetInput(): void {
    const { displacedDraft } = this;
    this.displacedDraft = undefined;
    this.hasPastedLines = false;
    this.returnedLineCount = 0;
    this.setInputText(
      displacedDraft ? this.withPromptIfOtherNode(displacedDraft.node, displacedDraft.inputText) : '',
    );
  }

  /** Puts lines before what is being typed, and after those that have just returned. */
  private returnToInput(node: string, lines: readonly string[]): void {
    const draftLines = this.inputText === '' ? [] : this.inputText.split('\n');
    this.lastCallError ??= t('The lines that were not sent are back in the input.');
    this.setInputText(
      draftLines
        .toSpliced(this.returnedLineCount, 0, this.withPromptIfOtherNode(node, lines.join('\n')))
        .join('\n'),
    );
    this.returnedLineCount += lines.length;
  }

  /** Lines for another node than the console's get its prompt, so that they still run there. */
  private withPromptIfOtherNode(node: string, lines: string): string {
    if (node === this.target?.current.name) return lines;
    return lines.replace(/^.+$/gm, (line) => (hasPromptOrShellProgram(line) ? line : `${node}> ${line}`));
  }

  private async send(node: string, { line, isPasted }: QueuedLine): Promise<ConsoleLineOutcome> {
    this.onInputChanged();
    const hasSucceeded = await this.call({ name: 'console', action: 'run', node, line, isPasted });
    return hasSucceeded === undefined ? 'unsent' : hasSucceeded ? 'done' : 'failed';
  }

  /** Redraws, and has the extension keep all that has not been sent: VS Code discards a page that is out of sight. */
  private onInputChanged(): void {
    this.redraw();
    this.saveTimer ??= setTimeout(() => {
      this.saveTimer = undefined;
      const queued = (this.target?.topology.nodes ?? []).map(({ id, name }) =>
        this.withPromptIfOtherNode(name, this.lineQueues.waitingLines(id).join('\n')),
      );
      const displacedLines =
        this.displacedDraft &&
        this.withPromptIfOtherNode(this.displacedDraft.node, this.displacedDraft.inputText);
      const unsent = [...queued, this.pasteController.unsentText, this.inputText, displacedLines]
        .filter(Boolean)
        .join('\n');
      if (unsent !== this.savedUnsentInput) void this.call({ name: 'console', action: 'keep', unsent });
      this.savedUnsentInput = unsent;
    }, SAVE_UNSENT_DELAY_MS);
  }

  /** Called once for each new line. Trying again at each redraw would never end, since a failure causes a redraw. */
  private forgetFailedFetches(): void {
    for (const runId of this.failedRunIds) this.commandListsByRunId.delete(runId);
    this.failedRunIds.clear();
    if (this.replayState === 'failed') this.replayState = 'needed';
  }

  private removeKeyPath(entry: ConsoleEntry): void {
    if (this.latestEntry !== entry) return;
    this.latestEntry = undefined;
    this.redraw();
  }

  private async call(call: ConsoleCall, onFailure?: () => void): Promise<unknown> {
    const result = await this.callHost(call);
    if (result.ok) return result.value;
    onFailure?.();
    this.lastCallError = result.message;
    this.redraw();
    return undefined;
  }
}
