import type { NodeSample } from './workloads/node-sample';

interface MasterReplacement {
  /** When the replica that replaced it was first seen as master, ms since 1970. */
  readonly at: number;
  readonly successor: string;
  /** False while the promoted replica may just as well have been split off. */
  isCertain: boolean;
  /** Whether the node has been seen as a replica since. */
  hasSteppedDown: boolean;
}

/**
 * Knows which masters were replaced. Such a node goes on acting as master until it learns of that, and then drops what it
 * has accepted meanwhile.
 */
export class MasterReplacementTracker {
  readonly #lastRoles = new Map<string, Pick<NodeSample, 'isMaster' | 'replicationId'>>();
  readonly #unreachableNodes = new Set<string>();
  readonly #replacements = new Map<string, MasterReplacement>();

  /** @param hasSentinels only sentinels replace a master that still responds without telling it at once */
  constructor(private readonly hasSentinels: boolean) {}

  /**
   * When a node was replaced as master, ms since 1970; undefined if it was not, or the new master has stepped down
   * again.
   */
  replacedAt(node: string): number | undefined {
    const replacement = this.#replacements.get(node);
    return replacement?.isCertain ? replacement.at : undefined;
  }

  /** Whether a node was replaced, and has not been seen as a replica yet. */
  isStaleMaster(node: string): boolean {
    return this.replacedAt(node) !== undefined && !this.#replacements.get(node)?.hasSteppedDown;
  }

  addSample({ node, at, requestedAt, isMaster, replicationId }: NodeSample): void {
    const previous = this.#lastRoles.get(node);
    this.#lastRoles.set(node, { isMaster, replicationId });
    this.#unreachableNodes.delete(node);
    const replacement = this.#replacements.get(node);
    if (replacement && !replacement.isCertain && requestedAt >= replacement.at)
      this.#replacements.delete(node);
    else if (replacement) replacement.hasSteppedDown ||= !isMaster;
    if (!previous || previous.isMaster === isMaster) return;
    if (isMaster) {
      // Say B replaced A, and now A is promoted again. A stays in #replacements: the writes that it dropped are still
      // lost.
      const oldMaster = this.#findMasterByReplicationId(previous.replicationId);
      if (oldMaster === undefined) return;
      const isCertain = this.hasSentinels || this.#unreachableNodes.has(oldMaster);
      this.#replacements.set(oldMaster, { at, successor: node, isCertain, hasSteppedDown: false });
    } else {
      for (const [oldMaster, { successor, hasSteppedDown }] of this.#replacements)
        if (successor === node && !hasSteppedDown && !this.#unreachableNodes.has(oldMaster))
          this.#replacements.delete(oldMaster);
    }
  }

  markUnreachable(node: string): void {
    this.#unreachableNodes.add(node);
    const replacement = this.#replacements.get(node);
    if (replacement) replacement.isCertain = true;
  }

  #findMasterByReplicationId(replicationId: string): string | undefined {
    return [...this.#lastRoles].find(([, one]) => one.isMaster && one.replicationId === replicationId)?.[0];
  }
}
