/** Disjoint sets of keys (union-find). */
export class DisjointSets {
  readonly #parent = new Map<string, string>();

  /** The key that represents a key's set. */
  root(key: string): string {
    const parent = this.#parent.get(key);
    if (parent === undefined || parent === key) return key;
    const root = this.root(parent);
    this.#parent.set(key, root);
    return root;
  }

  join(a: string, b: string): void {
    const x = this.root(a);
    const y = this.root(b);
    if (x !== y) this.#parent.set(x, y);
  }
}
