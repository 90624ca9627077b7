/** Markers for tree elements that are not rows. No row's id has a line break. */
const PROBE_PREFIX = '\nprobe\n';
const FORMER_ID_SEPARATOR = '\nwas\n';

/** The element for an item id that a row had before, and that an open menu may still name. */
export const elementForFormerItemId = (rowId: string, itemId: string): string =>
  rowId + FORMER_ID_SEPARATOR + itemId;

export const parseFormerItemId = (element: string): string | undefined =>
  element.split(FORMER_ID_SEPARATOR)[1];

export const rowIdOfElement = (element: string): string => element.split(FORMER_ID_SEPARATOR)[0] ?? element;

/** A command's argument, with rows in place of elements. */
export const replaceElementsWithRowIds = (arg: unknown): unknown =>
  typeof arg === 'string'
    ? rowIdOfElement(arg)
    : Array.isArray(arg)
      ? arg.map(replaceElementsWithRowIds)
      : arg;

/**
 * Keeps every row known to VS Code while the tree changes.
 *
 * A menu names its row by item id, which the extension host looks up at the click. When a row is sent, the host forgets
 * all rows below it until the window has fetched them again, level by level, and a click in between arrives without
 * its row (`extHostTreeViews.ts`). But `reveal` makes the host fetch an element's ancestors by itself, before it reads
 * the window's next message. So we reveal a probe below each row that must be known, and end the call when it asks for
 * the probe's item, before anything is shown.
 */
export class TreeRowReloader {
  /** The parent of each probe. The promise resolves when it is that probe's turn. */
  readonly #probeParents = new Map<string, Promise<string>>();

  constructor(private readonly reveal: (element: string) => PromiseLike<void>) {}

  /** Whether rows are being fetched for the host alone. */
  get isLoading(): boolean {
    return this.#probeParents.size > 0;
  }

  /** Resolves when the window has drawn all changes, so that the host takes up the next one at once. */
  waitUntilIdle(): Promise<void> {
    return this.#revealProbe(PROBE_PREFIX);
  }

  /**
   * Sends a change, and has these elements, their siblings and their ancestors fetched again. Await `waitUntilIdle`
   * first.
   */
  async fireChangeAndReload(fireChange: () => void, elements: readonly string[]): Promise<void> {
    // The host forgets the rows in promise callbacks. The next tick comes after those, and before any message.
    let previousProbe = Promise.resolve().then(
      () => new Promise<void>((resolve) => process.nextTick(resolve)),
    );
    // All calls start now, because a later one would wait for the window. They take turns, or they would cancel each other.
    for (const element of elements) {
      this.#probeParents.set(
        PROBE_PREFIX + element,
        previousProbe.then(() => element),
      );
      previousProbe = this.#revealProbe(PROBE_PREFIX + element);
    }
    fireChange();
    await previousProbe;
    this.#probeParents.clear();
  }

  parentOfProbe(element: string): Promise<string> | undefined {
    return this.#probeParents.get(element);
  }

  /** @throws for a probe, which ends its `reveal` */
  throwIfProbe(element: string): void {
    if (element.startsWith(PROBE_PREFIX)) throw new Error('a probe has no item');
  }

  async #revealProbe(probe: string): Promise<void> {
    // The call always rejects, through `throwIfProbe`. VS Code itself logs a row that it could not fetch.
    await Promise.allSettled([this.reveal(probe)]);
  }
}
