import { isTrouble, ROUND_MS, type TimelineEvent } from './timeline-event';

/** Far more than any failover has. */
const MAX_EVENTS = 1000;

/**
 * The latest events that this window has observed, in the order in which they happened. Entries are no substitute: they
 * are merged, and replaced by those of other windows.
 */
export class History {
  readonly #events: TimelineEvent[] = [];

  add(event: TimelineEvent): void {
    const events = this.#events;
    const vague = events.findLast(({ about }) => about === event.about);
    const isReplaced = vague && event.insteadOf?.includes(vague.state);
    if (isReplaced) events.splice(events.indexOf(vague), 1);
    const at = isReplaced && vague.part ? vague.at : event.at;
    events.splice(events.findLastIndex((other) => other.at <= at) + 1, 0, { ...event, at });
    if (events.length > MAX_EVENTS) events.shift();
  }

  /** The events from a time on, ms since 1970. */
  since(at: number): TimelineEvent[] {
    return this.#events.filter((event) => event.at >= at);
  }

  /** Whether two events say the same, and their subject was in no other state in between. */
  repeats({ about, state, at }: TimelineEvent, other: TimelineEvent): boolean {
    if (about !== other.about || state !== other.state) return false;
    const isBetween = (one: TimelineEvent): boolean => (one.at - at) * (one.at - other.at) < 0;
    return !this.#events.some((one) => one.about === about && one.state !== state && isBetween(one));
  }

  /**
   * What led to a failover that is noticed at a time: the troubles of its master since that last recovered, and those of
   * the failover's own steps that were heard before it began.
   */
  leadingTo(shard: number, old: string | undefined, at: number): TimelineEvent[] {
    const events = this.#events.filter(({ part }) => part?.shard === shard);
    const isAboutOld = ({ part }: TimelineEvent): boolean =>
      part !== undefined && 'node' in part && (old === undefined || part.node === old);
    const isWell = (one: TimelineEvent): boolean =>
      isAboutOld(one) && (one.part?.role === 'recovery' || one.part?.role === 'promotion') && one.at < at;
    const isEarlyStep = (one: TimelineEvent): boolean =>
      one.part?.role === 'follows'
        ? one.state === 'lost' || (old !== undefined && isAboutOld(one))
        : one.part?.role === 'step' && one.kind === 'sentinel';
    return events
      .slice(events.findLastIndex(isWell) + 1)
      .filter(
        (one) =>
          one.at - at <= ROUND_MS &&
          (isTrouble(one) ? isAboutOld(one) : isEarlyStep(one) && at - one.at <= ROUND_MS),
      );
  }
}
