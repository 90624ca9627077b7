import { shortNodeName } from '../../src/core/model/node-names';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import { el, type VNode, type VNodeChild } from './elements';
import { memoizeLast } from './memo';

/** Typed text and replies stay as they are, and an option cannot have elements in it. */
const VERBATIM_TAG_PATTERN = /^(code|pre|textarea|select|vscode-dropdown)$/;
const isVerbatim = ({ tag, isSvg: svg, attributes }: VNode): boolean =>
  svg || VERBATIM_TAG_PATTERN.test(tag) || 'data-verbatim' in attributes;

/** In such a command, a node's name is that of its container. */
const CONTAINER_COMMAND_PATTERN = /\b(docker|kubectl) [a-z]/;

/** Equal descriptions yield equal results, so that patch.ts can still skip them. */
const createNameShortener = memoizeLast(
  (topologyName: string, suffixes: string): ((child: VNodeChild) => VNodeChild) => {
    const escapeRegExp = (text: string): string => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    const suffixPattern = suffixes.split('\n').map(escapeRegExp).join('|');
    const namePattern = new RegExp(
      `(?<![\\w-])(${escapeRegExp(topologyName)}[-_])(${suffixPattern})(?![\\w-]|:\\d)`,
    );
    const cache = new WeakMap<VNode, VNode>();
    const shortenText = (text: string): VNodeChild => {
      const parts = text.split(namePattern);
      if (parts.length === 1 || CONTAINER_COMMAND_PATTERN.test(text)) return text;
      const elements = parts.map((part, i) =>
        i % 3 === 0 ? part : el('bdi', { class: i % 3 === 1 ? 'shared' : 'whole' }, part),
      );
      // One element for one text, because its parent may be a grid.
      return el('bdi', {}, ...elements);
    };
    const shorten = (child: VNodeChild): VNodeChild => {
      if (typeof child === 'string') return shortenText(child);
      if (!child || isVerbatim(child)) return child;
      const shortened = cache.get(child) ?? { ...child, children: child.children.map(shorten) };
      cache.set(child, shortened);
      return shortened;
    };
    return shorten;
  },
);

/**
 * Hides a long topology name at the start of its nodes' names, in all sentences of a part of the page. Whoever copies
 * the text, or hears it, still gets whole names.
 */
export function withShortNodeNames(
  part: VNode,
  snapshot: Pick<TopologySnapshot, 'name' | 'nodes'>,
): VNodeChild {
  const suffixes = snapshot.nodes.flatMap((node) => {
    const suffix = shortNodeName(node, snapshot);
    return suffix === node.name ? [] : suffix;
  });
  return suffixes.length === 0 ? part : createNameShortener(snapshot.name, suffixes.join('\n'))(part);
}
