import type { PageActions } from '../state/render-context';

type Box = Pick<DOMRect, 'left' | 'top' | 'width' | 'height'>;

const DIRECTIONS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/**
 * The index of the box that a key moves to: the nearest in an arrow's direction, the first (Home) or the last (End).
 */
export function findNeighborIndex(
  boxes: readonly Box[],
  startIndex: number,
  key: string,
): number | undefined {
  if (key === 'Home') return 0;
  if (key === 'End') return boxes.length - 1;
  const direction = DIRECTIONS[key];
  const start = boxes[startIndex];
  if (!direction || !start) return undefined;
  const [dx, dy] = direction;
  const centerOf = (box: Box) => [box.left + box.width / 2, box.top + box.height / 2] as const;
  const [x, y] = centerOf(start);
  // A card that is only indented is not beside this one.
  const minDistance = Math.abs(dx * start.width + dy * start.height) / 2;
  let best: { readonly index: number; readonly cost: number } | undefined;
  for (const [index, box] of boxes.entries()) {
    const [bx, by] = centerOf(box);
    const distanceAlong = dx * (bx - x) + dy * (by - y);
    const distanceAcross = Math.abs(dy * (bx - x)) + Math.abs(dx * (by - y));
    if (
      distanceAlong > minDistance &&
      distanceAlong + 2 * distanceAcross < (best?.cost ?? Number.POSITIVE_INFINITY)
    ) {
      best = { index, cost: distanceAlong + 2 * distanceAcross };
    }
  }
  return best?.index;
}

/** Arrow keys move between the nodes of the diagram; Escape returns to the activity. */
export function onDiagramKeyDown(event: KeyboardEvent, { showInSidePanel }: PageActions): void {
  const focusedNode = (event.target as Element).closest<HTMLElement>('[data-node]');
  if (!focusedNode) return;
  if (event.key === 'Escape') showInSidePanel({ kind: 'activity' });
  const nodeElements = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>('[data-node]')];
  const nextIndex = findNeighborIndex(
    nodeElements.map((one) => (one.closest('.node') ?? one).getBoundingClientRect()),
    nodeElements.indexOf(focusedNode),
    event.key,
  );
  if (nextIndex === undefined) return;
  event.preventDefault();
  focusedNode.tabIndex = -1;
  const target = nodeElements[nextIndex];
  if (!target) return;
  target.tabIndex = 0;
  target.focus();
}
