import { readShutdownRecords } from '../../core/docker/records/shutdown-records';
import { readStopPositionRecords } from '../../core/docker/records/stop-records';
import type { RecencyHints, StreamPositionLink } from '../../core/model/copies/copy';
import { dataCopyOfRunningServer, positionLinksFromShutdown } from '../../core/model/copies/examined-copy';
import { dataFingerprint } from '../../core/model/copies/running-copy';
import { type NodeShutdownRecord, stoppedMasterRecordsIn } from '../../core/model/copies/shutdown-record';
import { findStopPositionRecord, type StopPositionRecord } from '../../core/model/copies/stop-record';
import { requireTopologyExists, throwIfCancelled, warnOnError } from '../../core/model/failure';
import { joinFirstThreeNames } from '../../core/model/node-names';
import { isPaused, isPausedOrCutOff, isRunningOrPaused } from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import type { InfoFields } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../core/wait';
import { infoShowsPositionReached, streamPositionFromInfo } from '../nodes/master-data';
import { replicaKnowsOpenSlots } from '../nodes/master-status';
import { readPersistence } from '../nodes/persistence';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow, waitWithProgress } from '../nodes/wait';
import { NodeContentReader } from './content-reader';
import { DataCopyComparer } from './data-copy-comparer';
import { decideShardAction } from './decide';
import type { ShardAction, ShardActionPlan, ShardDecision, ShardStep } from './decision';
import type { ShardNodes } from './find-shards';
import {
  asCrashedShardMember,
  hasBeenMaster,
  inspectNodeData,
  type NodeDataInspection,
  nodeIdAt,
  nodeIdOfAddress,
  readFullInfo,
  readNodeStartup,
  readPausedContainerRecord,
  readStoppedShardMember,
  toShardMember,
} from './read-member';
import {
  type DataComparisonResult,
  isRunningMaster,
  mayHaveData,
  type ShardFactRequest,
  type ShardMember,
  type ShardState,
  shardFactRequestKey,
} from './shard';

export interface ShardReadOptions {
  /** How long replicas that are connected or synchronizing may take to get what their master has, in ms. */
  readonly catchUpTimeoutMs?: number;
  /** Clients are waiting, so nothing is read but INFO. Facts from earlier plans count while they are still true. */
  readonly readsInfoOnly?: boolean;
  /** Clients have no master, so a comparison that takes longer than a backup is given up. */
  readonly limitsComparisonTime?: boolean;
  /** The nodes that stop are told to save first. */
  readonly savesBeforeStop?: boolean | undefined;
  /** Ids of stopped nodes whose files are known to lack writes. */
  readonly unsavedNodeIds?: readonly string[] | undefined;
}

const NO_HINTS: RecencyHints = {
  changedAt: undefined,
  isTimeOfWrite: false,
  lastMasterContactAt: undefined,
  isAppendOnly: false,
  hasReplicated: false,
};

/**
 * Reads the facts that the shard planners ask for, and returns their plans. It changes nothing. Call {@link close} in
 * the end.
 */
export class ShardAnalyzer {
  /** Whether the last plan takes two copies to differ only because comparing them would have taken too long. */
  wasComparisonSkipped = false;
  readonly contentReader: NodeContentReader;
  readonly #members = new Map<string, ShardMember>();
  readonly #infos = new Map<string, InfoFields>();
  /** The INFO replies of the nodes that are paused or cut off, as far as a start depends on them. */
  readonly #pausedOrCutOffInfos = new Map<string, InfoFields>();
  readonly #comparisonResults = new Map<string, DataComparisonResult>();
  /** By the question and the versions of both nodes' data. */
  readonly #comparisonCache = new Map<string, DataComparisonResult>();
  /** Facts that were read for earlier plans, and are still true. */
  readonly #cachedPositionLinks = new Map<string, readonly StreamPositionLink[]>();
  readonly #cachedStoppedMembers = new Map<string, Partial<ShardMember>>();
  readonly #inspections = new Map<string, Promise<NodeDataInspection>>();
  readonly #keepsDataByNodeId = new Map<string, Promise<boolean>>();
  #shutdownRecords: Promise<NodeShutdownRecord[]> | undefined;
  #stopRecords: Promise<StopPositionRecord[]> | undefined;

  constructor(
    readonly monitor: ServerAndContainerAccess,
    readonly topology: TopologySnapshot,
    readonly shard: ShardNodes,
    readonly operation: OperationContext,
  ) {
    this.contentReader = new NodeContentReader({ monitor, operation }, async (node) => ({
      ...(await this.#inspect(node)),
      isEmpty: this.#members.has(node.id) && !mayHaveData(this.memberById(node.id)),
    }));
  }

  node(nodeId: string): NodeSnapshot {
    return requireTopologyExists(this.topology.nodes.find(({ id }) => id === nodeId));
  }

  /** The reply by which the last plan has judged a node that is paused or cut off. */
  pausedOrCutOffInfoOf(nodeId: string): InfoFields | undefined {
    return this.#pausedOrCutOffInfos.get(nodeId);
  }

  /** As of the last plan. */
  memberById(nodeId: string): ShardMember {
    return requireTopologyExists(this.#members.get(nodeId));
  }

  /** Asks the running nodes anew. @throws Failure, Cancelled */
  async plan(action: ShardAction, options: ShardReadOptions = {}): Promise<ShardActionPlan> {
    const stepText = text('Reading the data of {0}', joinFirstThreeNames(this.shard.nodes));
    await waitWithProgress(this.operation.reportStep, stepText, () =>
      this.#readRunningNodes(options.catchUpTimeoutMs ?? 0),
    );
    await (action.kind === 'start'
      ? this.#prepareStart(action.nodes, options)
      : this.#prepareStop(action, options));
    const decide = (): ShardDecision => decideShardAction(this.#toShardState(), action);
    const limitsComparisonTime = action.kind === 'start' && !this.#hasMaster();
    let plan = await this.#decideAnsweringQuestions(decide, { ...options, limitsComparisonTime });
    // A refusal, a promotion block or a second master would cost more than the comparison that may spare it.
    const isCostly = ({ kind }: ShardStep): boolean => kind === 'hold' || kind === 'secondMaster';
    if (this.wasComparisonSkipped && (plan.losses.length > 0 || plan.steps.some(isCostly))) {
      this.#clearComparisonResults();
      plan = await this.#decideAnsweringQuestions(decide, options);
    }
    this.monitor.log.debug(
      `newest copy: ${JSON.stringify([action, this.#toShardState(), [...this.#comparisonResults], plan])}`,
    );
    return plan;
  }

  /** Whether a running node may overwrite another without a backup. @throws Failure, Cancelled */
  async mayOverwrite(nodeId: string, otherId: string): Promise<boolean> {
    await this.#readRunningNodes(0);
    const decide = (): { covers: boolean } | { factRequest: ShardFactRequest } => {
      const comparer = new DataCopyComparer(this.#toShardState());
      const node = this.memberById(nodeId);
      const other = this.memberById(otherId);
      const covers = comparer.hasAllWritesOf(node, other) && !comparer.needsBackupDespiteProof(node, other);
      return comparer.pendingFactRequest ? { factRequest: comparer.pendingFactRequest } : { covers };
    };
    return (
      await this.#decideAnsweringQuestions<{ covers: boolean }>(decide, {
        limitsComparisonTime: !this.#hasMaster(),
      })
    ).covers;
  }

  async #decideAnsweringQuestions<T extends object>(
    decide: () => T | { readonly factRequest: ShardFactRequest },
    options: ShardReadOptions,
  ): Promise<T> {
    for (;;) {
      throwIfCancelled(this.operation.signal);
      const result = decide();
      if (!('factRequest' in result)) return result;
      const { factRequest: question } = result;
      if ('otherNode' in question)
        this.#comparisonResults.set(
          shardFactRequestKey(question),
          await this.#runComparison(question, options),
        );
      else if (question.aspect === 'keyCount') await this.#countKeys(this.node(question.node), options);
      else await this.#readDetails(this.node(question.node), options);
    }
  }

  /** Whether a node that is up has all of its data after a clean stop. @throws Failure */
  keepsDataAfterStop(node: NodeSnapshot): Promise<boolean> {
    const { monitor, topology } = this;
    return getOrCreate(
      this.#keepsDataByNodeId,
      node.id,
      async () => (await readPersistence(monitor, { node, topology })) !== 'none',
    );
  }

  close(): Promise<void> {
    return this.contentReader.close();
  }

  #hasMaster(): boolean {
    return [...this.#members.values()].some(isRunningMaster);
  }

  #clearComparisonResults(): void {
    this.#comparisonResults.clear();
    this.wasComparisonSkipped = false;
  }

  #toShardState(): ShardState {
    const { origin, nodes, manualMode: manual } = this.topology;
    // Sentinels that the user wires by hand may not monitor anything yet.
    const shape = manual && this.shard.reportedMasterId === undefined ? 'replication' : this.topology.shape;
    const hasZeroPriority = ({ id }: ShardMember): number =>
      Number(this.#infos.get(id)?.get('slave_priority') === '0');
    // Of equal copies, the first is promoted.
    const members = this.shard.nodes
      .map(({ id }) => this.memberById(id))
      .sort((a, b) => hasZeroPriority(a) - hasZeroPriority(b));
    return {
      shape,
      members,
      reportedMasterId: this.shard.reportedMasterId,
      comparisonResults: this.#comparisonResults,
      hasRunningVoters:
        shape !== 'replication' &&
        nodes.some((node) => isRunningOrPaused(node) && !this.#members.has(node.id)),
      savesRoles: shape === 'cluster' || (origin === 'created' && !manual),
    };
  }

  #updateMember(nodeId: string, change: Partial<ShardMember>): void {
    this.#members.set(nodeId, { ...this.memberById(nodeId), ...change });
  }

  /** The masters come first, so that a replica that keeps up is never behind them. */
  async #readRunningNodes(catchUpTimeoutMs: number): Promise<void> {
    const { nodes } = this.shard;
    this.#clearComparisonResults();
    this.#infos.clear();
    const deadline = performance.now() + catchUpTimeoutMs;
    const readNode = async (node: NodeSnapshot): Promise<void> => {
      if (isRunningOrPaused(node)) this.#inspections.delete(node.id);
      for (; ; await cancelableDelay(5, this.operation.signal)) {
        const info =
          isRunningOrPaused(node) && observedRole(node) ? await this.#tryReadInfo(node) : undefined;
        if (info) this.#infos.set(node.id, info);
        this.#members.set(node.id, toShardMember(this.topology, node, info));
        const isCatchingUp = this.#isCatchingUp(node.id);
        this.#updateMember(node.id, { isCatchingUp });
        if (performance.now() > deadline || !isCatchingUp) return;
      }
    };
    await awaitAllThenThrow(nodes.filter((node) => observedRole(node) === 'master').map(readNode));
    await awaitAllThenThrow(nodes.filter((node) => observedRole(node) !== 'master').map(readNode));
  }

  #tryReadInfo(node: NodeSnapshot): Promise<InfoFields | undefined> {
    const warnUnanswered = warnOnError(
      this.monitor.log,
      `${node.name} does not tell what it has`,
      isServerRequestError,
    );
    return readFullInfo(this.monitor, node).catch(warnUnanswered);
  }

  #isCatchingUp(nodeId: string): boolean {
    const { masterId: follows = '', isLinkUp: isLinked } = this.memberById(nodeId);
    const info = this.#infos.get(nodeId);
    const masterInfo = this.#infos.get(follows);
    if (
      !info ||
      !masterInfo ||
      (isLinked && infoShowsPositionReached(info, streamPositionFromInfo(masterInfo)))
    )
      return false;
    // A replica that waits for its master to begin a snapshot reports neither a link nor a synchronization.
    const isWaitingForBgsave = [...masterInfo].some(
      ([name, line]) => /^slave\d+$/.test(name) && line.includes('state=wait_bgsave'),
    );
    return isLinked === true || info.get('master_sync_in_progress') === '1' || isWaitingForBgsave;
  }

  async #prepareStop(
    action: Exclude<ShardAction, { kind: 'start' }>,
    { savesBeforeStop }: ShardReadOptions,
  ): Promise<void> {
    const { monitor, topology, shard } = this;
    const ids = action.kind === 'stop' ? action.nodes : [action.node];
    const mayChangeRole = action.kind === 'restart' && !this.#toShardState().savesRoles;
    const readNode = async (node: NodeSnapshot): Promise<void> => {
      const { likelyReplicaOf: masterAddress } = mayChangeRole ? await readNodeStartup(monitor, node) : {};
      const masterId = mayChangeRole
        ? masterAddress && nodeIdAt(topology, masterAddress.ip, masterAddress.port)
        : this.memberById(node.id).masterId;
      this.#updateMember(node.id, {
        afterStop: { keepsData: savesBeforeStop || (await this.keepsDataAfterStop(node)), masterId },
      });
    };
    await awaitAllThenThrow(
      shard.nodes.filter((node) => ids.includes(node.id) && isRunningOrPaused(node)).map(readNode),
    );
    const master = shard.nodes.find(({ id }) => isRunningMaster(this.memberById(id)));
    if (master)
      for (const node of shard.nodes)
        this.#updateMember(node.id, { cannotReplaceMaster: !replicaKnowsOpenSlots(node, master) });
  }

  /** A paused master counts even if it stays paused, because no replica may be elected without its writes. */
  async #readPausedOrCutOffNode(node: NodeSnapshot, isReturning: boolean): Promise<void> {
    const freezeRecord = await readPausedContainerRecord(await this.monitor.connect(), node);
    const recordedInfo = freezeRecord && new Map(Object.entries(freezeRecord.info));
    const info = isPaused(node) || !isReturning ? recordedInfo : await this.#tryReadInfo(node);
    if (!info || !(isReturning || info.get('role') === 'master')) return;
    this.#pausedOrCutOffInfos.set(node.id, info);
    this.#members.set(node.id, toShardMember(this.topology, node, info));
  }

  async #prepareStart(startingIds: readonly string[], options: ShardReadOptions): Promise<void> {
    const { nodes, reportedMasterId: namedMasterId } = this.shard;
    await awaitAllThenThrow(
      nodes
        .filter(isPausedOrCutOff)
        .map((node) => this.#readPausedOrCutOffNode(node, startingIds.includes(node.id))),
    );
    const stoppedNodes = nodes.filter(
      (node) => !isRunningOrPaused(node) || this.#pausedOrCutOffInfos.has(node.id),
    );
    await awaitAllThenThrow(stoppedNodes.map((node) => this.#readDetails(node, options)));
    const [master, ...moreMasters] = stoppedNodes.filter(
      ({ id }) => this.memberById(id).masterId === undefined,
    );
    const masterStopRecord = stoppedMasterRecordsIn(await this.#readShutdownRecords()).find(
      ({ node }) => node === namedMasterId,
    );
    for (const { id, state, masterId: follows } of this.#members.values()) {
      if (masterStopRecord?.lagging.includes(id))
        this.#updateMember(id, { cannotReplaceMaster: masterStopRecord.hasOpenSlots || state === 'silent' });
      if (this.topology.shape === 'cluster') {
        if (state === 'stopped')
          this.#updateMember(id, { masterId: id === namedMasterId ? undefined : namedMasterId });
      } else if (follows !== undefined) {
        // A stopped container has no address, unless it is a fixed one.
        const source =
          (await this.#findMemberIdAt(follows)) ?? (moreMasters.length === 0 ? master?.id : undefined);
        const mayFollowOldMaster =
          source !== undefined && state === 'stopped' && !this.#toShardState().savesRoles;
        this.#updateMember(id, {
          masterId: source ?? follows,
          followsOldMaster: mayFollowOldMaster && (await this.#isOldMaster(source)),
        });
      }
    }
  }

  /** A topology knows a node by the name of its service only while a running server uses that name. */
  async #findMemberIdAt(idOrAddress: string): Promise<string | undefined> {
    if (this.#members.has(idOrAddress)) return idOrAddress;
    for (const node of this.shard.nodes) {
      const { networkAliases: aliases } = (await this.#inspect(node)).startup;
      if (aliases.some((alias) => `${alias}:${node.port}` === idOrAddress)) return node.id;
    }
    return undefined;
  }

  /** Whether a node that is not the master now has been one, according to its command or its log. */
  async #isOldMaster(nodeId: string): Promise<boolean> {
    return !isRunningMaster(this.memberById(nodeId)) && hasBeenMaster(await this.#inspect(this.node(nodeId)));
  }

  #readShutdownRecords(): Promise<NodeShutdownRecord[]> {
    const containers = this.shard.nodes.map((node) => requireContainer(node).id);
    this.#shutdownRecords ??= this.monitor
      .connect()
      .then((engine) => readShutdownRecords(engine, this.topology.id, containers));
    return this.#shutdownRecords;
  }

  #inspect(node: NodeSnapshot): Promise<NodeDataInspection> {
    const { monitor, topology } = this;
    return getOrCreate(this.#inspections, node.id, () => inspectNodeData(monitor, { node, topology }));
  }

  async #readDetails(
    node: NodeSnapshot,
    { unsavedNodeIds = [], readsInfoOnly }: ShardReadOptions,
  ): Promise<void> {
    const { monitor, topology } = this;
    const member = this.memberById(node.id);
    if (readsInfoOnly) {
      const links = [...member.dataCopy.positionLinks, ...(this.#cachedPositionLinks.get(node.id) ?? [])];
      const cachedDetails = this.#cachedStoppedMembers.get(node.id) ?? {
        dataCopy: { ...member.dataCopy, positionLinks: links, recencyHints: NO_HINTS },
      };
      return this.#updateMember(node.id, cachedDetails);
    }
    const stepText = text('Reading the data of {0}', node.name);
    const inspection = await waitWithProgress(this.operation.reportStep, stepText, () => this.#inspect(node));
    this.#stopRecords ??= monitor.connect().then(readStopPositionRecords);
    const stopRecord = findStopPositionRecord(await this.#stopRecords, node.id, requireContainer(node).id);
    const pausedOrCutOffInfo = this.#pausedOrCutOffInfos.get(node.id);
    const info = pausedOrCutOffInfo ?? this.#infos.get(node.id);
    const recordedFacts = {
      records: info ? [] : await this.#readShutdownRecords(),
      stopRecord,
      hasUnsavedWrites: unsavedNodeIds.includes(node.id),
      isReportedMaster: node.id === this.shard.reportedMasterId,
    };
    const details = info
      ? { dataCopy: dataCopyOfRunningServer(info, { ...inspection, stopRecord }) }
      : await readStoppedShardMember(monitor, { node, topology }, inspection, recordedFacts);
    const syncedShutdown = inspection.loggedHistory?.syncedShutdown;
    const infoAt = (address: string) => this.#infos.get(nodeIdOfAddress(topology, address));
    const links = [
      ...details.dataCopy.positionLinks,
      ...(syncedShutdown ? positionLinksFromShutdown(syncedShutdown, infoAt) : []),
    ];
    const change = { ...details, dataCopy: { ...details.dataCopy, positionLinks: links } };
    this.#cachedPositionLinks.set(node.id, links);
    if (!info) this.#cachedStoppedMembers.set(node.id, change);
    this.#updateMember(node.id, change);
    if (pausedOrCutOffInfo)
      this.#updateMember(
        node.id,
        asCrashedShardMember(
          this.memberById(node.id),
          pausedOrCutOffInfo,
          Boolean(inspection.startup.configFile),
        ),
      );
  }

  async #countKeys(node: NodeSnapshot, { readsInfoOnly }: ShardReadOptions): Promise<void> {
    const keys = readsInfoOnly ? Number.NaN : await this.contentReader.countKeys(node);
    const copy = { ...this.memberById(node.id).dataCopy, keyCount: keys };
    if (!readsInfoOnly)
      this.#cachedStoppedMembers.set(node.id, { ...this.#cachedStoppedMembers.get(node.id), dataCopy: copy });
    this.#updateMember(node.id, { dataCopy: copy });
  }

  async #runComparison(
    question: Extract<ShardFactRequest, { otherNode: string }>,
    options: ShardReadOptions,
  ): Promise<DataComparisonResult> {
    const { aspect: about, node, otherNode: otherId } = question;
    const { readsInfoOnly, limitsComparisonTime = false } = options;
    const dataFingerprints = [node, otherId]
      .map((id) => this.#infos.get(id))
      .map((info) => info && dataFingerprint(info));
    const key = [shardFactRequestKey(question), ...dataFingerprints].join();
    if (
      !this.#comparisonCache.has(key) &&
      !readsInfoOnly &&
      ![node, otherId].some((id) => this.memberById(id).isCatchingUp)
    ) {
      const result = await this.contentReader.compare(
        about,
        this.node(node),
        this.node(otherId),
        limitsComparisonTime,
      );
      if (result === undefined) this.wasComparisonSkipped = true;
      else this.#comparisonCache.set(key, result);
    }
    return this.#comparisonCache.get(key) ?? false;
  }
}
