import { randomUUID } from 'node:crypto';
import type { Engine } from '../docker/engine';
import { currentProcessLabels, hasVolumeCreatorExited } from '../docker/holder-process';
import { createVolume, listLeaseVolumes, removeVolume } from '../docker/volumes/volumes';
import { Failure, throwIfCancelled } from '../model/failure';
import { text } from '../model/text';
import { LABEL, LEASE_VOLUME_PREFIX } from '../stored/labels';
import type { VolumeRow } from '../stored/node-volumes';
import { timeLimits } from '../time-limits';

/**
 * How often a holder shows that it is alive, ms. Like {@link MAX_RENEWAL_AGE_MS}, this never scales: other processes,
 * of any version and with any factor, may take over after the unscaled `timeLimits.lease`. A factor only makes us wait
 * longer for them.
 */
const RENEW_INTERVAL_MS = 2000;

const HOLDER_POLL_INTERVAL_MS = 500;

/**
 * For this long after a renewal, the holder can rely on the lease without asking the engine. This is less than anyone
 * waits for it, so that work begun at the last moment is finished before anyone takes over. ms
 */
const MAX_RENEWAL_AGE_MS = 5000;

/** If two processes arrive at the same time, one gives way. The other checks this many times whether it has. */
const MAX_CONTENTION_CHECKS = 10;

const CONTENTION_CHECK_INTERVAL_MS = 100;

/** How often to retry a renewal that took longer than it is valid for. */
const MAX_RENEW_ATTEMPTS = 3;

/** Another process holds the lease. */
export class LeaseTakenError extends Error {
  override readonly name = 'LeaseTaken';
  /** @param holderDescription how the other process describes itself */
  constructor(readonly holder: string) {
    super('the lease is taken');
  }
}

/** The lease was released, or taken over because its holder had been suspended. */
export class LeaseLostError extends Error {
  override readonly name = 'LeaseLost';
  constructor() {
    super('the lease is lost');
  }
}

export interface LeaseOptions {
  readonly signal?: AbortSignal;
  /** Called if there is a holder that may be dead, which takes some seconds to determine. */
  readonly onWaitForHolder?: () => void;
  /** A shorter renewal interval than usual, so that others need not wait long for a sign of life, ms. */
  readonly renewIntervalMs?: number | undefined;
}

/**
 * Acquires a lease: the exclusive right to do something, among all clients of an engine on any machine, for as long as
 * its holder is alive.
 *
 * A lease is represented by volumes with its name in a label, since an engine creates volumes quickly and without an
 * image. Labels cannot change, so a holder shows that it is alive by creating another volume every two seconds. No
 * clocks need to agree, and no two processes hold a lease at once:
 * - A new process creates its volume first and then lists them. If two do so, at least one sees the other.
 * - A process that replaces a dead holder removes that holder's volumes before it lists them. Should the holder wake
 *   up, it also creates a volume and then lists them: either it finds its previous one missing, or the other process
 *   sees the new one and gives way.
 *
 * A holder counts as dead after some seconds of silence, or at once if its process is known to have ended.
 * @param holderDescription the description shown to other processes that want the lease
 * @throws LeaseTaken, Failure, Cancelled
 */
export async function takeLease(
  engine: Engine,
  name: string,
  holderDescription: string,
  { signal, onWaitForHolder, renewIntervalMs = RENEW_INTERVAL_MS }: LeaseOptions = {},
): Promise<Lease> {
  const existingVolumes = await listLeaseVolumes(engine, name, signal);
  if (!existingVolumes.every(hasVolumeCreatorExited)) {
    onWaitForHolder?.();
    await waitUntilHolderDead(engine, name, existingVolumes, signal);
  }
  const lease = new Lease(engine, name, holderDescription, renewIntervalMs);
  try {
    await lease.acquire(existingVolumes.map((volume) => volume.name));
    return lease;
  } catch (error) {
    // Volumes that cannot be removed now are removed by the next process that takes the lease.
    await lease.release().catch(() => {});
    throw error;
  }
}

const holderDescriptionOf = (volumes: readonly VolumeRow[]): string =>
  volumes.at(-1)?.labels[LABEL.leaseHolder] ?? '';

/** Resolves if the holder is dead. @throws LeaseTaken at the first sign of life, Cancelled */
async function waitUntilHolderDead(
  engine: Engine,
  name: string,
  existingVolumes: readonly VolumeRow[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const initialNames = joinSortedNames(existingVolumes);
  // Counting checks instead of time is safe even if this process is suspended meanwhile.
  for (let poll = 0; poll * HOLDER_POLL_INTERVAL_MS < timeLimits.lease; poll++) {
    await sleep(HOLDER_POLL_INTERVAL_MS);
    throwIfCancelled(signal);
    const currentVolumes = await listLeaseVolumes(engine, name, signal);
    if (joinSortedNames(currentVolumes) !== initialNames)
      throw new LeaseTakenError(holderDescriptionOf(currentVolumes) || holderDescriptionOf(existingVolumes));
    if (currentVolumes.every(hasVolumeCreatorExited)) return;
  }
}

const joinSortedNames = (volumes: readonly VolumeRow[]): string =>
  volumes
    .map((volume) => volume.name)
    .sort()
    .join();

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A moment on two clocks: the monotonic one may stop while the machine sleeps, and the wall clock can be set. */
interface ClockReading {
  readonly monotonic: number;
  readonly wall: number;
}

const readClocks = (): ClockReading => ({ monotonic: performance.now(), wall: Date.now() });

/** Time since a moment by the clock that measured more, ms. */
const elapsedSince = ({ monotonic, wall }: ClockReading): number =>
  Math.max(performance.now() - monotonic, Date.now() - wall);

/** A lease acquired with {@link takeLease}. */
class Lease {
  /** The volumes we requested and have not removed yet, oldest first. */
  readonly #createdVolumes: string[] = [];
  /** The latest volume that was created while its predecessor still existed. */
  #lastConfirmedVolume = '';
  #renewedAt: ClockReading | undefined;
  #pendingRenewal: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #hasEnded = false;

  constructor(
    private readonly engine: Engine,
    private readonly name: string,
    private readonly holderDescription: string,
    private readonly renewIntervalMs: number,
  ) {}

  /**
   * @param deadVolumes the volumes of a dead holder
   * @throws LeaseTaken, Failure
   */
  async acquire(deadVolumes: readonly string[]): Promise<void> {
    const startedAt = readClocks();
    const createdVolume = await this.#createVolume();
    await Promise.all(deadVolumes.map((volume) => removeVolume(this.engine, volume)));
    for (let check = 1; ; check++) {
      // The engine may have finished a dead holder's last renewal only now.
      const rivalVolumes = (await this.#listVolumes()).filter(
        (volume) => volume.name !== createdVolume && !hasVolumeCreatorExited(volume),
      );
      if (rivalVolumes.length === 0) break;
      const mustYield = rivalVolumes.some((volume) => volume.name < createdVolume);
      if (mustYield || check === MAX_CONTENTION_CHECKS)
        throw new LeaseTakenError(holderDescriptionOf(rivalVolumes));
      await sleep(CONTENTION_CHECK_INTERVAL_MS);
    }
    this.#lastConfirmedVolume = createdVolume;
    this.#renewedAt = startedAt;
    this.#scheduleRenewal();
  }

  /**
   * Verifies that we still hold the lease and will for the next few seconds. Asks the engine only if this process was
   * suspended or the engine has not answered for a while.
   * @throws LeaseLost; Failure if the engine cannot confirm it
   */
  async assertHeld(): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      if (this.#hasEnded) throw new LeaseLostError();
      if (this.#renewedAt && elapsedSince(this.#renewedAt) < MAX_RENEWAL_AGE_MS) return;
      if (attempt > MAX_RENEW_ATTEMPTS)
        throw new Failure(text('The Docker engine {0} is responding too slowly', this.engine.name), {
          remedies: ['retry', 'showLog'],
        });
      await this.#renew();
    }
  }

  /** Releases the lease. @throws Failure; the next process then has to wait some seconds */
  async release(): Promise<void> {
    this.#end();
    // The outcome of a pending renewal no longer matters.
    await this.#pendingRenewal?.catch(() => {});
    await this.#removeOldVolumes(0);
  }

  #end(): void {
    this.#hasEnded = true;
    clearTimeout(this.#timer);
  }

  /** Renews the lease. Concurrent calls share one renewal. @throws LeaseLost, Failure */
  #renew(): Promise<void> {
    this.#pendingRenewal ??= this.#createRenewalVolume().finally(() => {
      this.#pendingRenewal = undefined;
    });
    return this.#pendingRenewal;
  }

  #scheduleRenewal(): void {
    this.#timer = setTimeout(async () => {
      // Errors are reported by `assertHeld`, which the holder calls when it relies on the lease.
      await this.#renew().catch(() => {});
      if (!this.#hasEnded) this.#scheduleRenewal();
    }, this.renewIntervalMs).unref();
  }

  async #createRenewalVolume(): Promise<void> {
    const startedAt = readClocks();
    const newVolume = await this.#createVolume();
    const existingVolumes = await this.#listVolumes();
    // Nobody takes over a lease that is renewed in time. If our volume is gone anyway, it was pruned, and we keep the lease.
    const isUnchallenged =
      this.#renewedAt !== undefined &&
      elapsedSince(this.#renewedAt) < MAX_RENEWAL_AGE_MS &&
      existingVolumes.every((volume) => this.#createdVolumes.includes(volume.name));
    if (!isUnchallenged && !existingVolumes.some((volume) => volume.name === this.#lastConfirmedVolume)) {
      this.#end();
      await this.#removeOldVolumes(0);
      throw new LeaseLostError();
    }
    this.#lastConfirmedVolume = newVolume;
    this.#renewedAt = startedAt;
    // Keep two: a process that lists volumes during a renewal may miss both the one being added and the one being removed.
    await this.#removeOldVolumes(2);
  }

  async #createVolume(): Promise<string> {
    const name = `${LEASE_VOLUME_PREFIX}${randomUUID()}`;
    this.#createdVolumes.push(name);
    const labels = {
      [LABEL.lease]: this.name,
      [LABEL.leaseHolder]: this.holderDescription,
      ...currentProcessLabels(),
    };
    await createVolume(this.engine, { name, labels });
    return name;
  }

  #listVolumes(): Promise<VolumeRow[]> {
    return listLeaseVolumes(this.engine, this.name);
  }

  async #removeOldVolumes(keepCount: number): Promise<void> {
    while (this.#createdVolumes.length > keepCount) {
      await removeVolume(this.engine, this.#createdVolumes[0] ?? '');
      this.#createdVolumes.shift();
    }
  }
}

export type { Lease };
