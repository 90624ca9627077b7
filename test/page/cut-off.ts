import type { Locator } from 'playwright-core';
import type { Opened } from './browse';

/** Where the page says how the topology or a node is. */
const STATUS =
  '.says, .told, .header .aside, .node .more, .node:is(:not(.ok), .heir) .right, .node .name, .happened span';

/** The status texts of which a part is hidden. The prefix that all names share may be shortened. */
export const cutOffTexts = ({ page }: Opened): Promise<string[]> =>
  page.locator(STATUS).evaluateAll((parts) => {
    const isCut = (words: Node): boolean => {
      const range = document.createRange();
      range.selectNodeContents(words);
      const { width, right, bottom } = range.getBoundingClientRect();
      for (let box = words.parentElement; box && width > 0; box = box.parentElement) {
        const { overflow, contain } = getComputedStyle(box);
        const edge = box.getBoundingClientRect();
        const clips = overflow === 'hidden' || contain === 'content';
        if (clips && (right > edge.right + 1 || bottom > edge.bottom + 2)) return true;
      }
      return false;
    };
    return parts
      .flatMap((part) => [part, ...part.querySelectorAll(':not(.pre, .unseen)')])
      .flatMap(({ childNodes }) => [...childNodes])
      .filter((node) => node instanceof Text && isCut(node))
      .map((node) => node.textContent ?? '');
  });

/** The texts of those parts that are not wholly in the window, or that something covers. */
export const outOfView = (parts: Locator): Promise<string[]> =>
  parts.evaluateAll((all) =>
    all
      .filter((part) => {
        const { top, bottom, left, width } = part.getBoundingClientRect();
        const isOnTop = (y: number) => part.contains(document.elementFromPoint(left + width / 2, y));
        return !isOnTop(top + 2) || !isOnTop(bottom - 2);
      })
      .map((part) => part.id || (part.textContent ?? '')),
  );

/** The texts that reach beyond the column that they belong to, or beyond the page. */
export const textsOffThePage = ({ page }: Opened): Promise<string[]> =>
  page.locator('.header, .side, .shape, .side-panel').evaluateAll((columns) =>
    columns.flatMap((column) => {
      const edge = Math.min(column.getBoundingClientRect().right, innerWidth) + 1;
      return [...column.querySelectorAll('p, dd, h2, summary, .what, .whole, .btn')]
        .filter((part) => part.checkVisibility() && part.getBoundingClientRect().right > edge)
        .map((part) => part.textContent ?? '');
    }),
  );
