/**
 * How long each attempt to load a page may take, ms. The limits grow and the last attempt has none, so a slow machine
 * gets to finish.
 */
const LOAD_TIMEOUTS_MS: readonly number[] = [5000, 15_000, 45_000];

/**
 * Notices a page that does not load. Chromium cancels loading when the machine's network changes, as it does on Linux
 * whenever a container starts, and VS Code does not report that.
 */
export class PageLoadWatchdog {
  #timer: NodeJS.Timeout | undefined;

  /** @param failedLoadCount how many attempts in a row have failed already, in panels that this one replaces */
  constructor(
    private readonly onTimeout: (failedLoadCount: number) => void,
    private failedLoadCount = 0,
  ) {}

  /** Call when a visible page begins to load. */
  start(): void {
    this.stop();
    const timeoutMs = LOAD_TIMEOUTS_MS[this.failedLoadCount];
    if (timeoutMs !== undefined)
      this.#timer = setTimeout(() => this.onTimeout(++this.failedLoadCount), timeoutMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  onPageLoaded(): void {
    this.stop();
    this.failedLoadCount = 0;
  }
}
