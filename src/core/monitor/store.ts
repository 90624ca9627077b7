import type { Backup } from '../model/backup';
import type { Failure } from '../model/failure';
import type { DataLoss } from '../model/losses/data-loss';
import { type BacklogWriteCount, LossTracker } from '../model/losses/loss-watch';
import type { InterruptedDrill } from '../model/observed/interrupted-drill';
import type { JoiningNode, NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import { getOrCreate } from '../model/util/collections';
import { deepEqual } from '../model/util/deep-equal';
import { Emitter } from '../model/util/emitter';
import { RunningOperations } from './running-operations';
import { NO_ANNOTATOR, type SnapshotAnnotator } from './snapshot-annotator';

/** The state of the engine in use. `idle`: nothing has needed it yet. */
export type EngineStatus =
  | { readonly kind: 'idle' }
  /** `delayReason`: why it takes longer than usual, if it does. */
  | { readonly kind: 'connecting'; readonly name: string; readonly delayReason?: Text }
  | { readonly kind: 'ready'; readonly name: string; readonly version: string }
  | { readonly kind: 'unavailable'; readonly name: string; readonly failure: Failure };

/** What changed. `topology`: the poll results of some of its nodes; `list`: topologies or nodes were added or removed. */
export type StoreChange =
  | { readonly kind: 'engine' }
  | { readonly kind: 'list' }
  | { readonly kind: 'topology'; readonly id: string; readonly nodes: readonly string[] };

/** The latest state of everything on an engine, with change notifications. Holds data only and queries nothing. */
export class TopologyStore {
  #engineStatus: EngineStatus = { kind: 'idle' };
  #topologies: ReadonlyMap<string, TopologySnapshot> = new Map();
  #hasBeenListed = false;
  #backups: readonly Backup[] = [];
  #hasUnfinishedBackups = false;
  #interruptedDrills: readonly InterruptedDrill[] = [];
  #runningDrills: readonly InterruptedDrill[] = [];
  readonly #changes = new Emitter<StoreChange>();
  readonly subscribe = this.#changes.subscribe;
  readonly #lossTrackers = new Map<string, LossTracker>();
  readonly #dataLost = new Emitter<{ readonly topology: TopologySnapshot; readonly loss: DataLoss }>();
  /** Reports data that the nodes' poll results show to be lost. */
  readonly onDataLoss = this.#dataLost.subscribe;
  readonly runningOperations = new RunningOperations((id) => {
    const before = this.#topologies.get(id);
    if (!before) return;
    const after = this.#withRunningOperations({ ...before, revision: before.revision + 1 });
    this.#topologies = new Map(this.#topologies).set(id, after);
    this.#changes.emit({ kind: 'topology', id, nodes: [] });
  });

  readonly annotator: SnapshotAnnotator;

  constructor(createAnnotator: (store: TopologyStore) => SnapshotAnnotator = () => NO_ANNOTATOR) {
    this.annotator = createAnnotator(this);
  }

  get engineStatus(): EngineStatus {
    return this.#engineStatus;
  }

  /**
   * Whether the engine has been listed since it connected. Before that, an empty list does not mean that there is
   * nothing.
   */
  get hasBeenListed(): boolean {
    return this.#hasBeenListed;
  }

  /** All topologies, sorted by name. */
  get topologies(): readonly TopologySnapshot[] {
    return [...this.#topologies.values()].sort((a, b) => a.name.localeCompare(b.name));
  }

  /** The backups on the engine, newest first. */
  get backups(): readonly Backup[] {
    return this.#backups;
  }

  /** Whether there are unfinished backups, which can only be deleted. */
  get hasUnfinishedBackups(): boolean {
    return this.#hasUnfinishedBackups;
  }

  /** Drills whose window is gone, so that their faults have not been undone. */
  get interruptedDrills(): readonly InterruptedDrill[] {
    return this.#interruptedDrills;
  }

  /** The records of the drills that any window or process is running. */
  get runningDrills(): readonly InterruptedDrill[] {
    return this.#runningDrills;
  }

  get(id: string): TopologySnapshot | undefined {
    return this.#topologies.get(id);
  }

  findNode(nodeId: string): { topology: TopologySnapshot; node: NodeSnapshot } | undefined {
    for (const topology of this.#topologies.values()) {
      const node = topology.nodes.find((n) => n.id === nodeId);
      if (node) return { topology, node };
    }
    return undefined;
  }

  /** A node that has not joined yet, and its topology, by node id. */
  findJoiningNode(nodeId: string): { topology: TopologySnapshot; node: JoiningNode } | undefined {
    for (const topology of this.#topologies.values()) {
      const node = topology.joiningNodes?.find((n) => n.id === nodeId);
      if (node) return { topology, node };
    }
    return undefined;
  }

  setEngineStatus(status: EngineStatus): void {
    this.#engineStatus = status;
    if (status.kind !== 'ready') this.#hasBeenListed = false;
    this.#changes.emit({ kind: 'engine' });
  }

  /**
   * Replaces all topologies with those listed by the engine.
   * @param isListComplete false while containers are still being examined, as there may be more topologies
   */
  setTopologies(topologies: readonly TopologySnapshot[], isListComplete = true): void {
    const annotatedTopologies = topologies.map((t) => this.annotator.annotate(t));
    for (const topology of annotatedTopologies)
      this.runningOperations.recordCompletions(this.get(topology.id), topology);
    this.#topologies = new Map(
      annotatedTopologies.map((t) => [t.id, this.#trackLosses(this.#withRunningOperations(t), false)]),
    );
    for (const id of this.#lossTrackers.keys()) if (!this.#topologies.has(id)) this.#lossTrackers.delete(id);
    this.#hasBeenListed ||= isListComplete;
    this.#changes.emit({ kind: 'list' });
  }

  setBackups(backups: readonly Backup[], hasUnfinished = false): void {
    if (deepEqual(backups, this.#backups) && hasUnfinished === this.#hasUnfinishedBackups) return;
    this.#backups = backups;
    this.#hasUnfinishedBackups = hasUnfinished;
    this.#changes.emit({ kind: 'list' });
  }

  setDrills(interrupted: readonly InterruptedDrill[], running: readonly InterruptedDrill[]): void {
    if (deepEqual(interrupted, this.#interruptedDrills) && deepEqual(running, this.#runningDrills)) return;
    this.#interruptedDrills = interrupted;
    this.#runningDrills = running;
    this.#changes.emit({ kind: 'list' });
  }

  /** Clears everything before switching to another engine. */
  clear(): void {
    this.#topologies = new Map();
    this.#lossTrackers.clear();
    this.#backups = [];
    this.#hasUnfinishedBackups = false;
    this.#interruptedDrills = [];
    this.#runningDrills = [];
    this.setEngineStatus({ kind: 'idle' });
  }

  /** Replaces some nodes of a topology. Nodes that no longer exist are ignored. */
  updateNodes(id: string, changedNodes: readonly NodeSnapshot[]): void {
    const before = this.#topologies.get(id);
    if (!before || changedNodes.length === 0) return;
    const byId = new Map(changedNodes.map((n) => [n.id, n]));
    const nodes = before.nodes.map((n) => byId.get(n.id) ?? n);
    const after = this.#trackLosses({ ...before, nodes, revision: before.revision + 1 }, true);
    const annotated = this.annotator.annotateAfterPoll(after);
    this.#topologies = new Map(this.#topologies).set(id, annotated);
    this.#changes.emit({ kind: 'topology', id, nodes: [...byId.keys()] });
  }

  /** Updates a topology after the annotator has learned something new about it. */
  annotateAgain(id: string): void {
    const before = this.#topologies.get(id);
    if (!before) return;
    const after = this.annotator.annotate({ ...before, revision: before.revision + 1 });
    this.#topologies = new Map(this.#topologies).set(id, after);
    this.#changes.emit({ kind: 'list' });
  }

  /** Adds what a master wrote before it was polled to the live count. The next poll shows it. */
  setBacklogWriteCount(id: string, countedWrites: BacklogWriteCount): void {
    this.#lossTrackers.get(id)?.setBacklogCount(countedWrites);
  }

  /** Excludes the writes so far from any later loss. */
  resetLossTracking(id: string): void {
    this.#lossTrackers.delete(id);
  }

  /** Reports what a topology has lost, and gives its replaced masters their count of writes. */
  #trackLosses(topology: TopologySnapshot, isPoll: boolean): TopologySnapshot {
    const tracker = getOrCreate(this.#lossTrackers, topology.id, () => new LossTracker());
    const circumstances = { now: Date.now(), backups: this.#backups, drills: this.#runningDrills };
    const { losses, unreplicatedWrites } = tracker.onSnapshot(topology, isPoll, circumstances);
    for (const loss of losses) this.#dataLost.emit({ topology, loss });
    const hasCurrentWriteCount = (node: NodeSnapshot): boolean =>
      deepEqual(node.unreplicatedWrites, unreplicatedWrites.get(node.id));
    if (topology.nodes.every(hasCurrentWriteCount)) return topology;
    const nodes = topology.nodes.map((node) =>
      hasCurrentWriteCount(node) ? node : { ...node, unreplicatedWrites: unreplicatedWrites.get(node.id) },
    );
    return { ...topology, nodes };
  }

  #withRunningOperations(topology: TopologySnapshot): TopologySnapshot {
    const runningOperations = this.runningOperations.forTopology(topology);
    return runningOperations || topology.runningOperations ? { ...topology, runningOperations } : topology;
  }
}
