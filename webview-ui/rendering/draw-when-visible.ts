/** Drawings that are scrolled out of view are not updated until they are visible again. */
const latestDraws = new WeakMap<Element, () => void>();
const visibleElements = new WeakSet<Element>();

const observer = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    if (!isIntersecting) visibleElements.delete(target);
    else if (!visibleElements.has(target)) {
      visibleElements.add(target);
      latestDraws.get(target)?.();
    }
  }
});

/** Draws an element now if it is visible, or else as soon as it is. Only the latest request for an element is kept. */
export function drawWhenVisible(element: Element, draw: () => void): void {
  if (!latestDraws.has(element)) observer.observe(element);
  latestDraws.set(element, draw);
  if (visibleElements.has(element)) draw();
}
