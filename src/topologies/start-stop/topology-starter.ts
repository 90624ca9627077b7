import type { TakeDownRecord } from '../../core/model/copies/take-down-record';
import {
  hasProcess,
  isPaused,
  isPausedOrCutOff,
  isRunningAndConnected,
} from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, masterChosenBySentinels } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { NoRoute } from '../../core/redis/dial';
import { isLoading, ServerError } from '../../core/redis/reply';
import { cancelableDelay } from '../../core/wait';
import { PROMOTE_COMMAND } from '../failover/failover-plan';
import { holdAtStart, holdReplica, postponeFailover, SENTINEL_NOTICE_DELAY_MS } from '../holds/holds';
import { releaseHolds } from '../holds/release-holds';
import { type ShardStep, stepsOfKind } from '../newest-copy/decision';
import { inspectNode } from '../newest-copy/read-member';
import { recordConsent } from '../newest-copy/record-stop';
import type { Remark } from '../nodes/remark';
import { failWith, isServerRequestError, wrapServerError } from '../nodes/server-errors';
import { masterNamedBySentinels } from '../nodes/succession';
import type { Task } from '../nodes/task';
import { settleAll, waitWithProgress } from '../nodes/wait';
import { WriteBlocks } from '../write-pause/write-blocks';
import { ClientGate } from './client-gate';
import { replicasOfAbsentMasters, waitForClusterElection } from './elections';
import {
  type AfterStartAction,
  followIfPromoted,
  leaveOldMaster,
  prepareToFollow,
  roleNotSetMessage,
} from './follow-master';
import { informSentinels, withMisledSentinelsPaused } from './misled-sentinels';
import { planSafeStarts, type ShardPlan, type StartNodesOptions } from './prepare-starts';
import { failBack, promoteBeforeStart } from './roles-at-start';
import { backUpStrandedKeys, runBackupSteps } from './safeguards';
import { SentinelGuard } from './sentinel-guard';
import { cancelStalledPromotions, mayWakeAsMaster, refuseIfChosenForPromotion } from './stalled-promotion';
import { cancelSuspendedFailovers } from './suspended-failover';
import { endReplacedMaster, findMastersReplacedWhilePaused, wasMaster } from './unrecorded-pause';

/** How long a server may take to respond after its start, and a master to be accepted again by the others. */
export const NODE_RETURN_TIMEOUT_MS = 15_000;

/** The steps that change no node but those that start. */
const STEPS_WITHOUT_LOCK: readonly ShardStep['kind'][] = ['startFirst', 'secondMaster', 'follow', 'backUp'];

/** Carries out the part of bring-back.ts that concerns one topology. */
export class TopologyStarter implements Task {
  readonly #afterStart: AfterStartAction[] = [];
  /** The actions that run first for the nodes that are being unpaused. */
  readonly #afterWaking: (() => Promise<void>)[] = [];
  readonly #remarks: Remark[] = [];
  readonly #startingNodes: readonly NodeSnapshot[];
  #plans: readonly ShardPlan[] = [];
  readonly #sentinelGuard: SentinelGuard;
  readonly #gate: ClientGate;
  readonly #blocks: WriteBlocks;
  /** Ids of the paused nodes whose data can be backed up only once they are awake. */
  readonly #backUpLaterIds: string[] = [];
  /** Whether the sentinels wait until they can have noticed that a replica is held back. */
  #postponesElection = false;
  /** Ids of the nodes whose role can only be corrected once they run. */
  readonly demotedIds: string[] = [];
  #hasRecords: boolean;
  /** The node that we have made the master of a Sentinel topology. */
  #promotedNode: NodeSnapshot | undefined;

  constructor(
    readonly monitor: NodeControl,
    readonly topology: TopologySnapshot,
    private readonly nodeIds: readonly string[],
    private readonly records: readonly TakeDownRecord[],
    readonly operation: OperationContext,
    private readonly options: StartNodesOptions,
  ) {
    this.#startingNodes = topology.nodes.filter(({ id }) => nodeIds.includes(id));
    this.#hasRecords = records.length > 0;
    const isGuarded = topology.shape === 'sentinel' && !this.#isUnassisted;
    this.#sentinelGuard = new SentinelGuard({ monitor, topology, operation }, isGuarded ? nodeIds : []);
    this.#gate = new ClientGate(monitor, topology, this.#startingNodes);
    this.#blocks = new WriteBlocks({ monitor, operation });
  }

  /** In manual mode and in drills, the user wants to see what the servers do by themselves. */
  get #isUnassisted(): boolean {
    return Boolean(this.topology.manual || this.options.isFault);
  }

  get #steps(): ShardStep[] {
    return this.#plans.flatMap(({ steps }) => steps);
  }

  /** Ids of the masters that have to respond before other nodes start. */
  get firstIds(): string[] {
    return stepsOfKind(this.#steps, 'startFirst').map(({ node }) => node);
  }

  /** Ids of the nodes that have to run before a promotion, because they would otherwise not learn of it. */
  get voterIds(): string[] {
    const plansWithPromotion = this.#plans.filter(({ steps }) => stepsOfKind(steps, 'promote').length > 0);
    // A cluster replica can take over by itself, but an old master first has to hear that it was replaced.
    const needsVoters = plansWithPromotion.some(
      ({ reader, steps }) =>
        this.topology.shape !== 'cluster' ||
        stepsOfKind(steps, 'promote').some(({ node }) => reader.member(node).masterUntil),
    );
    const shardNodeIds = plansWithPromotion.flatMap(({ reader }) => reader.shard.nodes.map(({ id }) => id));
    return needsVoters
      ? this.#startingNodes.map(({ id }) => id).filter((id) => !shardNodeIds.includes(id))
      : [];
  }

  /** Whether no node has to be started. Unpausing must be possible while another operation holds replicas back. */
  get #onlyWakes(): boolean {
    return this.#startingNodes.every(hasProcess);
  }

  /** Whether the lock would let this start prevent a failover, or end holds. @throws Failure */
  async wantsLock(): Promise<boolean> {
    if (this.#onlyWakes && this.#hasHolds) return true;
    return (
      (await this.#sentinelGuard.findAwaitedMaster()) !== undefined ||
      (await this.#findElectableReplicas()).length > 0
    );
  }

  get #hasHolds(): boolean {
    return this.records.some(({ kind }) => kind !== 'consent');
  }

  /** The cluster replicas that could be elected just as their master accepts writes again. */
  async #findElectableReplicas(): Promise<NodeSnapshot[]> {
    if (
      this.topology.shape !== 'cluster' ||
      this.#isUnassisted ||
      !this.#startingNodes.some(isPausedOrCutOff)
    )
      return [];
    return replicasOfAbsentMasters(await this.monitor.query(this.topology.id), this.nodeIds);
  }

  /** Changes no other node than those that come back. If no lock is needed, the start is planned afterwards. @throws LossRefused, Failure, Cancelled */
  async needsLock(): Promise<boolean> {
    if (this.#hasHolds && !this.#onlyWakes) return true;
    await this.plan();
    return this.#steps.some(({ kind }) => !STEPS_WITHOUT_LOCK.includes(kind));
  }

  /** @throws LossRefused, Failure, Cancelled */
  async plan(): Promise<void> {
    const { monitor, operation, options } = this;
    await this.#sentinelGuard.beforePlan();
    if (this.topology.shape === 'cluster' && !this.#isUnassisted)
      await waitForClusterElection(this, this.nodeIds);
    for (const replica of operation.withLock ? [] : await this.#findElectableReplicas()) {
      await operation.proveLock?.();
      this.#hasRecords = true;
      await holdReplica(monitor, this.topology, replica);
    }
    for (const replacedMaster of this.#isUnassisted
      ? []
      : await findMastersReplacedWhilePaused(this, this.nodeIds)) {
      this.#remarks.push(...(await endReplacedMaster(replacedMaster)));
      await monitor.relist();
    }
    this.#plans = await planSafeStarts(this, this.nodeIds, options);
    for (const { reader } of this.#plans)
      for (const node of reader.shard.nodes)
        if (this.#isCutOff(node) && reader.member(node.id).state === 'silent')
          refuseLoss(
            operation,
            [
              text(
                '{0} does not tell what data it has. Once it is reconnected, its data or that of other nodes may be replaced.',
                node.name,
              ),
            ],
            text('Stop it, connect it to its network, and then use {0}.', userAction('startNode')),
          );
  }

  /** Runs before any node starts. @throws LossRefused, Failure, Cancelled */
  async prepare(): Promise<void> {
    const { monitor, operation } = this;
    await this.#gate.prepare();
    const task = { monitor, topology: monitor.store.get(this.topology.id) ?? this.topology, operation };
    if (!this.#isUnassisted && !this.options.comesBack)
      this.#remarks.push(...(await backUpStrandedKeys(task, this.#startingNodes)));
    for (const { reader, steps } of this.options.isFault ? [] : this.#plans) {
      const { topology } = reader;
      // A master copies nobody before we tell it to, so it can wake up first.
      const canWait = ({ kind, node }: ShardStep): boolean =>
        kind === 'backUp' &&
        isPaused(reader.node(node)) &&
        reader.member(node).follows === undefined &&
        !topology.manual &&
        stepsOfKind(steps, 'follow').some((step) => step.node === node);
      this.#backUpLaterIds.push(...steps.filter(canWait).map(({ node }) => node));
      const immediateSteps = steps.filter((step) => !canWait(step));
      this.#remarks.push(
        ...(await runBackupSteps(reader, immediateSteps, this.#blocks).finally(() => reader.close())),
      );
      for (const { node } of stepsOfKind(steps, 'giveUp')) await recordConsent(reader, reader.node(node));
      for (const replica of stepsOfKind(steps, 'hold').map(({ node }) => reader.node(node))) {
        await operation.proveLock?.();
        this.#hasRecords = true;
        const hold = () => holdReplica(monitor, topology, replica);
        if (this.nodeIds.includes(replica.id)) {
          // The replica answers the queries that have waited for it before we can hold it back.
          if (hasProcess(replica) && topology.shape === 'sentinel' && !this.#postponesElection) {
            this.#postponesElection = true;
            await postponeFailover(monitor, topology);
          }
          // This comes second, because with the longer timeout a sentinel no longer takes a paused replica for down.
          if (this.#sentinelGuard.isWatched) await refuseIfChosenForPromotion(reader, replica);
          if (!hasProcess(replica)) await holdAtStart(reader, replica);
          this.#runAfterStart(replica.id, hold);
        } else await hold();
      }
    }
    // A server rejects PING until it has loaded its data.
    for (const { node } of [
      ...stepsOfKind(this.#steps, 'keepMaster'),
      ...stepsOfKind(this.#steps, 'promote'),
    ])
      this.#runAfterStart(node, async () => (await monitor.connectionTo(node)).run(['PING']));
    if (this.topology.shape === 'cluster' && !this.#isUnassisted)
      for (const { reader } of this.#plans)
        for (const node of reader.shard.nodes) {
          const isMaster = reader.judgedInfoOf(node.id)?.get('role') === 'master';
          if (isMaster && this.#gate.isClosed(node.id) && reader.shard.namedMasterId !== node.id)
            this.#runAfterStart(node.id, () => this.#gate.waitUntilDemoted(node, operation));
        }
  }

  #runAfterStart(nodeId: string, action: () => Promise<unknown>): void {
    this.#afterStart.push([nodeId, async () => void (await action())]);
  }

  /** Runs when only the masters that come first have started. @throws LossRefused, Failure, Cancelled */
  async settleRoles(): Promise<void> {
    const { monitor, operation } = this;
    const { manual } = this.topology;
    for (const { reader, steps } of this.#plans) {
      let elected: NodeSnapshot | undefined;
      for (const step of steps) {
        const node = reader.node(step.node);
        if (step.kind === 'keepMaster') {
          await operation.proveLock?.();
          await (await monitor.connectionTo(node.id)).run(PROMOTE_COMMAND);
        } else if (step.kind === 'promote') {
          const oldMaster = reader.node(step.other);
          elected = await promoteBeforeStart(this, node, oldMaster);
          if (this.topology.shape === 'sentinel') this.#promotedNode = elected;
          const names = [oldMaster.name, elected.name];
          const what = reader.wasCutShort
            ? text('{0} may have lost data that its replicas still have, so {1} is now master', ...names)
            : text('{0} lost data that its replicas still have, so {1} is now master', ...names);
          if (stepsOfKind(steps, 'handOver').length === 0) this.#remarks.push({ node: oldMaster.id, what });
        } else if (step.kind === 'follow') {
          // In manual mode, the user wants to see what the servers do by themselves.
          if (manual && !elected) continue;
          const backupFacts = {
            judged: reader.judgedInfoOf(node.id),
            needsBackup: this.#backUpLaterIds.includes(node.id),
          };
          const followTask = { monitor, topology: reader.topology, operation, node, ...backupFacts };
          const actions = await prepareToFollow(followTask, elected ?? reader.node(step.other));
          this.#afterStart.unshift(...actions);
          if (actions.length > 0) this.demotedIds.push(node.id);
        } else if (step.kind === 'secondMaster' && (!manual || hasProcess(reader.node(step.other)))) {
          const what = text(
            '{0} is now a second master in addition to {1}. Compare their data, and make one a replica of the other (REPLICAOF). That replaces its data, so save a copy first.',
            node.name,
            reader.node(step.other).name,
          );
          this.#remarks.push({ node: node.id, what });
        }
      }
    }
  }

  /** Runs right before some of the nodes are started, unpaused or reconnected. @throws Failure, Cancelled */
  async beforeStart(nodeIds: readonly string[]): Promise<void> {
    this.#blocks.assertUnbroken();
    await this.#cancelPromotions(this.#sentinelGuard.startingAmong(nodeIds));
    for (const { reader } of this.#plans)
      for (const node of reader.shard.nodes.filter(({ id }) => nodeIds.includes(id))) {
        const startsAsMaster = !hasProcess(node) && reader.member(node.id).follows === undefined;
        if (startsAsMaster && this.demotedIds.includes(node.id) && !this.options.isFault)
          await this.#gate.isolate(node);
        // The node's role is set while only we can reach it.
        else if (this.#isCutOff(node)) await this.#runAfterStartActions(node);
      }
  }

  /** The same task, with the topology as its nodes reply now. @throws Failure */
  async #withFreshSnapshot(options?: { retry: boolean }): Promise<Task> {
    const { monitor, operation } = this;
    return { monitor, topology: await monitor.query(this.topology.id, options), operation };
  }

  async #cancelPromotions(returningNodes: readonly NodeSnapshot[]): Promise<void> {
    const [firstNode] = returningNodes;
    if (!firstNode) return;
    const task = await this.#withFreshSnapshot();
    this.#remarks.push(...(await cancelStalledPromotions(task, firstNode)));
    // Beside a master that stays down, the order of a failover that was abandoned could get a held replica elected.
    const isHeld = this.#postponesElection;
    const master =
      masterChosenBySentinels(task.topology) ?? (isHeld ? masterNamedBySentinels(task.topology) : undefined);
    if (!master) return;
    for (const node of returningNodes.filter((one) => isPaused(one) && !this.demotedIds.includes(one.id))) {
      const server = { ...task, node };
      const isAtRisk = node.id !== master.id && (isHeld || mayWakeAsMaster(node, task.topology));
      if (isAtRisk && !wasMaster(server, await inspectNode(task.monitor, server)))
        this.#afterWaking.push(() =>
          followIfPromoted(server, master).catch(failWith(roleNotSetMessage(node.name))),
        );
    }
  }

  #isCutOff(node: NodeSnapshot): boolean {
    return this.nodeIds.includes(node.id) && isPausedOrCutOff(node) && !isPaused(node);
  }

  /** Runs right after some of the nodes were started. @throws Failure, Cancelled */
  async afterStart(nodeIds: readonly string[]): Promise<void> {
    await settleAll(this.#afterWaking.splice(0).map((action) => action()));
    const isAwaited = (id: string): boolean =>
      this.#hasRecords ||
      this.#gate.isClosed(id) ||
      this.#plans.some(
        ({ reader }) => this.topology.shape === 'sentinel' && reader.shard.namedMasterId === id,
      ) ||
      [...this.firstIds, ...this.voterIds].includes(id) ||
      this.#afterStart.some(([one]) => one === id);
    const nodes = this.#startingNodes.filter(
      (node) => nodeIds.includes(node.id) && isAwaited(node.id) && !this.#isCutOff(node),
    );
    const initialize = (node: NodeSnapshot): Promise<void> =>
      waitWithProgress(this.operation.step, text('Waiting for {0} to respond', node.name), async () => {
        await this.#runAfterStartActions(node);
        await this.#gate.open(node);
      });
    await settleAll(nodes.map(initialize));
    await this.#sentinelGuard.afterStart(nodeIds);
  }

  /** Ids of the starting nodes that sentinels may still take for their master, although we have promoted another. */
  get replacedIds(): string[] {
    const ids = this.#promotedNode ? stepsOfKind(this.#steps, 'promote').map(({ other }) => other) : [];
    return ids.filter((id) => this.nodeIds.includes(id));
  }

  /** @throws Failure, Cancelled */
  async startReplaced(start: (nodeIds: readonly string[]) => Promise<void>): Promise<void> {
    if (this.#promotedNode)
      await withMisledSentinelsPaused(
        this.monitor,
        this.topology.id,
        this.#promotedNode,
        this.operation,
        () => start(this.replacedIds),
      );
  }

  /** Runs when all nodes have started. @throws Failure, Cancelled */
  async finishRoles(): Promise<void> {
    const { topology, nodeIds } = this;
    const master = this.#promotedNode;
    const misledRemark = master && (await informSentinels(this, master));
    if (misledRemark) this.#remarks.push({ node: master.id, what: misledRemark });
    for (const { reader, steps } of this.#plans)
      for (const { node, other } of stepsOfKind(steps, 'handOver')) {
        const what = await failBack(this, reader.node(node), reader.node(other));
        this.#remarks.push({ node: other, what });
      }
    const wasAbsent = dataNodes({ ...topology, nodes: this.#startingNodes }).some(isPausedOrCutOff);
    if (topology.shape !== 'cluster' && !this.#isUnassisted && wasAbsent) {
      const task = await this.#withFreshSnapshot({ retry: true });
      for (const node of task.topology.nodes)
        if (nodeIds.includes(node.id)) await leaveOldMaster({ ...task, node });
    }
    if (this.#postponesElection) await cancelableDelay(SENTINEL_NOTICE_DELAY_MS);
    // Anybody may start the replica later, as with a restart policy.
    if (this.#sentinelGuard.isWatched)
      this.#remarks.push(...(await cancelStalledPromotions(await this.#withFreshSnapshot())));
    if (this.#nodesAtRiskOfFailover().length > 0)
      this.#remarks.push(...(await cancelSuspendedFailovers(this, nodeIds)));
  }

  /** Runs at the end, whatever happened. @returns all remarks @throws Failure */
  async end(waitMs: number): Promise<Remark[]> {
    await this.#blocks[Symbol.asyncDispose]();
    await this.#gate.end();
    // Without the lock, the holds may be those of an operation that is under way.
    const hasRecords = this.#hasRecords || this.#sentinelGuard.hasHolds;
    if (!hasRecords || (this.#onlyWakes && this.operation.withLock)) return this.#remarks;
    const staysDown = this.#plans.some(({ reader: { shard } }) =>
      shard.nodes.some(
        (node) =>
          node.id === shard.namedMasterId && !isRunningAndConnected(node) && !this.nodeIds.includes(node.id),
      ),
    );
    const holdRemarks = await releaseHolds(this, this.topology.id, {
      waitMs: staysDown ? 0 : waitMs,
      complete: [...this.#sentinelGuard.heldReplicaIds, ...this.#favoredIds].filter(
        (id) => !stepsOfKind(this.#steps, 'hold').some(({ node }) => node === id),
      ),
    });
    return [...this.#remarks, ...holdRemarks];
  }

  /** Ids of the starting nodes in whose favor the user has given up the data of another. An earlier start may have held them. */
  get #favoredIds(): string[] {
    return this.#plans
      .filter(({ steps }) => stepsOfKind(steps, 'giveUp').length > 0)
      .flatMap(({ reader }) => reader.shard.nodes.flatMap(({ id }) => (this.nodeIds.includes(id) ? id : [])));
  }

  /** The nodes that a failover may have been under way for: data nodes beside live sentinels, and paused sentinels. */
  #nodesAtRiskOfFailover(): NodeSnapshot[] {
    const { nodes, shape } = this.topology;
    const isSentinel = ({ intended }: NodeSnapshot): boolean => intended === 'sentinel';
    const upNodes = nodes.filter(hasProcess);
    if (shape !== 'sentinel' || this.#isUnassisted || !upNodes.some(isSentinel) || upNodes.every(isSentinel))
      return [];
    return this.#startingNodes.filter((node) => !isSentinel(node) || hasProcess(node));
  }

  /** Waits for a node to respond, and runs its after-start actions. The caller reports a server that has exited. */
  async #runAfterStartActions(node: NodeSnapshot): Promise<void> {
    const { monitor } = this;
    const actions = this.#afterStart.flatMap(([id, action]) => (id === node.id ? [action] : []));
    for (let deadline = performance.now() + NODE_RETURN_TIMEOUT_MS; ; await cancelableDelay(20))
      try {
        await this.#gate.renewPause(node);
        await (await monitor.connectionTo(node.id)).batch([['PING']]);
        const warnings: (Text | undefined)[] = [];
        for (const action of actions) warnings.push(await action());
        for (const what of warnings) if (what) this.#remarks.push({ node: node.id, what, isAboutData: true });
        return;
      } catch (error) {
        if (!isServerRequestError(error)) throw error;
        // Its image has no program through which we could reach it from inside.
        if (error instanceof NoRoute && error.how === 'unreachable' && !hasProcess(node))
          await this.#gate.open(node);
        if (isLoading(error)) deadline = performance.now() + NODE_RETURN_TIMEOUT_MS;
        else if ((await monitor.readExitReason(node)) !== undefined) return;
        const isRefused = error instanceof ServerError && !isLoading(error);
        if (!isRefused && performance.now() < deadline) continue;
        if (actions.length === 0) return;
        throw wrapServerError(roleNotSetMessage(node.name), error);
      }
  }
}
