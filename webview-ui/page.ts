import './page.css';
import type { NodeSnapshot } from '../src/core/model/snapshot';
import type { MessageToHost } from '../src/protocol';
import { type ConsoleLayout, type MessageToPage, parseToPage, readConsoleLayout } from '../src/protocol';
import { titleBar } from './bar';
import { announceProgress } from './console/announce';
import { consolePane } from './console/console';
import { focusConsole } from './console/fields';
import { isFollowedMaster } from './console/follow';
import { ConsoleModel } from './console/model';
import { type PersistedConsole, readPersistedConsole } from './console/persisted-console';
import { ConsoleRoom } from './console/room';
import { diagram } from './diagram/diagram';
import { withPrograms } from './diagram/programs';
import { drillReport } from './drill/drill-report';
import { connectedProgramsSection, programsReport } from './drill/programs';
import { stateHeader } from './header/header';
import { setTranslations, t } from './l10n';
import { closeForm, currentDraft, type FormDraft, openForm, reopenForm } from './migration/draft';
import { loadingPage, renderErrorPage, topologyGonePage } from './notices';
import { adoptStyle } from './rendering/adopt-style';
import { type Child, el } from './rendering/elements';
import { onFirstPaint } from './rendering/first-paint';
import { heightOf, renderOnResize } from './rendering/measure';
import { returnFocusAfterMenus } from './rendering/menu-focus';
import { patch } from './rendering/patch';
import { reveal } from './rendering/reveal';
import { withShortNames } from './rendering/short-names';
import { registerToolkit } from './rendering/toolkit';
import { expandEntry } from './side-panel/activity';
import { sidePanel } from './side-panel/side-panel';
import { countWrite } from './slots/heat/heat';
import { onThemeChange } from './slots/tints';
import { moveCursorTo } from './slots/view';
import { stageActions } from './stage-actions';
import { reportsSuccess } from './state/events';
import { HostCalls } from './state/messages';
import { describeProcessingError, describeRefusedMessage } from './state/refusal';
import { RunningActions } from './state/running-actions';
import { createScene, type PageActions } from './state/scene';
import { applyMessage, LOADING_STATE, type PageState } from './state/state';
import { ACTIVITY_VIEW, readViewState, type ViewState } from './state/view-state';
import { hasTraffic, throughputChart } from './throughput-chart';
import { textButton } from './widgets/controls';

/** State that VS Code keeps when the window is reloaded. The extension restores the panel by its `topologyId`. */
interface PersistedState extends Omit<ViewState, 'sidePanel'> {
  readonly topologyId: string;
  readonly selected: string | undefined;
  readonly form: FormDraft | undefined;
  readonly console?: PersistedConsole;
}
declare function acquireVsCodeApi(): {
  postMessage(message: MessageToHost): void;
  getState(): unknown;
  setState(state: PersistedState): void;
};

const HYDRATE_TIMEOUT_MS = 10_000;
const host = acquireVsCodeApi();
const root = document.getElementById('page') as HTMLElement;
const calls = new HostCalls((message) => host.postMessage(message));
const runningActions = new RunningActions((call, onSilence) => calls.ask(call, onSilence), render);
let consoleLayout: ConsoleLayout = readConsoleLayout(JSON.parse(root.dataset.console ?? '{}'));
const consoleModel = new ConsoleModel(
  (call) => calls.ask(call),
  render,
  (entry, previous) => {
    announceProgress(entry, previous);
    if (entry.path?.slot === undefined) return;
    moveCursorTo(entry.path.slot);
    countWrite();
  },
  (change) => {
    persistState();
    if ('height' in change) rememberLayout({ height: change.height });
  },
  readPersistedConsole((host.getState() as Partial<PersistedState> | undefined)?.console) ??
    (consoleLayout.height === undefined ? undefined : { height: consoleLayout.height }),
);
const consoleRoom = new ConsoleRoom();
let state: PageState = LOADING_STATE;
let isLate = false;
let lateTimer: ReturnType<typeof setTimeout> | undefined;
let view: ViewState = readViewState(host.getState(), root.hasAttribute('data-as-table'));
if (
  consoleLayout.node?.startsWith(`${(host.getState() as Partial<PersistedState> | undefined)?.topologyId}/`)
)
  view = { ...view, consoleNode: consoleLayout.node, isConsoleNodePicked: true };
reopenForm((host.getState() as Partial<PersistedState> | undefined)?.form);

const pageActions: PageActions = {
  showInSidePanel(sidePanel) {
    // Showing something else in the side panel closes the form.
    if (currentDraft()) closeForm(() => {});
    const node =
      sidePanel.kind === 'node'
        ? currentNodes().find(({ id, container }) => id === sidePanel.id && container)
        : undefined;
    // A learner clicks a node to type on it. Its details would hide what happens meanwhile.
    const isTyping =
      node && state.kind === 'shown' && state.snapshot.exercise && view.isConsoleOpen !== false;
    const switchesConsole = node && node.id !== view.consoleNode && root.querySelector('.typing');
    setView({
      ...view,
      sidePanel: isTyping ? ACTIVITY_VIEW : sidePanel,
      ...(node && (isTyping ? pinConsoleTo(node.id) : pinConsoleIfOther(node.id))),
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
    setView({ ...view, isConsoleOpen, drill: undefined });
    if (isConsoleOpen) focusConsole();
    else root.querySelector<HTMLElement>('.bar [aria-expanded]')?.focus();
  },
  setConsoleNode(id) {
    setView({
      ...view,
      ...pinConsoleTo(id),
      sidePanel: view.sidePanel.kind === 'node' ? { kind: 'node', id } : view.sidePanel,
    });
  },
  proposeCommand(nodeName, line) {
    const node = currentNodes().find(({ name }) => name === nodeName);
    if (!node) return;
    consoleModel.propose(line);
    pageActions.setConsoleNode(node.id);
    pageActions.showConsole(true);
  },
  openInTerminal(nodeName, line) {
    const node = currentNodes().find(({ name }) => name === nodeName);
    if (node) pageActions.call({ name: 'node', node: node.id, action: 'openCli', ...(line && { line }) });
  },
  showDrill(at) {
    if (currentDraft()) closeForm(() => {});
    const previousDrill = view.drill;
    setView({ ...view, drill: at });
    if (at === undefined) root.querySelector<HTMLElement>(`[data-drill="${previousDrill}"]`)?.focus();
    else scrollTo(0, 0);
  },
  showEntry(id) {
    expandEntry(id);
    pageActions.showInSidePanel(ACTIVITY_VIEW);
    reveal(root.querySelector(`[data-entry="${CSS.escape(id)}"]`));
  },
  showTable(asTable) {
    setView({ ...view, asTable });
    host.postMessage({ kind: 'showTable', asTable });
  },
  call: (call) => void runningActions.start(call),
  ask: (question) => calls.ask(question),
  redraw() {
    persistState();
    render();
  },
};

const currentNodes = (): readonly NodeSnapshot[] => (state.kind === 'shown' ? state.snapshot.nodes : []);

const pinConsoleTo = (id: string): Partial<ViewState> => ({ consoleNode: id, isConsoleNodePicked: true });

/** Opening the details of the console's own node, perhaps to kill it, does not tie the console to it. */
const pinConsoleIfOther = (id: string): Partial<ViewState> =>
  id === view.consoleNode ? {} : pinConsoleTo(id);

/** The console follows the tree to the outlined card, unless a command for its present node has been begun. */
const followTreeSelection = (id: string): Partial<ViewState> =>
  consoleModel.draft === '' && consoleModel.paste.state !== 'review' ? pinConsoleIfOther(id) : {};

/** Unlike a click on its card, this shows a node's details in an exercise too. */
function inspect(id: string): void {
  if (currentDraft()) closeForm(() => {});
  setView({ ...view, sidePanel: { kind: 'node', id }, ...followTreeSelection(id), drill: undefined });
  reveal(root.querySelector('.side-panel .node-name'));
}

function setView(newView: ViewState): void {
  view = newView;
  persistState();
  render();
}

function rememberLayout(change: Partial<ConsoleLayout>): void {
  consoleLayout = { ...consoleLayout, ...change };
  host.postMessage({ kind: 'consoleLayout', ...consoleLayout });
}

function persistState(): void {
  if (state.kind !== 'shown') return;
  const selected = view.sidePanel.kind === 'node' ? view.sidePanel.id : undefined;
  // Another dashboard's pick may be outdated by the time that this one would write it back.
  if (!consoleLayout.node?.startsWith(`${state.snapshot.id}/`))
    consoleLayout = { ...consoleLayout, node: undefined };
  const node = view.isConsoleNodePicked && view.consoleNode;
  if (node !== consoleLayout.node) rememberLayout({ node });
  const { sidePanel: _, ...rest } = view;
  host.setState({
    topologyId: state.snapshot.id,
    selected,
    ...rest,
    form: currentDraft(),
    ...(consoleModel.persisted && { console: consoleModel.persisted }),
  });
}

/** Requests all data again; the page is rebuilt from the reply. */
function hydrate(): void {
  isLate = false;
  if (state.kind === 'loading') state = LOADING_STATE;
  clearTimeout(lateTimer);
  lateTimer = setTimeout(() => {
    isLate = true;
    render();
  }, HYDRATE_TIMEOUT_MS);
  host.postMessage({ kind: 'ready' });
  render();
}

function onMessage(message: MessageToPage): void {
  if (message.kind === 'reply') {
    calls.resolveCall(message.id, message.result);
    return;
  }
  if (message.kind === 'working') {
    calls.keepWaiting(message.id);
    return;
  }
  if (message.kind === 'selected') {
    if (view.sidePanel.kind === 'node')
      setView({
        ...view,
        sidePanel: { kind: 'node', id: message.node },
        ...followTreeSelection(message.node),
      });
    return;
  }
  if (message.kind === 'open') {
    if ('drill' in message) pageActions.showDrill(message.drill);
    else if ('console' in message) {
      pageActions.setConsoleNode(message.console);
      if (state.kind === 'shown' && isFollowedMaster(message.console, state.snapshot))
        view = { ...view, isConsoleNodePicked: undefined };
      pageActions.showConsole(true);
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
    setView({ ...view, drill: undefined });
    scrollTo(0, 0);
  }
  if (message.kind === 'console') consoleModel.receive(message);
  if (message.kind === 'hydrate') setTranslations(message.translations);
  if (message.kind === 'activity' && state.kind === 'shown' && reportsSuccess(state.events, message))
    runningActions.forgetFailures();
  const nextState = applyMessage(state, message);
  if (!nextState) {
    hydrate();
    return;
  }
  if (nextState.kind !== 'loading') clearTimeout(lateTimer);
  state = nextState;
  if (message.kind === 'hydrate') persistState();
  render();
  if (message.kind === 'hydrate') onFirstPaint();
}

function pageContent(): readonly Child[] {
  if (state.kind === 'loading') return [loadingPage(isLate, state.engineProblem, hydrate)];
  if (state.kind === 'gone') return [topologyGonePage(state.name)];
  // A console that has been typed in stays, even if its room goes.
  if (view.isConsoleOpen === undefined && consoleModel.draft !== '') {
    view = { ...view, isConsoleOpen: true };
    persistState();
  }
  // Findings use the same room.
  const fillsRoom =
    view.isConsoleOpen === undefined &&
    !consoleLayout.isHidden &&
    consoleRoom.hasRoom &&
    view.sidePanel.kind !== 'findings';
  const scene = createScene(
    state,
    fillsRoom ? { ...view, isConsoleOpen: true } : view,
    consoleModel,
    (owner) => runningActions.of(owner),
    pageActions,
  );
  if (scene.consoleNode && scene.consoleNode.id !== view.consoleNode) {
    view = { ...view, consoleNode: scene.consoleNode.id, isConsoleNodePicked: undefined };
    // Input that returns to a new page was typed for this node.
    persistState();
  }
  // A form needs the diagram beside it. If it was opened from a report, closing it returns there.
  if (scene.drill && !currentDraft())
    return [el('div', { key: 'sheet', class: 'sheet' }, titleBar(scene), drillReport(scene.drill, scene))];
  if (scene.programs && !currentDraft())
    return [
      el('div', { key: 'sheet', class: 'sheet' }, titleBar(scene), programsReport(scene.programs, scene)),
    ];
  const sheet = el(
    'div',
    {
      key: 'sheet',
      class: `sheet${scene.engineProblem ? ' stale' : ''}${scene.consoleNode ? ' typing' : ''}${scene.snapshot.exercise ? ' learning' : ''}`,
    },
    el(
      'div',
      { key: 'skip', class: 'skip' },
      textButton(t('Skip to Nodes'), () => findFocusTarget()?.focus(), { kind: 'second' }),
    ),
    titleBar(scene),
    stateHeader(scene),
    el(
      'div',
      { key: 'cols', class: currentDraft() ? 'cols planning' : 'cols' },
      el(
        'div',
        { key: 'stage', class: 'stage', after: (stage) => void heightOf(stage) },
        withPrograms(diagram(scene), scene),
        consolePane(scene),
        stageActions(scene),
        hasTraffic(scene) && throughputChart(scene),
        connectedProgramsSection(scene),
      ),
      sidePanel(scene),
    ),
  );
  return [withShortNames(sheet, scene.snapshot)];
}

function render(): void {
  try {
    const focused = document.activeElement;
    patch(root, pageContent());
    if (state.kind === 'shown' && consoleRoom.measure(state.snapshot, view.asTable)) {
      patch(root, pageContent());
      if (focused === document.body && document.hasFocus()) focusConsole();
    }
    // Elsewhere in the editor, such as in the Command Palette, nobody must lose the focus because of this page.
    if (focused && focused !== document.body && !focused.isConnected && document.hasFocus())
      findFocusTarget()?.focus({ preventScroll: true });
  } catch (error) {
    patch(root, [renderErrorPage(error instanceof Error ? error.message : String(error), hydrate)]);
  }
}

/**
 * The selected node, in the diagram or the table, or the report's first button. It also gets the focus when the focused
 * element, such as a Stop button, has disappeared.
 */
function findFocusTarget(): HTMLElement | null | undefined {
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
renderOnResize(render);
onThemeChange(render);
function onRawMessage(raw: unknown): void {
  const message = parseToPage(raw);
  const refuse = (why: string) => host.postMessage({ kind: 'refused', why });
  if (!message) {
    refuse(describeRefusedMessage(raw));
    return;
  }
  try {
    onMessage(message);
  } catch (error) {
    refuse(describeProcessingError(message.kind, error));
  }
}

window.addEventListener('message', (event) => onRawMessage(event.data));
// The document contains the first messages, so the first paint need not wait for the extension. `hydrate` then fetches
// what has changed since.
for (const message of JSON.parse(root.dataset.first ?? '[]')) onRawMessage(message);
delete root.dataset.first;
hydrate();
