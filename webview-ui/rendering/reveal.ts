/** The least height that shows a heading together with the first lines beneath it, px. */
const MIN_VISIBLE_HEIGHT = 120;

/** Scrolls to a part of the side panel if it is out of sight, as it is below the diagram in a narrow window. */
export function scrollIntoViewIfHidden(element: Element | null): void {
  if (!element) return;
  const { top } = element.getBoundingClientRect();
  const headlineBottom = document.querySelector('.headline')?.getBoundingClientRect().bottom ?? 0;
  if (top < headlineBottom || top + MIN_VISIBLE_HEIGHT > innerHeight)
    element.scrollIntoView({ block: 'center' });
}
