import { hasContainer } from '../../src/core/model/topology';
import type { PageSnapshot } from '../../src/protocol';
import { observedWidthOf } from '../rendering/measure';

/** In a narrower page, the side panel may need the room below the diagram, px. */
const MIN_PAGE_WIDTH = 780;

/** An empty console with its margins, px. */
const MIN_CONSOLE_HEIGHT = 100;

/** Above the console, px. */
const CONSOLE_TOP_MARGIN_PX = 12;

/**
 * Whether the console fits below the diagram. That is decided once for each size of window and topology: cards and
 * charts grow during a failover, and the console must not come and go with them.
 */
export class ConsoleFitMeasurer {
  fitsBelowDiagram = false;
  private measuredLayoutKey = '';

  /** Call it after the page has been drawn. @returns whether the answer has changed */
  measure({ nodes, state, exercise }: PageSnapshot, asTable: boolean): boolean {
    const isPossible = !exercise && !asTable && state === 'complete' && innerWidth >= MIN_PAGE_WIDTH;
    const layoutKey = [isPossible, innerWidth, innerHeight, nodes.filter(hasContainer).length].join();
    if (layoutKey === this.measuredLayoutKey) return false;
    const freeHeight = isPossible ? freeHeightBelowDiagram() : 0;
    if (freeHeight === undefined) return false;
    const didFit = this.fitsBelowDiagram;
    this.measuredLayoutKey = layoutKey;
    this.fitsBelowDiagram = freeHeight >= MIN_CONSOLE_HEIGHT;
    return this.fitsBelowDiagram !== didFit;
  }
}

/** px; undefined until the diagram has been drawn for its present width. */
function freeHeightBelowDiagram(): number | undefined {
  const stage = document.querySelector('.stage');
  const shape = document.querySelector('.shape');
  if (!stage || !shape) return undefined;
  if (observedWidthOf(shape) !== Math.floor(shape.getBoundingClientRect().width)) return undefined;
  const consoleHeight = stage.querySelector<HTMLElement>('.console')?.offsetHeight;
  const bottom = stage.getBoundingClientRect().bottom + scrollY;
  return innerHeight - bottom + (consoleHeight === undefined ? 0 : consoleHeight + CONSOLE_TOP_MARGIN_PX);
}

/** The input with the hint below it, px. */
const PROMPT_HEIGHT = 50;

/** Where the console ended in the page, and where the window did, px. */
let lastLayout = { bottom: 0, height: 0 };

/**
 * Lets the console grow until it, or the chart below it, reaches the edge of the window. Where that is too little, it
 * grows further, and the page scrolls along with whoever is typing, unless they have scrolled away.
 */
export function fitConsoleToWindow(pane: Element): void {
  // A new console is not in the document yet.
  requestAnimationFrame(() => {
    const cols = pane.closest<HTMLElement>('.cols');
    const diagram = pane.previousElementSibling;
    if (!cols || !diagram) return;
    // A stage that sticks is lower than it would be at the top of the page.
    const topInStage = pane.getBoundingClientRect().top - diagram.getBoundingClientRect().top;
    const heightAboveConsole = Math.ceil(cols.offsetTop + topInStage);
    (pane as HTMLElement).style.setProperty('--above', `${heightAboveConsole}px`);
    // A learner needs the replies more than the chart.
    const plot = cols.querySelector('.sheet:not(.learning) .plot');
    const heightBelow = plot ? plot.getBoundingClientRect().bottom - pane.getBoundingClientRect().bottom : 0;
    (pane as HTMLElement).style.setProperty('--below', `${Math.round(heightBelow)}px`);
    const currentLayout = { bottom: heightAboveConsole + pane.clientHeight, height: innerHeight };
    const wasInView = lastLayout.bottom - PROMPT_HEIGHT <= scrollY + lastLayout.height;
    const hasMovedTowardEdge =
      currentLayout.bottom > lastLayout.bottom || currentLayout.height < lastLayout.height;
    if (wasInView && hasMovedTowardEdge && pane.matches(':focus-within'))
      pane.scrollIntoView({ block: 'nearest' });
    lastLayout = currentLayout;
  });
}
