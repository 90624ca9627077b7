/**
 * The `vscode` module for unit tests (substituted in `vitest.config.mts`): quick inputs and panels that a test drives,
 * and only what the tests need. All test files share one instance, as they share all modules.
 */
import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { vi } from 'vitest';

export class EventEmitter<T> {
  readonly #listeners = new Set<(value: T) => void>();
  readonly event = (listener: (value: T) => void): { dispose(): void } => {
    this.#listeners.add(listener);
    return { dispose: () => this.#listeners.delete(listener) };
  };
  fire(value: T): void {
    for (const listener of [...this.#listeners]) listener(value);
  }
  dispose(): void {
    this.#listeners.clear();
  }
}

interface Item {
  readonly label: string;
  readonly description?: string;
  readonly detail?: string;
}

/** What a user can do with an input and see of it. */
export class FakeInput {
  title: string | undefined;
  step: number | undefined;
  totalSteps: number | undefined;
  ignoreFocusOut = false;
  placeholder: string | undefined;
  prompt: string | undefined;
  password = false;
  busy = false;
  matchOnDescription = false;
  buttons: readonly unknown[] = [];
  value = '';
  validationMessage: { message: string; severity: number } | undefined;
  items: readonly Item[] = [];
  activeItems: readonly Item[] = [];
  selectedItems: readonly Item[] = [];
  readonly #accept = new EventEmitter<void>();
  readonly #hide = new EventEmitter<void>();
  readonly #button = new EventEmitter<unknown>();
  readonly #change = new EventEmitter<string>();
  readonly onDidAccept = this.#accept.event;
  readonly onDidHide = this.#hide.event;
  readonly onDidTriggerButton = this.#button.event;
  readonly onDidChangeValue = this.#change.event;

  constructor(readonly kind: 'pick' | 'text') {}

  show(): void {
    shown.push(this);
  }
  dispose(): void {
    this.#hide.fire();
  }
  enter(): void {
    this.selectedItems = this.activeItems.length > 0 ? this.activeItems : this.items.slice(0, 1);
    this.#accept.fire();
  }
  choose(label: string): void {
    const found = this.items.find((item) => item.label.includes(label));
    if (!found) throw new Error(`no "${label}" among ${this.items.map((i) => i.label).join(' | ')}`);
    this.activeItems = [found];
    this.enter();
  }
  type(value: string): void {
    this.value = value;
    this.#change.fire(value);
  }
  back(): void {
    if (this.buttons.length === 0) throw new Error('there is no back button');
    this.#button.fire(this.buttons[0]);
  }
  escape(): void {
    this.#hide.fire();
  }
}

let shown: FakeInput[] = [];

/** Forgets the inputs shown so far. */
export function beginShowing(): void {
  shown = [];
}

/** Waits for the n-th input (from 1) since {@link beginShowing} to be shown and not busy. */
export async function input(n: number): Promise<FakeInput> {
  for (let i = 0; i < 200; i++) {
    const found = shown[n - 1];
    if (found && !found.busy) return found;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`input ${n} was not shown; there were ${shown.map((s) => s.prompt ?? s.placeholder)}`);
}

/** The number of inputs shown since {@link beginShowing}. */
export const inputsShown = (): number => shown.length;

/** A webview panel. The test sends messages in place of the page and sees those sent to it. */
export interface FakePanel {
  title: string;
  visible: boolean;
  disposed: boolean;
  iconPath?: unknown;
  readonly sent: { kind: string; [key: string]: unknown }[];
  readonly webview: { html: string; options: unknown; [key: string]: unknown };
  reveal: ReturnType<typeof vi.fn>;
  dispose(): void;
  say(message: unknown): void;
  turn(visible: boolean): void;
}

/** The panels created so far; tests clear this. */
export const openedPanels: FakePanel[] = [];

/** The serializer that restores panels after a reload. */
export const restoring: {
  serializer?: { deserializeWebviewPanel(panel: unknown, state: unknown): Promise<void> };
} = {};

export function fakePanel(title = ''): FakePanel {
  let receive: (message: unknown) => void = () => {};
  let changed: () => void = () => {};
  let closed: () => void = () => {};
  const sent: FakePanel['sent'] = [];
  const hold =
    <T>(set: (listener: T) => void) =>
    (listener: T) => {
      set(listener);
      return { dispose() {} };
    };
  const panel = {
    title,
    visible: true,
    disposed: false,
    sent,
    webview: {
      html: '',
      options: {},
      cspSource: 'https://csp.test',
      asWebviewUri: (uri: unknown) => uri,
      postMessage: async (m: FakePanel['sent'][number]) => sent.push(structuredClone(m)),
      onDidReceiveMessage: hold<typeof receive>((listener) => {
        receive = listener;
      }),
    },
    onDidChangeViewState: hold<typeof changed>((listener) => {
      changed = listener;
    }),
    onDidDispose: hold<typeof closed>((listener) => {
      closed = listener;
    }),
    reveal: vi.fn(),
    dispose() {
      panel.disposed = true;
      closed();
    },
    say: (message: unknown) => receive(message),
    turn(visible: boolean) {
      panel.visible = visible;
      changed();
    },
  };
  return panel;
}

export class Disposable {
  constructor(readonly dispose: () => void) {}
  static from(...parts: { dispose(): void }[]): Disposable {
    return new Disposable(() => {
      for (const part of parts) part.dispose();
    });
  }
}

export const QuickInputButtons = { Back: { iconPath: 'back' } };
export const QuickPickItemKind = { Separator: -1, Default: 0 };
export const InputBoxValidationSeverity = { Info: 1, Warning: 2, Error: 3 };
export const ViewColumn = { Active: -1 };
export const StatusBarAlignment = { Left: 1 };

/** A URI with Linux paths. */
export class Uri {
  constructor(
    readonly scheme: string,
    readonly authority: string,
    readonly path: string,
  ) {}
  static file(path: string): Uri {
    return new Uri('file', '', path);
  }
  static joinPath({ scheme, authority, path }: Uri, ...rest: string[]): Uri {
    return new Uri(scheme, authority, posix.join(path, ...rest));
  }
  get fsPath(): string {
    return this.path;
  }
  with(change: { scheme?: string; authority?: string; path?: string }): Uri {
    const { scheme, authority, path } = { ...this, ...change };
    return new Uri(scheme, authority, path);
  }
  toString(): string {
    return `${this.scheme}://${this.authority}${this.path}`;
  }
}

/** Files written to file systems other than this machine's, by URI. */
export const filesElsewhere = new Map<string, string>();

/**
 * The editor's file system API: this machine's files, and other file systems, where a folder exists only if it contains
 * a file.
 */
const fs = {
  async stat(uri: Uri): Promise<void> {
    if (uri.scheme === 'file') await stat(uri.path);
    else if (![...filesElsewhere.keys()].some((one) => one.startsWith(`${uri}`)))
      throw new Error('FileNotFound');
  },
  async createDirectory(uri: Uri): Promise<void> {
    if (uri.scheme === 'file') await mkdir(uri.path, { recursive: true });
  },
  async writeFile(uri: Uri, content: Uint8Array): Promise<void> {
    if (uri.scheme === 'file') await writeFile(uri.path, content);
    else filesElsewhere.set(`${uri}`, new TextDecoder().decode(content));
  },
  async delete(uri: Uri, options: { recursive: boolean }): Promise<void> {
    if (uri.scheme === 'file') await rm(uri.path, options);
    for (const one of filesElsewhere.keys()) if (one.startsWith(`${uri}`)) filesElsewhere.delete(one);
  },
};
let copied = '';
export const env = {
  language: 'en',
  clipboard: {
    readText: async () => copied,
    writeText: vi.fn(async (text: string) => {
      copied = text;
    }),
  },
};
export class ThemeIcon {
  constructor(readonly id: string) {}
}
export class ThemeColor extends ThemeIcon {}
export class MarkdownString {
  constructor(readonly value: string) {}
}
export const TreeItemCollapsibleState = { None: 0, Collapsed: 1, Expanded: 2 };
export class TreeItem {
  constructor(
    readonly label: string,
    readonly collapsibleState: number,
  ) {}
}
export const ProgressLocation = { Notification: 15 };

/** A notification, and the function that presses one of its buttons. */
interface Notice {
  readonly message: string;
  readonly buttons: readonly string[];
  press(title: string): void;
}

/** The notifications shown so far; tests clear this. */
export const notices: Notice[] = [];

type Button = string | { readonly title: string };

function showNotice(message: string, ...rest: readonly unknown[]): Promise<unknown> {
  const buttons = rest.filter((one): one is Button => typeof one === 'string' || isRecord(one, 'title'));
  const titleOf = (one: Button) => (typeof one === 'string' ? one : one.title);
  return new Promise((resolve) =>
    notices.push({
      message,
      buttons: buttons.map(titleOf),
      press: (title) => resolve(buttons.find((one) => titleOf(one) === title)),
    }),
  );
}

const isRecord = (value: unknown, key: string) => typeof value === 'object' && value !== null && key in value;

/** The commands executed so far, with their arguments; tests clear this. */
export const executed: unknown[][] = [];
export const commands = {
  async executeCommand(...command: unknown[]) {
    executed.push(command);
  },
};

/** The user's choices in simple quick picks, in order. Each is the beginning of an item's label. */
export const choices: string[] = [];
/** The items that the quick picks offered. */
export const offered: string[][] = [];

/** The file names suggested in save dialogs, all of which the user then canceled. */
export const proposed: string[] = [];

async function showQuickPick(items: readonly Item[] | Promise<readonly Item[]>): Promise<Item | undefined> {
  const all = await items;
  offered.push(all.map((item) => item.label));
  const wanted = choices.shift();
  return wanted === undefined ? undefined : all.find((item) => item.label.startsWith(wanted));
}
export const l10n: { bundle?: Record<string, string>; t: (template: string, ...args: unknown[]) => string } =
  {
    t: (template, ...args) => template.replace(/\{(\d+)\}/g, (hole, n) => String(args[n] ?? hole)),
  };
/** The dialogs shown so far. Each is answered with the next of {@link answers}. */
export const asked: { question: string; detail: string | undefined }[] = [];
export const answers: string[] = [];

/** The status bar items created so far. */
export const statusBarItems: { text: string; tooltip: string; backgroundColor?: ThemeColor }[] = [];

/** What was written to each output channel, in the order of their creation. */
export const outputChannels: { name: string; text: string }[] = [];

export const window = {
  showQuickPick,
  createOutputChannel(name: string) {
    const channel = { name, text: '' };
    outputChannels.push(channel);
    const append = (words: string) => {
      channel.text += words;
    };
    return { append, appendLine: (line: string) => append(`${line}\n`), show() {}, dispose() {} };
  },
  createStatusBarItem() {
    const item = { text: '', tooltip: '', show() {}, hide() {}, dispose() {} };
    statusBarItems.push(item);
    return item;
  },
  showInformationMessage: showNotice,
  showErrorMessage: showNotice,
  async showWarningMessage(
    question: string,
    options: { modal: boolean; detail?: string } | Button,
    ...buttons: string[]
  ) {
    if (typeof options === 'string' || !('modal' in options))
      return showNotice(question, options, ...buttons);
    asked.push({ question, detail: options.detail });
    const answer = answers.shift();
    if (answer !== undefined && !buttons.includes(answer)) throw new Error(`no ${answer} among ${buttons}`);
    return answer;
  },
  createQuickPick: () => new FakeInput('pick'),
  createInputBox: () => new FakeInput('text'),
  setStatusBarMessage() {},
  showSaveDialog: vi.fn(async ({ defaultUri }: { defaultUri: Uri }): Promise<Uri | undefined> => {
    proposed.push(defaultUri.fsPath);
    return undefined;
  }),
  showTextDocument: async (uri: Uri) => ({ document: await workspace.openTextDocument(uri) }),
  withProgress: (_: unknown, act: (progress: object, token: object) => unknown) =>
    act({ report() {} }, { onCancellationRequested() {} }),
  createWebviewPanel(_: string, title: string, _column: number, options: object) {
    const panel = fakePanel(title);
    panel.webview.options = options;
    openedPanels.push(panel);
    return panel;
  },
  registerWebviewPanelSerializer(_: string, serializer: NonNullable<typeof restoring.serializer>) {
    restoring.serializer = serializer;
    return { dispose() {} };
  },
};
export const ConfigurationTarget = { Global: 1, Workspace: 2 };

/** The content of the user's and the workspace's settings files, by full setting name. */
export const configured: Readonly<Record<'user' | 'workspace', Map<string, unknown>>> = {
  user: new Map(),
  workspace: new Map(),
};

const nothing = () => ({ dispose() {} });

export const workspace = {
  fs,
  findFiles: async () => [],
  createFileSystemWatcher: () => ({ onDidCreate: nothing, onDidDelete: nothing, dispose() {} }),
  isTrusted: true,
  onDidChangeConfiguration: nothing,
  textDocuments: [],
  onDidOpenTextDocument: nothing,
  onDidChangeTextDocument: nothing,
  onDidCloseTextDocument: nothing,
  onDidGrantWorkspaceTrust: () => ({ dispose() {} }),
  getConfiguration: (section: string) => {
    const valuesOf = (key: string) => ({
      globalValue: configured.user.get(`${section}.${key}`),
      workspaceValue: configured.workspace.get(`${section}.${key}`),
    });
    return {
      get: (key: string, preset: unknown) => {
        const { globalValue, workspaceValue } = valuesOf(key);
        return workspaceValue ?? globalValue ?? preset;
      },
      inspect: valuesOf,
      async update(key: string, value: unknown, target: number) {
        const file = target === ConfigurationTarget.Workspace ? configured.workspace : configured.user;
        if (value === undefined) file.delete(`${section}.${key}`);
        else file.set(`${section}.${key}`, value);
      },
    };
  },
  async openTextDocument(uri: Uri) {
    const content = uri.scheme === 'file' ? await readFile(uri.path, 'utf8') : filesElsewhere.get(`${uri}`);
    if (content === undefined) throw new Error(`cannot open ${uri}`);
    return { uri, fileName: uri.fsPath, getText: () => content };
  },
};

export class Range {}
export class CodeLens {
  constructor(
    readonly range: Range,
    readonly command: { title: string; command: string },
  ) {}
}
/** Only some editors have it. */
export const cursor: { mcp?: unknown } = {};

export const languages = { registerCodeLensProvider: nothing, createDiagnosticCollection: nothing };

export const TaskScope = { Workspace: 2 };
export class CustomExecution {
  constructor(readonly callback: (resolved: unknown) => Promise<unknown>) {}
}
export class Task {
  constructor(
    readonly definition: unknown,
    readonly scope: unknown,
    readonly name: string,
    readonly source: string,
    readonly execution: CustomExecution,
  ) {}
}
interface TaskProvider {
  resolveTask(task: { definition: unknown; scope: unknown }): Task | undefined;
}
/** The registered task providers. */
export const taskProviders: TaskProvider[] = [];
export const tasks = {
  registerTaskProvider(_: string, provider: TaskProvider) {
    taskProviders.push(provider);
    return { dispose() {} };
  },
};
