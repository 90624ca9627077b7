import type { ClientBehavior } from '../../core/model/observed/program-impact';
import { withoutIoredisClusterPrefix } from '../../core/model/parse/client-list';
import { getOrCreate } from '../../core/model/util/collections';
import type { ForwardedCommand, ForwardedConnectionListener } from '../forwarder/exchange';
import { ArrivalTimes } from './workloads/arrival-times';

/** Some clients give each connection a name of its own. */
const MAX_NAMES = 1000;

/**
 * The interval at which requests for the slots count as a periodic refresh. Quicker ones follow a start or an error;
 * slower ones are too slow for a failover, as the default of go-redis is.
 */
const REFRESH_INTERVAL_MS = { min: 1000, max: 6000 };

interface SlotRefreshes {
  readonly arrivals: ArrivalTimes;
  /** When a request for the slots first followed another at such an interval, ms since 1970. */
  periodicSince?: number;
}

/** Notices how clients follow a topology, by client name. They do that on connections that carry no work. */
export class ClientBehaviorTracker {
  readonly #slotRefreshesByClient = new Map<string, SlotRefreshes>();
  readonly #sentinelSubscribers = new Set<string>();

  add(clientName: string, { subcommand, sentAt }: ForwardedCommand): void {
    if (
      !subcommand ||
      !/^(?:slots|nodes|shards)$/.test(subcommand) ||
      this.#slotRefreshesByClient.size >= MAX_NAMES
    )
      return;
    const refreshes = getOrCreate(
      this.#slotRefreshesByClient,
      clientName,
      (): SlotRefreshes => ({ arrivals: new ArrivalTimes() }),
    );
    const gapMs = sentAt - refreshes.arrivals.lastAt;
    if (gapMs >= REFRESH_INTERVAL_MS.min && gapMs <= REFRESH_INTERVAL_MS.max)
      refreshes.periodicSince ??= sentAt;
    refreshes.arrivals.add(sentAt);
  }

  /** Returns the listener for a connection to a sentinel. */
  createSentinelListener(): ForwardedConnectionListener {
    let clientName = '';
    return {
      onCommand: (command) => {
        clientName = withoutIoredisClusterPrefix(command.clientName ?? clientName);
        if (/^p?subscribe$/.test(command.name) && this.#sentinelSubscribers.size < MAX_NAMES)
          this.#sentinelSubscribers.add(clientName);
      },
      onReply() {},
      onUnparsableStream() {},
      onClientEnd() {},
      onServerEnd() {},
    };
  }

  /** @param clientName undefined if all connections are those of one program */
  behaviorOf(clientName: string | undefined, faultAt: number, now: number): ClientBehavior {
    const isThisClient = (name: string): boolean => clientName === undefined || name === clientName;
    const refreshesSlots = [...this.#slotRefreshesByClient].some(
      // Lettuce's refresh stalls on a frozen master, so it may only show before the fault.
      ([name, { arrivals, periodicSince = now }]) =>
        isThisClient(name) &&
        (periodicSince < faultAt ||
          (arrivals.isOngoing(now) && arrivals.longestGapMs <= REFRESH_INTERVAL_MS.max)),
    );
    return {
      ...(refreshesSlots && { refreshesSlots }),
      ...([...this.#sentinelSubscribers].some(isThisClient) && { listensToSentinels: true }),
    };
  }
}
