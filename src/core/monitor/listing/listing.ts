import type { ContainerSummary } from '../../docker/containers/container-row';
import { listAllContainers, listTopologyContainers } from '../../docker/containers/list-containers';
import type { Engine } from '../../docker/engine';
import type { EngineEvent } from '../../docker/events';
import { listTopologyNetworks } from '../../docker/networks/networks';
import { markNodesThatLostSharedNetwork } from '../../docker/networks/shared-network';
import { appliedSpecRecordsIn } from '../../docker/records/applied-records';
import { changeNotesIn } from '../../docker/records/change-notes';
import { readPartitions, withPartitionState } from '../../docker/records/partition-records';
import { type RestoreRecord, restoreRecordsIn } from '../../docker/records/restore-records';
import {
  readTemporaryTopologies,
  type TemporaryTopologyStatus,
  wasCreatedByRunCommand,
} from '../../docker/records/temporary-marks';
import {
  backupListIn,
  listAllVolumes,
  listTopologyVolumes,
  volumesWithLabel,
} from '../../docker/volumes/volumes';
import { warnOnError } from '../../model/failure';
import type { AppliedSpecRecord } from '../../model/observed/applied-record';
import type { TemporaryChangeNote } from '../../model/observed/change-note';
import type { InterruptedDrill } from '../../model/observed/interrupted-drill';
import type { TopologySnapshot } from '../../model/snapshot';
import { readDrillRecord } from '../../stored/drill-record';
import { LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import { CoalescingQueue } from '../coalescing-queue';
import type { MonitorContext } from '../monitor-context';
import { AppliedSpecCache } from './applied-spec-cache';
import { CompletionTracker } from './completion-tracker';
import { ContainerExitTracker } from './container-exits';
import { topologiesFromLabels } from './topologies-from-labels';
import { TopologyResourceCache } from './topology-resource-cache';
import { UnfinishedOperationTracker } from './unfinished-operation-tracker';

interface ListingOptions extends MonitorContext {
  /** Called each time the store has been updated with a new list. */
  readonly onListed: () => void;
}

/** Events arrive in bursts. All that arrive within this time share one listing. ms */
const DEBOUNCE_DELAY_MS = 40;

/** How soon to list again if containers known to have exited are still listed as running, ms. */
const STALE_LIST_DELAY_MS = 200;

/** Another window's creation or restore ends without an event, so its state is checked this often, ms. */
const OTHER_OPERATION_POLL_INTERVAL_MS = 2000;

/**
 * A machine of a Swarm may be back without an event, and a run may take or leave a topology without one. While there are
 * such machines or topologies, they are listed this often, ms.
 */
const RECHECK_INTERVAL_MS = 5000;

/** While nobody is viewing them, our own creations and removals are listed only if they take this long, ms. */
const UNVIEWED_LIST_DELAY_MS = 30_000;

/** How long a full listing waits for containers that are being examined, ms. */
const EXAMINATION_TIMEOUT_MS = 1500;

type ContainerRows = readonly ContainerSummary[];

/** Lists the topologies on one engine and puts them into the store. Only one listing runs at a time. */
export class TopologyLister {
  readonly completionTracker: CompletionTracker;
  readonly unfinishedOperations: UnfinishedOperationTracker;
  readonly #resourceCache: TopologyResourceCache;
  readonly #appliedSpecCache: AppliedSpecCache;
  readonly #exitTracker = new ContainerExitTracker();
  #engine: Engine | undefined;
  #appliedRecords: ReadonlyMap<string, AppliedSpecRecord> = new Map();
  #restoreRecords: readonly RestoreRecord[] = [];
  #changeNotes: readonly TemporaryChangeNote[] = [];
  #partitionVolumes: readonly VolumeRow[] = [];
  /** Whether the next listing has to read the volumes, with the records and backups that they stand for. */
  #mustReadVolumes = true;
  /** Whether the next listing has to look for the topologies of runs, even if no container suggests that there are any. */
  #mayHaveTemporaryTopologies = true;
  #timer: NodeJS.Timeout | undefined;
  /** When the timer fires, ms since 1970. */
  #nextListingAt = Number.POSITIVE_INFINITY;
  #catchUpTimer: NodeJS.Timeout | undefined;
  #unviewedTimer: NodeJS.Timeout | undefined;
  /** The containers that this window has been creating or removing since the last listing. */
  readonly #containersChangedByThisWindow = new Set<string>();
  readonly #listQueue = new CoalescingQueue(() => this.#listOnce());
  /** Whether the next listing may examine containers even if nothing is being viewed. */
  #mayExamineContainers = false;

  constructor(private readonly options: ListingOptions) {
    this.completionTracker = new CompletionTracker(options.log);
    this.unfinishedOperations = new UnfinishedOperationTracker(options.log);
    this.#appliedSpecCache = new AppliedSpecCache(options.log);
    this.#resourceCache = new TopologyResourceCache(
      this.completionTracker.creatingTopologyIds,
      options.now,
      (afterMs) => this.scheduleListing(afterMs),
    );
  }

  /** Sets the engine to list. Undefined for none, which also drops everything known. */
  setEngine(engine: Engine | undefined): void {
    clearTimeout(this.#timer);
    this.#clearPendingRequests();
    this.#nextListingAt = Number.POSITIVE_INFINITY;
    this.#engine = engine;
    this.completionTracker.clear();
    this.#exitTracker.clear();
    this.#resourceCache.clear();
    this.#mustReadVolumes = true;
    this.options.discovery.setEngine(engine);
  }

  /** Handles an engine event: its effects are listed soon. */
  onEngineEvent(event: EngineEvent): void {
    this.#exitTracker.onEngineEvent(event, Date.now());
    // A creation or removal causes dozens of events, and ends with a listing of its own.
    if (this.options.viewers.hasAny || !this.#isCausedByThisWindow(event)) this.scheduleListing();
    else this.#unviewedTimer ??= setTimeout(() => this.scheduleListing(0), UNVIEWED_LIST_DELAY_MS);
  }

  #isCausedByThisWindow({ topology = '', containerId, action }: EngineEvent): boolean {
    // Network events name no topology, but follow an event of their container.
    if (action.startsWith('network')) return this.#containersChangedByThisWindow.has(containerId);
    const isChangedByThisWindow =
      this.completionTracker.creatingTopologyIds.has(topology) ||
      this.options.store.runningOperations.isRemoving(topology);
    if (isChangedByThisWindow) this.#containersChangedByThisWindow.add(containerId);
    return isChangedByThisWindow;
  }

  /** Forgets the requests that any listing fulfills. */
  #clearPendingRequests(): void {
    clearTimeout(this.#catchUpTimer);
    clearTimeout(this.#unviewedTimer);
    this.#catchUpTimer = undefined;
    this.#unviewedTimer = undefined;
    this.#containersChangedByThisWindow.clear();
  }

  /** Lists the containers and the changed specs soon, unless a listing begins before then. */
  scheduleCatchUp(): void {
    this.#mustReadVolumes = true;
    this.completionTracker.recheckMissingMarkers();
    this.#catchUpTimer ??= setTimeout(() => {
      this.#catchUpTimer = undefined;
      this.scheduleListing(0);
    }, DEBOUNCE_DELAY_MS);
  }

  /**
   * Schedules a listing that all requests in the meantime share. Later requests never postpone it, because events may
   * keep coming for minutes.
   */
  scheduleListing(afterMs = DEBOUNCE_DELAY_MS): void {
    const dueAt = Date.now() + afterMs;
    if (dueAt >= this.#nextListingAt) return;
    clearTimeout(this.#timer);
    this.#nextListingAt = dueAt;
    this.#timer = setTimeout(() => {
      this.#nextListingAt = Number.POSITIVE_INFINITY;
      this.listContainers().catch(warnOnError(this.options.log, 'list'));
    }, afterMs);
  }

  /**
   * Lists everything: containers, networks and volumes without containers, and backups.
   * @param mayExamine whether to examine containers that may be servers even if nothing is being viewed
   * @throws Failure
   */
  async listEverything(mayExamine = true): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    const networks = await listTopologyNetworks(engine);
    if (this.#engine === engine) this.#resourceCache.update({ networks });
    this.#mayExamineContainers ||= mayExamine;
    this.#mayHaveTemporaryTopologies = true;
    this.#mustReadVolumes = true;
    this.completionTracker.recheckMissingMarkers();
    await this.listContainers();
    if (await this.options.discovery.waitForExaminations(EXAMINATION_TIMEOUT_MS)) await this.listContainers();
  }

  /**
   * Lists the containers. Changes during a listing are covered by the next one.
   * @throws Failure
   */
  listContainers(): Promise<void> {
    return this.#listQueue.enqueue();
  }

  /**
   * A process that was killed a moment ago looks like one that is at work. If the state of these topologies depends on
   * such a process, waits for it to show a sign of life or for its lease to lapse, and lists them again.
   * @throws Failure
   */
  async waitForUncertainOperations(topologies: readonly TopologySnapshot[]): Promise<void> {
    if (this.#engine && (await this.unfinishedOperations.waitForUncertainLeases(this.#engine, topologies)))
      await this.listContainers();
  }

  async #listOnce(): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    const { store, now, onListed, discovery, viewers } = this.options;
    const requestedAt = Date.now();
    this.#clearPendingRequests();
    const listContainerRows = discovery.enabled ? listAllContainers : listTopologyContainers;
    const containers = await listContainerRows(engine);
    // One list serves all that is read from volumes. It comes after the containers, whose marks exist before they do.
    let volumes: Promise<VolumeRow[]> | undefined;
    // A restore or a temporary change may end without any event, so volumes are read each time while one is recorded.
    if (this.#mustReadVolumes || this.#restoreRecords.length + this.#changeNotes.length > 0) {
      volumes = this.#readVolumes(engine);
      await volumes;
    }
    const listVolumes = (): Promise<VolumeRow[]> => (volumes ??= listTopologyVolumes(engine));
    const listedRows = await markNodesThatLostSharedNetwork(
      engine,
      containers,
      this.completionTracker.creatingTopologyIds,
    );
    const temporaryById = await this.#readTemporaryTopologies(engine, listedRows, listVolumes);
    // Leases are read before markers. A creation writes its marker and then releases its lease, so in the other order
    // we could miss both, and take a finished creation for a killed one.
    const unfinishedChanges = [...this.#appliedRecords].flatMap(([topology, { unfinished }]) =>
      unfinished?.creator ? [{ topology, creator: unfinished.creator }] : [],
    );
    const unfinished = [...this.completionTracker.unfinishedNodeLabels(listedRows), ...unfinishedChanges];
    if (await this.unfinishedOperations.update(engine, unfinished, this.#restoreRecords, this.#changeNotes))
      this.completionTracker.recheckMissingMarkers();
    // Likewise, a change may have finished since its record was read.
    if (unfinishedChanges.some(({ creator }) => this.unfinishedOperations.hasEnded(creator)))
      await this.#readVolumes(engine);
    const isSpecUnchanged = (id: string): boolean =>
      this.completionTracker.creatingTopologyIds.has(id) || temporaryById.has(id);
    const [appliedRecords] = await Promise.all([
      this.#appliedSpecCache.fillMissingRecords(engine, this.#appliedRecords, listedRows, isSpecUnchanged),
      this.completionTracker.readMarkerFiles(engine, listedRows),
    ]);
    const topologyIds = listedRows.flatMap(({ nodeLabels: labels }) => (labels ? [labels.topology] : []));
    await store.annotator.readRecords(topologyIds, listVolumes);
    const missingResources = await this.#resourceCache.findMissingResources(engine, listedRows);
    const partitions = await readPartitions(
      engine,
      this.#partitionVolumes,
      listedRows,
      this.completionTracker.possiblyPartitionedIds,
    );
    if (this.#engine !== engine) return;
    const rows = this.#exitTracker.withExitsApplied(listedRows, requestedAt);
    // New containers are examined only if someone wants to know.
    discovery.updateContainers(discovery.enabled ? rows : [], this.#mayExamineContainers || viewers.hasAny);
    this.#mayExamineContainers = false;
    const previous = new Map(store.topologies.map((t) => [t.id, t]));
    const { unreachableMachines: absentMachines } = engine;
    const topologies = topologiesFromLabels(rows, {
      previousTopologies: previous,
      completeTopologyIds: this.completionTracker.completeTopologyIds,
      creatingTopologyIds: this.completionTracker.creatingTopologyIds,
      joinedContainerIds: this.completionTracker.joinedContainerIds,
      runningAdditionIds: this.completionTracker.runningAdditionIds,
      isAbandoned: ({ topology, addition, creator }) =>
        this.completionTracker.abandonedIds.has(addition ?? topology) ||
        this.unfinishedOperations.hasEnded(creator),
      engineId: engine.id,
      unreachableMachines: absentMachines.flatMap(({ name, state }) => (state === 'down' ? [name] : [])),
      now: now(),
      leftoverResourceLabels: this.#resourceCache.findTopologiesWithoutContainers(
        listedRows,
        missingResources,
      ),
      missingResources,
      appliedRecords,
      isCreatorActive: (creator) => !this.unfinishedOperations.hasEnded(creator),
      temporaryTopologies: temporaryById,
    });
    const allTopologies = [...topologies, ...discovery.topologies(rows, topologies, previous)];
    store.setTopologies(
      allTopologies.map((topology) => ({
        ...this.unfinishedOperations.withUnfinishedOperations(
          withPartitionState(topology, partitions.get(topology.id)),
        ),
        ...(absentMachines.length > 0 && { unreachableMachines: absentMachines }),
      })),
      !discovery.isExamining,
    );
    const running = rows.filter(({ facts }) => facts.state === 'running');
    store.setDrills(drillRecordsIn(rows.filter(hasExitedByItself)), drillRecordsIn(running));
    onListed();
    if (this.#exitTracker.hasUnlistedExits) this.scheduleListing(STALE_LIST_DELAY_MS);
    if (
      allTopologies.some(
        (t) => this.#isBeingCreatedElsewhere(t) || this.unfinishedOperations.hasRunningOperation(t),
      )
    )
      this.scheduleListing(OTHER_OPERATION_POLL_INTERVAL_MS);
    const hasAbsentMachine = rows.some(({ facts }) => facts.isMachineUnreachable);
    if (viewers.hasAny && (hasAbsentMachine || temporaryById.size > 0))
      this.scheduleListing(RECHECK_INTERVAL_MS);
  }

  /** @returns the volumes that belong to topologies */
  async #readVolumes(engine: Engine): Promise<VolumeRow[]> {
    this.#mustReadVolumes = false;
    const allVolumes = await listAllVolumes(engine).catch((error: unknown) => {
      this.#mustReadVolumes = true;
      throw error;
    });
    const volumes = volumesWithLabel(allVolumes, LABEL.topology);
    if (this.#engine !== engine) return volumes;
    const { completed: saved, unfinished } = backupListIn(allVolumes);
    this.options.store.setBackups(saved, unfinished.length > 0);
    this.#resourceCache.update({ volumes });
    this.#appliedRecords = appliedSpecRecordsIn(allVolumes);
    this.#restoreRecords = restoreRecordsIn(allVolumes);
    this.#changeNotes = changeNotesIn(allVolumes);
    this.#partitionVolumes = volumesWithLabel(allVolumes, LABEL.partition);
    return volumes;
  }

  async #readTemporaryTopologies(
    engine: Engine,
    rows: ContainerRows,
    listVolumes: () => Promise<VolumeRow[]>,
  ): Promise<ReadonlyMap<string, TemporaryTopologyStatus>> {
    if (!this.#mayHaveTemporaryTopologies && !rows.some(wasCreatedByRunCommand)) return new Map();
    this.#mayHaveTemporaryTopologies = false;
    const temporaryById = await readTemporaryTopologies(engine, rows, listVolumes);
    this.#mayHaveTemporaryTopologies ||= temporaryById.size > 0;
    return temporaryById;
  }

  /** Whether another window is creating a topology or adding nodes to it. */
  #isBeingCreatedElsewhere({ id, state, joiningNodes: joining }: TopologySnapshot): boolean {
    if (state === 'creating' && !this.completionTracker.creatingTopologyIds.has(id)) return true;
    return (
      joining?.some(
        (n) => n.state === 'joining' && !this.completionTracker.runningAdditionIds.has(n.additionId),
      ) ?? false
    );
  }
}

/**
 * The container with a drill's record runs for as long as its drill does. It exits by itself, with code 0, when the drill's
 * window is gone. When it is removed normally, it is killed instead.
 */
const hasExitedByItself = ({ facts }: ContainerSummary): boolean =>
  facts.state === 'exited' && /^Exited \(0\)/.test(facts.status);

const drillRecordsIn = (rows: ContainerRows): InterruptedDrill[] =>
  rows.flatMap(({ facts, rawLabels }) => {
    const record = readDrillRecord(rawLabels[LABEL.drill]);
    return record ? [{ ...record, id: facts.id }] : [];
  });
