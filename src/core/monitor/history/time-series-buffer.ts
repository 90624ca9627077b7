/** Points per series: five minutes at one per second. */
export const MAX_SERIES_POINTS = 300;

export interface SeriesPoint {
  /** ms since 1970. */
  readonly at: number;
  /** NaN: unknown at that time. */
  readonly value: number;
}

/** Serialized series, oldest point first. JSON has no NaN, so a gap is `null`. */
export interface SerializedSeries {
  /** ms since 1970. */
  readonly at: readonly number[];
  readonly value: readonly (number | null)[];
}

/** The newest {@link MAX_SERIES_POINTS} points of a value over time. Used by both the extension and the dashboard. */
export class TimeSeriesBuffer implements Iterable<SeriesPoint> {
  readonly #times: number[] = [];
  readonly #values: number[] = [];

  get last(): SeriesPoint | undefined {
    return this.#times.length === 0 ? undefined : this.#point(this.#times.length - 1);
  }

  /** Adds a point. Ignores one that is not newer than the last, so adding the same data twice is harmless. */
  push(at: number, value: number): void {
    if (at <= (this.#times.at(-1) ?? -Infinity)) return;
    if (this.#times.push(at) > MAX_SERIES_POINTS) this.#times.shift();
    if (this.#values.push(value) > MAX_SERIES_POINTS) this.#values.shift();
  }

  /** Adds the points of a serialized series. */
  append({ at, value }: SerializedSeries): void {
    for (const [i, time] of at.entries()) this.push(time, value[i] ?? Number.NaN);
  }

  *[Symbol.iterator](): Iterator<SeriesPoint> {
    for (const i of this.#times.keys()) yield this.#point(i);
  }

  /** Undefined if no value is known. */
  maxValue(): number | undefined {
    const knownValues = this.#values.filter((value) => !Number.isNaN(value));
    return knownValues.length > 0 ? Math.max(...knownValues) : undefined;
  }

  /**
   * Calls `visitor` for each point after a given time, oldest first, without allocating objects.
   * @param after ms since 1970
   */
  forEachAfter(after: number, visitor: (at: number, value: number) => void): void {
    this.#times.forEach((at, i) => {
      if (at > after) visitor(at, this.#values[i] ?? Number.NaN);
    });
  }

  /** The points after a given time, oldest first. @param after ms since 1970 */
  pointsAfter(after: number): SeriesPoint[] {
    return this.#times.flatMap((at, i) => (at > after ? this.#point(i) : []));
  }

  /** Serializes the series, or only the points after a given time. @param after ms since 1970 */
  toJSON(after?: unknown): SerializedSeries {
    // JSON.stringify passes the property name here.
    const points = typeof after === 'number' ? this.pointsAfter(after) : [...this];
    return {
      at: points.map((p) => p.at),
      value: points.map((p) => (Number.isFinite(p.value) ? p.value : null)),
    };
  }

  #point(i: number): SeriesPoint {
    return { at: this.#times[i] ?? 0, value: this.#values[i] ?? Number.NaN };
  }
}
