/** Who is viewing which topology. */
export class TopologyViewers {
  readonly #topologyIdByViewer = new Map<string, string>();

  /** @param topologyIdOrAll a topology's id, `all`, or undefined for nothing */
  set(viewerId: string, topologyIdOrAll: string | undefined): void {
    if (topologyIdOrAll === undefined) this.#topologyIdByViewer.delete(viewerId);
    else this.#topologyIdByViewer.set(viewerId, topologyIdOrAll);
  }

  get hasAny(): boolean {
    return this.#topologyIdByViewer.size > 0;
  }

  isViewing(topologyId: string): boolean {
    return [...this.#topologyIdByViewer.values()].some(
      (topologyIdOrAll) => topologyIdOrAll === topologyId || topologyIdOrAll === 'all',
    );
  }

  /** Like {@link isViewing}, also for topologies whose ids begin with this one and an @. */
  isViewingAnyWithBaseId(id: string): boolean {
    return (
      this.isViewing(id) ||
      [...this.#topologyIdByViewer.values()].some((topologyIdOrAll) => topologyIdOrAll.startsWith(`${id}@`))
    );
  }

  clear(): void {
    this.#topologyIdByViewer.clear();
  }
}
