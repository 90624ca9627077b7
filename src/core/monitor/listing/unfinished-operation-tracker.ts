import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import type { Engine } from '../../docker/engine';
import { isVolumeCreatorAlive } from '../../docker/holder-process';
import type { RestoreRecord } from '../../docker/records/restore-records';
import { listAllLeaseVolumes, listAllVolumes } from '../../docker/volumes/volumes';
import { LeaseWatcher } from '../../locks/lease-watch';
import { isOperationLeaseOf } from '../../locks/operation-lease';
import { errorMessage } from '../../model/failure';
import type { Log } from '../../model/log';
import {
  type ChangedNode,
  isChangeNoteOfTopology,
  isChangeOfNode,
  type TemporaryChangeNote,
} from '../../model/observed/change-note';
import type { TopologySnapshot, UnfinishedRestore } from '../../model/snapshot';
import type { NodeLabels } from '../../stored/labels';

/** How often leases are read while waiting for a renewal, ms. */
const LEASE_POLL_INTERVAL_MS = 200;

type UnfinishedOperation = Pick<NodeLabels, 'topology' | 'creator'>;

/** Knows by their leases whether unfinished creations, additions, changes, restores and temporary changes are still running. */
export class UnfinishedOperationTracker {
  readonly #leaseWatcher = new LeaseWatcher();
  readonly #leaseReadQueue = pLimit(1);
  #unfinishedNodeOperations: readonly UnfinishedOperation[] = [];
  #restoreRecords: readonly RestoreRecord[] = [];
  #changeNotes: readonly TemporaryChangeNote[] = [];

  constructor(private readonly log: Log) {}

  /**
   * Records the unfinished operations, and reads the leases if there are any.
   * @param nodes the labels of the nodes that are not known to be complete, and the records of changes
   * @returns whether an operation on some of these nodes has ended since the last call
   * @throws Failure
   */
  async update(
    engine: Engine,
    nodes: readonly UnfinishedOperation[],
    restores: readonly RestoreRecord[],
    notes: readonly TemporaryChangeNote[],
  ): Promise<boolean> {
    const hasRecords = restores.length + notes.length > 0;
    if (hasRecords || nodes.length > 0) {
      // A Swarm without managers has no leases, and its topologies must still be listed.
      await this.#readLeases(engine).catch((error: unknown) => {
        this.log.debug(`the leases could not be read: ${errorMessage(error)}`);
        this.#leaseWatcher.observe([], Date.now());
      });
    }
    // An operation that has finished since its record was read has no lease any more, like one that was killed.
    const volumes = hasRecords ? await listAllVolumes(engine) : [];
    const volumeExists = ({ volume }: { readonly volume: string }): boolean =>
      volumes.some(({ name }) => name === volume);
    this.#restoreRecords = restores.filter(volumeExists);
    this.#changeNotes = notes.filter(volumeExists);
    const hasSomeOperationEnded = this.#unfinishedNodeOperations.some(({ creator }) =>
      this.hasEnded(creator),
    );
    this.#unfinishedNodeOperations = nodes.filter(({ creator }) => !this.hasEnded(creator));
    return hasSomeOperationEnded;
  }

  /** An operation that names no lease has ended. */
  hasEnded(leaseName: string | undefined): boolean {
    return leaseName === undefined || this.#leaseWatcher.holderStateOf(leaseName) === 'gone';
  }

  /** Adds a topology's unfinished restores and temporary changes to its snapshot. */
  withUnfinishedOperations(topology: TopologySnapshot): TopologySnapshot {
    const notes = this.#changeNotesOf(topology);
    const abandonedNotes = notes.filter(({ creator }) => this.hasEnded(creator));
    const canBeUndone = abandonedNotes.some(({ changes }) =>
      changes.some((change) => isChangedNodeRunning(change, topology)),
    );
    const mayBeAbandoned = abandonedNotes.length > 0 || notes.some(needsLeaseCheck);
    const temporaryChanges = canBeUndone ? 'left' : mayBeAbandoned ? 'noted' : undefined;
    const unfinishedRestore = this.#interruptedRestoreOf(topology, abandonedNotes);
    const isAffected =
      unfinishedRestore || temporaryChanges || topology.unfinishedRestore || topology.temporaryChanges;
    return isAffected ? { ...topology, unfinishedRestore, temporaryChanges } : topology;
  }

  #changeNotesOf(topology: TopologySnapshot): TemporaryChangeNote[] {
    return this.#changeNotes.filter((note) => isChangeNoteOfTopology(note, topology));
  }

  /** The first restore into a topology that is no longer running. Its backup has the data from before all of them. */
  #interruptedRestoreOf(
    topology: TopologySnapshot,
    abandonedNotes: readonly TemporaryChangeNote[],
  ): UnfinishedRestore | undefined {
    const dataRestore = this.#restoreRecords.find(
      (one) => one.topology === topology.id && this.hasEnded(one.creator),
    );
    for (const { changes, volume } of abandonedNotes)
      for (const change of changes)
        if (change.kind === 'lockout' && isChangedNodeRunning(change, topology)) {
          const restore = dataRestore ?? { source: change.source, backup: undefined, volume };
          return { ...restore, refusesClients: true, isDataWhole: !dataRestore };
        }
    return dataRestore;
  }

  /** Whether any operation on a topology has not been seen to end. */
  hasRunningOperation(topology: TopologySnapshot): boolean {
    return (
      this.#leaseNamesOf(topology).some((lease) => !this.hasEnded(lease)) ||
      this.#changeNotesOf(topology).some(({ creator }) => !this.hasEnded(creator))
    );
  }

  /**
   * Waits until it is known whether the operations on these topologies are still running.
   * @returns whether any lease was uncertain
   * @throws Failure
   */
  waitForUncertainLeases(engine: Engine, topologies: readonly TopologySnapshot[]): Promise<boolean> {
    const leases = topologies.flatMap((topology) => this.#leaseNamesOf(topology));
    return this.#pollWhileUncertain(engine, leases);
  }

  /**
   * Finds out which operations on a topology have ended, including those that nothing listed depends on.
   * @returns a function that tells whether the operation with a given lease name has ended
   * @throws Failure
   */
  async readOperationEndedCheck(engine: Engine, topologyId: string): Promise<(lease: string) => boolean> {
    await this.#readLeases(engine);
    const leases = this.#leaseWatcher.leaseNames.filter((name) => isOperationLeaseOf(topologyId, name));
    await this.#pollWhileUncertain(engine, leases);
    return (lease) => this.hasEnded(lease);
  }

  async #pollWhileUncertain(engine: Engine, leases: readonly string[]): Promise<boolean> {
    const hasUncertainLease = (): boolean =>
      leases.some((name) => this.#leaseWatcher.holderStateOf(name) === 'unsure');
    const hadUncertainLease = hasUncertainLease();
    while (hasUncertainLease()) {
      await sleep(LEASE_POLL_INTERVAL_MS);
      await this.#readLeases(engine);
    }
    return hadUncertainLease;
  }

  /** Readings take turns, so that an older one never replaces a newer one. */
  #readLeases(engine: Engine): Promise<void> {
    return this.#leaseReadQueue(async () => {
      const now = Date.now();
      this.#leaseWatcher.observe(await listAllLeaseVolumes(engine), now);
    });
  }

  #leaseNamesOf(topology: TopologySnapshot): string[] {
    const isOnTopology = (one: { readonly topology: string }): boolean => one.topology === topology.id;
    const unfinishedOperations = [
      ...this.#unfinishedNodeOperations,
      ...this.#restoreRecords,
      ...this.#changeNotes.filter(hasLockout),
    ];
    return unfinishedOperations.filter(isOnTopology).flatMap(({ creator }) => creator ?? []);
  }
}

const isChangedNodeRunning = (change: ChangedNode, { nodes }: TopologySnapshot): boolean =>
  nodes.some((node) => isChangeOfNode(change, node) && node.container?.state === 'running');

const hasLockout = ({ changes }: TemporaryChangeNote): boolean =>
  changes.some(({ kind }) => kind === 'lockout');

/**
 * Whether a note's lease has to be watched for a sign of life. That takes seconds, so it is skipped if the process is
 * known to exist. Only a lockout is too harmful to leave with a process that may have just been suspended.
 */
const needsLeaseCheck = (note: TemporaryChangeNote): boolean =>
  !isVolumeCreatorAlive(note) || hasLockout(note);
