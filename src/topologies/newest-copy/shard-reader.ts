import { readStopRecords } from '../../core/docker/records/stop-records';
import { readTakeDownRecords } from '../../core/docker/records/take-down-records';
import type { PositionLink, RecencyHints } from '../../core/model/copies/copy';
import { linksFromSyncedShutdown, runningCopy } from '../../core/model/copies/examined-copy';
import { dataFingerprint } from '../../core/model/copies/running-copy';
import { findStopRecord, type StopRecord } from '../../core/model/copies/stop-record';
import { stoppedMastersIn, type TakeDownRecord } from '../../core/model/copies/take-down-record';
import { requireExisting, throwIfCancelled, warnOnError } from '../../core/model/failure';
import { joinFirstNames } from '../../core/model/node-names';
import { hasProcess, isPaused, isPausedOrCutOff } from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import type { Info } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { NodeControl } from '../../core/monitor/roles';
import { cancelableDelay } from '../../core/wait';
import { infoHasReached, positionFromInfo } from '../nodes/master-data';
import { readPersistence } from '../nodes/persistence';
import { isServerRequestError } from '../nodes/server-errors';
import { knowsOpenSlots } from '../nodes/succession';
import { settleAll, waitWithProgress } from '../nodes/wait';
import { ContentReader } from './content-reader';
import { CopyOrder } from './copy-order';
import { decideShardAction } from './decide';
import type { ShardAction, ShardActionPlan, ShardDecision, ShardStep } from './decision';
import type { ShardNodes } from './find-shards';
import {
  absentMember,
  hasBeenMaster,
  idOfAddress,
  inspectNode,
  type NodeInspection,
  nodeIdAt,
  readFreezeRecord,
  readFullInfo,
  readNodeStartup,
  readStoppedMember,
  toShardMember,
} from './read-member';
import {
  type ComparisonResult,
  isRunningMaster,
  mayHaveData,
  questionKeyOf,
  type ShardMember,
  type ShardQuestion,
  type ShardState,
} from './shard';

export interface ShardReadOptions {
  /** How long replicas that are connected or synchronizing may take to get what their master has, in ms. */
  readonly catchUpMs?: number;
  /** Clients are waiting, so nothing is read but INFO. Facts from earlier plans count while they are still true. */
  readonly isUrgent?: boolean;
  /** Clients have no master, so a comparison that takes longer than a backup is given up. */
  readonly isHurried?: boolean;
  /** The nodes that stop are told to save first. */
  readonly saves?: boolean | undefined;
  /** Ids of stopped nodes whose files are known to lack writes. */
  readonly unsaved?: readonly string[] | undefined;
}

const NO_HINTS: RecencyHints = {
  changedAt: undefined,
  isTimeOfWrite: false,
  linkedUntil: undefined,
  isAppendOnly: false,
  hasReplicated: false,
};

/**
 * Reads the facts that the planners of topologies/start-stop/newest-copy ask for. It changes nothing. Call {@link
 * close} in the end.
 */
export class ShardReader {
  /** Whether the last plan takes two copies to differ only because comparing them would have taken too long. */
  wasCutShort = false;
  readonly contents: ContentReader;
  readonly #members = new Map<string, ShardMember>();
  readonly #infos = new Map<string, Info>();
  /** The INFO replies of the nodes that are paused or cut off, as far as a start depends on them. */
  readonly #absentInfos = new Map<string, Info>();
  readonly #answers = new Map<string, ComparisonResult>();
  /** By the question and the versions of both nodes' data. */
  readonly #comparisonCache = new Map<string, ComparisonResult>();
  /** Facts that were read for earlier plans, and are still true. */
  readonly #links = new Map<string, readonly PositionLink[]>();
  readonly #stoppedMembers = new Map<string, Partial<ShardMember>>();
  readonly #inspections = new Map<string, Promise<NodeInspection>>();
  readonly #keepsData = new Map<string, Promise<boolean>>();
  #records: Promise<TakeDownRecord[]> | undefined;
  #stopRecords: Promise<StopRecord[]> | undefined;

  constructor(
    readonly monitor: NodeControl,
    readonly topology: TopologySnapshot,
    readonly shard: ShardNodes,
    readonly operation: OperationContext,
  ) {
    this.contents = new ContentReader(monitor, operation, async (node) => ({
      ...(await this.#inspect(node)),
      isEmpty: this.#members.has(node.id) && !mayHaveData(this.member(node.id)),
    }));
  }

  node(nodeId: string): NodeSnapshot {
    return requireExisting(this.topology.nodes.find(({ id }) => id === nodeId));
  }

  /** The reply by which the last plan has judged a node that is paused or cut off. */
  judgedInfoOf(nodeId: string): Info | undefined {
    return this.#absentInfos.get(nodeId);
  }

  /** As of the last plan. */
  member(nodeId: string): ShardMember {
    return requireExisting(this.#members.get(nodeId));
  }

  /** Asks the running nodes anew. @throws Failure, Cancelled */
  async plan(action: ShardAction, options: ShardReadOptions = {}): Promise<ShardActionPlan> {
    const stepText = text('Reading the data of {0}', joinFirstNames(this.shard.nodes));
    await waitWithProgress(this.operation.step, stepText, () => this.#readRunning(options.catchUpMs ?? 0));
    await (action.kind === 'start'
      ? this.#prepareStart(action.nodes, options)
      : this.#prepareStop(action, options));
    const judge = (): ShardDecision => decideShardAction(this.#toShard(), action);
    const isHurried = action.kind === 'start' && !this.#hasMaster();
    let plan = await this.#judgeWithAnswers(judge, { ...options, isHurried });
    // A refusal, a hold or a second master would cost more than the comparison that may spare it.
    const isCostly = ({ kind }: ShardStep): boolean => kind === 'hold' || kind === 'secondMaster';
    if (this.wasCutShort && (plan.losses.length > 0 || plan.steps.some(isCostly))) {
      this.#forgetAnswers();
      plan = await this.#judgeWithAnswers(judge, options);
    }
    this.monitor.log.debug(
      `newest copy: ${JSON.stringify([action, this.#toShard(), [...this.#answers], plan])}`,
    );
    return plan;
  }

  /** Whether a running node may overwrite another without a backup. @throws Failure, Cancelled */
  async mayOverwrite(nodeId: string, otherId: string): Promise<boolean> {
    await this.#readRunning(0);
    const judge = (): { covers: boolean } | { question: ShardQuestion } => {
      const order = new CopyOrder(this.#toShard());
      const node = this.member(nodeId);
      const other = this.member(otherId);
      const covers = order.covers(node, other) && !order.needsBackupAnyway(node, other);
      return order.question ? { question: order.question } : { covers };
    };
    return (await this.#judgeWithAnswers<{ covers: boolean }>(judge, { isHurried: !this.#hasMaster() }))
      .covers;
  }

  async #judgeWithAnswers<T extends object>(
    judge: () => T | { readonly question: ShardQuestion },
    options: ShardReadOptions,
  ): Promise<T> {
    for (;;) {
      throwIfCancelled(this.operation.signal);
      const result = judge();
      if (!('question' in result)) return result;
      const { question } = result;
      if ('of' in question) this.#answers.set(questionKeyOf(question), await this.#answer(question, options));
      else if (question.about === 'count') await this.#countKeys(this.node(question.node), options);
      else await this.#readDetails(this.node(question.node), options);
    }
  }

  /** Whether a node that is up has all of its data after a clean stop. @throws Failure */
  keepsData(node: NodeSnapshot): Promise<boolean> {
    const { monitor, topology } = this;
    return getOrCreate(
      this.#keepsData,
      node.id,
      async () => (await readPersistence(monitor, { node, topology })) !== 'none',
    );
  }

  close(): Promise<void> {
    return this.contents.close();
  }

  #hasMaster(): boolean {
    return [...this.#members.values()].some(isRunningMaster);
  }

  #forgetAnswers(): void {
    this.#answers.clear();
    this.wasCutShort = false;
  }

  #toShard(): ShardState {
    const { origin, nodes, manual } = this.topology;
    // Sentinels that the user wires by hand may not monitor anything yet.
    const shape = manual && this.shard.namedMasterId === undefined ? 'replication' : this.topology.shape;
    const hasZeroPriority = ({ id }: ShardMember): number =>
      Number(this.#infos.get(id)?.get('slave_priority') === '0');
    // Of equal copies, the first is promoted.
    const members = this.shard.nodes
      .map(({ id }) => this.member(id))
      .sort((a, b) => hasZeroPriority(a) - hasZeroPriority(b));
    return {
      shape,
      members,
      named: this.shard.namedMasterId,
      answers: this.#answers,
      isWatched:
        shape !== 'replication' && nodes.some((node) => hasProcess(node) && !this.#members.has(node.id)),
      savesRoles: shape === 'cluster' || (origin === 'created' && !manual),
    };
  }

  #update(nodeId: string, change: Partial<ShardMember>): void {
    this.#members.set(nodeId, { ...this.member(nodeId), ...change });
  }

  /** The masters come first, so that a replica that keeps up is never behind them. */
  async #readRunning(catchUpMs: number): Promise<void> {
    const { nodes } = this.shard;
    this.#forgetAnswers();
    this.#infos.clear();
    const deadline = performance.now() + catchUpMs;
    const readNode = async (node: NodeSnapshot): Promise<void> => {
      if (hasProcess(node)) this.#inspections.delete(node.id);
      for (; ; await cancelableDelay(5, this.operation.signal)) {
        const info = hasProcess(node) && observedRole(node) ? await this.#tryReadInfo(node) : undefined;
        if (info) this.#infos.set(node.id, info);
        this.#members.set(node.id, toShardMember(this.topology, node, info));
        const isCatchingUp = this.#isCatchingUp(node.id);
        this.#update(node.id, { isCatchingUp });
        if (performance.now() > deadline || !isCatchingUp) return;
      }
    };
    await settleAll(nodes.filter((node) => observedRole(node) === 'master').map(readNode));
    await settleAll(nodes.filter((node) => observedRole(node) !== 'master').map(readNode));
  }

  #tryReadInfo(node: NodeSnapshot): Promise<Info | undefined> {
    const warnUnanswered = warnOnError(
      this.monitor.log,
      `${node.name} does not tell what it has`,
      isServerRequestError,
    );
    return readFullInfo(this.monitor, node).catch(warnUnanswered);
  }

  #isCatchingUp(nodeId: string): boolean {
    const { follows = '', isLinked } = this.member(nodeId);
    const info = this.#infos.get(nodeId);
    const master = this.#infos.get(follows);
    if (!info || !master || (isLinked && infoHasReached(info, positionFromInfo(master)))) return false;
    // A replica that waits for its master to begin a snapshot reports neither a link nor a synchronization.
    const isAwaited = [...master].some(
      ([name, line]) => /^slave\d+$/.test(name) && line.includes('state=wait_bgsave'),
    );
    return isLinked === true || info.get('master_sync_in_progress') === '1' || isAwaited;
  }

  async #prepareStop(
    action: Exclude<ShardAction, { kind: 'start' }>,
    { saves }: ShardReadOptions,
  ): Promise<void> {
    const { monitor, topology, shard } = this;
    const ids = action.kind === 'stop' ? action.nodes : [action.node];
    const mayChangeRole = action.kind === 'restart' && !this.#toShard().savesRoles;
    const readNode = async (node: NodeSnapshot): Promise<void> => {
      const { likelyReplicaOf: masterAddress } = mayChangeRole ? await readNodeStartup(monitor, node) : {};
      const follows = mayChangeRole
        ? masterAddress && nodeIdAt(topology, masterAddress.ip, masterAddress.port)
        : this.member(node.id).follows;
      this.#update(node.id, { afterStop: { keepsData: saves || (await this.keepsData(node)), follows } });
    };
    await settleAll(shard.nodes.filter((node) => ids.includes(node.id) && hasProcess(node)).map(readNode));
    const master = shard.nodes.find(({ id }) => isRunningMaster(this.member(id)));
    if (master)
      for (const node of shard.nodes) this.#update(node.id, { isUnfit: !knowsOpenSlots(node, master) });
  }

  /** A paused master counts even if it stays paused, because no replica may be elected without its writes. */
  async #readAbsent(node: NodeSnapshot, isReturning: boolean): Promise<void> {
    const freezeRecord = await readFreezeRecord(await this.monitor.connect(), node);
    const recordedInfo = freezeRecord && new Map(Object.entries(freezeRecord.info));
    const info = isPaused(node) || !isReturning ? recordedInfo : await this.#tryReadInfo(node);
    if (!info || !(isReturning || info.get('role') === 'master')) return;
    this.#absentInfos.set(node.id, info);
    this.#members.set(node.id, toShardMember(this.topology, node, info));
  }

  async #prepareStart(startingIds: readonly string[], options: ShardReadOptions): Promise<void> {
    const { nodes, namedMasterId } = this.shard;
    await settleAll(
      nodes.filter(isPausedOrCutOff).map((node) => this.#readAbsent(node, startingIds.includes(node.id))),
    );
    const stoppedNodes = nodes.filter((node) => !hasProcess(node) || this.#absentInfos.has(node.id));
    await settleAll(stoppedNodes.map((node) => this.#readDetails(node, options)));
    const [master, ...moreMasters] = stoppedNodes.filter(({ id }) => this.member(id).follows === undefined);
    const masterStopRecord = stoppedMastersIn(await this.#readRecords()).find(
      ({ node }) => node === namedMasterId,
    );
    for (const { id, state, follows } of this.#members.values()) {
      if (masterStopRecord?.lagging.includes(id))
        this.#update(id, { isUnfit: masterStopRecord.hasOpenSlots || state === 'silent' });
      if (this.topology.shape === 'cluster') {
        if (state === 'stopped')
          this.#update(id, { follows: id === namedMasterId ? undefined : namedMasterId });
      } else if (follows !== undefined) {
        // A stopped container has no address, unless it is a fixed one.
        const source = (await this.#memberAt(follows)) ?? (moreMasters.length === 0 ? master?.id : undefined);
        const mayBeStray = source !== undefined && state === 'stopped' && !this.#toShard().savesRoles;
        this.#update(id, {
          follows: source ?? follows,
          followsOldMaster: mayBeStray && (await this.#isOldMaster(source)),
        });
      }
    }
  }

  /** A topology knows a node by the name of its service only while a running server uses that name. */
  async #memberAt(idOrAddress: string): Promise<string | undefined> {
    if (this.#members.has(idOrAddress)) return idOrAddress;
    for (const node of this.shard.nodes) {
      const { aliases } = (await this.#inspect(node)).startup;
      if (aliases.some((alias) => `${alias}:${node.port}` === idOrAddress)) return node.id;
    }
    return undefined;
  }

  /** Whether a node that is not the master now has been one, according to its command or its log. */
  async #isOldMaster(nodeId: string): Promise<boolean> {
    return !isRunningMaster(this.member(nodeId)) && hasBeenMaster(await this.#inspect(this.node(nodeId)));
  }

  #readRecords(): Promise<TakeDownRecord[]> {
    const containers = this.shard.nodes.map((node) => requireContainer(node).id);
    this.#records ??= this.monitor
      .connect()
      .then((engine) => readTakeDownRecords(engine, this.topology.id, containers));
    return this.#records;
  }

  #inspect(node: NodeSnapshot): Promise<NodeInspection> {
    const { monitor, topology } = this;
    return getOrCreate(this.#inspections, node.id, () => inspectNode(monitor, { node, topology }));
  }

  async #readDetails(node: NodeSnapshot, { unsaved = [], isUrgent }: ShardReadOptions): Promise<void> {
    const { monitor, topology } = this;
    const member = this.member(node.id);
    if (isUrgent) {
      const links = [...member.copy.links, ...(this.#links.get(node.id) ?? [])];
      const cachedDetails = this.#stoppedMembers.get(node.id) ?? {
        copy: { ...member.copy, links, hints: NO_HINTS },
      };
      return this.#update(node.id, cachedDetails);
    }
    const stepText = text('Reading the data of {0}', node.name);
    const inspection = await waitWithProgress(this.operation.step, stepText, () => this.#inspect(node));
    this.#stopRecords ??= monitor.connect().then(readStopRecords);
    const stopRecord = findStopRecord(await this.#stopRecords, node.id, requireContainer(node).id);
    const absentInfo = this.#absentInfos.get(node.id);
    const info = absentInfo ?? this.#infos.get(node.id);
    const recordedFacts = {
      records: info ? [] : await this.#readRecords(),
      stopRecord,
      isUnsaved: unsaved.includes(node.id),
      isNamedMaster: node.id === this.shard.namedMasterId,
    };
    const details = info
      ? { copy: runningCopy(info, { ...inspection, stopRecord }) }
      : await readStoppedMember(monitor, { node, topology }, inspection, recordedFacts);
    const farewell = inspection.history?.syncedShutdown;
    const infoAt = (address: string) => this.#infos.get(idOfAddress(topology, address));
    const links = [...details.copy.links, ...(farewell ? linksFromSyncedShutdown(farewell, infoAt) : [])];
    const change = { ...details, copy: { ...details.copy, links } };
    this.#links.set(node.id, links);
    if (!info) this.#stoppedMembers.set(node.id, change);
    this.#update(node.id, change);
    if (absentInfo)
      this.#update(
        node.id,
        absentMember(this.member(node.id), absentInfo, Boolean(inspection.startup.configFile)),
      );
  }

  async #countKeys(node: NodeSnapshot, { isUrgent }: ShardReadOptions): Promise<void> {
    const keys = isUrgent ? Number.NaN : await this.contents.countKeys(node);
    const copy = { ...this.member(node.id).copy, keys };
    if (!isUrgent) this.#stoppedMembers.set(node.id, { ...this.#stoppedMembers.get(node.id), copy });
    this.#update(node.id, { copy });
  }

  async #answer(
    question: Extract<ShardQuestion, { of: string }>,
    options: ShardReadOptions,
  ): Promise<ComparisonResult> {
    const { about, node, of: otherId } = question;
    const { isUrgent, isHurried = false } = options;
    const versions = [node, otherId]
      .map((id) => this.#infos.get(id))
      .map((info) => info && dataFingerprint(info));
    const key = [questionKeyOf(question), ...versions].join();
    if (
      !this.#comparisonCache.has(key) &&
      !isUrgent &&
      ![node, otherId].some((id) => this.member(id).isCatchingUp)
    ) {
      const result = await this.contents.compare(about, this.node(node), this.node(otherId), isHurried);
      if (result === undefined) this.wasCutShort = true;
      else this.#comparisonCache.set(key, result);
    }
    return this.#comparisonCache.get(key) ?? false;
  }
}
