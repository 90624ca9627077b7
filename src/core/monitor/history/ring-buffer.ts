/** Points per series: five minutes at one per second. */
export const CAPACITY = 300;

export interface Point {
  /** ms since 1970. */
  readonly at: number;
  /** NaN: unknown at that time. */
  readonly value: number;
}

/** Serialized series, oldest point first. JSON has no NaN, so a gap is `null`. */
export interface SeriesData {
  /** ms since 1970. */
  readonly at: readonly number[];
  readonly value: readonly (number | null)[];
}

/** The newest {@link CAPACITY} points of a value over time. Used by both the extension and the dashboard. */
export class Ring implements Iterable<Point> {
  readonly #at: number[] = [];
  readonly #value: number[] = [];

  get last(): Point | undefined {
    return this.#at.length === 0 ? undefined : this.#point(this.#at.length - 1);
  }

  /** Adds a point. Ignores one that is not newer than the last, so adding the same data twice is harmless. */
  push(at: number, value: number): void {
    if (at <= (this.#at.at(-1) ?? -Infinity)) return;
    if (this.#at.push(at) > CAPACITY) this.#at.shift();
    if (this.#value.push(value) > CAPACITY) this.#value.shift();
  }

  /** Adds the points of a serialized series. */
  append({ at, value }: SeriesData): void {
    for (const [i, time] of at.entries()) this.push(time, value[i] ?? Number.NaN);
  }

  *[Symbol.iterator](): Iterator<Point> {
    for (const i of this.#at.keys()) yield this.#point(i);
  }

  /** Undefined if no value is known. */
  highest(): number | undefined {
    const known = this.#value.filter((value) => !Number.isNaN(value));
    return known.length > 0 ? Math.max(...known) : undefined;
  }

  /**
   * Calls `see` for each point after a given time, oldest first, without allocating objects. @param after ms since 1970
   */
  visit(after: number, see: (at: number, value: number) => void): void {
    this.#at.forEach((at, i) => {
      if (at > after) see(at, this.#value[i] ?? Number.NaN);
    });
  }

  /** The points after a given time, oldest first. @param after ms since 1970 */
  lastOf(after: number): Point[] {
    return this.#at.flatMap((at, i) => (at > after ? this.#point(i) : []));
  }

  /** Serializes the series, or only the points after a given time. @param after ms since 1970 */
  toJSON(after?: unknown): SeriesData {
    // JSON.stringify passes the property name here.
    const points = typeof after === 'number' ? this.lastOf(after) : [...this];
    return {
      at: points.map((p) => p.at),
      value: points.map((p) => (Number.isFinite(p.value) ? p.value : null)),
    };
  }

  #point(i: number): Point {
    return { at: this.#at[i] ?? 0, value: this.#value[i] ?? Number.NaN };
  }
}
