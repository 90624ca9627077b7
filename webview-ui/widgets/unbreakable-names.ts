import { el, type VNodeChild } from '../rendering/elements';

/**
 * A name such as shop-7005 or shop-sentinel-1, if it is short enough for a line of the side panel. The start of
 * a longer name, such as shop-2026-sessions-7005, is none.
 */
const NODE_NAME_PATTERN = /((?<![\w-])[\w-]{1,24}-\d+(?![\w-]))/;

/** A sentence in which lines do not break at the hyphen of a node's name. */
export const withUnbreakableNames = (sentence: string): VNodeChild[] =>
  sentence
    .split(NODE_NAME_PATTERN)
    .map((part, i) => (i % 2 === 1 ? el('span', { class: 'whole' }, part) : part));
