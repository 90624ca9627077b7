import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import type { Engine } from '../../docker/engine';
import type { NodeLabels } from '../../docker/labels';
import { type RestoreRecord, readRestoreRecords } from '../../docker/records/restore-records';
import { listAllLeaseVolumes } from '../../docker/volumes/volumes';
import { LeaseWatch } from '../../locks/lease-watch';
import { isWorkOn } from '../../locks/work-lease';
import { errorMessage } from '../../model/failure';
import type { Log } from '../../model/log';
import type { TopologySnapshot } from '../../model/snapshot';

/** How often leases are read while waiting for a renewal, ms. */
const POLL_MS = 200;

type Work = Pick<NodeLabels, 'topology' | 'creator'>;

/** Knows by their leases whether unfinished creations, additions, changes and restores are still running. */
export class WorkInProgress {
  readonly #leases = new LeaseWatch();
  readonly #inTurn = pLimit(1);
  #nodes: readonly Work[] = [];
  #restores: readonly RestoreRecord[] = [];

  constructor(private readonly log: Log) {}

  /**
   * Takes note of what is unfinished, and reads the leases if there is any.
   * @param nodes the labels of the nodes that are not known to be complete, and the records of changes
   * @returns whether work on some of these nodes has ended since the last call
   * @throws Failure
   */
  async update(engine: Engine, nodes: readonly Work[], restores: readonly RestoreRecord[]): Promise<boolean> {
    if (restores.length > 0 || nodes.length > 0) {
      // A Swarm without managers has no leases, and its topologies must still be listed.
      await this.#read(engine).catch((error: unknown) => {
        this.log.debug(`the leases could not be read: ${errorMessage(error)}`);
        this.#leases.observe([], Date.now());
      });
    }
    // A restore that has finished since its record was read has no lease any more, like one that was killed.
    const present = restores.length === 0 ? [] : await readRestoreRecords(engine);
    this.#restores = restores.filter(({ volume }) => present.some((record) => record.volume === volume));
    const hasEnded = this.#nodes.some(({ creator }) => this.hasEnded(creator));
    this.#nodes = nodes.filter(({ creator }) => !this.hasEnded(creator));
    return hasEnded;
  }

  /** Work that names no lease has ended. */
  hasEnded(creator: string | undefined): boolean {
    return creator === undefined || this.#leases.stateOf(creator) === 'gone';
  }

  /** Adds what restores have left unfinished on a topology. */
  withRestores(topology: TopologySnapshot): TopologySnapshot {
    const unfinishedRestore = this.#interruptedRestoreOf(topology);
    const hasLockout = this.#restores.some(
      (one) => one.topology === topology.id && one.lockout !== undefined,
    );
    const isAffected = unfinishedRestore || hasLockout || topology.unfinishedRestore || topology.hasLockout;
    return isAffected ? { ...topology, unfinishedRestore, hasLockout } : topology;
  }

  /** The first restore into a topology that is no longer running. Its backup has the data from before all of them. */
  #interruptedRestoreOf(topology: TopologySnapshot): RestoreRecord | undefined {
    const ended = this.#restores.filter(
      (record) => record.topology === topology.id && this.hasEnded(record.creator),
    );
    const isRunning = ({ id }: { readonly id: string }): boolean =>
      topology.nodes.some((node) => node.id === id && node.container?.state === 'running');
    const ofClients = ended.find(({ lockout }) => lockout?.nodes.some(isRunning));
    const ofData = ended.find(({ lockout }) => !lockout);
    return ofClients ? { ...(ofData ?? ofClients), refusesClients: true, isDataWhole: !ofData } : ofData;
  }

  /** Whether any work on a topology has not been seen to end. */
  isPending(topology: TopologySnapshot): boolean {
    return this.#leasesOn(topology).some((lease) => this.#leases.stateOf(lease) !== 'gone');
  }

  /**
   * Waits until it is known whether the work on these topologies is still running.
   * @returns whether that was in doubt
   * @throws Failure
   */
  decide(engine: Engine, topologies: readonly TopologySnapshot[]): Promise<boolean> {
    const leases = topologies.flatMap((topology) => this.#leasesOn(topology));
    return this.#decide(engine, leases);
  }

  /**
   * Finds out which work on a topology has ended, also of the work that nothing listed depends on.
   * @returns a test for the name of its lease
   * @throws Failure
   */
  async endedWork(engine: Engine, topologyId: string): Promise<(lease: string) => boolean> {
    await this.#read(engine);
    const leases = this.#leases.names.filter((name) => isWorkOn(topologyId, name));
    await this.#decide(engine, leases);
    return (lease) => this.hasEnded(lease);
  }

  async #decide(engine: Engine, leases: readonly string[]): Promise<boolean> {
    const isInDoubt = (): boolean => leases.some((name) => this.#leases.stateOf(name) === 'unsure');
    const wasInDoubt = isInDoubt();
    while (isInDoubt()) {
      await sleep(POLL_MS);
      await this.#read(engine);
    }
    return wasInDoubt;
  }

  /** Readings take turns, so that an older one never replaces a newer one. */
  #read(engine: Engine): Promise<void> {
    return this.#inTurn(async () => {
      const now = Date.now();
      this.#leases.observe(await listAllLeaseVolumes(engine), now);
    });
  }

  #leasesOn(topology: TopologySnapshot): string[] {
    const isIts = (one: { readonly topology: string }): boolean => one.topology === topology.id;
    return [...this.#nodes, ...this.#restores].filter(isIts).flatMap(({ creator }) => creator ?? []);
  }
}
