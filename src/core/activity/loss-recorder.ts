import type { ActivityEntry } from '../model/activity-entry';
import {
  backupNameOf,
  type DataLoss,
  isCertainLoss,
  lossDetailScore,
  mergeLosses,
} from '../model/losses/data-loss';
import { isLossDisprovedByDrill } from '../model/losses/drill-agreement';
import type { TopologySnapshot } from '../model/snapshot';
import { observedRole, replicationOf } from '../model/topology';
import type { TopologyStore } from '../monitor/store';
import { toSharedActivityEntry } from '../stored/activity';
import type { SharedActivityEntry } from '../stored/shared-entry';
import { MAX_ACTIVITY_ENTRIES, MAX_RETAINED_LOSSES } from './activity-log';
import { findDataLosses } from './find-losses';
import { lossEntryId, lossToActivityEntry } from './loss-entry';
import type { LossSearchSource } from './loss-source';

/** Another process stores the report of its drill within this time, unless it was canceled or has died. */
const DRILL_REPORT_TIMEOUT_MS = 20_000;

/** By how much the time of a loss can be off. */
const CLOCK_TOLERANCE_MS = 2000;

/** Release 2.0 gave each loss a random id, and the time at which it was noticed. */
const SAME_LOSS_TOLERANCE_MS = 60_000;

/** The part of the activity logs that a recorder needs. */
interface ActivityAccess {
  latestEntries(topologyId: string, limit: number): readonly ActivityEntry[];
  merge(topologyId: string, entries: readonly SharedActivityEntry[]): void;
  mergeStoredEntries(): Promise<void>;
}

/** Changes whenever a node may have discarded something. */
const streamFingerprintOf = ({ nodes }: TopologySnapshot): string =>
  nodes
    .map(replicationOf)
    .map((facts) => facts && `${facts.replicationId} ${facts.role === 'replica' && facts.linkStatus}`)
    .join();

/** Enters the losses of one topology into its activity: each once, with the best that any process knows of it. */
export class LossRecorder {
  /**
   * The losses that this process knows, by the id of their entry. A loss is recorded again if another process' entry
   * says less.
   */
  readonly #losses = new Map<string, DataLoss>();
  #searchedFingerprint: string | undefined;
  #pendingSearch: Promise<unknown> = Promise.resolve();
  /** When a drill was last seen to run, ms since 1970. */
  #lastDrillSeenAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly topologyId: string,
    private readonly source: LossSearchSource & { readonly store: TopologyStore },
    private readonly activity: ActivityAccess,
  ) {}

  /** Resolves when all that has been found is entered, or waits for a drill. */
  get whenIdle(): Promise<unknown> {
    return this.#pendingSearch;
  }

  /** Asks the servers. @returns the streams of which they have discarded no write. Never rejects */
  searchForLosses(): Promise<ReadonlySet<string>> {
    const searchResult = this.#pendingSearch.then(async () => {
      const { store } = this.source;
      const topology = store.get(this.topologyId);
      if (!topology) return new Set<string>();
      this.#searchedFingerprint = streamFingerprintOf(topology);
      const recordedStreams = this.#readRecordedStreams();
      const [result] = await Promise.all([
        findDataLosses(this.source, topology, store.backups, recordedStreams),
        recordedStreams,
      ]);
      for (const loss of result.losses) this.add(loss);
      return result.losslessReplicationIds;
    });
    this.#pendingSearch = searchResult;
    return searchResult;
  }

  async #readRecordedStreams(): Promise<Set<string>> {
    await this.activity.mergeStoredEntries();
    const entries = this.activity.latestEntries(this.topologyId, MAX_ACTIVITY_ENTRIES);
    return new Set(entries.flatMap(({ lostData }) => lostData?.stream ?? []));
  }

  /** Searches if a node has changed its stream since the last search. */
  onPoll(topology: TopologySnapshot): void {
    this.recordPendingLosses();
    // An operation passes through states that look like a loss, and may yet make a backup.
    if (topology.runningOperations?.some(({ endedAt }) => endedAt === undefined)) return;
    // Polling reports the count of a demoted master as soon as that has its copy.
    if (topology.nodes.some((node) => node.unreplicatedWrites && observedRole(node) === 'replica')) return;
    const fingerprint = streamFingerprintOf(topology);
    if (fingerprint === this.#searchedFingerprint) return;
    this.#searchedFingerprint = fingerprint;
    void this.searchForLosses();
  }

  /** Polling knows counts that the servers have forgotten, but where it is in doubt, the servers decide. */
  addPolledLoss(loss: DataLoss): void {
    // Otherwise, the search would first enter it without its count.
    if (isCertainLoss(loss)) this.#remember(loss);
    this.#pendingSearch = this.searchForLosses().then((harmlessStreams) => {
      if (isCertainLoss(loss) || !harmlessStreams.has(loss.stream)) this.add(loss);
    });
  }

  add(loss: DataLoss): void {
    this.#remember(loss);
    this.recordPendingLosses();
  }

  #remember(loss: DataLoss): void {
    const id = lossEntryId(loss);
    const previous = this.#losses.get(id);
    this.#losses.set(id, previous ? mergeLosses(previous, loss) : loss);
  }

  /** Records the losses that the activity lacks. While a drill runs, losses wait for its report. */
  recordPendingLosses(): void {
    const { store } = this.source;
    const now = this.source.now();
    const topology = store.get(this.topologyId);
    const isDrilling = store.runningDrills.some(({ node }) => topology?.nodes.some(({ id }) => id === node));
    if (isDrilling) this.#lastDrillSeenAt = now;
    if (!topology || this.#losses.size === 0) return;
    const entries = this.activity.latestEntries(topology.id, MAX_ACTIVITY_ENTRIES);
    const drills = entries.filter(({ drill }) => drill);
    for (const loss of this.#losses.values()) {
      const report = drills.find(
        ({ at, drill }) => drill && loss.at >= drill.at && loss.at <= at + CLOCK_TOLERANCE_MS,
      )?.drill;
      const mayBeInDrill =
        now - this.#lastDrillSeenAt < DRILL_REPORT_TIMEOUT_MS &&
        loss.at <= this.#lastDrillSeenAt + CLOCK_TOLERANCE_MS;
      if (report ? !isLossDisprovedByDrill(loss, report) : !mayBeInDrill)
        this.#record(topology, loss, entries);
    }
  }

  #record({ id, shape }: TopologySnapshot, loss: DataLoss, entries: readonly ActivityEntry[]): void {
    const lossEntries = entries.filter((entry) => entry.loss);
    const entry = lossEntries.find((one) => one.id === lossEntryId(loss));
    const merged = entry?.lostData ? mergeLosses(entry.lostData, loss) : loss;
    if (entry?.lostData && lossDetailScore(merged) <= lossDetailScore(entry.lostData)) return;
    const isFromEarlierRelease = ({ lostData, nodes, at }: ActivityEntry): boolean =>
      !lostData && nodes.includes(loss.node) && Math.abs(at - loss.at) <= SAME_LOSS_TOLERANCE_MS;
    // The logs reach further back than the activity, which has dropped such a loss.
    const isTooOld = lossEntries.length >= MAX_RETAINED_LOSSES && lossEntries.every(({ at }) => at > loss.at);
    // A master that restarts gets a new stream, so its backup can lead to a loss that is known by the earlier one.
    const hasSameBackup = ({ lostData }: ActivityEntry): boolean =>
      lostData !== undefined &&
      backupNameOf(loss) !== undefined &&
      backupNameOf(lostData) === backupNameOf(loss) &&
      lossDetailScore(lostData) >= lossDetailScore(merged);
    if (lossEntries.some(isFromEarlierRelease) || lossEntries.some(hasSameBackup) || isTooOld) return;
    this.activity.merge(id, [
      toSharedActivityEntry(lossToActivityEntry(merged, shape, entry?.loss === 'seen')),
    ]);
  }
}
