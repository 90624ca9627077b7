import type { Candidate } from './candidates';

/** Names topologies after their workloads. One keeps its name while its pods come and go. */
export class TopologyNames {
  /** By family. */
  readonly #given = new Map<string, string>();

  /** @param groups the members of each topology */
  of(groups: readonly (readonly Candidate[])[]): string[] {
    const taken = new Set<string>();
    return groups.map((members) => {
      const data = members.filter(({ isSentinel }) => !isSentinel);
      const naming = data.length > 0 ? data : members;
      const workloads = naming.map(({ workload }) => workload).sort();
      const choices = [
        ...naming.flatMap(({ family }) => this.#given.get(family) ?? []),
        commonStart(workloads),
        ...workloads,
        ...members.map(({ name }) => name),
      ];
      const name = choices.find((one) => one !== '' && !taken.has(one)) ?? `${workloads[0]}-${taken.size}`;
      taken.add(name);
      for (const { family } of naming) this.#given.set(family, name);
      return name;
    });
  }
}

/** `cache-redis` for `cache-redis-master` and `cache-redis-replicas`. */
function commonStart(names: readonly string[]): string {
  const [first = [], ...others] = names.map((name) => name.split('-'));
  const end = first.findIndex((word, i) => others.some((other) => other[i] !== word));
  return first.slice(0, end < 0 ? undefined : end).join('-');
}
