import { randomUUID } from 'node:crypto';
import type { Engine } from '../docker/engine';
import { LABEL } from '../docker/labels';
import { createVolume, listLeaseVolumes, removeVolume, type VolumeRow } from '../docker/volumes/volumes';
import { Failure, throwIfCancelled } from '../model/failure';
import { text } from '../model/text';
import { timeLimits } from '../time-limits';
import { hasMakerEnded, processLabels } from './holder-process';

/** How the names of the volumes begin that represent leases. */
export const LEASE_VOLUME = 'redis-topology-lab-lease-';

/**
 * How often a holder shows that it is alive, ms. Like {@link SURE_MS}, this never scales: other processes, of any version
 * and with any factor, may take over after the unscaled `timeLimits.lease`. A factor only makes us wait longer for them.
 */
const RENEW_MS = 2000;

const LOOK_MS = 500;

/**
 * For this long after a renewal, the holder can rely on the lease without asking the engine. This is less than anyone
 * waits for it, so that work begun at the last moment is finished before anyone takes over. ms
 */
const SURE_MS = 5000;

/** If two processes arrive at the same time, one gives way. The other checks this many times whether it has. */
const TURNS = 10;

const TURN_MS = 100;

/** How often to retry a renewal that took longer than it is valid for. */
const ATTEMPTS = 3;

/** Another process holds the lease. */
export class LeaseTaken extends Error {
  override readonly name = 'LeaseTaken';
  /** @param holder how the other process describes itself */
  constructor(readonly holder: string) {
    super('the lease is taken');
  }
}

/** The lease was released, or taken over because its holder had been suspended. */
export class LeaseLost extends Error {
  override readonly name = 'LeaseLost';
  constructor() {
    super('the lease is lost');
  }
}

export interface LeaseOptions {
  readonly signal?: AbortSignal;
  /** Called if there is a holder that may be dead, which takes some seconds to determine. */
  readonly onWait?: () => void;
  /** To renew it more often than usual, so that others need not wait long for a sign of life. ms */
  readonly renewMs?: number | undefined;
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
 * @param holder the description shown to other processes that want the lease
 * @throws LeaseTaken, Failure, Cancelled
 */
export async function takeLease(
  engine: Engine,
  name: string,
  holder: string,
  { signal, onWait, renewMs = RENEW_MS }: LeaseOptions = {},
): Promise<Lease> {
  const present = await listLeaseVolumes(engine, name, signal);
  if (!present.every(hasMakerEnded)) {
    onWait?.();
    await untilDead(engine, name, present, signal);
  }
  const lease = new Lease(engine, name, holder, renewMs);
  try {
    await lease.begin(present.map((volume) => volume.name));
    return lease;
  } catch (error) {
    // Volumes that cannot be removed now are removed by the next process that takes the lease.
    await lease.release().catch(() => {});
    throw error;
  }
}

const holderOf = (volumes: readonly VolumeRow[]): string => volumes.at(-1)?.labels[LABEL.leaseHolder] ?? '';

/** Resolves if the holder is dead. @throws LeaseTaken at the first sign of life, Cancelled */
async function untilDead(
  engine: Engine,
  name: string,
  present: readonly VolumeRow[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const before = namesOf(present);
  // Counting checks instead of time is safe even if this process is suspended meanwhile.
  for (let look = 0; look * LOOK_MS < timeLimits.lease; look++) {
    await sleep(LOOK_MS);
    throwIfCancelled(signal);
    const now = await listLeaseVolumes(engine, name, signal);
    if (namesOf(now) !== before) throw new LeaseTaken(holderOf(now) || holderOf(present));
    if (now.every(hasMakerEnded)) return;
  }
}

const namesOf = (volumes: readonly VolumeRow[]): string =>
  volumes
    .map((volume) => volume.name)
    .sort()
    .join();

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A moment on two clocks: the monotonic one may stop while the machine sleeps, and the wall clock can be set. */
interface Moment {
  readonly steady: number;
  readonly wall: number;
}

const now = (): Moment => ({ steady: performance.now(), wall: Date.now() });

/** Time since a moment by the clock that measured more, ms. */
const since = ({ steady, wall }: Moment): number => Math.max(performance.now() - steady, Date.now() - wall);

/** A lease acquired with {@link takeLease}. */
class Lease {
  /** The volumes we requested and have not removed yet, oldest first. */
  readonly #made: string[] = [];
  /** The latest volume that was created while its predecessor still existed. */
  #last = '';
  #renewed: Moment | undefined;
  #renewing: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #over = false;

  constructor(
    private readonly engine: Engine,
    private readonly name: string,
    private readonly holder: string,
    private readonly renewMs: number,
  ) {}

  /** @param dead the volumes of a dead holder @throws LeaseTaken, Failure */
  async begin(dead: readonly string[]): Promise<void> {
    const began = now();
    const own = await this.#make();
    await Promise.all(dead.map((volume) => removeVolume(this.engine, volume)));
    for (let turn = 1; ; turn++) {
      // The engine may have finished a dead holder's last renewal only now.
      const others = (await this.#look()).filter((volume) => volume.name !== own && !hasMakerEnded(volume));
      if (others.length === 0) break;
      const isBehind = others.some((volume) => volume.name < own);
      if (isBehind || turn === TURNS) throw new LeaseTaken(holderOf(others));
      await sleep(TURN_MS);
    }
    this.#last = own;
    this.#renewed = began;
    this.#renewLater();
  }

  /**
   * Verifies that we still hold the lease and will for the next few seconds. Asks the engine only if this process was
   * suspended or the engine has not answered for a while.
   * @throws LeaseLost; Failure if the engine cannot confirm it
   */
  async prove(): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      if (this.#over) throw new LeaseLost();
      if (this.#renewed && since(this.#renewed) < SURE_MS) return;
      if (attempt > ATTEMPTS)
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
    await this.#renewing?.catch(() => {});
    await this.#removeAllBut(0);
  }

  #end(): void {
    this.#over = true;
    clearTimeout(this.#timer);
  }

  /** Renews the lease. Concurrent calls share one renewal. @throws LeaseLost, Failure */
  #renew(): Promise<void> {
    this.#renewing ??= this.#makeNext().finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  #renewLater(): void {
    this.#timer = setTimeout(async () => {
      // Errors are reported by `prove`, which the holder calls when it relies on the lease.
      await this.#renew().catch(() => {});
      if (!this.#over) this.#renewLater();
    }, this.renewMs).unref();
  }

  async #makeNext(): Promise<void> {
    const began = now();
    const next = await this.#make();
    const present = await this.#look();
    // Nobody takes over a lease that is renewed in time. If our volume is gone anyway, it was pruned, and we keep the lease.
    const isUnchallenged =
      this.#renewed !== undefined &&
      since(this.#renewed) < SURE_MS &&
      present.every((volume) => this.#made.includes(volume.name));
    if (!isUnchallenged && !present.some((volume) => volume.name === this.#last)) {
      this.#end();
      await this.#removeAllBut(0);
      throw new LeaseLost();
    }
    this.#last = next;
    this.#renewed = began;
    // Keep two: a process that lists volumes during a renewal may miss both the one being added and the one being removed.
    await this.#removeAllBut(2);
  }

  async #make(): Promise<string> {
    const name = `${LEASE_VOLUME}${randomUUID()}`;
    this.#made.push(name);
    const labels = { [LABEL.lease]: this.name, [LABEL.leaseHolder]: this.holder, ...processLabels() };
    await createVolume(this.engine, { name, labels });
    return name;
  }

  #look(): Promise<VolumeRow[]> {
    return listLeaseVolumes(this.engine, this.name);
  }

  async #removeAllBut(newest: number): Promise<void> {
    while (this.#made.length > newest) {
      await removeVolume(this.engine, this.#made[0] ?? '');
      this.#made.shift();
    }
  }
}

export type { Lease };
