import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { type NodeCompletion, nodeCompletions } from '../../src/learn/console/addresses';
import { completeCommandName, findServerCommandInfo } from '../../src/learn/console/command-list';
import type { RenderContext } from '../state/render-context';
import { announceToScreenReader } from './announce';

/** How many completions are listed. */
const MAX_LISTED_COMPLETIONS = 8;

const formatCompletions = (names: readonly string[]): string =>
  [...names.slice(0, MAX_LISTED_COMPLETIONS), ...(names.length > MAX_LISTED_COMPLETIONS ? ['…'] : [])].join(
    ' · ',
  );

/** The completions through which repeated Tabs move. They count only while the input has one of their lines. */
let tabCycle: readonly NodeCompletion[] = [];

/**
 * Completes a begun command, or a node's id or address. Otherwise, and after the last node, Tab moves the focus.
 * @returns whether there was something to complete
 */
export function completeConsoleInput(
  node: NodeSnapshot,
  { consoleModel: model, snapshot }: RenderContext,
): boolean {
  const { inputText: draft } = model;
  const index = tabCycle.findIndex(({ line }) => line === draft);
  if (index < 0) tabCycle = nodeCompletions(draft, node, snapshot);
  const nextCompletion = tabCycle[index + 1];
  if (nextCompletion) {
    model.setInputText(nextCompletion.line);
    announceToScreenReader(nextCompletion.name);
    return true;
  }
  const matches = completeCommandName(model.commandInfosOf(node), draft);
  if (matches.length === 0 || draft.endsWith(' ')) return false;
  model.setInputText(`${matches[0]} `);
  announceToScreenReader(matches.slice(0, MAX_LISTED_COMPLETIONS).join(', '));
  return true;
}

/** What Tab would complete, or else the command's arguments. */
export function completionHint(node: NodeSnapshot, { consoleModel: model, snapshot }: RenderContext): string {
  const { inputText: draft } = model;
  const [currentCompletion, ...remainingCompletions] = tabCycle.slice(
    Math.max(
      0,
      tabCycle.findIndex(({ line }) => line === draft),
    ),
  );
  if (currentCompletion?.line === draft)
    return remainingCompletions.length === 0
      ? currentCompletion.name
      : `${currentCompletion.name} · Tab: ${formatCompletions(remainingCompletions.map(({ name }) => name))}`;
  const commands = model.commandInfosOf(node);
  const matches = completeCommandName(commands, draft).map((name) => name.split(' ').at(-1) ?? '');
  if (matches.length > 0) return formatCompletions(matches);
  const command = findServerCommandInfo(commands, draft.trim().split(/\s+/, 2));
  const nodeNames = nodeCompletions(draft, node, snapshot).map(({ name }) => name);
  const syntax = command ? `${command.name} ${command.syntax ?? ''}` : '';
  return [syntax, nodeNames.length > 0 && `Tab: ${formatCompletions(nodeNames)}`].filter(Boolean).join(' · ');
}
