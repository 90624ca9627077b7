import './page.css';
import { isRunningOrPaused } from '../src/core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../src/core/model/snapshot';
import type { MessageToExtension } from '../src/protocol';
import {
  type ConsoleLayout,
  type MessageToPage,
  parseMessageToPage,
  readConsoleLayout,
} from '../src/protocol';
import { titleBar } from './bar';
import { announceConsoleEntryChange } from './console/announce';
import { consolePane } from './console/console';
import { focusConsole } from './console/fields';
import { isCurrentMaster } from './console/follow';
import { ConsoleModel } from './console/model';
import { type PersistedConsole, readPersistedConsole } from './console/persisted-console';
import { ConsoleFitMeasurer } from './console/room';
import { diagram } from './diagram/diagram';
import { withClientProgramCards } from './diagram/programs';
import { drillReportView } from './drill/drill-report';
import { connectedProgramsSection, programImpactReportView } from './drill/programs';
import { stateHeader } from './header/header';
import { setTranslations, t } from './l10n';
import { loadingPage, renderErrorPage, topologyGonePage } from './message-pages';
import {
  closeSlotMoveForm,
  currentSlotMoveDraft,
  openSlotMoveForm,
  reopenSlotMoveForm,
  type SlotMoveDraft,
} from './migration/draft';
import { adoptEmbeddedStyleSheet } from './rendering/adopt-style';
import { el, type VNodeChild } from './rendering/elements';
import { markFirstPaint } from './rendering/first-paint';
import { observedHeightOf, renderOnResize } from './rendering/measure';
import { returnFocusAfterMenus } from './rendering/menu-focus';
import { patchChildren } from './rendering/patch';
import { scrollIntoViewIfHidden } from './rendering/reveal';
import { withShortNodeNames } from './rendering/short-names';
import { registerWebComponents } from './rendering/toolkit';
import { expandActivityEntry } from './side-panel/activity';
import { sidePanel } from './side-panel/side-panel';
import { onThemeChange } from './slots/colors';
import { countConsoleWrite } from './slots/heat/heat';
import { moveSlotCursorTo } from './slots/view';
import { diagramActionRow } from './stage-actions';
import { reportsSuccessfulOperation } from './state/activity-entries';
import { ExtensionCalls } from './state/extension-calls';
import { describeProcessingError, describeRefusedMessage } from './state/refusal';
import { createRenderContext, type PageActions } from './state/render-context';
import { RunningActions } from './state/running-actions';
import { applyMessageToState, LOADING_STATE, type PageState } from './state/state';
import { ACTIVITY_SIDE_PANEL, readViewState, type ViewState } from './state/view-state';
import { hasTraffic, throughputChart } from './throughput-chart';
import { textButton } from './widgets/controls';

/** State that VS Code keeps when the window is reloaded. The extension restores the panel by its `topologyId`. */
interface PersistedState extends Omit<ViewState, 'sidePanel'> {
  readonly topologyId: string;
  readonly selected: string | undefined;
  readonly form: SlotMoveDraft | undefined;
  readonly console?: PersistedConsole;
}
declare function acquireVsCodeApi(): {
  postMessage(message: MessageToExtension): void;
  getState(): unknown;
  setState(state: PersistedState): void;
};

const HYDRATE_TIMEOUT_MS = 10_000;
const vscodeApi = acquireVsCodeApi();
const root = document.getElementById('page') as HTMLElement;
const extensionCalls = new ExtensionCalls((message) => vscodeApi.postMessage(message));
const runningActions = new RunningActions(
  (call, onUnresponsive) => extensionCalls.request(call, onUnresponsive),
  render,
);
let consoleLayout: ConsoleLayout = readConsoleLayout(JSON.parse(root.dataset.console ?? '{}'));
const consoleModel = new ConsoleModel(
  (call) => extensionCalls.request(call),
  render,
  (entry, previous) => {
    announceConsoleEntryChange(entry, previous);
    if (entry.path?.slot === undefined) return;
    moveSlotCursorTo(entry.path.slot);
    countConsoleWrite();
  },
  (change) => {
    persistState();
    if ('height' in change) saveConsoleLayout({ height: change.height });
  },
  readPersistedConsole((vscodeApi.getState() as Partial<PersistedState> | undefined)?.console) ??
    (consoleLayout.height === undefined ? undefined : { height: consoleLayout.height }),
);
const consoleSpace = new ConsoleFitMeasurer();
let state: PageState = LOADING_STATE;
let wasTopologyRunning: boolean | undefined;
let shownReportTime: number | undefined;
let isHydrationOverdue = false;
let hydrationTimer: ReturnType<typeof setTimeout> | undefined;
let view: ViewState = readViewState(vscodeApi.getState(), root.hasAttribute('data-as-table'));
if (
  consoleLayout.node?.startsWith(
    `${(vscodeApi.getState() as Partial<PersistedState> | undefined)?.topologyId}/`,
  )
)
  view = { ...view, consoleNode: consoleLayout.node, isConsoleNodePicked: true };
reopenSlotMoveForm((vscodeApi.getState() as Partial<PersistedState> | undefined)?.form);

const pageActions: PageActions = {
  showInSidePanel(sidePanel) {
    // Showing something else in the side panel closes the form.
    if (currentSlotMoveDraft()) closeSlotMoveForm(() => {});
    const node =
      sidePanel.kind === 'node'
        ? currentNodes().find(({ id, container }) => id === sidePanel.id && container)
        : undefined;
    // A learner clicks a node to type on it. Its details would hide what happens meanwhile.
    const opensConsoleInstead =
      node && state.kind === 'shown' && state.snapshot.exercise && view.isConsoleOpen !== false;
    const switchesConsoleNode = node && node.id !== view.consoleNode && root.querySelector('.typing');
    setView({
      ...view,
      sidePanel: opensConsoleInstead ? ACTIVITY_SIDE_PANEL : sidePanel,
      ...(node && (opensConsoleInstead ? pinConsoleTo(node.id) : pinConsoleIfOther(node.id))),
    });
    // A console that nobody asked for does not interrupt the keyboard's way through the nodes.
    if (
      node &&
      (opensConsoleInstead || view.isConsoleOpen || !root.querySelector(':focus-visible:not(textarea)'))
    )
      focusConsole();
    if (view.sidePanel.kind !== 'activity' && !switchesConsoleNode)
      scrollIntoViewIfHidden(
        root.querySelector(view.sidePanel.kind === 'node' ? '.side-panel .node-name' : '.side-panel h2'),
      );
  },
  showConsole(isConsoleOpen) {
    saveConsoleLayout({ isHidden: !isConsoleOpen });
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
  prefillConsole(nodeName, line) {
    const node = currentNodes().find(({ name }) => name === nodeName);
    if (!node) return;
    consoleModel.proposeLine(line);
    pageActions.setConsoleNode(node.id);
    pageActions.showConsole(true);
  },
  openInTerminal(nodeName, line) {
    const node = currentNodes().find(({ name }) => name === nodeName);
    if (node)
      pageActions.runCommand({ name: 'node', node: node.id, action: 'openCli', ...(line && { line }) });
  },
  showReport(drillTime) {
    if (currentSlotMoveDraft()) closeSlotMoveForm(() => {});
    const previousDrill = view.drill;
    setView({ ...view, drill: drillTime });
    if (drillTime !== undefined) return;
    // If the report's link is too far down to be seen, the focus stays on the node that `render` has given it to.
    const link = root.querySelector<HTMLElement>(`[data-drill="${previousDrill}"]`);
    if (link && link.getBoundingClientRect().bottom <= innerHeight) link.focus({ preventScroll: true });
  },
  showActivityEntry(id) {
    expandActivityEntry(id);
    pageActions.showInSidePanel(ACTIVITY_SIDE_PANEL);
    scrollIntoViewIfHidden(root.querySelector(`[data-entry="${CSS.escape(id)}"]`));
  },
  showTable(asTable) {
    setView({ ...view, asTable });
    vscodeApi.postMessage({ kind: 'showTable', asTable });
  },
  runCommand: (call) => void runningActions.start(call, view.drill),
  callExtension: (question) => extensionCalls.request(question),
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
  consoleModel.inputText === '' && consoleModel.pasteController.state !== 'review'
    ? pinConsoleIfOther(id)
    : {};

/** Unlike a click on its card, this shows a node's details in an exercise too. */
function showNodeDetails(id: string): void {
  if (currentSlotMoveDraft()) closeSlotMoveForm(() => {});
  setView({ ...view, sidePanel: { kind: 'node', id }, ...followTreeSelection(id), drill: undefined });
  scrollIntoViewIfHidden(root.querySelector('.side-panel .node-name'));
}

function closeReport(): void {
  if (view.drill !== undefined) setView({ ...view, drill: undefined });
}

/** The dashboard and the reports share one scroll position, and each is read from its top. */
function scrollToTopIfReportChanged(reportTime: number | undefined): void {
  if (reportTime !== shownReportTime) scrollTo(0, 0);
  shownReportTime = reportTime;
}

/**
 * A report would hide that the whole topology has stopped or started. This is part of rendering, which catches what a
 * malformed snapshot throws.
 */
function closeReportIfStoppedOrStarted({ nodes }: Pick<TopologySnapshot, 'nodes'>): void {
  const isRunning = nodes.some(isRunningOrPaused);
  const hasChanged = wasTopologyRunning === !isRunning;
  wasTopologyRunning = isRunning;
  if (hasChanged) closeReport();
}

function setView(newView: ViewState): void {
  view = newView;
  persistState();
  render();
}

function saveConsoleLayout(change: Partial<ConsoleLayout>): void {
  consoleLayout = { ...consoleLayout, ...change };
  vscodeApi.postMessage({ kind: 'consoleLayout', ...consoleLayout });
}

function persistState(): void {
  if (state.kind !== 'shown') return;
  const selected = view.sidePanel.kind === 'node' ? view.sidePanel.id : undefined;
  // Another dashboard's pick may be outdated by the time that this one would write it back.
  if (!consoleLayout.node?.startsWith(`${state.snapshot.id}/`))
    consoleLayout = { ...consoleLayout, node: undefined };
  const node = view.isConsoleNodePicked && view.consoleNode;
  if (node !== consoleLayout.node) saveConsoleLayout({ node });
  const { sidePanel: _, ...persistedView } = view;
  vscodeApi.setState({
    topologyId: state.snapshot.id,
    selected,
    ...persistedView,
    form: currentSlotMoveDraft(),
    ...(consoleModel.persistedState && { console: consoleModel.persistedState }),
  });
}

/** Requests all data again; the page is rebuilt from the reply. */
function hydrate(): void {
  isHydrationOverdue = false;
  if (state.kind === 'loading') state = LOADING_STATE;
  clearTimeout(hydrationTimer);
  hydrationTimer = setTimeout(() => {
    isHydrationOverdue = true;
    render();
  }, HYDRATE_TIMEOUT_MS);
  vscodeApi.postMessage({ kind: 'ready' });
  render();
}

function onMessage(message: MessageToPage): void {
  if (message.kind === 'reply') {
    extensionCalls.resolveCall(message.id, message.result);
    return;
  }
  if (message.kind === 'asking') {
    runningActions.setAsking(message.isAsking);
    return;
  }
  if (message.kind === 'working') {
    extensionCalls.onHeartbeat(message.id);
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
    if ('closesReport' in message) closeReport();
    else if ('drillFaultAt' in message) pageActions.showReport(message.drillFaultAt);
    else if ('consoleNodeId' in message) {
      pageActions.setConsoleNode(message.consoleNodeId);
      if (state.kind === 'shown' && isCurrentMaster(message.consoleNodeId, state.snapshot))
        view = { ...view, isConsoleNodePicked: undefined };
      pageActions.showConsole(true);
    } else if ('detailsNodeId' in message) showNodeDetails(message.detailsNodeId);
    else openSlotMoveForm(message.form, message.node);
  }
  // Whoever starts a drill from a report wants to watch it.
  if (message.kind === 'drill' && message.drill?.stage && state.kind === 'shown' && !state.runningDrill)
    closeReport();
  if (message.kind === 'console') consoleModel.applyUpdate(message);
  if (message.kind === 'hydrate') setTranslations(message.translations);
  if (
    message.kind === 'activity' &&
    state.kind === 'shown' &&
    reportsSuccessfulOperation(state.activityEntries, message)
  )
    runningActions.forgetFailures();
  const nextState = applyMessageToState(state, message);
  if (!nextState) {
    hydrate();
    return;
  }
  if (nextState.kind !== 'loading') clearTimeout(hydrationTimer);
  state = nextState;
  if (message.kind === 'hydrate') persistState();
  render();
  if (message.kind === 'hydrate') markFirstPaint();
}

function pageContent(): readonly VNodeChild[] {
  if (state.kind === 'loading') return [loadingPage(isHydrationOverdue, state.engineProblem, hydrate)];
  if (state.kind === 'gone') return [topologyGonePage(state.name)];
  closeReportIfStoppedOrStarted(state.snapshot);
  // A console that has been typed in stays, even if its room goes.
  if (view.isConsoleOpen === undefined && consoleModel.inputText !== '') {
    view = { ...view, isConsoleOpen: true };
    persistState();
  }
  // Findings use the same room.
  const autoOpensConsole =
    view.isConsoleOpen === undefined &&
    !consoleLayout.isHidden &&
    consoleSpace.fitsBelowDiagram &&
    view.sidePanel.kind !== 'findings';
  const context = createRenderContext(
    state,
    autoOpensConsole ? { ...view, isConsoleOpen: true } : view,
    consoleModel,
    (owner) => runningActions.actionOf(owner, view.drill),
    pageActions,
  );
  if (context.consoleNode && context.consoleNode.id !== view.consoleNode) {
    view = { ...view, consoleNode: context.consoleNode.id, isConsoleNodePicked: undefined };
    // Input that returns to a new page was typed for this node.
    persistState();
  }
  // A form needs the diagram beside it. If it was opened from a report, closing it returns there.
  const report = currentSlotMoveDraft() ? undefined : (context.openDrillReport ?? context.openProgramsReport);
  scrollToTopIfReportChanged(report?.at);
  if (report && context.openDrillReport)
    return [
      el(
        'div',
        { key: 'sheet', class: 'sheet' },
        titleBar(context),
        drillReportView(context.openDrillReport, context),
      ),
    ];
  if (report && context.openProgramsReport)
    return [
      el(
        'div',
        { key: 'sheet', class: 'sheet' },
        titleBar(context),
        programImpactReportView(context.openProgramsReport, context),
      ),
    ];
  const pageContainer = el(
    'div',
    {
      key: 'sheet',
      class: `sheet${context.engineProblem ? ' stale' : ''}${context.consoleNode ? ' typing' : ''}${context.snapshot.exercise ? ' learning' : ''}`,
    },
    el(
      'div',
      { key: 'skip', class: 'skip' },
      textButton(t('Skip to Nodes'), () => findFocusTarget()?.focus(), { kind: 'second' }),
    ),
    titleBar(context),
    stateHeader(context),
    el(
      'div',
      { key: 'cols', class: currentSlotMoveDraft() ? 'cols planning' : 'cols' },
      el(
        'div',
        { key: 'stage', class: 'stage', afterRender: (stage) => void observedHeightOf(stage) },
        withClientProgramCards(diagram(context), context),
        consolePane(context),
        diagramActionRow(context),
        hasTraffic(context) && throughputChart(context),
        connectedProgramsSection(context),
      ),
      sidePanel(context),
    ),
  );
  return [withShortNodeNames(pageContainer, context.snapshot)];
}

function render(): void {
  try {
    const focused = document.activeElement;
    patchChildren(root, pageContent());
    if (state.kind === 'shown' && consoleSpace.measure(state.snapshot, view.asTable)) {
      patchChildren(root, pageContent());
      if (focused === document.body && document.hasFocus()) focusConsole();
    }
    // Elsewhere in the editor, such as in the Command Palette, nobody must lose the focus because of this page.
    if (focused && focused !== document.body && !focused.isConnected && document.hasFocus())
      findFocusTarget()?.focus({ preventScroll: true });
  } catch (error) {
    patchChildren(root, [renderErrorPage(error instanceof Error ? error.message : String(error), hydrate)]);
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

adoptEmbeddedStyleSheet(root);
registerWebComponents();
returnFocusAfterMenus();
// After a dialog, VS Code gives the focus to the page, but to none of its elements.
window.addEventListener('focus', () => {
  if (document.activeElement === document.body) focusConsole({ preventScroll: true });
});
renderOnResize(render);
onThemeChange(render);
function onRawMessage(raw: unknown): void {
  const message = parseMessageToPage(raw);
  const reportRefusal = (why: string) => vscodeApi.postMessage({ kind: 'refused', why });
  if (!message) {
    reportRefusal(describeRefusedMessage(raw));
    return;
  }
  try {
    onMessage(message);
  } catch (error) {
    reportRefusal(describeProcessingError(message.kind, error));
  }
}

window.addEventListener('message', (event) => onRawMessage(event.data));
// The document contains the first messages, so the first paint need not wait for the extension. `hydrate` then fetches
// what has changed since.
for (const message of JSON.parse(root.dataset.first ?? '[]')) onRawMessage(message);
delete root.dataset.first;
hydrate();
