import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { observedHeightOf } from '../rendering/measure';
import type { RenderContext } from '../state/render-context';

/** In a narrower page, there is hardly more room below the diagram than beside it, px. */
const MIN_PAGE_WIDTH = 920;

/** The usual height of bar and header, and the least room that is of use below the diagram, px. */
const HEADER_HEIGHT = 160;
const MIN_FREE_HEIGHT = 220;

const diagramColumnHeight = (): number | undefined => observedHeightOf(document.querySelector('.stage'));

/** Whether the window has room left below the diagram, where long texts need not wrap as they do in the side panel. */
export function hasRoomBelowDiagram({
  consoleNode,
  showsNodeTable: asTable,
  snapshot,
}: RenderContext): boolean {
  if (consoleNode || asTable || snapshot.exercise || innerWidth < MIN_PAGE_WIDTH) return false;
  const height = diagramColumnHeight();
  return height !== undefined && HEADER_HEIGHT + height + MIN_FREE_HEIGHT <= innerHeight;
}

/**
 * A part of the side panel that is drawn below the diagram; there is room for one. For the keyboard and for screen
 * readers, it keeps its place.
 */
export const placeBelowDiagram = (...children: VNodeChild[]): VNode =>
  el(
    'div',
    { key: 'below', class: 'below-stage', css: { top: `${diagramColumnHeight() ?? 0}px` } },
    ...children,
  );
