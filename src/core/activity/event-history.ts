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
    const previous = events.findLast(({ subject }) => subject === event.subject);
    const isReplaced = previous && event.replacesStates?.includes(previous.state);
    if (isReplaced) events.splice(events.indexOf(previous), 1);
    const at = isReplaced && previous.failoverRole ? previous.at : event.at;
    events.splice(events.findLastIndex((other) => other.at <= at) + 1, 0, { ...event, at });
    if (events.length > MAX_EVENTS) events.shift();
  }

  /** The events from a time on, ms since 1970. */
  eventsSince(at: number): ActivityEvent[] {
    return this.#events.filter((event) => event.at >= at);
  }

  /** Whether two events say the same, and their subject was in no other state in between. */
  isRepeat({ subject, state, at }: ActivityEvent, other: ActivityEvent): boolean {
    if (subject !== other.subject || state !== other.state) return false;
    const isBetween = (one: ActivityEvent): boolean => (one.at - at) * (one.at - other.at) < 0;
    return !this.#events.some((one) => one.subject === subject && one.state !== state && isBetween(one));
  }

  /**
   * The events that led to a failover that is noticed at a time: the outage events of its master since it last
   * recovered, and those of the failover's own steps that arrived before it began.
   */
  eventsLeadingTo(shard: number, oldMaster: string | undefined, at: number): ActivityEvent[] {
    const events = this.#events.filter(({ failoverRole }) => failoverRole?.shard === shard);
    const isAboutOldMaster = ({ failoverRole }: ActivityEvent): boolean =>
      failoverRole !== undefined &&
      'node' in failoverRole &&
      (oldMaster === undefined || failoverRole.node === oldMaster);
    const isRecovery = (event: ActivityEvent): boolean =>
      isAboutOldMaster(event) &&
      (event.failoverRole?.role === 'recovery' || event.failoverRole?.role === 'promotion') &&
      event.at < at;
    const isEarlyStep = (event: ActivityEvent): boolean =>
      event.failoverRole?.role === 'follows'
        ? event.state === 'lost' || (oldMaster !== undefined && isAboutOldMaster(event))
        : event.failoverRole?.role === 'step' && event.kind === 'sentinel';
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
