import { shortNodeName } from '../../src/core/model/node-names';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { hasContainer } from '../../src/core/model/topology';
import { nodeNamesById } from '../../src/learn/console/annotate';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { iconButton, textButton } from '../widgets/controls';
import { announceToScreenReader } from './announce';
import { completeConsoleInput, completionHint } from './completion';
import { focusConsole, setFieldValue } from './fields';
import { consoleLog, followLatestConsoleEntry } from './log';
import type { ConsoleModel } from './model';
import { pasteProgressLine, pasteReviewPanel, pasteReviewSummary } from './paste-review';
import { consoleResizeHandle } from './resize';
import { fitConsoleToWindow } from './room';

/** The button that opens the console and folds it away. */
export const consoleToggle = ({ hasConsole, consoleNode, pageActions }: RenderContext): VNodeChild =>
  hasConsole &&
  textButton(t('Console'), () => pageActions.showConsole(!consoleNode), {
    key: 'console',
    icon: 'console',
    kind: 'quiet',
    expanded: consoleNode !== undefined,
  });

/** The console below the diagram; nothing while it is folded away. */
export function consolePane(context: RenderContext): VNodeChild {
  const { consoleModel: model, consoleNode: node, snapshot, pageActions } = context;
  if (!node) return undefined;
  model.setTargetNode(node, snapshot);
  model.loadHistory();
  const { pasteController: paste } = model;
  const { review } = paste;
  const isReviewing = paste.state === 'review';
  const height = model.persistedState?.height;
  const problem =
    model.lastCallError ??
    (model.unsavedReason &&
      t('The latest commands are not saved for the report yet: {0}', model.unsavedReason));
  return el(
    'section',
    {
      key: 'console',
      class: `console${isReviewing ? ' reviewing' : ''}${height === undefined ? '' : ' resized'}`,
      'aria-label': t('Console'),
      css: height === undefined ? {} : { '--height': `${height}px` },
      afterRender: fitConsoleToWindow,
    },
    isReviewing && review
      ? pasteReviewPanel(review, context)
      : consoleLog(model.visibleEntries, JSON.stringify(nodeNamesById(snapshot)), model, pageActions),
    review && !isReviewing && pasteProgressLine(review, context),
    problem && el('p', { key: 'trouble', class: 'failed', role: 'alert' }, problem),
    el(
      'div',
      { key: 'prompt', class: 'prompt' },
      consoleNodeSelect(node, context),
      commandInput(node, context),
      model.isCommandRunningOn(node) &&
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
    el('p', { key: 'hint', id: 'console-hint', class: 'dim' }, inputHint(node, context)),
    consoleResizeHandle(model),
  );
}

const consoleNodeSelect = (
  selectedNode: NodeSnapshot,
  { snapshot, consoleModel: model, pageActions }: RenderContext,
): VNode =>
  el(
    'select',
    {
      key: 'node',
      'aria-label': t('Node'),
      on: { change: (event: Event) => pageActions.setConsoleNode((event.target as HTMLSelectElement).value) },
      afterRender: (select) => setFieldValue(select, selectedNode.id),
    },
    ...snapshot.nodes
      .filter(hasContainer)
      .map((node) =>
        el(
          'option',
          { key: node.id, value: node.id },
          `${shortNodeName(node, snapshot)}${model.modeByNodeName[node.name] ?? ''}`,
        ),
      ),
  );

/** A text area, because a field of one line would join pasted commands into one. */
function commandInput(node: NodeSnapshot, context: RenderContext): VNode {
  const { consoleModel: model } = context;
  return el('textarea', {
    key: 'input',
    id: 'console-input',
    rows: Math.min(4, model.inputText.split('\n').length),
    wrap: 'off',
    spellcheck: 'false',
    autocomplete: 'off',
    'aria-label': t('Command for {0}', node.name),
    'aria-describedby': 'console-hint',
    on: {
      focus: () => void model.commandInfosOf(node),
      input: (event: InputEvent) => model.setInputText((event.target as HTMLTextAreaElement).value),
      paste: (event: ClipboardEvent) => {
        if (!model.tryReviewPaste(event.clipboardData?.getData('text/plain') ?? '')) return;
        event.preventDefault();
        announcePasteReview(model);
      },
      keydown: (event: KeyboardEvent) => {
        // An input method uses the same keys to choose its characters.
        if (event.isComposing || !onInputKeyDown(event, node, context)) return;
        event.preventDefault();
        event.stopPropagation();
      },
    },
    afterRender: (area) => setFieldValue(area, model.inputText),
  });
}

function announcePasteReview({ pasteController: { state, review } }: ConsoleModel): void {
  if (state === 'review' && review) announceToScreenReader(pasteReviewSummary(review));
}

/** @returns whether the key was used */
function onInputKeyDown(event: KeyboardEvent, node: NodeSnapshot, context: RenderContext): boolean {
  const { consoleModel: model } = context;
  const { key, ctrlKey, shiftKey, altKey, metaKey } = event;
  const { selectionStart, selectionEnd } = event.target as HTMLTextAreaElement;
  if (key === 'Escape' || (ctrlKey && key === 'c' && selectionStart === selectionEnd))
    return model.interrupt(node);
  if (ctrlKey && key === 'l') model.clear();
  else if (ctrlKey || shiftKey || altKey || metaKey) return false;
  else if (key === 'Enter') {
    followLatestConsoleEntry();
    // No server knows this word: it is redis-cli that ends on it.
    if (model.inputText.trim().toLowerCase() === 'exit') {
      model.resetInput();
      context.pageActions.showConsole(false);
    } else if (model.inputText.trim() !== '') {
      void model.submit(node);
      announcePasteReview(model);
    }
    // A key that is held down confirms nothing.
    else if (!event.repeat) void model.pasteController.runTickedCommands();
  } else if ((key === 'ArrowUp' || key === 'ArrowDown') && !model.inputText.includes('\n'))
    model.recallHistoryLine(key === 'ArrowUp' ? -1 : 1);
  else return key === 'Tab' && completeConsoleInput(node, context);
  return true;
}

function inputHint(node: NodeSnapshot, context: RenderContext): string {
  const { consoleModel: model } = context;
  const waitingCount = model.lineQueues.waitingLines(node.id).length;
  if (model.hasStashedInput) return t('What you had typed comes back after you run this line.');
  if (model.inputText.trim() !== '') return completionHint(node, context);
  if (model.pasteController.state === 'review') {
    if (!model.pasteController.review) return t('Reading the pasted text…');
    const obstacle = model.pasteController.review.tickedCommands.find(
      (one) => one.whyCannotRun,
    )?.whyCannotRun;
    if (obstacle) return t('Cannot run yet: {0}', localize(obstacle));
    return model.pasteController.canRun
      ? t('Enter runs the ticked commands · Esc edits the text')
      : t('Esc edits the text');
  }
  if (waitingCount > 0) return t('Commands waiting for their turn: {0}', waitingCount);
  if (model.lineQueues.isBusy(node.id)) return t('Waiting for the reply…');
  return t('Enter to run · Tab to complete · ↑ for history · Esc to cancel');
}
