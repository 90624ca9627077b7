import type { ContainerRow } from '../../docker/containers/container-row';
import { listAllContainers, listTopologyContainers } from '../../docker/containers/list-containers';
import type { Engine } from '../../docker/engine';
import type { EngineEvent } from '../../docker/events';
import { LABEL } from '../../docker/labels';
import { listTopologyNetworks } from '../../docker/networks/networks';
import { markStranded } from '../../docker/networks/shared-network';
import { appliedRecordsIn } from '../../docker/records/applied-records';
import { changeNotesIn } from '../../docker/records/change-notes';
import { readPartitions, withPartition } from '../../docker/records/partition-records';
import { type RestoreRecord, restoreRecordsIn } from '../../docker/records/restore-records';
import { readTemporary, type Temporary, wasMarked } from '../../docker/records/temporary-marks';
import {
  backupsIn,
  listAllVolumes,
  listTopologyVolumes,
  type VolumeRow,
  withLabel,
} from '../../docker/volumes/volumes';
import { warnOf } from '../../model/failure';
import type { AppliedRecord } from '../../model/observed/applied-record';
import type { ChangeNote } from '../../model/observed/change-note';
import type { InterruptedDrill } from '../../model/observed/interrupted-drill';
import type { TopologySnapshot } from '../../model/snapshot';
import { readDrillRecord } from '../../stored/drill-record';
import type { MonitorContext } from '../monitor-context';
import { Turns } from '../turns';
import { AppliedCopies } from './applied-copies';
import { CompletionMarks } from './completion-marks';
import { ContainerExits } from './container-exits';
import { readExercises } from './exercise-records';
import { KnownRemains } from './known-remains';
import { topologiesOf } from './topologies-from-labels';
import { WorkInProgress } from './work-in-progress';

interface ListingOptions extends MonitorContext {
  /** Called each time the store has been updated with a new list. */
  readonly onListed: () => void;
}

/** Events arrive in bursts. All that arrive within this time share one listing. ms */
const SETTLE_MS = 40;

/** How soon to list again if containers known to have exited are still listed as running, ms. */
const BEHIND_MS = 200;

/** Another window's creation or restore ends without an event, so its state is checked this often, ms. */
const MAKING_MS = 2000;

/**
 * A machine of a Swarm may be back without an event, and a run may take or leave a topology without one. While there are
 * such machines or topologies, they are listed this often, ms.
 */
const RECHECK_MS = 5000;

/** While nobody is viewing them, our own creations and removals are listed only if they take this long, ms. */
const UNWATCHED_MS = 30_000;

/** How long a full listing waits for containers that are being examined, ms. */
const EXAMINED_WITHIN_MS = 1500;

type Rows = readonly ContainerRow[];

/** Lists the topologies on one engine and puts them into the store. Only one listing runs at a time. */
export class Listing {
  readonly marks: CompletionMarks;
  readonly work: WorkInProgress;
  readonly #remains: KnownRemains;
  readonly #appliedCopies: AppliedCopies;
  readonly #exits = new ContainerExits();
  #engine: Engine | undefined;
  #applied: ReadonlyMap<string, AppliedRecord> = new Map();
  #restores: readonly RestoreRecord[] = [];
  #changeNotes: readonly ChangeNote[] = [];
  #partitionVolumes: readonly VolumeRow[] = [];
  /** Whether the next listing has to read the volumes, with the records and backups that they stand for. */
  #areVolumesDue = true;
  /** Whether the next listing has to look for the topologies of runs, even if no container suggests that there are any. */
  #mayHaveTemporary = true;
  #timer: NodeJS.Timeout | undefined;
  /** When the timer fires, ms since 1970. */
  #due = Number.POSITIVE_INFINITY;
  #catchUpTimer: NodeJS.Timeout | undefined;
  #unwatchedTimer: NodeJS.Timeout | undefined;
  /** The containers that this window has been creating or removing since the last listing. */
  readonly #ownContainers = new Set<string>();
  readonly #listings = new Turns(() => this.#once());
  /** Whether the next listing may examine containers even if nothing is being viewed. */
  #curious = false;

  constructor(private readonly options: ListingOptions) {
    this.marks = new CompletionMarks(options.log);
    this.work = new WorkInProgress(options.log);
    this.#appliedCopies = new AppliedCopies(options.log);
    this.#remains = new KnownRemains(this.marks.making, options.now, (afterMs) => this.soon(afterMs));
  }

  /** Sets the engine to list. Undefined for none, which also drops everything known. */
  use(engine: Engine | undefined): void {
    clearTimeout(this.#timer);
    this.#clearPending();
    this.#due = Number.POSITIVE_INFINITY;
    this.#engine = engine;
    this.marks.clear();
    this.#exits.clear();
    this.#remains.clear();
    this.#areVolumesDue = true;
    this.options.discovery.use(engine);
  }

  /** Handles an engine event: its effects are listed soon. */
  hear(event: EngineEvent): void {
    this.#exits.hear(event, Date.now());
    // A creation or removal causes dozens of events, and ends with a listing of its own.
    if (this.options.viewers.areAny || !this.#isOfOwnWork(event)) this.soon();
    else this.#unwatchedTimer ??= setTimeout(() => this.soon(0), UNWATCHED_MS);
  }

  #isOfOwnWork({ topology = '', containerId, action }: EngineEvent): boolean {
    // Network events name no topology, but follow an event of their container.
    if (action.startsWith('network')) return this.#ownContainers.has(containerId);
    const isOwn = this.marks.making.has(topology) || this.options.store.activities.isRemoving(topology);
    if (isOwn) this.#ownContainers.add(containerId);
    return isOwn;
  }

  /** Forgets the requests that any listing fulfills. */
  #clearPending(): void {
    clearTimeout(this.#catchUpTimer);
    clearTimeout(this.#unwatchedTimer);
    this.#catchUpTimer = undefined;
    this.#unwatchedTimer = undefined;
    this.#ownContainers.clear();
  }

  /** Lists the containers and the changed specs soon, unless a listing begins before then. */
  catchUp(): void {
    this.#areVolumesDue = true;
    this.marks.retryMissing();
    this.#catchUpTimer ??= setTimeout(() => {
      this.#catchUpTimer = undefined;
      this.soon(0);
    }, SETTLE_MS);
  }

  /**
   * Schedules a listing that all requests in the meantime share. Later requests never postpone it, because events may
   * keep coming for minutes.
   */
  soon(afterMs = SETTLE_MS): void {
    const due = Date.now() + afterMs;
    if (due >= this.#due) return;
    clearTimeout(this.#timer);
    this.#due = due;
    this.#timer = setTimeout(() => {
      this.#due = Number.POSITIVE_INFINITY;
      this.containers().catch(warnOf(this.options.log, 'list'));
    }, afterMs);
  }

  /**
   * Lists everything: containers, networks and volumes without containers, and backups.
   * @param mayAsk whether to examine containers that may be servers even if nothing is being viewed
   * @throws Failure
   */
  async everything(mayAsk = true): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    const networks = await listTopologyNetworks(engine);
    if (this.#engine === engine) this.#remains.update({ networks });
    this.#curious ||= mayAsk;
    this.#mayHaveTemporary = true;
    this.#areVolumesDue = true;
    this.marks.retryMissing();
    await this.containers();
    if (await this.options.discovery.settle(EXAMINED_WITHIN_MS)) await this.containers();
  }

  /**
   * Lists the containers. Changes during a listing are covered by the next one.
   * @throws Failure
   */
  containers(): Promise<void> {
    return this.#listings.next();
  }

  /**
   * A process that was killed a moment ago looks like one that is at work. If the state of these topologies depends on
   * such a process, waits for it to show a sign of life or for its lease to lapse, and lists them again.
   * @throws Failure
   */
  async settle(topologies: readonly TopologySnapshot[]): Promise<void> {
    if (this.#engine && (await this.work.decide(this.#engine, topologies))) await this.containers();
  }

  async #once(): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    const { store, now, onListed, discovery, viewers } = this.options;
    const askedAt = Date.now();
    this.#clearPending();
    const list = discovery.enabled ? listAllContainers : listTopologyContainers;
    const containers = await list(engine);
    // One list serves all that is read from volumes. It comes after the containers, whose marks exist before they do.
    let volumes: Promise<VolumeRow[]> | undefined;
    // A restore or a temporary change may end without any event, so volumes are read each time while one is recorded.
    if (this.#areVolumesDue || this.#restores.length + this.#changeNotes.length > 0) {
      volumes = this.#readVolumes(engine);
      await volumes;
    }
    const listVolumes = (): Promise<VolumeRow[]> => (volumes ??= listTopologyVolumes(engine));
    const listed = await markStranded(engine, containers, this.marks.making);
    const temporary = await this.#readTemporary(engine, listed, listVolumes);
    // Leases are read before marks. A creation writes its mark and then releases its lease,
    // so in the other order we could miss both, and take a finished creation for a killed one.
    const changes = [...this.#applied].flatMap(([topology, { unfinished }]) =>
      unfinished?.creator ? [{ topology, creator: unfinished.creator }] : [],
    );
    const unfinished = [...this.marks.unfinished(listed), ...changes];
    if (await this.work.update(engine, unfinished, this.#restores, this.#changeNotes))
      this.marks.retryMissing();
    // Likewise, a change may have finished since its record was read.
    if (changes.some(({ creator }) => this.work.hasEnded(creator))) await this.#readVolumes(engine);
    const isUnchanged = (id: string): boolean => this.marks.making.has(id) || temporary.has(id);
    const [applied] = await Promise.all([
      this.#appliedCopies.addTo(engine, this.#applied, listed, isUnchanged),
      this.marks.read(engine, listed),
    ]);
    await readExercises(listVolumes, store, listed);
    const gaps = await this.#remains.findGaps(engine, listed);
    const partitions = await readPartitions(
      engine,
      this.#partitionVolumes,
      listed,
      this.marks.mayBePartitioned,
    );
    if (this.#engine !== engine) return;
    const rows = this.#exits.correct(listed, askedAt);
    // New containers are examined only if someone wants to know.
    discovery.look(discovery.enabled ? rows : [], this.#curious || viewers.areAny);
    this.#curious = false;
    const previous = new Map(store.topologies.map((t) => [t.id, t]));
    const { absentMachines } = engine;
    const topologies = topologiesOf(rows, {
      previous,
      complete: this.marks.complete,
      making: this.marks.making,
      joined: this.marks.joined,
      adding: this.marks.adding,
      isAbandoned: ({ topology, addition, creator }) =>
        this.marks.failed.has(addition ?? topology) || this.work.hasEnded(creator),
      engine: engine.id,
      unseenMachines: absentMachines.flatMap(({ name, state }) => (state === 'down' ? [name] : [])),
      now: now(),
      remains: this.#remains.withoutContainers(listed, gaps),
      gaps,
      applied,
      isAtWork: (creator) => !this.work.hasEnded(creator),
      temporary,
    });
    const all = [...topologies, ...discovery.topologies(rows, topologies, previous)];
    store.setTopologies(
      all.map((topology) => ({
        ...this.work.withUnfinishedWork(withPartition(topology, partitions.get(topology.id))),
        ...(absentMachines.length > 0 && { absentMachines }),
      })),
      !discovery.busy,
    );
    const running = rows.filter(({ facts }) => facts.state === 'running');
    store.setDrills(drillsIn(rows.filter(hasExitedByItself)), drillsIn(running));
    onListed();
    if (this.#exits.pending) this.soon(BEHIND_MS);
    if (all.some((t) => this.#isElsewhere(t) || this.work.isPending(t))) this.soon(MAKING_MS);
    const isAway = rows.some(({ facts }) => facts.machineIsAway);
    if (viewers.areAny && (isAway || temporary.size > 0)) this.soon(RECHECK_MS);
  }

  /** @returns those of topologies */
  async #readVolumes(engine: Engine): Promise<VolumeRow[]> {
    this.#areVolumesDue = false;
    const all = await listAllVolumes(engine).catch((error: unknown) => {
      this.#areVolumesDue = true;
      throw error;
    });
    const volumes = withLabel(all, LABEL.topology);
    if (this.#engine !== engine) return volumes;
    const { saved, unfinished } = backupsIn(all);
    this.options.store.setSaved(saved, unfinished.length > 0);
    this.#remains.update({ volumes });
    this.#applied = appliedRecordsIn(all);
    this.#restores = restoreRecordsIn(all);
    this.#changeNotes = changeNotesIn(all);
    this.#partitionVolumes = withLabel(all, LABEL.partition);
    return volumes;
  }

  async #readTemporary(
    engine: Engine,
    rows: Rows,
    listVolumes: () => Promise<VolumeRow[]>,
  ): Promise<ReadonlyMap<string, Temporary>> {
    if (!this.#mayHaveTemporary && !rows.some(wasMarked)) return new Map();
    this.#mayHaveTemporary = false;
    const found = await readTemporary(engine, rows, listVolumes);
    this.#mayHaveTemporary ||= found.size > 0;
    return found;
  }

  /** Whether another window is creating a topology or adding nodes to it. */
  #isElsewhere({ id, state, joining }: TopologySnapshot): boolean {
    if (state === 'creating' && !this.marks.making.has(id)) return true;
    return joining?.some((n) => n.state === 'joining' && !this.marks.adding.has(n.addition)) ?? false;
  }
}

/**
 * The container with a drill's record runs for as long as its drill does. It exits by itself, with code 0, when the drill's
 * window is gone. When it is removed normally, it is killed instead.
 */
const hasExitedByItself = ({ facts }: ContainerRow): boolean =>
  facts.state === 'exited' && /^Exited \(0\)/.test(facts.status);

const drillsIn = (rows: Rows): InterruptedDrill[] =>
  rows.flatMap(({ facts, rawLabels }) => {
    const record = readDrillRecord(rawLabels[LABEL.drill]);
    return record ? [{ ...record, id: facts.id }] : [];
  });
