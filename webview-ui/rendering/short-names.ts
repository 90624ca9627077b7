import { nameWithin } from '../../src/core/model/node-names';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import { type Child, el, type VNode } from './elements';
import { memo } from './memo';

/** What is typed or was replied stays as it is, and an option cannot have elements in it. */
const VERBATIM = /^(code|pre|textarea|select|vscode-dropdown)$/;
const isVerbatim = ({ tag, svg, attributes }: VNode): boolean =>
  svg || VERBATIM.test(tag) || 'data-verbatim' in attributes;

/** There, a node's name is that of its container. */
const COMMAND = /\b(docker|kubectl) [a-z]/;

/** Equal descriptions yield equal results, so that patch.ts can still skip them. */
const shortener = memo((topology: string, rests: string): ((child: Child) => Child) => {
  const literal = (words: string): string => words.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  const ends = rests.split('\n').map(literal).join('|');
  const prefix = new RegExp(`(?<![\\w-])(${literal(topology)}[-_])(${ends})(?![\\w-]|:\\d)`);
  const done = new WeakMap<VNode, VNode>();
  const inWords = (words: string): Child => {
    const parts = words.split(prefix);
    if (parts.length === 1 || COMMAND.test(words)) return words;
    const drawn = parts.map((part, i) =>
      i % 3 === 0 ? part : el('bdi', { class: i % 3 === 1 ? 'shared' : 'whole' }, part),
    );
    // One element for one text, because its parent may be a grid.
    return el('bdi', {}, ...drawn);
  };
  const shorten = (child: Child): Child => {
    if (typeof child === 'string') return inWords(child);
    if (!child || isVerbatim(child)) return child;
    const made = done.get(child) ?? { ...child, children: child.children.map(shorten) };
    done.set(child, made);
    return made;
  };
  return shorten;
});

/**
 * Hides a long topology name at the start of its nodes' names, in all sentences of a part of the page. Whoever copies
 * the text, or hears it, still gets whole names.
 */
export function withShortNames(part: VNode, snapshot: Pick<TopologySnapshot, 'name' | 'nodes'>): Child {
  const rests = snapshot.nodes.flatMap((node) => {
    const rest = nameWithin(node, snapshot);
    return rest === node.name ? [] : rest;
  });
  return rests.length === 0 ? part : shortener(snapshot.name, rests.join('\n'))(part);
}
