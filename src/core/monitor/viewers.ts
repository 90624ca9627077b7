/** Who is viewing which topology. */
export class Viewers {
  readonly #viewed = new Map<string, string>();

  /** @param subject a topology's id, `all`, or undefined for nothing */
  set(viewer: string, subject: string | undefined): void {
    if (subject === undefined) this.#viewed.delete(viewer);
    else this.#viewed.set(viewer, subject);
  }

  get hasAny(): boolean {
    return this.#viewed.size > 0;
  }

  isViewing(topologyId: string): boolean {
    return [...this.#viewed.values()].some((subject) => subject === topologyId || subject === 'all');
  }

  /** Like {@link isViewing}, also for topologies whose ids begin with this one and an @. */
  isViewingAnyUnder(id: string): boolean {
    return this.isViewing(id) || [...this.#viewed.values()].some((subject) => subject.startsWith(`${id}@`));
  }

  clear(): void {
    this.#viewed.clear();
  }
}
