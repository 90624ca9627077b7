import { backupOf, type DataLoss, isCertain, knowledgeOf, mergeLosses } from '../model/losses/data-loss';
import { contradictsDrill } from '../model/losses/drill-agreement';
import type { TopologySnapshot } from '../model/snapshot';
import { observedRole, replicationOf } from '../model/topology';
import type { Store } from '../monitor/store';
import { entryAlone } from '../stored/activity';
import type { TimelineEntry } from './entry';
import { findLosses } from './find-losses';
import type { KeptEntry } from './kept-entry';
import { lossEntry, lossEntryId } from './loss-entry';
import type { LossSource } from './loss-source';
import { MAX_ENTRIES, MAX_LOSSES } from './timeline';

/** Another process stores the report of its drill within this time, unless it was canceled or has died. */
const DRILL_REPORT_MS = 20_000;

/** By how much the time of a loss can be off. */
const CLOCK_ERROR_MS = 2000;

/** Release 2.0 gave each loss a random id, and the time at which it was noticed. */
const SAME_LOSS_MS = 60_000;

/** What a recorder needs of the timelines. */
interface Entries {
  latest(topologyId: string, most: number): readonly TimelineEntry[];
  join(topologyId: string, entries: readonly KeptEntry[]): void;
  readStored(): Promise<void>;
}

/** Changes whenever a node may have discarded something. */
const streamsOf = ({ nodes }: TopologySnapshot): string =>
  nodes
    .map(replicationOf)
    .map((facts) => facts && `${facts.replicationId} ${facts.role === 'replica' && facts.link}`)
    .join();

/** Enters the losses of one topology into its activity: each once, with the best that any process knows of it. */
export class LossRecorder {
  /** What this process knows, by the id of its entry. It is entered again if another process' entry says less. */
  readonly #losses = new Map<string, DataLoss>();
  #searchedStreams: string | undefined;
  #search: Promise<unknown> = Promise.resolve();
  /** When a drill was last seen to run, ms since 1970. */
  #drilledAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly topologyId: string,
    private readonly source: LossSource & { readonly store: Store },
    private readonly timelines: Entries,
  ) {}

  /** Resolves when all that has been found is entered, or waits for a drill. */
  get idle(): Promise<unknown> {
    return this.#search;
  }

  /** Asks the servers. @returns the streams of which they have discarded no write. Never rejects */
  search(): Promise<ReadonlySet<string>> {
    const searched = this.#search.then(async () => {
      const { store } = this.source;
      const topology = store.get(this.topologyId);
      if (!topology) return new Set<string>();
      this.#searchedStreams = streamsOf(topology);
      const entered = this.#enteredStreams();
      const [found] = await Promise.all([findLosses(this.source, topology, store.saved, entered), entered]);
      for (const loss of found.losses) this.add(loss);
      return found.harmlessStreams;
    });
    this.#search = searched;
    return searched;
  }

  async #enteredStreams(): Promise<Set<string>> {
    await this.timelines.readStored();
    const entries = this.timelines.latest(this.topologyId, MAX_ENTRIES);
    return new Set(entries.flatMap(({ lostData }) => lostData?.stream ?? []));
  }

  /** Searches if a node has changed its stream since the last search. */
  onPoll(topology: TopologySnapshot): void {
    this.enterAll();
    // An operation passes through states that look like a loss, and may yet make a backup.
    if (topology.activities?.some(({ endedAt }) => endedAt === undefined)) return;
    // Polling reports the count of a demoted master as soon as that has its copy.
    if (topology.nodes.some((node) => node.soleWrites && observedRole(node) === 'replica')) return;
    const streams = streamsOf(topology);
    if (streams === this.#searchedStreams) return;
    this.#searchedStreams = streams;
    void this.search();
  }

  /** Polling knows counts that the servers have forgotten, but where it is in doubt, the servers decide. */
  addPolled(loss: DataLoss): void {
    // Otherwise, the search would first enter it without its count.
    if (isCertain(loss)) this.#remember(loss);
    this.#search = this.search().then((harmlessStreams) => {
      if (isCertain(loss) || !harmlessStreams.has(loss.stream)) this.add(loss);
    });
  }

  add(loss: DataLoss): void {
    this.#remember(loss);
    this.enterAll();
  }

  #remember(loss: DataLoss): void {
    const id = lossEntryId(loss);
    const known = this.#losses.get(id);
    this.#losses.set(id, known ? mergeLosses(known, loss) : loss);
  }

  /** Enters what the activity lacks. While a drill runs, losses wait for its report. */
  enterAll(): void {
    const { store } = this.source;
    const now = this.source.now();
    const topology = store.get(this.topologyId);
    const isDrilling = store.liveDrills.some(({ node }) => topology?.nodes.some(({ id }) => id === node));
    if (isDrilling) this.#drilledAt = now;
    if (!topology || this.#losses.size === 0) return;
    const entries = this.timelines.latest(topology.id, MAX_ENTRIES);
    const drills = entries.filter(({ drill }) => drill);
    for (const loss of this.#losses.values()) {
      const report = drills.find(
        ({ at, drill }) => drill && loss.at >= drill.at && loss.at <= at + CLOCK_ERROR_MS,
      )?.drill;
      const mayBeInDrill =
        now - this.#drilledAt < DRILL_REPORT_MS && loss.at <= this.#drilledAt + CLOCK_ERROR_MS;
      if (report ? !contradictsDrill(loss, report) : !mayBeInDrill) this.#enter(topology, loss, entries);
    }
  }

  #enter({ id, shape }: TopologySnapshot, loss: DataLoss, entries: readonly TimelineEntry[]): void {
    const losses = entries.filter((entry) => entry.loss);
    const entry = losses.find((one) => one.id === lossEntryId(loss));
    const merged = entry?.lostData ? mergeLosses(entry.lostData, loss) : loss;
    if (entry?.lostData && knowledgeOf(merged) <= knowledgeOf(entry.lostData)) return;
    const isFromEarlierRelease = ({ lostData, nodes, at }: TimelineEntry): boolean =>
      !lostData && nodes.includes(loss.node) && Math.abs(at - loss.at) <= SAME_LOSS_MS;
    // The logs reach further back than the activity, which has dropped such a loss.
    const isTooOld = losses.length >= MAX_LOSSES && losses.every(({ at }) => at > loss.at);
    // A master that restarts gets a new stream, so its backup can lead to a loss that is known by the earlier one.
    const hasSameBackup = ({ lostData }: TimelineEntry): boolean =>
      lostData !== undefined &&
      backupOf(loss) !== undefined &&
      backupOf(lostData) === backupOf(loss) &&
      knowledgeOf(lostData) >= knowledgeOf(merged);
    if (losses.some(isFromEarlierRelease) || losses.some(hasSameBackup) || isTooOld) return;
    this.timelines.join(id, [entryAlone(lossEntry(merged, shape, entry?.loss === 'seen'))]);
  }
}
