let hasMarkedFirstPaint = false;
performance.mark('script-began');

/**
 * Marks when the topology was first in the document, and when it was on the screen (`npm run bench -- dashboard`). On a
 * quiet machine, the first dashboard of a window was painted 283 ms after the click (median of five windows), and later
 * ones after 157 to 215 ms. An empty page takes VS Code 238 to 272 ms and 143 to 175 ms.
 */
export function markFirstPaint(): void {
  if (hasMarkedFirstPaint) return;
  hasMarkedFirstPaint = true;
  performance.mark('topology-drawn');
  // The second frame begins after the first has been painted.
  requestAnimationFrame(() => requestAnimationFrame(() => performance.mark('topology-painted')));
}
