import { randomUUID } from 'node:crypto';
import { creating } from '../model/health/effects';
import { namesOf } from '../model/node-names';
import type { Activity, Effects, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';

/**
 * Servers go on connecting after an operation has succeeded. Sentinels are the slowest: they need about 12 s to make a
 * replica of an old master. What lasts longer than this is a problem. ms
 */
const SETTLE_MS = 20_000;

const creationOf = (topology: TopologySnapshot): Activity => ({
  doing: topology.exercise ? text('Starting') : text('Being created'),
  effects: creating(topology),
  since: 0,
});

/** The operations of this and other processes, until the servers have settled. */
export class Activities {
  /** Marks the announcements of the operations that begin here. */
  readonly origin: string = randomUUID();
  /** With the id of each one's topology. */
  readonly #all = new Map<Activity, string>();

  constructor(private readonly onChange: (topologyId: string) => void) {}

  /** Oldest first; undefined if there are none. */
  of(topology: TopologySnapshot): readonly Activity[] | undefined {
    const own = [...this.#all].flatMap(([activity, id]) => (id === topology.id ? [activity] : []));
    if (topology.state === 'creating') own.push(creationOf(topology));
    return own.length > 0 ? own : undefined;
  }

  isRemoving(topologyId: string): boolean {
    return [...this.#all].some(([{ effects }, id]) => id === topologyId && effects.removesAll);
  }

  /** @returns a function that ends it, and is told whether its effects may last a little longer. Only its first call counts */
  begin(topologyId: string, doing: Text, effects: Effects): (settles: boolean) => void {
    const activity = { doing, effects, since: Date.now() };
    this.#all.set(activity, topologyId);
    this.onChange(topologyId);
    return (settles) => {
      if (!this.#all.delete(activity)) return;
      if (settles) this.#settle(topologyId, activity);
      else for (const [one, id] of this.#all) if (id === topologyId && one.endedAt) this.#all.delete(one);
      this.onChange(topologyId);
    };
  }

  /** Notes the creation or addition that has succeeded between two listings. */
  compare(before: TopologySnapshot | undefined, after: TopologySnapshot): void {
    if (before?.state === 'creating' && after.state === 'complete') this.#settle(after.id, creationOf(after));
    const joined = before?.joining?.filter(({ id }) => after.nodes.some((node) => node.id === id)) ?? [];
    if (joined.length === 0) return;
    this.#settle(after.id, {
      doing: text('Adding {0}', namesOf(joined)),
      effects: { starts: joined.map(({ id }) => id) },
      since: Date.now(),
    });
  }

  forget(activity: Activity): void {
    const topologyId = this.#all.get(activity);
    this.#all.delete(activity);
    if (topologyId !== undefined) this.onChange(topologyId);
  }

  #settle(topologyId: string, activity: Activity): void {
    const ended = { ...activity, endedAt: Date.now() };
    this.#all.set(ended, topologyId);
    setTimeout(() => this.forget(ended), SETTLE_MS).unref();
  }
}
