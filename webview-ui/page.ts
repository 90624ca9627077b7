import './page.css';
import type { NodeSnapshot } from '../src/core/model/snapshot';
import type { ToHost } from '../src/protocol';
import { type ConsoleLayout, parseToPage, readConsoleLayout, type ToPage } from '../src/protocol';
import { bar } from './bar';
import { announceProgress } from './console/announce';
import { consolePane } from './console/console';
import { focusConsole } from './console/fields';
import { isFollowedMaster } from './console/follow';
import { type KeptConsole, readKeptConsole } from './console/kept';
import { ConsoleModel } from './console/model';
import { ConsoleRoom } from './console/room';
import { diagram } from './diagram/diagram';
import { withPrograms } from './diagram/programs';
import { drillReport } from './drill/drill-report';
import { connectedPrograms, programsReport } from './drill/programs';
import { header } from './header/header';
import { t, useTranslations } from './l10n';
import { closeForm, type FormDraft, openDraft, openForm, reopenForm } from './migration/draft';
import { broken, gone, loading } from './notices';
import { adoptStyle } from './rendering/adopt-style';
import { type Child, el } from './rendering/elements';
import { onFirstPaint } from './rendering/first-paint';
import { heightOf, onMeasured } from './rendering/measure';
import { returnFocusAfterMenus } from './rendering/menu-focus';
import { patch } from './rendering/patch';
import { reveal } from './rendering/reveal';
import { withShortNames } from './rendering/short-names';
import { registerToolkit } from './rendering/toolkit';
import { unfold } from './side-panel/activity';
import { sidePanel } from './side-panel/side-panel';
import { countWrite } from './slots/heat/heat';
import { onThemeChange } from './slots/tints';
import { moveTo } from './slots/view';
import { stageActions } from './stage-actions';
import { reportsSuccess } from './state/events';
import { Calls } from './state/messages';
import { whyBroken, whyRefused } from './state/refusal';
import { makeScene, type PageActions } from './state/scene';
import { LOADING, type PageState, receive } from './state/state';
import { ACTIVITY, readView, type ViewState } from './state/view-state';
import { RunningActions } from './state/work';
import { hasTraffic, throughputChart } from './throughput-chart';
import { textButton } from './widgets/controls';

/** State that VS Code keeps when the window is reloaded. The extension restores the panel by its `topologyId`. */
interface Kept extends Omit<ViewState, 'sidePanel'> {
  readonly topologyId: string;
  readonly selected: string | undefined;
  readonly form: FormDraft | undefined;
  readonly console?: KeptConsole;
}
declare function acquireVsCodeApi(): {
  postMessage(message: ToHost): void;
  getState(): unknown;
  setState(state: Kept): void;
};

const LATE_MS = 10_000;
const host = acquireVsCodeApi();
const root = document.getElementById('page') as HTMLElement;
const calls = new Calls((message) => host.postMessage(message));
const work = new RunningActions((call, onSilence) => calls.ask(call, onSilence), render);
let layout: ConsoleLayout = readConsoleLayout(JSON.parse(root.dataset.console ?? '{}'));
const typed = new ConsoleModel(
  (call) => calls.ask(call),
  render,
  (entry, before) => {
    announceProgress(entry, before);
    if (entry.path?.slot === undefined) return;
    moveTo(entry.path.slot);
    countWrite();
  },
  (change) => {
    keep();
    if ('height' in change) rememberLayout({ height: change.height });
  },
  readKeptConsole((host.getState() as Partial<Kept> | undefined)?.console) ??
    (layout.height === undefined ? undefined : { height: layout.height }),
);
const room = new ConsoleRoom();
let state: PageState = LOADING;
let late = false;
let lateness: ReturnType<typeof setTimeout> | undefined;
let view: ViewState = readView(host.getState(), root.hasAttribute('data-as-table'));
if (layout.node?.startsWith(`${(host.getState() as Partial<Kept> | undefined)?.topologyId}/`))
  view = { ...view, consoleNode: layout.node, isConsoleNodePicked: true };
reopenForm((host.getState() as Partial<Kept> | undefined)?.form);

const act: PageActions = {
  show(sidePanel) {
    // Showing something else in the side panel closes the form.
    if (openDraft()) closeForm(() => {});
    const node =
      sidePanel.kind === 'node'
        ? nodes().find(({ id, container }) => id === sidePanel.id && container)
        : undefined;
    // A learner clicks a node to type on it. Its details would hide what happens meanwhile.
    const isTyping =
      node && state.kind === 'shown' && state.snapshot.exercise && view.isConsoleOpen !== false;
    const switchesConsole = node && node.id !== view.consoleNode && root.querySelector('.typing');
    change({
      ...view,
      sidePanel: isTyping ? ACTIVITY : sidePanel,
      ...(node && (isTyping ? pick(node.id) : lookAt(node.id))),
    });
    // A console that nobody asked for does not interrupt the keyboard's way through the nodes.
    if (node && (isTyping || view.isConsoleOpen || !root.querySelector(':focus-visible:not(textarea)')))
      focusConsole();
    if (view.sidePanel.kind !== 'activity' && !switchesConsole)
      reveal(
        root.querySelector(view.sidePanel.kind === 'node' ? '.side-panel .node-name' : '.side-panel h2'),
      );
  },
  showConsole(isConsoleOpen) {
    rememberLayout({ isHidden: !isConsoleOpen });
    change({ ...view, isConsoleOpen, drill: undefined });
    if (isConsoleOpen) focusConsole();
    else root.querySelector<HTMLElement>('.bar [aria-expanded]')?.focus();
  },
  typeOn(id) {
    change({
      ...view,
      ...pick(id),
      sidePanel: view.sidePanel.kind === 'node' ? { kind: 'node', id } : view.sidePanel,
    });
  },
  prepare(nodeName, line) {
    const node = nodes().find(({ name }) => name === nodeName);
    if (!node) return;
    typed.propose(line);
    act.typeOn(node.id);
    act.showConsole(true);
  },
  toTerminal(nodeName, line) {
    const node = nodes().find(({ name }) => name === nodeName);
    if (node) act.call({ name: 'node', node: node.id, action: 'openCli', ...(line && { line }) });
  },
  showDrill(at) {
    if (openDraft()) closeForm(() => {});
    const left = view.drill;
    change({ ...view, drill: at });
    if (at === undefined) root.querySelector<HTMLElement>(`[data-drill="${left}"]`)?.focus();
    else scrollTo(0, 0);
  },
  showEntry(id) {
    unfold(id);
    act.show(ACTIVITY);
    reveal(root.querySelector(`[data-entry="${CSS.escape(id)}"]`));
  },
  showTable(asTable) {
    change({ ...view, asTable });
    host.postMessage({ kind: 'showTable', asTable });
  },
  call: (call) => void work.start(call),
  ask: (question) => calls.ask(question),
  redraw() {
    keep();
    render();
  },
};

const nodes = (): readonly NodeSnapshot[] => (state.kind === 'shown' ? state.snapshot.nodes : []);

const pick = (id: string): Partial<ViewState> => ({ consoleNode: id, isConsoleNodePicked: true });

/** Opening the details of the console's own node, perhaps to kill it, does not tie the console to it. */
const lookAt = (id: string): Partial<ViewState> => (id === view.consoleNode ? {} : pick(id));

/** The console follows the tree to the outlined card, unless a command for its present node has been begun. */
const followTree = (id: string): Partial<ViewState> =>
  typed.draft === '' && typed.paste.state !== 'review' ? lookAt(id) : {};

/** Unlike a click on its card, this shows a node's details in an exercise too. */
function inspect(id: string): void {
  if (openDraft()) closeForm(() => {});
  change({ ...view, sidePanel: { kind: 'node', id }, ...followTree(id), drill: undefined });
  reveal(root.querySelector('.side-panel .node-name'));
}

function change(next: ViewState): void {
  view = next;
  keep();
  render();
}

function rememberLayout(change: Partial<ConsoleLayout>): void {
  layout = { ...layout, ...change };
  host.postMessage({ kind: 'consoleLayout', ...layout });
}

function keep(): void {
  if (state.kind !== 'shown') return;
  const selected = view.sidePanel.kind === 'node' ? view.sidePanel.id : undefined;
  // Another dashboard's pick may be outdated by the time that this one would write it back.
  if (!layout.node?.startsWith(`${state.snapshot.id}/`)) layout = { ...layout, node: undefined };
  const node = view.isConsoleNodePicked && view.consoleNode;
  if (node !== layout.node) rememberLayout({ node });
  const { sidePanel: _, ...rest } = view;
  host.setState({
    topologyId: state.snapshot.id,
    selected,
    ...rest,
    form: openDraft(),
    ...(typed.kept && { console: typed.kept }),
  });
}

/** Requests all data again; the page is rebuilt from the reply. */
function hydrate(): void {
  late = false;
  if (state.kind === 'loading') state = LOADING;
  clearTimeout(lateness);
  lateness = setTimeout(() => {
    late = true;
    render();
  }, LATE_MS);
  host.postMessage({ kind: 'ready' });
  render();
}

function onMessage(message: ToPage): void {
  if (message.kind === 'reply') {
    calls.answer(message.id, message.result);
    return;
  }
  if (message.kind === 'working') {
    calls.keepWaiting(message.id);
    return;
  }
  if (message.kind === 'selected') {
    if (view.sidePanel.kind === 'node')
      change({
        ...view,
        sidePanel: { kind: 'node', id: message.node },
        ...followTree(message.node),
      });
    return;
  }
  if (message.kind === 'open') {
    if ('drill' in message) act.showDrill(message.drill);
    else if ('console' in message) {
      act.typeOn(message.console);
      if (state.kind === 'shown' && isFollowedMaster(message.console, state.snapshot))
        view = { ...view, isConsoleNodePicked: undefined };
      act.showConsole(true);
    } else if ('inspect' in message) inspect(message.inspect);
    else openForm(message.form, message.node);
  }
  // Whoever starts a drill from a report wants to watch it.
  if (
    message.kind === 'drill' &&
    message.drill?.stage &&
    state.kind === 'shown' &&
    !state.runningDrill &&
    view.drill !== undefined
  ) {
    change({ ...view, drill: undefined });
    scrollTo(0, 0);
  }
  if (message.kind === 'console') typed.receive(message);
  if (message.kind === 'hydrate') useTranslations(message.translations);
  if (message.kind === 'timeline' && state.kind === 'shown' && reportsSuccess(state.events, message))
    work.forgetFailures();
  const next = receive(state, message);
  if (!next) {
    hydrate();
    return;
  }
  if (next.kind !== 'loading') clearTimeout(lateness);
  state = next;
  if (message.kind === 'hydrate') keep();
  render();
  if (message.kind === 'hydrate') onFirstPaint();
}

function content(): readonly Child[] {
  if (state.kind === 'loading') return [loading(late, state.trouble, hydrate)];
  if (state.kind === 'gone') return [gone(state.name)];
  // A console that has been typed in stays, even if its room goes.
  if (view.isConsoleOpen === undefined && typed.draft !== '') {
    view = { ...view, isConsoleOpen: true };
    keep();
  }
  // Findings use the same room.
  const fillsRoom =
    view.isConsoleOpen === undefined && !layout.isHidden && room.isFree && view.sidePanel.kind !== 'findings';
  const scene = makeScene(
    state,
    fillsRoom ? { ...view, isConsoleOpen: true } : view,
    typed,
    (whose) => work.of(whose),
    act,
  );
  if (scene.consoleNode && scene.consoleNode.id !== view.consoleNode) {
    view = { ...view, consoleNode: scene.consoleNode.id, isConsoleNodePicked: undefined };
    // Input that returns to a new page was typed for this node.
    keep();
  }
  // A form needs the diagram beside it. If it was opened from a report, closing it returns there.
  if (scene.drill && !openDraft())
    return [el('div', { key: 'sheet', class: 'sheet' }, bar(scene), drillReport(scene.drill, scene))];
  if (scene.programs && !openDraft())
    return [el('div', { key: 'sheet', class: 'sheet' }, bar(scene), programsReport(scene.programs, scene))];
  const sheet = el(
    'div',
    {
      key: 'sheet',
      class: `sheet${scene.trouble ? ' stale' : ''}${scene.consoleNode ? ' typing' : ''}${scene.snapshot.exercise ? ' learning' : ''}`,
    },
    el(
      'div',
      { key: 'skip', class: 'skip' },
      textButton(t('Skip to Nodes'), () => firstStop()?.focus(), { kind: 'second' }),
    ),
    bar(scene),
    header(scene),
    el(
      'div',
      { key: 'cols', class: openDraft() ? 'cols planning' : 'cols' },
      el(
        'div',
        { key: 'stage', class: 'stage', after: (stage) => void heightOf(stage) },
        withPrograms(diagram(scene), scene),
        consolePane(scene),
        stageActions(scene),
        hasTraffic(scene) && throughputChart(scene),
        connectedPrograms(scene),
      ),
      sidePanel(scene),
    ),
  );
  return [withShortNames(sheet, scene.snapshot)];
}

function render(): void {
  try {
    const focused = document.activeElement;
    patch(root, content());
    if (state.kind === 'shown' && room.measure(state.snapshot, view.asTable)) {
      patch(root, content());
      if (focused === document.body && document.hasFocus()) focusConsole();
    }
    // Elsewhere in the editor, such as in the Command Palette, nobody must lose the focus because of this page.
    if (focused && focused !== document.body && !focused.isConnected && document.hasFocus())
      firstStop()?.focus({ preventScroll: true });
  } catch (error) {
    patch(root, [broken(error instanceof Error ? error.message : String(error), hydrate)]);
  }
}

/**
 * The selected node, in the diagram or the table, or the report's first button. It also gets the focus when the focused
 * element, such as a Stop button, has disappeared.
 */
function firstStop(): HTMLElement | null | undefined {
  return ['[data-node][tabindex="0"]', 'tr.selected [data-node]', '[data-node]', '.report .btn']
    .map((selector) => root.querySelector<HTMLElement>(selector))
    .find((element) => element);
}

adoptStyle(root);
registerToolkit();
returnFocusAfterMenus();
// After a dialog, VS Code gives the focus to the page, but to none of its elements.
window.addEventListener('focus', () => {
  if (document.activeElement === document.body) focusConsole({ preventScroll: true });
});
onMeasured(render);
onThemeChange(render);
function take(raw: unknown): void {
  const message = parseToPage(raw);
  const refuse = (why: string) => host.postMessage({ kind: 'refused', why });
  if (!message) {
    refuse(whyRefused(raw));
    return;
  }
  try {
    onMessage(message);
  } catch (error) {
    refuse(whyBroken(message.kind, error));
  }
}

window.addEventListener('message', (event) => take(event.data));
// The document contains the first messages, so the first paint need not wait for the extension. `hydrate` then fetches
// what has changed since.
for (const message of JSON.parse(root.dataset.first ?? '[]')) take(message);
delete root.dataset.first;
hydrate();
