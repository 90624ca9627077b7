import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { type NodeCompletion, nodeCompletions } from '../../src/learn/console/addresses';
import { completions, findCommand } from '../../src/learn/console/command-list';
import type { Scene } from '../state/scene';
import { announce } from './announce';

/** How many completions are listed. */
const LISTED = 8;

const listed = (words: readonly string[]): string =>
  [...words.slice(0, LISTED), ...(words.length > LISTED ? ['…'] : [])].join(' · ');

/** The nodes through which repeated Tabs move. It counts only while the input has one of their lines. */
let offered: readonly NodeCompletion[] = [];

/**
 * Completes a begun command, or a node's id or address. Otherwise, and after the last node, Tab moves the focus.
 * @returns whether there was something to complete
 */
export function complete(node: NodeSnapshot, { console: model, snapshot }: Scene): boolean {
  const { draft } = model;
  const at = offered.findIndex(({ line }) => line === draft);
  if (at < 0) offered = nodeCompletions(draft, node, snapshot);
  const next = offered[at + 1];
  if (next) {
    model.edit(next.line);
    announce(next.name);
    return true;
  }
  const found = completions(model.commandsOf(node), draft);
  if (found.length === 0 || draft.endsWith(' ')) return false;
  model.edit(`${found[0]} `);
  announce(found.slice(0, LISTED).join(', '));
  return true;
}

/** What Tab would complete, or else the command's arguments. */
export function completionHint(node: NodeSnapshot, { console: model, snapshot }: Scene): string {
  const { draft } = model;
  const [current, ...later] = offered.slice(
    Math.max(
      0,
      offered.findIndex(({ line }) => line === draft),
    ),
  );
  if (current?.line === draft)
    return later.length === 0
      ? current.name
      : `${current.name} · Tab: ${listed(later.map(({ name }) => name))}`;
  const list = model.commandsOf(node);
  const found = completions(list, draft).map((name) => name.split(' ').at(-1) ?? '');
  if (found.length > 0) return listed(found);
  const command = findCommand(list, draft.trim().split(/\s+/, 2));
  const nodes = nodeCompletions(draft, node, snapshot).map(({ name }) => name);
  const syntax = command ? `${command.name} ${command.syntax ?? ''}` : '';
  return [syntax, nodes.length > 0 && `Tab: ${listed(nodes)}`].filter(Boolean).join(' · ');
}
