import { keyName, stemOf } from '../../../core/model/slots/key-names';
import type { WorkEvidence } from '../evidence';
import type { ForwardedCommand } from '../exchange';
import { ArrivalTimes, type Baseline } from '../work/arrival-times';
import { commandPattern } from './pattern-trackers';

/** A subscription that is younger than this may only be waiting for one reply. ms */
const LASTING_MS = 2000;

/** The channel patterns that are tracked. Random channel names would add new ones without end. */
const MAX_CHANNELS = 200;

/** The subscriptions of one connection, by command and channel pattern. */
export type Subscriptions = Map<string, { readonly stem: string; readonly since: number }>;

/** Notices if a program subscribes again to only some of its channels, or gets no more messages. Times are in ms since 1970. */
export class SubscribedChannels {
  #before: Subscriptions = new Map();
  #faultAt = 0;
  /** The prefixes of channels that come and go, and so are not expected back. */
  readonly #changing = new Set<string>();
  #leavesAll = false;
  /** By channel. */
  readonly #messages = new Map<
    string,
    { readonly label: string; readonly arrivals: ArrivalTimes; baseline?: Baseline | undefined }
  >();

  /** Takes in a command that a server has confirmed. @param own those of its connection */
  add({ name, channels = [] }: ForwardedCommand, own: Subscriptions, at: number): void {
    const isLeaving = name.includes('unsubscribe');
    this.#leavesAll ||= isLeaving && channels.length === 0;
    for (const key of channels) {
      const label = commandPattern({ name: name.replace('un', ''), key });
      const stem = stemOf(keyName(key));
      if (isLeaving) own.delete(label);
      else if (!own.has(label) && own.size < MAX_CHANNELS) own.set(label, { stem, since: at });
      if (isLeaving) this.#messages.delete(key);
      else if (!this.#messages.has(key) && this.#messages.size < MAX_CHANNELS)
        this.#messages.set(key, { label, arrivals: new ArrivalTimes() });
      const isNew = this.#faultAt > 0 && !this.#before.has(label);
      if ((isLeaving || isNew) && this.#changing.size < MAX_CHANNELS) this.#changing.add(stem);
    }
  }

  /** Whether the subscriptions of a connection are all of a kind that the program also ends. */
  comeAndGo(own: Subscriptions): boolean {
    return own.size > 0 && own.values().every(({ stem }) => this.#changing.has(stem));
  }

  receive(channel: string, at: number): void {
    this.#messages.get(channel)?.arrivals.add(at);
  }

  beginFault(at: number, current: readonly Subscriptions[]): void {
    this.#before = new Map(current.flatMap((own) => [...own]));
    this.#faultAt = at;
    for (const one of this.#messages.values()) {
      const since = this.#before.get(one.label)?.since;
      one.baseline = since === undefined ? undefined : one.arrivals.baselineAt(at, since);
    }
  }

  /** The channels that none of these connections has any more, or that were busy and have had no message since. */
  evidence(current: readonly Subscriptions[], now: number, recoveredAt: number): WorkEvidence[] {
    // Beyond `MAX_CHANNELS`, it is chance which channels were tracked.
    const isKnown = !this.#leavesAll && this.#before.size < MAX_CHANNELS;
    return [...this.#before].flatMap(([label, { stem, since }]): WorkEvidence | [] => {
      const isLasting = isKnown && this.#faultAt - since >= LASTING_MS && !this.#changing.has(stem);
      const missing: WorkEvidence = {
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
      if (!current.some((own) => own.has(label))) return missing;
      const channels = [...this.#messages.values()].filter((one) => one.label === label);
      const baseline = channels.find((one) => one.baseline)?.baseline;
      if (!baseline || channels.some(({ arrivals }) => arrivals.lastAt >= recoveredAt)) return [];
      // It may be the publisher that has failed.
      return missing.quietMs > baseline.overdueMs
        ? { ...missing, baseline, servedAgain: 'regularly', quietMs: 0, change: 'silent' }
        : { ...missing, baseline };
    });
  }
}
