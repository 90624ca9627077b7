let observedHeader: Element | undefined;
let observer: ResizeObserver | undefined;

function onResize(entries: readonly ResizeObserverEntry[]): void {
  for (const { target, borderBoxSize } of entries)
    document.documentElement.style.setProperty(
      target === observedHeader ? '--header-height' : '--headline-height',
      `${borderBoxSize[0]?.blockSize ?? 0}px`,
    );
}

/**
 * Gives the style sheet the heights of the header and its headline. With them, the header scrolls away until only the
 * headline is left (css/header.css).
 */
export function observeHeaderHeights(header: Element): void {
  if (header === observedHeader) return;
  observedHeader = header;
  observer ??= new ResizeObserver(onResize);
  observer.disconnect();
  for (const part of [header, ...header.querySelectorAll('.headline')])
    observer.observe(part, { box: 'border-box' });
}
