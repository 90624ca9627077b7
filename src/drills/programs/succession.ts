import type { NodeSample } from './sampled/node-sample';

interface Replacement {
  /** When the replica that replaced it was first seen as master, ms since 1970. */
  readonly at: number;
  readonly heir: string;
  /** False while the promoted replica may just as well have been split off. */
  isCertain: boolean;
  /** Whether the node has been seen as a replica since. */
  hasYielded: boolean;
}

/**
 * Knows which masters were replaced. Such a node goes on acting as master until it learns of that, and then drops what it
 * has accepted meanwhile.
 */
export class Succession {
  readonly #last = new Map<string, Pick<NodeSample, 'isMaster' | 'replicationId'>>();
  readonly #away = new Set<string>();
  readonly #replaced = new Map<string, Replacement>();

  /** @param hasSentinels only sentinels replace a master that still responds without telling it at once */
  constructor(private readonly hasSentinels: boolean) {}

  /**
   * When a node was replaced as master, ms since 1970; undefined if it was not, or the new master has stepped down
   * again.
   */
  replacedAt(node: string): number | undefined {
    const replacement = this.#replaced.get(node);
    return replacement?.isCertain ? replacement.at : undefined;
  }

  /** Whether a node was replaced, and has not been seen as a replica yet. */
  isOutdated(node: string): boolean {
    return this.replacedAt(node) !== undefined && !this.#replaced.get(node)?.hasYielded;
  }

  add({ node, at, askedAt, isMaster, replicationId }: NodeSample): void {
    const before = this.#last.get(node);
    this.#last.set(node, { isMaster, replicationId });
    this.#away.delete(node);
    const own = this.#replaced.get(node);
    if (own && !own.isCertain && askedAt >= own.at) this.#replaced.delete(node);
    else if (own) own.hasYielded ||= !isMaster;
    if (!before || before.isMaster === isMaster) return;
    if (isMaster) {
      // Say B replaced A, and now A is promoted again. A stays in #replaced: the writes that it dropped are still lost.
      const old = this.#masterWith(before.replicationId);
      if (old === undefined) return;
      const isCertain = this.hasSentinels || this.#away.has(old);
      this.#replaced.set(old, { at, heir: node, isCertain, hasYielded: false });
    } else {
      for (const [old, { heir, hasYielded }] of this.#replaced)
        if (heir === node && !hasYielded && !this.#away.has(old)) this.#replaced.delete(old);
    }
  }

  away(node: string): void {
    this.#away.add(node);
    const replacement = this.#replaced.get(node);
    if (replacement) replacement.isCertain = true;
  }

  #masterWith(id: string): string | undefined {
    return [...this.#last].find(([, one]) => one.isMaster && one.replicationId === id)?.[0];
  }
}
