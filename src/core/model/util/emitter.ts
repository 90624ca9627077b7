/** Passes values on to whoever has subscribed. */
export class Emitter<T = void> {
  readonly #listeners = new Set<(value: T) => void>();

  /** @returns a function that ends the subscription */
  readonly subscribe = (listener: (value: T) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Calls the listeners in the order of their subscriptions. They may subscribe and unsubscribe meanwhile. */
  emit(value: T): void {
    for (const listener of [...this.#listeners]) listener(value);
  }

  dispose(): void {
    this.#listeners.clear();
  }
}
