import { keyPrefixPatternOf, printableKey } from '../../../core/model/slots/key-names';
import type { ForwardedCommand } from '../../forwarder/exchange';
import type { Baseline, WorkEvidence } from '../evidence';
import { ArrivalTimes } from '../work/arrival-times';
import { commandPattern } from '../work/pattern-trackers';

/** A subscription that is younger than this may only be waiting for one reply. */
const MIN_SUBSCRIPTION_AGE_MS = 2000;

/** The channel patterns that are tracked. Random channel names would add new ones without end. */
const MAX_CHANNELS = 200;

/** The subscriptions of one connection, by command and channel pattern. */
export type Subscriptions = Map<string, { readonly stem: string; readonly since: number }>;

/** Notices if a program subscribes again to only some of its channels, or gets no more messages. Times are in ms since 1970. */
export class SubscribedChannels {
  #subscriptionsBeforeFault: Subscriptions = new Map();
  #faultAt = 0;
  /** The prefixes of channels that come and go, and so are not expected back. */
  readonly #transientStems = new Set<string>();
  #hasUnsubscribedAll = false;
  /** By channel. */
  readonly #messages = new Map<
    string,
    { readonly label: string; readonly arrivals: ArrivalTimes; baseline?: Baseline | undefined }
  >();

  /** Takes in a command that a server has confirmed. @param subscriptions those of the command's connection */
  add({ name, channels = [] }: ForwardedCommand, subscriptions: Subscriptions, at: number): void {
    const isUnsubscribe = name.includes('unsubscribe');
    this.#hasUnsubscribedAll ||= isUnsubscribe && channels.length === 0;
    for (const key of channels) {
      const label = commandPattern({ name: name.replace('un', ''), key });
      const stem = keyPrefixPatternOf(printableKey(key));
      if (isUnsubscribe) subscriptions.delete(label);
      else if (!subscriptions.has(label) && subscriptions.size < MAX_CHANNELS)
        subscriptions.set(label, { stem, since: at });
      if (isUnsubscribe) this.#messages.delete(key);
      else if (!this.#messages.has(key) && this.#messages.size < MAX_CHANNELS)
        this.#messages.set(key, { label, arrivals: new ArrivalTimes() });
      const isNew = this.#faultAt > 0 && !this.#subscriptionsBeforeFault.has(label);
      if ((isUnsubscribe || isNew) && this.#transientStems.size < MAX_CHANNELS)
        this.#transientStems.add(stem);
    }
  }

  /** Whether the subscriptions of a connection are all of a kind that the program also ends. */
  areAllTransient(subscriptions: Subscriptions): boolean {
    return (
      subscriptions.size > 0 && subscriptions.values().every(({ stem }) => this.#transientStems.has(stem))
    );
  }

  receive(channel: string, at: number): void {
    this.#messages.get(channel)?.arrivals.add(at);
  }

  beginFault(at: number, current: readonly Subscriptions[]): void {
    this.#subscriptionsBeforeFault = new Map(current.flatMap((subscriptions) => [...subscriptions]));
    this.#faultAt = at;
    for (const channel of this.#messages.values()) {
      const since = this.#subscriptionsBeforeFault.get(channel.label)?.since;
      channel.baseline = since === undefined ? undefined : channel.arrivals.baselineAt(at, since);
    }
  }

  /** The channels that none of these connections has any more, or that were busy and have had no message since. */
  evidence(current: readonly Subscriptions[], now: number, recoveredAt: number): WorkEvidence[] {
    // Beyond `MAX_CHANNELS`, it is chance which channels were tracked.
    const areAllTracked = !this.#hasUnsubscribedAll && this.#subscriptionsBeforeFault.size < MAX_CHANNELS;
    return [...this.#subscriptionsBeforeFault].flatMap(([label, { stem, since }]): WorkEvidence | [] => {
      const isLasting =
        areAllTracked && this.#faultAt - since >= MIN_SUBSCRIPTION_AGE_MS && !this.#transientStems.has(stem);
      const missingEvidence: WorkEvidence = {
        label,
        kind: 'subscription',
        shard: undefined,
        isCertain: true,
        baseline: isLasting ? { perSecond: 0, overdueMs: 0 } : undefined,
        servedAgain: 'never',
        quietMs: now - recoveredAt,
        missedSince: this.#faultAt,
        isInTrouble: true,
        hasClientMoved: false,
        outage: { from: this.#faultAt, ms: 0 },
        node: undefined,
      };
      if (!current.some((subscriptions) => subscriptions.has(label))) return missingEvidence;
      const channels = [...this.#messages.values()].filter((one) => one.label === label);
      const baseline = channels.find((one) => one.baseline)?.baseline;
      if (!baseline || channels.some(({ arrivals }) => arrivals.lastAt >= recoveredAt)) return [];
      // It may be the publisher that has failed.
      return missingEvidence.quietMs > baseline.overdueMs
        ? { ...missingEvidence, baseline, servedAgain: 'regularly', quietMs: 0, change: 'silent' }
        : { ...missingEvidence, baseline };
    });
  }
}
