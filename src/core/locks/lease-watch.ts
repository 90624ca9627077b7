import { hasVolumeCreatorExited } from '../docker/holder-process';
import { LABEL } from '../stored/labels';
import type { VolumeRow } from '../stored/node-volumes';
import { timeLimits } from '../time-limits';
import { holdsOperationLease } from './operation-lease';

/** `unsure`: the lease is recent, but has not been seen to be renewed. Watching it for some seconds decides. */
export type LeaseHolderState = 'alive' | 'unsure' | 'gone';

/** How far off the age of a volume may be: engines round it to seconds, and their clock is only roughly known. ms */
const VOLUME_AGE_TOLERANCE_MS = 4000;

interface ObservedLease {
  readonly holder: string;
  readonly volumes: readonly string[];
  /** The latest renewal happened before this time, ms since 1970. */
  readonly renewedBefore: number;
  /** A renewal happened after this time; undefined if none was seen. */
  readonly renewedAfter: number | undefined;
}

/** Tells whether the holders of leases (lease.ts) are still at work, without taking the leases. */
export class LeaseWatcher {
  #leases = new Map<string, ObservedLease>();
  /** The leases whose processes are known to have ended. */
  readonly #leasesOfEndedProcesses = new Set<string>();
  #observedAt = 0;

  /**
   * @param volumes the volumes of all leases, with times on our clock
   * @param now when they were requested, ms since 1970
   */
  observe(volumes: readonly VolumeRow[], now: number): void {
    const leases = new Map<string, ObservedLease>();
    this.#leasesOfEndedProcesses.clear();
    for (const [name, rows] of Map.groupBy(volumes, ({ labels }) => labels[LABEL.lease] ?? '')) {
      if (rows.every(hasVolumeCreatorExited)) this.#leasesOfEndedProcesses.add(name);
      const previous = this.#leases.get(name);
      const isRenewed = rows.some((row) => !previous?.volumes.includes(row.name));
      const newestCreatedAt = Math.max(...rows.map(({ createdAt = now }) => createdAt));
      leases.set(
        name,
        previous && !isRenewed
          ? previous
          : {
              holder: rows.at(-1)?.labels[LABEL.leaseHolder] ?? '',
              volumes: rows.map((row) => row.name),
              renewedBefore: Math.min(now, newestCreatedAt + VOLUME_AGE_TOLERANCE_MS),
              renewedAfter: previous && this.#observedAt,
            },
      );
    }
    this.#leases = leases;
    this.#observedAt = now;
  }

  /** The leases that were seen last. */
  get leaseNames(): string[] {
    return [...this.#leases.keys()];
  }

  holderDescriptionOf(name: string): string | undefined {
    return this.#leases.get(name)?.holder;
  }

  /** The holder's state at the last observation. A suspended holder counts as gone. */
  holderStateOf(name: string): LeaseHolderState {
    if (holdsOperationLease(name)) return 'alive';
    const lease = this.#leases.get(name);
    if (!lease || this.#leasesOfEndedProcesses.has(name)) return 'gone';
    if (lease.renewedAfter !== undefined && this.#observedAt - lease.renewedAfter < timeLimits.lease)
      return 'alive';
    return this.#observedAt - lease.renewedBefore < timeLimits.lease ? 'unsure' : 'gone';
  }
}
