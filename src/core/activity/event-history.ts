import { type ActivityEvent, isOutageEvent, POLL_ROUND_TOLERANCE_MS } from './activity-event';

/** Far more than any failover has. */
const MAX_EVENTS = 1000;

/**
 * The latest events that this window has observed, in the order in which they happened. Entries are no substitute: they
 * are merged, and replaced by those of other windows.
 */
export class EventHistory {
  readonly #events: ActivityEvent[] = [];

  add(event: ActivityEvent): void {
    const events = this.#events;
    const previous = events.findLast(({ about }) => about === event.about);
    const isReplaced = previous && event.replacesStates?.includes(previous.state);
    if (isReplaced) events.splice(events.indexOf(previous), 1);
    const at = isReplaced && previous.part ? previous.at : event.at;
    events.splice(events.findLastIndex((other) => other.at <= at) + 1, 0, { ...event, at });
    if (events.length > MAX_EVENTS) events.shift();
  }

  /** The events from a time on, ms since 1970. */
  since(at: number): ActivityEvent[] {
    return this.#events.filter((event) => event.at >= at);
  }

  /** Whether two events say the same, and their subject was in no other state in between. */
  isRepeat({ about, state, at }: ActivityEvent, other: ActivityEvent): boolean {
    if (about !== other.about || state !== other.state) return false;
    const isBetween = (one: ActivityEvent): boolean => (one.at - at) * (one.at - other.at) < 0;
    return !this.#events.some((one) => one.about === about && one.state !== state && isBetween(one));
  }

  /**
   * The events that led to a failover that is noticed at a time: the troubles of its master since it last recovered,
   * and those of the failover's own steps that arrived before it began.
   */
  eventsLeadingTo(shard: number, oldMaster: string | undefined, at: number): ActivityEvent[] {
    const events = this.#events.filter(({ part }) => part?.shard === shard);
    const isAboutOldMaster = ({ part }: ActivityEvent): boolean =>
      part !== undefined && 'node' in part && (oldMaster === undefined || part.node === oldMaster);
    const isRecovery = (event: ActivityEvent): boolean =>
      isAboutOldMaster(event) &&
      (event.part?.role === 'recovery' || event.part?.role === 'promotion') &&
      event.at < at;
    const isEarlyStep = (event: ActivityEvent): boolean =>
      event.part?.role === 'follows'
        ? event.state === 'lost' || (oldMaster !== undefined && isAboutOldMaster(event))
        : event.part?.role === 'step' && event.kind === 'sentinel';
    return events
      .slice(events.findLastIndex(isRecovery) + 1)
      .filter(
        (event) =>
          event.at - at <= POLL_ROUND_TOLERANCE_MS &&
          (isOutageEvent(event)
            ? isAboutOldMaster(event)
            : isEarlyStep(event) && at - event.at <= POLL_ROUND_TOLERANCE_MS),
      );
  }
}
