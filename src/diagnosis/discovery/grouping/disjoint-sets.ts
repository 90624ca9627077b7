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

  union(a: string, b: string): void {
    const rootA = this.root(a);
    const rootB = this.root(b);
    if (rootA !== rootB) this.#parent.set(rootA, rootB);
  }
}
