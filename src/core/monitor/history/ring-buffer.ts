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
  readonly #at = new Float64Array(CAPACITY);
  readonly #value = new Float64Array(CAPACITY);
  #next = 0;
  #length = 0;

  get last(): Point | undefined {
    return this.#length === 0 ? undefined : this.#point(this.#length - 1);
  }

  /** Adds a point. Ignores one that is not newer than the last, so adding the same data twice is harmless. */
  push(at: number, value: number): void {
    const { last } = this;
    if (last && at <= last.at) return;
    this.#at[this.#next] = at;
    this.#value[this.#next] = value;
    this.#next = (this.#next + 1) % CAPACITY;
    this.#length = Math.min(this.#length + 1, CAPACITY);
  }

  /** Adds the points of a serialized series. */
  append({ at, value }: SeriesData): void {
    for (const [i, time] of at.entries()) this.push(time, value[i] ?? Number.NaN);
  }

  *[Symbol.iterator](): Iterator<Point> {
    for (let i = 0; i < this.#length; i++) yield this.#point(i);
  }

  /** Undefined if no value is known. Copies no points, because it is called for every replica each second. */
  highest(): number | undefined {
    let highest: number | undefined;
    this.visit(0, (_, value) => {
      if (value > (highest ?? Number.NEGATIVE_INFINITY)) highest = value;
    });
    return highest;
  }

  /**
   * Calls `see` for each point after a given time, oldest first, without allocating objects. @param after ms since 1970
   */
  visit(after: number, see: (at: number, value: number) => void): void {
    for (let i = 0; i < this.#length; i++) {
      const slot = (this.#next - this.#length + i + CAPACITY) % CAPACITY;
      const at = this.#at[slot] ?? 0;
      if (at > after) see(at, this.#value[slot] ?? Number.NaN);
    }
  }

  /** The points after a given time, oldest first. @param after ms since 1970 */
  lastOf(after: number): Point[] {
    let first = this.#length;
    while (first > 0 && this.#point(first - 1).at > after) first--;
    return Array.from({ length: this.#length - first }, (_, i) => this.#point(first + i));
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
    const slot = (this.#next - this.#length + i + CAPACITY) % CAPACITY;
    return { at: this.#at[slot] ?? 0, value: this.#value[slot] ?? Number.NaN };
  }
}
