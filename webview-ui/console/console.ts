import { shortNodeName } from '../../src/core/model/node-names';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { hasContainer } from '../../src/core/model/topology';
import { nodeNamesById } from '../../src/learn/console/annotate';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { iconButton, textButton } from '../widgets/controls';
import { announceToScreenReader } from './announce';
import { completeInput, completionHint } from './completion';
import { focusConsole, setFieldValue } from './fields';
import { consoleLog, followLatest } from './log';
import type { ConsoleModel } from './model';
import { pasteProgress, pasteReview, reviewSummary } from './paste-review';
import { resizeHandle } from './resize';
import { fitConsole } from './room';

/** The button that opens the console and folds it away. */
export const consoleToggle = ({ hasConsole, consoleNode, pageActions }: PageScene): Child =>
  hasConsole &&
  textButton(t('Console'), () => pageActions.showConsole(!consoleNode), {
    key: 'console',
    icon: 'console',
    kind: 'quiet',
    expanded: consoleNode !== undefined,
  });

/** The console below the diagram; nothing while it is folded away. */
export function consolePane(scene: PageScene): Child {
  const { console: model, consoleNode: node, snapshot, pageActions } = scene;
  if (!node) return undefined;
  model.setTarget(node, snapshot);
  model.loadHistory();
  const { paste } = model;
  const { review } = paste;
  const isReviewing = paste.state === 'review';
  const height = model.persisted?.height;
  const problem =
    model.failure ??
    (model.unsavedReason &&
      t('The latest commands are not saved for the report yet: {0}', model.unsavedReason));
  return el(
    'section',
    {
      key: 'console',
      class: `console${isReviewing ? ' reviewing' : ''}${height === undefined ? '' : ' resized'}`,
      'aria-label': t('Console'),
      css: height === undefined ? {} : { '--height': `${height}px` },
      after: fitConsole,
    },
    isReviewing && review
      ? pasteReview(review, scene)
      : consoleLog(model.visibleEntries, JSON.stringify(nodeNamesById(snapshot)), model, pageActions),
    review && !isReviewing && pasteProgress(review, scene),
    problem && el('p', { key: 'trouble', class: 'failed', role: 'alert' }, problem),
    el(
      'div',
      { key: 'prompt', class: 'prompt' },
      consoleNodeSelect(node, scene),
      commandInput(node, scene),
      model.isRunning(node) &&
        el(
          'span',
          { key: 'cancel', class: 'soon' },
          textButton(
            t('Cancel'),
            () => {
              model.cancel(node);
              focusConsole();
            },
            { kind: 'second' },
          ),
        ),
      iconButton('clear', t('Clear Console'), () => model.clear()),
      iconButton(
        'terminal',
        t('Open redis-cli on {0}', node.name),
        () => pageActions.openInTerminal(node.name),
        {
          key: 'cli',
        },
      ),
      iconButton('chevron-down', t('Hide Console'), () => pageActions.showConsole(false)),
    ),
    el('p', { key: 'hint', id: 'console-hint', class: 'dim' }, inputHint(node, scene)),
    resizeHandle(model),
  );
}

const consoleNodeSelect = (
  selectedNode: NodeSnapshot,
  { snapshot, console: model, pageActions }: PageScene,
): VNode =>
  el(
    'select',
    {
      key: 'node',
      'aria-label': t('Node'),
      on: { change: (event: Event) => pageActions.setConsoleNode((event.target as HTMLSelectElement).value) },
      after: (select) => setFieldValue(select, selectedNode.id),
    },
    ...snapshot.nodes
      .filter(hasContainer)
      .map((node) =>
        el(
          'option',
          { key: node.id, value: node.id },
          `${shortNodeName(node, snapshot)}${model.modes[node.name] ?? ''}`,
        ),
      ),
  );

/** A text area, because a field of one line would join pasted commands into one. */
function commandInput(node: NodeSnapshot, scene: PageScene): VNode {
  const { console: model } = scene;
  return el('textarea', {
    key: 'input',
    id: 'console-input',
    rows: Math.min(4, model.draft.split('\n').length),
    wrap: 'off',
    spellcheck: 'false',
    autocomplete: 'off',
    'aria-label': t('Command for {0}', node.name),
    'aria-describedby': 'console-hint',
    on: {
      focus: () => void model.commandsOf(node),
      input: (event: InputEvent) => model.setDraft((event.target as HTMLTextAreaElement).value),
      paste: (event: ClipboardEvent) => {
        if (!model.takePaste(event.clipboardData?.getData('text/plain') ?? '')) return;
        event.preventDefault();
        announceReview(model);
      },
      keydown: (event: KeyboardEvent) => {
        // An input method uses the same keys to choose its characters.
        if (event.isComposing || !onInputKeyDown(event, node, scene)) return;
        event.preventDefault();
        event.stopPropagation();
      },
    },
    after: (area) => setFieldValue(area, model.draft),
  });
}

function announceReview({ paste: { state, review } }: ConsoleModel): void {
  if (state === 'review' && review) announceToScreenReader(reviewSummary(review));
}

/** @returns whether the key was used */
function onInputKeyDown(event: KeyboardEvent, node: NodeSnapshot, scene: PageScene): boolean {
  const { console: model } = scene;
  const { key, ctrlKey, shiftKey, altKey, metaKey } = event;
  const { selectionStart, selectionEnd } = event.target as HTMLTextAreaElement;
  if (key === 'Escape' || (ctrlKey && key === 'c' && selectionStart === selectionEnd))
    return model.interrupt(node);
  if (ctrlKey && key === 'l') model.clear();
  else if (ctrlKey || shiftKey || altKey || metaKey) return false;
  else if (key === 'Enter') {
    followLatest();
    // No server knows this word: it is redis-cli that ends on it.
    if (model.draft.trim().toLowerCase() === 'exit') {
      model.emptyInput();
      scene.pageActions.showConsole(false);
    } else if (model.draft.trim() !== '') {
      void model.submit(node);
      announceReview(model);
    }
    // A key that is held down confirms nothing.
    else if (!event.repeat) void model.paste.confirm();
  } else if ((key === 'ArrowUp' || key === 'ArrowDown') && !model.draft.includes('\n'))
    model.recall(key === 'ArrowUp' ? -1 : 1);
  else return key === 'Tab' && completeInput(node, scene);
  return true;
}

function inputHint(node: NodeSnapshot, scene: PageScene): string {
  const { console: model } = scene;
  const waitingCount = model.queues.waitingLines(node.id).length;
  if (model.hasDisplacedDraft) return t('What you had typed comes back after you run this line.');
  if (model.draft.trim() !== '') return completionHint(node, scene);
  if (model.paste.state === 'review') {
    if (!model.paste.review) return t('Reading the pasted text…');
    const obstacle = model.paste.review.ticked.find((one) => one.obstacle)?.obstacle;
    if (obstacle) return t('Cannot run yet: {0}', localize(obstacle));
    return model.paste.canRun
      ? t('Enter runs the ticked commands · Esc edits the text')
      : t('Esc edits the text');
  }
  if (waitingCount > 0) return t('Commands waiting for their turn: {0}', waitingCount);
  if (model.queues.isBusy(node.id)) return t('Waiting for the reply…');
  return t('Enter runs · Tab completes · ↑ recalls · Esc cancels');
}
