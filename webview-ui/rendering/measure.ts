/** Widths of elements whose content is laid out by code; when one changes, the page is rendered again. */
const widths = new WeakMap<Element, number>();
let onResize: () => void = () => {};

const observer = new ResizeObserver((entries) => {
  let hasChanged = false;
  for (const { target, contentRect } of entries) {
    const width = Math.floor(contentRect.width);
    if (widths.get(target) === width) continue;
    widths.set(target, width);
    hasChanged = true;
  }
  if (hasChanged) onResize();
});

export function renderOnResize(render: () => void): void {
  onResize = render;
  window.addEventListener('resize', render);
}

/** The width of an element, observed from now on; undefined while it has none (not laid out yet, or hidden). */
export function observedWidthOf(element: Element | null): number | undefined {
  if (!element) return undefined;
  if (!widths.has(element)) {
    widths.set(element, Math.floor(element.getBoundingClientRect().width));
    observer.observe(element);
  }
  return widths.get(element) || undefined;
}

const heights = new WeakMap<Element, number | undefined>();

const heightObserver = new ResizeObserver((entries) => {
  for (const { target, contentRect } of entries) heights.set(target, Math.ceil(contentRect.height));
  onResize();
});

/** The height of an element, observed from now on; undefined until it has been laid out. */
export function observedHeightOf(element: Element | null): number | undefined {
  if (!element) return undefined;
  if (!heights.has(element)) {
    heights.set(element, undefined);
    heightObserver.observe(element);
  }
  return heights.get(element);
}
