/** Who is viewing which topology. */
export class Viewers {
  readonly #viewed = new Map<string, string>();

  /** @param what a topology's id, `all`, or undefined for nothing */
  set(who: string, what: string | undefined): void {
    if (what === undefined) this.#viewed.delete(who);
    else this.#viewed.set(who, what);
  }

  get areAny(): boolean {
    return this.#viewed.size > 0;
  }

  see(topologyId: string): boolean {
    return [...this.#viewed.values()].some((what) => what === topologyId || what === 'all');
  }

  /** Like {@link see}, also for topologies whose ids begin with this one and an @. */
  seeBelow(id: string): boolean {
    return this.see(id) || [...this.#viewed.values()].some((what) => what.startsWith(`${id}@`));
  }

  clear(): void {
    this.#viewed.clear();
  }
}
