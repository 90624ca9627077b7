import { MASK } from '../../src/core/model/mask';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { ListedCommand } from '../../src/learn/console/command-list';
import {
  type ConsoleEntry,
  type ConsoleNews,
  SHOWN_ENTRIES,
  uniteEntries,
} from '../../src/learn/console/entry';
import { hasPromptOrProgram } from '../../src/learn/paste/line-patterns';
import type { CallResult, ConsoleCall } from '../../src/protocol';
import { t } from '../l10n';
import { memo } from '../rendering/memo';
import type { KeptConsole } from './kept';
import { isPathOutdated } from './outdated-path';
import type { Surroundings } from './pasted-text';
import { Pasting } from './pasting';
import { NodeQueues, type Outcome, type QueuedLine } from './queues';

/** How long the diagram shows the way of a key, which says nothing about the present. ms */
const MARKED_MS = 30_000;

/** Changes of the input within this interval reach the extension together, ms. */
const KEEP_MS = 100;

const NONE = { commands: [], names: {} } as const;

const withoutCleared = memo((entries: readonly ConsoleEntry[], cleared: readonly string[] | undefined) =>
  cleared?.length ? entries.filter(({ id }) => !cleared.includes(id)) : entries,
);

/** The page's side of the console: the entries, the input, and the servers' command lists. */
export class ConsoleModel {
  entries: readonly ConsoleEntry[] = [];
  modes: ConsoleNews['modes'] = {};
  unsaved: string | undefined;
  /** Why the last call failed. */
  failure: string | undefined;
  /** The text in the input. It may hold a password, so VS Code is never asked to keep it. */
  draft = '';
  /** The last command that was typed since the page was loaded. The diagram shows the way of its key. */
  latest: ConsoleEntry | undefined;
  readonly paste = new Pasting({
    surroundings: () => this.surroundings(),
    modes: () => this.modes,
    send: ({ node, line }) => {
      this.failure = undefined;
      return this.queues.run(node.id, { line, isPasted: true });
    },
    cancel: (node) => this.cancel(node),
    remember: (names) => this.keep({ names: { ...this.kept?.names, ...names } }),
    changed: () => this.changed(),
  });
  readonly queues = new NodeQueues((node, line) => this.send(node, line));
  private place: { readonly current: NodeSnapshot; readonly topology: TopologySnapshot } | undefined;
  /** The topology when the way of the latest key became known. */
  private topologyAtLatest: TopologySnapshot | undefined;
  /** Whether the draft has pasted lines, which are reviewed before they run. */
  private isPasted = false;
  /** The draft that a proposed command has displaced. */
  private setAside: { readonly node: string; readonly draft: string } | undefined;
  private proposal: string | undefined;
  private keeping: ReturnType<typeof setTimeout> | undefined;
  private keptUnsent = '';
  /** How many lines at the start of the draft have returned from a queue. */
  private returned = 0;
  private readonly lists = new Map<string, readonly ListedCommand[]>();
  /** The run ids of servers whose commands are on their way. */
  private readonly fetching = new Set<string>();
  /** The run ids of servers whose commands could not be fetched. */
  private readonly missingLists = new Set<string>();
  /** The ids of the entries whose start the page has seen. */
  private readonly witnessed = new Set<string>();
  private recalled: { readonly lines: readonly string[]; at: number } | undefined;
  private replay: 'needed' | 'asked' | 'failed' | 'done' = 'needed';

  constructor(
    private readonly ask: (call: ConsoleCall) => Promise<CallResult>,
    private readonly redraw: () => void,
    /** Called when there is news about a command that was typed here. */
    private readonly onProgress: (entry: ConsoleEntry, before: ConsoleEntry | undefined) => void,
    private readonly onKeep: (change: KeptConsole) => void = () => {},
    public kept?: KeptConsole | undefined,
  ) {}

  /** The entries in the log. Those that were cleared away are still in the history and the report. */
  get shown(): readonly ConsoleEntry[] {
    return withoutCleared(this.entries, this.kept?.cleared);
  }

  get hasSetAside(): boolean {
    return this.setAside !== undefined;
  }

  /** Called whenever the console is drawn. */
  attend(current: NodeSnapshot, topology: TopologySnapshot): void {
    this.place = { current, topology };
  }

  /** Called before the diagram is drawn. Drops the marks of a key that a node may have discarded. */
  checkMarks(topology: TopologySnapshot): void {
    const path = this.latest?.path;
    if (!path) return;
    this.topologyAtLatest ??= topology;
    if (isPathOutdated(path, this.topologyAtLatest, topology)) this.latest = undefined;
  }

  isRunning({ name }: NodeSnapshot): boolean {
    return this.entries.some(({ node, state, stream }) => node === name && state === 'running' && !stream);
  }

  /**
   * Whether the console may change its node unasked. Nothing may have been begun for the present one, and a command must mean
   * the same on both. Until the replay, neither is known.
   */
  canMove(from: NodeSnapshot, to: NodeSnapshot): boolean {
    const isIdle =
      this.draft === '' &&
      this.paste.state === 'none' &&
      !this.queues.isBusy(from.id) &&
      !this.isRunning(from);
    return this.replay === 'done' && isIdle && !this.modes[from.name] && !this.modes[to.name];
  }

  keep(change: KeptConsole): void {
    this.kept = { ...this.kept, ...change };
    this.onKeep(change);
    this.redraw();
  }

  clear(): void {
    this.failure = undefined;
    this.keep({ cleared: this.entries.flatMap(({ id, state }) => (state === 'running' ? [] : id)) });
  }

  receive({ entries, modes, unsaved }: ConsoleNews): void {
    for (const entry of entries) {
      if (entry.state === 'running') this.witnessed.add(entry.id);
      if ((entry.state === 'running' && !entry.stream) || entry.id === this.latest?.id) this.latest = entry;
      if (entry === this.latest && !entry.path) this.topologyAtLatest = undefined;
      if (entry === this.latest && entry.path) setTimeout(() => this.unmark(entry), MARKED_MS);
      if (this.witnessed.has(entry.id))
        this.onProgress(
          entry,
          this.entries.find(({ id }) => id === entry.id),
        );
    }
    this.entries = uniteEntries(this.entries, entries).slice(-SHOWN_ENTRIES);
    this.modes = modes;
    this.unsaved = unsaved;
  }

  /** Fetches the earlier entries, once. */
  load(): void {
    if (this.replay !== 'needed') return;
    this.replay = 'asked';
    // By a second attempt, the extension may have this page's own input, which must not be added twice.
    const isOwnInput = this.keptUnsent !== '';
    void this.call({ name: 'console', action: 'replay' }, () => {
      this.replay = 'failed';
    }).then((unsent) => {
      if (!isOwnInput && typeof unsent === 'string' && unsent !== '') {
        this.keptUnsent = unsent;
        this.edit([unsent, this.draft].filter(Boolean).join('\n'));
      }
      if (this.replay !== 'asked') return;
      this.replay = 'done';
      this.redraw();
    });
  }

  /** A node's commands; none until they have been fetched. */
  commandsOf({ id, answer }: NodeSnapshot): readonly ListedCommand[] {
    if (!('server' in answer)) return [];
    const { runId } = answer.server;
    if (!this.lists.has(runId)) {
      this.lists.set(runId, []);
      this.fetching.add(runId);
      void this.call({ name: 'console', action: 'commands', node: id }).then((list) => {
        if (Array.isArray(list) && list.length > 0) this.lists.set(runId, list);
        else this.missingLists.add(runId);
        this.fetching.delete(runId);
        this.redraw();
      });
    }
    return this.lists.get(runId) ?? NONE.commands;
  }

  edit(draft: string): void {
    if (this.draft === '') this.forgetFailedFetches();
    this.draft = draft;
    this.isPasted &&= draft !== '';
    this.recalled = undefined;
    this.changed();
  }

  /** Puts a proposed command into the input. What the user had typed returns after it. */
  propose(line: string): void {
    if (this.draft.trim() !== '' && this.draft !== this.proposal) {
      const node = this.place?.current.name ?? '';
      const earlier = this.setAside ? [this.linesFor(this.setAside.node, this.setAside.draft)] : [];
      this.setAside = { node, draft: [this.draft, ...earlier].join('\n') };
    }
    this.proposal = line;
    this.isPasted = false;
    this.edit(line);
  }

  /** Moves through the earlier lines, beyond the newest of which is the draft. */
  recall(by: -1 | 1): void {
    const typed = this.entries.filter(
      ({ by, line }) => by === 'user' && !line.includes(MASK) && !line.endsWith('…'),
    );
    const lines = typed.map(({ line }) => line).filter((line, i, all) => line !== all[i + 1]);
    this.recalled ??= { lines: [...lines, this.draft], at: lines.length };
    const line = this.recalled.lines[this.recalled.at + by];
    if (line === undefined) return;
    this.recalled.at += by;
    this.draft = line;
    this.redraw();
  }

  /** Runs the draft's lines in order; those that are not sent return to the input. Lines from a tutorial are reviewed first. */
  async submit(node: NodeSnapshot): Promise<void> {
    const { draft, paste } = this;
    const needsReview = this.isPasted || hasPromptOrProgram(draft);
    this.failure =
      needsReview && paste.state === 'running'
        ? t('Wait for the pasted commands to finish, or stop them.')
        : undefined;
    if (this.failure) return this.redraw();
    // The input is emptied last, because it keeps the console on its node.
    if (needsReview || /^\s*(clear|cls)\s*$/i.test(draft)) {
      if (needsReview) paste.add(draft);
      else this.clear();
      return this.emptyInput();
    }
    if (paste.state === 'review') paste.show('paused');
    const lines = draft.split('\n').filter((line) => !/^\s*(#|$)/.test(line));
    const running = Promise.all(lines.map((line) => this.queues.run(node.id, { line, isPasted: false })));
    this.emptyInput();
    const outcomes = await running;
    const unsent = lines.filter((_, i) => outcomes[i] === 'unsent');
    if (unsent.length > 0) this.giveBack(node.name, unsent);
    this.changed();
  }

  /** Esc: ends the nearest thing that is going on. @returns whether there was one */
  interrupt(node: NodeSnapshot): boolean {
    const stream = this.entries.findLast((entry) => entry.stream && entry.state === 'running');
    if (this.paste.state === 'running') this.paste.stop();
    else if (this.isRunning(node) || this.queues.isBusy(node.id)) this.cancel(node);
    else if (this.draft !== '' || this.setAside) this.emptyInput();
    else if (this.paste.state === 'review') this.editPaste();
    else if (stream) this.stopStream(stream.id);
    else return false;
    return true;
  }

  cancel({ id }: NodeSnapshot): void {
    this.queues.drop(id);
    void this.call({ name: 'console', action: 'cancel', node: id });
  }

  stopStream(entry: string): void {
    void this.call({ name: 'console', action: 'stop', entry });
  }

  /** @returns whether the text goes to review; otherwise it belongs into the input */
  takePaste(text: string): boolean {
    if (this.draft.trim() !== '' || this.paste.state === 'running') {
      this.isPasted ||= text.trim().includes('\n');
      return false;
    }
    if (!this.paste.needsReview(text)) return false;
    this.failure = undefined;
    this.paste.add(text);
    return true;
  }

  editPaste(): void {
    const { unsent } = this.paste;
    this.paste.discard();
    this.edit([unsent, this.draft].filter(Boolean).join('\n'));
    this.isPasted = this.draft !== '';
  }

  private surroundings(): Surroundings | undefined {
    if (!this.place) return undefined;
    const { current, topology } = this.place;
    const source = [current, ...topology.nodes].find(({ answer }) => answer.kind === 'data');
    const list = source ? this.commandsOf(source) : NONE.commands;
    const isFetching = source && 'server' in source.answer && this.fetching.has(source.answer.server.runId);
    return {
      topology,
      current,
      list: isFetching ? undefined : list,
      remembered: this.kept?.names ?? NONE.names,
    };
  }

  emptyInput(): void {
    const { setAside } = this;
    this.setAside = undefined;
    this.isPasted = false;
    this.returned = 0;
    this.edit(setAside ? this.linesFor(setAside.node, setAside.draft) : '');
  }

  /** Puts lines before what is being typed, and after those that have just returned. */
  private giveBack(node: string, lines: readonly string[]): void {
    const present = this.draft === '' ? [] : this.draft.split('\n');
    this.failure ??= t('The lines that were not sent are back in the input.');
    this.edit(present.toSpliced(this.returned, 0, this.linesFor(node, lines.join('\n'))).join('\n'));
    this.returned += lines.length;
  }

  /** Lines for another node than the console's get its prompt, so that they still run there. */
  private linesFor(node: string, lines: string): string {
    if (node === this.place?.current.name) return lines;
    return lines.replace(/^.+$/gm, (line) => (hasPromptOrProgram(line) ? line : `${node}> ${line}`));
  }

  private async send(node: string, { line, isPasted }: QueuedLine): Promise<Outcome> {
    this.changed();
    const hasWorked = await this.call({ name: 'console', action: 'run', node, line, isPasted });
    return hasWorked === undefined ? 'unsent' : hasWorked ? 'done' : 'failed';
  }

  /** Redraws, and has the extension keep all that has not been sent: VS Code discards a page that is out of sight. */
  private changed(): void {
    this.redraw();
    this.keeping ??= setTimeout(() => {
      this.keeping = undefined;
      const queued = (this.place?.topology.nodes ?? []).map(({ id, name }) =>
        this.linesFor(name, this.queues.waiting(id).join('\n')),
      );
      const aside = this.setAside && this.linesFor(this.setAside.node, this.setAside.draft);
      const unsent = [...queued, this.paste.unsent, this.draft, aside].filter(Boolean).join('\n');
      if (unsent !== this.keptUnsent) void this.call({ name: 'console', action: 'keep', unsent });
      this.keptUnsent = unsent;
    }, KEEP_MS);
  }

  /** Called once for each new line. Trying again at each redraw would never end, since a failure causes a redraw. */
  private forgetFailedFetches(): void {
    for (const runId of this.missingLists) this.lists.delete(runId);
    this.missingLists.clear();
    if (this.replay === 'failed') this.replay = 'needed';
  }

  private unmark(entry: ConsoleEntry): void {
    if (this.latest !== entry) return;
    this.latest = undefined;
    this.redraw();
  }

  private async call(call: ConsoleCall, onFailure?: () => void): Promise<unknown> {
    const result = await this.ask(call);
    if (result.ok) return result.value;
    onFailure?.();
    this.failure = result.message;
    this.redraw();
    return undefined;
  }
}
