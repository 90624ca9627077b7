import { keyPrefixPatternOf, printableKey } from '../../../core/model/slots/key-names';
import type { ForwardedCommand } from '../../forwarder/exchange';
import type { WorkloadBaseline, WorkloadEvidence } from '../evidence';
import { ArrivalTimes } from '../workloads/arrival-times';
import { formatCommandPattern } from '../workloads/pattern-trackers';

/** A subscription that is younger than this may only be waiting for one reply. */
const MIN_SUBSCRIPTION_AGE_MS = 2000;

/** The channel patterns that are tracked. Random channel names would add new ones without end. */
const MAX_CHANNELS = 200;

/** The subscriptions of one connection, by command and channel pattern. */
export type ConnectionSubscriptions = Map<string, { readonly channelPrefix: string; readonly since: number }>;

/** Notices if a program subscribes again to only some of its channels, or gets no more messages. Times are in ms since 1970. */
export class SubscribedChannels {
  #subscriptionsBeforeFault: ConnectionSubscriptions = new Map();
  #faultAt = 0;
  /** The prefixes of channels that come and go, and so are not expected back. */
  readonly #transientPrefixes = new Set<string>();
  #hasUnsubscribedAll = false;
  /** By channel. */
  readonly #messagesByChannel = new Map<
    string,
    { readonly label: string; readonly arrivals: ArrivalTimes; baseline?: WorkloadBaseline | undefined }
  >();

  /** Takes in a command that a server has confirmed. @param subscriptions those of the command's connection */
  add({ name, channels = [] }: ForwardedCommand, subscriptions: ConnectionSubscriptions, at: number): void {
    const isUnsubscribe = name.includes('unsubscribe');
    this.#hasUnsubscribedAll ||= isUnsubscribe && channels.length === 0;
    for (const channel of channels) {
      const label = formatCommandPattern({ name: name.replace('un', ''), key: channel });
      const channelPrefix = keyPrefixPatternOf(printableKey(channel));
      if (isUnsubscribe) subscriptions.delete(label);
      else if (!subscriptions.has(label) && subscriptions.size < MAX_CHANNELS)
        subscriptions.set(label, { channelPrefix, since: at });
      if (isUnsubscribe) this.#messagesByChannel.delete(channel);
      else if (!this.#messagesByChannel.has(channel) && this.#messagesByChannel.size < MAX_CHANNELS)
        this.#messagesByChannel.set(channel, { label, arrivals: new ArrivalTimes() });
      const isNewSinceFault = this.#faultAt > 0 && !this.#subscriptionsBeforeFault.has(label);
      if ((isUnsubscribe || isNewSinceFault) && this.#transientPrefixes.size < MAX_CHANNELS)
        this.#transientPrefixes.add(channelPrefix);
    }
  }

  /** Whether the subscriptions of a connection are all of a kind that the program also ends. */
  areAllTransient(subscriptions: ConnectionSubscriptions): boolean {
    return (
      subscriptions.size > 0 &&
      subscriptions.values().every(({ channelPrefix }) => this.#transientPrefixes.has(channelPrefix))
    );
  }

  noteMessage(channel: string, at: number): void {
    this.#messagesByChannel.get(channel)?.arrivals.add(at);
  }

  beginFault(at: number, currentSubscriptions: readonly ConnectionSubscriptions[]): void {
    this.#subscriptionsBeforeFault = new Map(
      currentSubscriptions.flatMap((subscriptions) => [...subscriptions]),
    );
    this.#faultAt = at;
    for (const channel of this.#messagesByChannel.values()) {
      const since = this.#subscriptionsBeforeFault.get(channel.label)?.since;
      channel.baseline = since === undefined ? undefined : channel.arrivals.baselineAt(at, since);
    }
  }

  /** The channels that none of these connections has any more, or that were busy and have had no message since. */
  evidence(
    currentSubscriptions: readonly ConnectionSubscriptions[],
    now: number,
    recoveredAt: number,
  ): WorkloadEvidence[] {
    // Beyond `MAX_CHANNELS`, it is chance which channels were tracked.
    const areAllTracked = !this.#hasUnsubscribedAll && this.#subscriptionsBeforeFault.size < MAX_CHANNELS;
    return [...this.#subscriptionsBeforeFault].flatMap(
      ([label, { channelPrefix, since }]): WorkloadEvidence | [] => {
        const isLasting =
          areAllTracked &&
          this.#faultAt - since >= MIN_SUBSCRIPTION_AGE_MS &&
          !this.#transientPrefixes.has(channelPrefix);
        const missingEvidence: WorkloadEvidence = {
          label,
          kind: 'subscription',
          shard: undefined,
          isCertain: true,
          baseline: isLasting ? { perSecond: 0, stoppedAfterMs: 0 } : undefined,
          servedSinceRecovery: 'never',
          unservedMs: now - recoveredAt,
          missedSince: this.#faultAt,
          hasFailedSinceServed: true,
          hasClientMoved: false,
          longestOutage: { from: this.#faultAt, ms: 0 },
          node: undefined,
        };
        if (!currentSubscriptions.some((subscriptions) => subscriptions.has(label))) return missingEvidence;
        const channels = [...this.#messagesByChannel.values()].filter((one) => one.label === label);
        const baseline = channels.find((one) => one.baseline)?.baseline;
        if (!baseline || channels.some(({ arrivals }) => arrivals.lastAt >= recoveredAt)) return [];
        // It may be the publisher that has failed.
        return missingEvidence.unservedMs > baseline.stoppedAfterMs
          ? {
              ...missingEvidence,
              baseline,
              servedSinceRecovery: 'regularly',
              unservedMs: 0,
              degradation: 'silent',
            }
          : { ...missingEvidence, baseline };
      },
    );
  }
}
