import { completions, findCommand } from '../../src/domain/console/command-list';
import type { NodeSnapshot } from '../../src/domain/snapshot';
import { hasContainer } from '../../src/domain/topology';
import { iconButton, textButton } from '../controls';
import { type Child, el, type VNode } from '../elements';
import { t } from '../l10n';
import type { Scene } from '../scene';
import { announce } from './announce';
import { consoleLog } from './log';

/** How many completions are listed. */
const LISTED = 8;

export const focusConsole = (): void => document.getElementById('console-input')?.focus();

/** The button that opens the console and folds it away. */
export const consoleToggle = ({ hasConsole, consoleNode, act }: Scene): Child =>
  hasConsole &&
  textButton(t('Console'), () => act.showConsole(!consoleNode), {
    key: 'console',
    icon: 'terminal',
    kind: 'quiet',
    expanded: consoleNode !== undefined,
  });

/** The console below the diagram; nothing while it is folded away. */
export function consolePane(scene: Scene): Child {
  const { console: model, consoleNode: node, act } = scene;
  if (!node) return undefined;
  model.load();
  const trouble =
    model.failure ??
    (model.unsaved && t('The latest commands are not saved for the report yet: {0}', model.unsaved));
  return el(
    'section',
    { key: 'console', class: 'console', 'aria-label': t('Console') },
    consoleLog(model.entries, act),
    trouble && el('p', { key: 'trouble', class: 'failed', role: 'alert' }, trouble),
    el(
      'div',
      { key: 'prompt', class: 'prompt' },
      nodeChoice(node, scene),
      input(node, scene),
      model.isRunning &&
        el(
          'span',
          { key: 'cancel', class: 'soon' },
          textButton(
            t('Cancel'),
            () => {
              model.cancel();
              focusConsole();
            },
            { kind: 'second' },
          ),
        ),
      iconButton('terminal', t('Open redis-cli on {0}', node.name), () => act.toTerminal(node.name), {
        key: 'cli',
      }),
      iconButton('chevron-down', t('Hide Console'), () => act.showConsole(false)),
    ),
    el('p', { key: 'hint', id: 'console-hint', class: 'dim' }, hint(node, scene)),
  );
}

const nodeChoice = (chosen: NodeSnapshot, { snapshot, console: model, act }: Scene): VNode =>
  el(
    'select',
    {
      key: 'node',
      'aria-label': t('Node'),
      on: { change: (event: Event) => act.typeOn((event.target as HTMLSelectElement).value) },
      after: (select) => setValue(select, chosen.id),
    },
    ...snapshot.nodes
      .filter(hasContainer)
      .map(({ id, name }) => el('option', { key: id, value: id }, `${name}${model.modes[name] ?? ''}`)),
  );

/** Setting the same value again would move the caret. */
function setValue(element: Element, value: string): void {
  const field = element as HTMLTextAreaElement | HTMLSelectElement;
  if (field.value !== value) field.value = value;
}

/** A text area, because a field of one line would join pasted commands into one. */
function input(node: NodeSnapshot, scene: Scene): VNode {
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
      input: (event: InputEvent) => model.edit((event.target as HTMLTextAreaElement).value),
      keydown: (event: KeyboardEvent) => {
        // An input method uses the same keys to choose its characters.
        if (event.isComposing || !onKey(event, node, scene)) return;
        event.preventDefault();
        event.stopPropagation();
      },
    },
    after: (area) => setValue(area, model.draft),
  });
}

/** @returns whether the key was used */
function onKey(event: KeyboardEvent, node: NodeSnapshot, scene: Scene): boolean {
  const { console: model } = scene;
  const { key, ctrlKey, shiftKey, altKey, metaKey } = event;
  const { selectionStart, selectionEnd } = event.target as HTMLTextAreaElement;
  const interrupts = key === 'Escape' || (ctrlKey && key === 'c' && selectionStart === selectionEnd);
  if (interrupts && (model.isRunning || model.isSending)) model.cancel();
  else if (interrupts && model.draft !== '') model.edit('');
  else if (ctrlKey || shiftKey || altKey || metaKey) return false;
  else if (key === 'Enter') {
    void model.submit(node.id);
    // The log is laid out from its end.
    document.querySelector('.console-log')?.scrollTo(0, 0);
  } else if ((key === 'ArrowUp' || key === 'ArrowDown') && !model.draft.includes('\n'))
    model.recall(key === 'ArrowUp' ? -1 : 1);
  else return key === 'Tab' && complete(node, scene);
  return true;
}

/** Completes a begun word. After a space, Tab moves the focus as it does everywhere. */
function complete(node: NodeSnapshot, { console: model }: Scene): boolean {
  const found = completions(model.commandsOf(node), model.draft);
  if (found.length === 0 || model.draft.endsWith(' ')) return false;
  model.edit(`${found[0]} `);
  announce(found.slice(0, LISTED).join(', '));
  return true;
}

function hint(node: NodeSnapshot, { console: model }: Scene): string {
  const { draft, waiting } = model;
  if (waiting > 0) return t('Commands waiting for their turn: {0}', waiting);
  if (model.isSending && draft === '') return t('Waiting for the reply…');
  if (draft.trim() === '') return t('Enter runs · Tab completes · ↑ recalls · Esc cancels');
  const list = model.commandsOf(node);
  const found = completions(list, draft).map((name) => name.split(' ').at(-1));
  if (found.length > 0)
    return [...found.slice(0, LISTED), ...(found.length > LISTED ? ['…'] : [])].join(' · ');
  const command = findCommand(list, draft.trim().split(/\s+/, 2));
  return command ? `${command.name} ${command.syntax ?? ''}` : '';
}
