import type { NodeShutdownRecord } from '../../core/model/copies/shutdown-record';
import {
  isPaused,
  isPausedOrCutOff,
  isRunningAndConnected,
  isRunningOrPaused,
} from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, masterChosenBySentinels } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { NoRouteError } from '../../core/redis/dial';
import { isLoadingError, ServerError } from '../../core/redis/reply';
import { cancelableDelay } from '../../core/wait';
import { PROMOTE_COMMAND } from '../failover/failover-plan';
import { type ShardStep, shardStepsOfKind } from '../newest-copy/decision';
import { inspectNodeData } from '../newest-copy/read-member';
import { recordDataLossConsent } from '../newest-copy/record-stop';
import { masterReportedBySentinels } from '../nodes/master-status';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { isServerRequestError, rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow, waitWithProgress } from '../nodes/wait';
import {
  barPromotionAtNextStart,
  blockPromotion,
  postponeSentinelFailover,
  SENTINEL_INFO_REFRESH_WAIT_MS,
} from '../promotion-blocks/promotion-blocks';
import { releasePromotionBlocks } from '../promotion-blocks/release-promotion-blocks';
import { WriteBlocks } from '../write-pause/write-blocks';
import { ClientWriteGate } from './client-gate';
import { replicasOfPausedOrCutOffMasters, waitForClusterElection } from './elections';
import {
  type AfterStartAction,
  demoteIfWronglyPromoted,
  prepareStartAsReplica,
  repointReplicaToNewMaster,
  roleNotSetMessage,
} from './follow-master';
import { informSentinelsOfMaster, withOutdatedSentinelsPaused } from './outdated-sentinels';
import { planShardStartsWithoutLoss, type ShardStartPlan, type StartNodesOptions } from './prepare-starts';
import { failBackToOriginalMaster, promoteBeforeStart } from './roles-at-start';
import { backUpKeysInUnownedSlots, runBackupSteps } from './safeguards';
import { SentinelFailoverGuard } from './sentinel-guard';
import { cancelStalledPromotions, mayWakeAsMaster, refuseIfChosenForPromotion } from './stalled-promotion';
import { cancelSuspendedFailovers } from './suspended-failover';
import { findMastersReplacedWhilePaused, killReplacedMaster, wasMasterBeforePause } from './unrecorded-pause';

/** How long a server may take to respond after its start, and a master to be accepted again by the others. */
export const NODE_RETURN_TIMEOUT_MS = 15_000;

/** The steps that change no node but those that start. */
const STEPS_WITHOUT_LOCK: readonly ShardStep['kind'][] = ['startFirst', 'secondMaster', 'follow', 'backUp'];

/** Carries out the part of bring-back.ts that concerns one topology. */
export class TopologyStarter implements TopologyOperationScope {
  readonly #afterStartActions: AfterStartAction[] = [];
  /** The actions that run first for the nodes that are being unpaused. */
  readonly #afterUnpauseActions: (() => Promise<void>)[] = [];
  readonly #remarks: Remark[] = [];
  readonly #startingNodes: readonly NodeSnapshot[];
  #plans: readonly ShardStartPlan[] = [];
  readonly #sentinelGuard: SentinelFailoverGuard;
  readonly #clientGate: ClientWriteGate;
  readonly #writeBlocks: WriteBlocks;
  /** Ids of the paused nodes whose data can be backed up only once they are awake. */
  readonly #backUpLaterIds: string[] = [];
  /** Whether the sentinels wait until they can have noticed a promotion block. */
  #postponesElection = false;
  /** Ids of the nodes whose role can only be corrected once they run. */
  readonly idsToDemoteAfterStart: string[] = [];
  #hasShutdownRecords: boolean;
  /** The node that we have made the master of a Sentinel topology. */
  #promotedNode: NodeSnapshot | undefined;

  constructor(
    readonly monitor: ServerAndContainerAccess,
    readonly topology: TopologySnapshot,
    private readonly nodeIds: readonly string[],
    private readonly shutdownRecords: readonly NodeShutdownRecord[],
    readonly operation: OperationContext,
    private readonly options: StartNodesOptions,
  ) {
    this.#startingNodes = topology.nodes.filter(({ id }) => nodeIds.includes(id));
    this.#hasShutdownRecords = shutdownRecords.length > 0;
    const isGuarded = topology.shape === 'sentinel' && !this.#isManualOrDrill;
    this.#sentinelGuard = new SentinelFailoverGuard(
      { monitor, topology, operation },
      isGuarded ? nodeIds : [],
    );
    this.#clientGate = new ClientWriteGate(monitor, topology, this.#startingNodes);
    this.#writeBlocks = new WriteBlocks({ monitor, operation });
  }

  /** In manual mode and in drills, the user wants to see what the servers do by themselves. */
  get #isManualOrDrill(): boolean {
    return Boolean(this.topology.manualMode || this.options.isDrillFault);
  }

  get #steps(): ShardStep[] {
    return this.#plans.flatMap(({ steps }) => steps);
  }

  /** Ids of the masters that have to respond before other nodes start. */
  get idsToStartFirst(): string[] {
    return shardStepsOfKind(this.#steps, 'startFirst').map(({ node }) => node);
  }

  /** Ids of the nodes that have to run before a promotion, because they would otherwise not learn of it. */
  get idsToStartBeforePromotion(): string[] {
    const plansWithPromotion = this.#plans.filter(
      ({ steps }) => shardStepsOfKind(steps, 'promote').length > 0,
    );
    // A cluster replica can take over by itself, but an old master first has to hear that it was replaced.
    const needsOtherNodesRunning = plansWithPromotion.some(
      ({ analyzer, steps }) =>
        this.topology.shape !== 'cluster' ||
        shardStepsOfKind(steps, 'promote').some(({ node }) => analyzer.memberById(node).exitedAsMasterAt),
    );
    const shardNodeIds = plansWithPromotion.flatMap(({ analyzer }) =>
      analyzer.shard.nodes.map(({ id }) => id),
    );
    return needsOtherNodesRunning
      ? this.#startingNodes.map(({ id }) => id).filter((id) => !shardNodeIds.includes(id))
      : [];
  }

  /** Whether no node has to be started. Unpausing must be possible while another operation blocks promotions. */
  get #isUnpauseOnly(): boolean {
    return this.#startingNodes.every(isRunningOrPaused);
  }

  /** Whether the lock would let this start prevent a failover, or end promotion blocks. @throws Failure */
  async wouldBenefitFromLock(): Promise<boolean> {
    if (this.#isUnpauseOnly && this.#hasPromotionBlocks) return true;
    return (
      (await this.#sentinelGuard.findReplaceableStartingMaster()) !== undefined ||
      (await this.#findElectableReplicas()).length > 0
    );
  }

  get #hasPromotionBlocks(): boolean {
    return this.shutdownRecords.some(({ kind }) => kind !== 'consent');
  }

  /** The cluster replicas that could be elected just as their master accepts writes again. */
  async #findElectableReplicas(): Promise<NodeSnapshot[]> {
    if (
      this.topology.shape !== 'cluster' ||
      this.#isManualOrDrill ||
      !this.#startingNodes.some(isPausedOrCutOff)
    )
      return [];
    return replicasOfPausedOrCutOffMasters(
      await this.monitor.queryNodesOrThrow(this.topology.id),
      this.nodeIds,
    );
  }

  /** Changes no other node than those that come back. If no lock is needed, the start is planned afterwards. @throws LossNotAcceptedFailure, Failure, Cancelled */
  async requiresLock(): Promise<boolean> {
    if (this.#hasPromotionBlocks && !this.#isUnpauseOnly) return true;
    await this.plan();
    return this.#steps.some(({ kind }) => !STEPS_WITHOUT_LOCK.includes(kind));
  }

  /** @throws LossNotAcceptedFailure, Failure, Cancelled */
  async plan(): Promise<void> {
    const { monitor, operation, options } = this;
    await this.#sentinelGuard.preventOrAwaitFailover();
    if (this.topology.shape === 'cluster' && !this.#isManualOrDrill)
      await waitForClusterElection(this, this.nodeIds);
    for (const replica of operation.withDeferredLock ? [] : await this.#findElectableReplicas()) {
      await operation.assertLockHeld?.();
      this.#hasShutdownRecords = true;
      await blockPromotion(monitor, this.topology, replica);
    }
    for (const replacedMaster of this.#isManualOrDrill
      ? []
      : await findMastersReplacedWhilePaused(this, this.nodeIds)) {
      this.#remarks.push(...(await killReplacedMaster(replacedMaster)));
      await monitor.relistTopologies();
    }
    this.#plans = await planShardStartsWithoutLoss(this, this.nodeIds, options);
    for (const { analyzer } of this.#plans)
      for (const node of analyzer.shard.nodes)
        if (this.#isCutOff(node) && analyzer.memberById(node.id).state === 'silent')
          assertLossAccepted(
            operation,
            [
              text(
                '{0} does not tell what data it has. Once it is reconnected, its data or that of other nodes may be replaced.',
                node.name,
              ),
            ],
            text('Stop it, connect it to its network, and then use {0}.', userActionTitle('startNode')),
          );
  }

  /** Runs before any node starts. @throws LossNotAcceptedFailure, Failure, Cancelled */
  async prepare(): Promise<void> {
    const { monitor, operation } = this;
    await this.#clientGate.prepare();
    const scope = { monitor, topology: monitor.store.get(this.topology.id) ?? this.topology, operation };
    if (!this.#isManualOrDrill && !this.options.isPartOfRestart)
      this.#remarks.push(...(await backUpKeysInUnownedSlots(scope, this.#startingNodes)));
    for (const { analyzer, steps } of this.options.isDrillFault ? [] : this.#plans) {
      const { topology } = analyzer;
      // A master copies nobody before we tell it to, so it can wake up first.
      const canBackUpAfterUnpause = ({ kind, node }: ShardStep): boolean =>
        kind === 'backUp' &&
        isPaused(analyzer.node(node)) &&
        analyzer.memberById(node).masterId === undefined &&
        !topology.manualMode &&
        shardStepsOfKind(steps, 'follow').some((step) => step.node === node);
      this.#backUpLaterIds.push(...steps.filter(canBackUpAfterUnpause).map(({ node }) => node));
      const immediateSteps = steps.filter((step) => !canBackUpAfterUnpause(step));
      this.#remarks.push(
        ...(await runBackupSteps(analyzer, immediateSteps, this.#writeBlocks).finally(() =>
          analyzer.close(),
        )),
      );
      for (const { node } of shardStepsOfKind(steps, 'giveUp'))
        await recordDataLossConsent(analyzer, analyzer.node(node));
      for (const replica of shardStepsOfKind(steps, 'hold').map(({ node }) => analyzer.node(node))) {
        await operation.assertLockHeld?.();
        this.#hasShutdownRecords = true;
        const blockThisReplica = () => blockPromotion(monitor, topology, replica);
        if (this.nodeIds.includes(replica.id)) {
          // The replica answers the queries that have waited for it before we can block its promotion.
          if (isRunningOrPaused(replica) && topology.shape === 'sentinel' && !this.#postponesElection) {
            this.#postponesElection = true;
            await postponeSentinelFailover(monitor, topology);
          }
          // This comes second, because with the longer timeout a sentinel no longer takes a paused replica for down.
          if (this.#sentinelGuard.startsUnderSentinels) await refuseIfChosenForPromotion(analyzer, replica);
          if (!isRunningOrPaused(replica)) await barPromotionAtNextStart(analyzer, replica);
          this.#runAfterStart(replica.id, blockThisReplica);
        } else await blockThisReplica();
      }
    }
    // A server rejects PING until it has loaded its data.
    for (const { node } of [
      ...shardStepsOfKind(this.#steps, 'keepMaster'),
      ...shardStepsOfKind(this.#steps, 'promote'),
    ])
      this.#runAfterStart(node, async () => (await monitor.connectionTo(node)).run(['PING']));
    if (this.topology.shape === 'cluster' && !this.#isManualOrDrill)
      for (const { analyzer } of this.#plans)
        for (const node of analyzer.shard.nodes) {
          const isMaster = analyzer.pausedOrCutOffInfoOf(node.id)?.get('role') === 'master';
          if (
            isMaster &&
            this.#clientGate.blocksClientsOf(node.id) &&
            analyzer.shard.reportedMasterId !== node.id
          )
            this.#runAfterStart(node.id, () => this.#clientGate.waitUntilDemoted(node, operation));
        }
  }

  #runAfterStart(nodeId: string, action: () => Promise<unknown>): void {
    this.#afterStartActions.push([nodeId, async () => void (await action())]);
  }

  /** Runs when only the masters that come first have started. @throws LossNotAcceptedFailure, Failure, Cancelled */
  async assignRoles(): Promise<void> {
    const { monitor, operation } = this;
    const { manualMode: manual } = this.topology;
    for (const { analyzer, steps } of this.#plans) {
      let promotedMaster: NodeSnapshot | undefined;
      for (const step of steps) {
        const node = analyzer.node(step.node);
        if (step.kind === 'keepMaster') {
          await operation.assertLockHeld?.();
          await (await monitor.connectionTo(node.id)).run(PROMOTE_COMMAND);
        } else if (step.kind === 'promote') {
          const oldMaster = analyzer.node(step.other);
          promotedMaster = await promoteBeforeStart(this, node, oldMaster);
          if (this.topology.shape === 'sentinel') this.#promotedNode = promotedMaster;
          const names = [oldMaster.name, promotedMaster.name];
          const what = analyzer.wasComparisonSkipped
            ? text('{0} may have lost data that its replicas still have, so {1} is now master', ...names)
            : text('{0} lost data that its replicas still have, so {1} is now master', ...names);
          if (shardStepsOfKind(steps, 'handOver').length === 0)
            this.#remarks.push({ node: oldMaster.id, what });
        } else if (step.kind === 'follow') {
          // In manual mode, the user wants to see what the servers do by themselves.
          if (manual && !promotedMaster) continue;
          const backupFacts = {
            infoAtPlanning: analyzer.pausedOrCutOffInfoOf(node.id),
            needsBackup: this.#backUpLaterIds.includes(node.id),
          };
          const followScope = { monitor, topology: analyzer.topology, operation, node, ...backupFacts };
          const actions = await prepareStartAsReplica(
            followScope,
            promotedMaster ?? analyzer.node(step.other),
          );
          this.#afterStartActions.unshift(...actions);
          if (actions.length > 0) this.idsToDemoteAfterStart.push(node.id);
        } else if (
          step.kind === 'secondMaster' &&
          (!manual || isRunningOrPaused(analyzer.node(step.other)))
        ) {
          const what = text(
            '{0} is now a second master in addition to {1}. Compare their data, and make one a replica of the other (REPLICAOF). That replaces its data, so save a copy first.',
            node.name,
            analyzer.node(step.other).name,
          );
          this.#remarks.push({ node: node.id, what });
        }
      }
    }
  }

  /** Runs right before some of the nodes are started, unpaused or reconnected. @throws Failure, Cancelled */
  async beforeStart(nodeIds: readonly string[]): Promise<void> {
    this.#writeBlocks.assertNoBlockLapsed();
    await this.#cancelPromotions(this.#sentinelGuard.startingDataNodesAmong(nodeIds));
    for (const { analyzer } of this.#plans)
      for (const node of analyzer.shard.nodes.filter(({ id }) => nodeIds.includes(id))) {
        const startsAsMaster =
          !isRunningOrPaused(node) && analyzer.memberById(node.id).masterId === undefined;
        if (startsAsMaster && this.idsToDemoteAfterStart.includes(node.id) && !this.options.isDrillFault)
          await this.#clientGate.isolateBeforeStart(node);
        // The node's role is set while only we can reach it.
        else if (this.#isCutOff(node)) await this.#runAfterStartActions(node);
      }
  }

  /** The same scope, with the topology as its nodes reply now. @throws Failure */
  async #withFreshSnapshot(options?: { retry: boolean }): Promise<TopologyOperationScope> {
    const { monitor, operation } = this;
    return { monitor, topology: await monitor.queryNodesOrThrow(this.topology.id, options), operation };
  }

  async #cancelPromotions(returningNodes: readonly NodeSnapshot[]): Promise<void> {
    const [firstNode] = returningNodes;
    if (!firstNode) return;
    const scope = await this.#withFreshSnapshot();
    this.#remarks.push(...(await cancelStalledPromotions(scope, firstNode)));
    // Beside a master that stays down, the order of a failover that was abandoned could get a blocked replica elected.
    const isElectionPostponed = this.#postponesElection;
    const master =
      masterChosenBySentinels(scope.topology) ??
      (isElectionPostponed ? masterReportedBySentinels(scope.topology) : undefined);
    if (!master) return;
    for (const node of returningNodes.filter(
      (one) => isPaused(one) && !this.idsToDemoteAfterStart.includes(one.id),
    )) {
      const server = { ...scope, node };
      const mayBecomeMaster =
        node.id !== master.id && (isElectionPostponed || mayWakeAsMaster(node, scope.topology));
      if (mayBecomeMaster && !wasMasterBeforePause(server, await inspectNodeData(scope.monitor, server)))
        this.#afterUnpauseActions.push(() =>
          demoteIfWronglyPromoted(server, master).catch(rethrowAsFailure(roleNotSetMessage(node.name))),
        );
    }
  }

  #isCutOff(node: NodeSnapshot): boolean {
    return this.nodeIds.includes(node.id) && isPausedOrCutOff(node) && !isPaused(node);
  }

  /** Runs right after some of the nodes were started. @throws Failure, Cancelled */
  async afterStart(nodeIds: readonly string[]): Promise<void> {
    await awaitAllThenThrow(this.#afterUnpauseActions.splice(0).map((action) => action()));
    const mustWaitFor = (id: string): boolean =>
      this.#hasShutdownRecords ||
      this.#clientGate.blocksClientsOf(id) ||
      this.#plans.some(
        ({ analyzer }) => this.topology.shape === 'sentinel' && analyzer.shard.reportedMasterId === id,
      ) ||
      [...this.idsToStartFirst, ...this.idsToStartBeforePromotion].includes(id) ||
      this.#afterStartActions.some(([one]) => one === id);
    const nodes = this.#startingNodes.filter(
      (node) => nodeIds.includes(node.id) && mustWaitFor(node.id) && !this.#isCutOff(node),
    );
    const initialize = (node: NodeSnapshot): Promise<void> =>
      waitWithProgress(this.operation.reportStep, text('Waiting for {0} to respond', node.name), async () => {
        await this.#runAfterStartActions(node);
        await this.#clientGate.admitClients(node);
      });
    await awaitAllThenThrow(nodes.map(initialize));
    await this.#sentinelGuard.waitUntilSentinelsSeeMaster(nodeIds);
  }

  /** Ids of the starting nodes that sentinels may still take for their master, although we have promoted another. */
  get replacedMasterIds(): string[] {
    const ids = this.#promotedNode ? shardStepsOfKind(this.#steps, 'promote').map(({ other }) => other) : [];
    return ids.filter((id) => this.nodeIds.includes(id));
  }

  /** @throws Failure, Cancelled */
  async startReplacedMasters(start: (nodeIds: readonly string[]) => Promise<void>): Promise<void> {
    if (this.#promotedNode)
      await withOutdatedSentinelsPaused(this, this.topology.id, this.#promotedNode, () =>
        start(this.replacedMasterIds),
      );
  }

  /** Runs when all nodes have started. @throws Failure, Cancelled */
  async finishRoleChanges(): Promise<void> {
    const { topology, nodeIds } = this;
    const master = this.#promotedNode;
    const disagreementRemark = master && (await informSentinelsOfMaster(this, master));
    if (disagreementRemark) this.#remarks.push({ node: master.id, what: disagreementRemark });
    for (const { analyzer, steps } of this.#plans)
      for (const { node, other } of shardStepsOfKind(steps, 'handOver')) {
        const what = await failBackToOriginalMaster(this, analyzer.node(node), analyzer.node(other));
        this.#remarks.push({ node: other, what });
      }
    const wasAnyPausedOrCutOff = dataNodes({ ...topology, nodes: this.#startingNodes }).some(
      isPausedOrCutOff,
    );
    if (topology.shape !== 'cluster' && !this.#isManualOrDrill && wasAnyPausedOrCutOff) {
      const scope = await this.#withFreshSnapshot({ retry: true });
      for (const node of scope.topology.nodes)
        if (nodeIds.includes(node.id)) await repointReplicaToNewMaster({ ...scope, node });
    }
    if (this.#postponesElection) await cancelableDelay(SENTINEL_INFO_REFRESH_WAIT_MS);
    // Anybody may start the replica later, as with a restart policy.
    if (this.#sentinelGuard.startsUnderSentinels)
      this.#remarks.push(...(await cancelStalledPromotions(await this.#withFreshSnapshot())));
    if (this.#nodesAtRiskOfFailover().length > 0)
      this.#remarks.push(...(await cancelSuspendedFailovers(this, nodeIds)));
  }

  /** Runs at the end, whatever happened. @returns all remarks @throws Failure */
  async waitAndCleanUp(waitMs: number): Promise<Remark[]> {
    await this.#writeBlocks[Symbol.asyncDispose]();
    await this.#clientGate.end();
    // Without the lock, the promotion blocks may be those of an operation that is under way.
    const hasRecords = this.#hasShutdownRecords || this.#sentinelGuard.hasPromotionBlocks;
    if (!hasRecords || (this.#isUnpauseOnly && this.operation.withDeferredLock)) return this.#remarks;
    const doesMasterStayDown = this.#plans.some(({ analyzer: { shard } }) =>
      shard.nodes.some(
        (node) =>
          node.id === shard.reportedMasterId &&
          !isRunningAndConnected(node) &&
          !this.nodeIds.includes(node.id),
      ),
    );
    const promotionBlockRemarks = await releasePromotionBlocks(this, this.topology.id, {
      waitMs: doesMasterStayDown ? 0 : waitMs,
      upToDateReplicaIds: [
        ...this.#sentinelGuard.promotionBlockedReplicaIds,
        ...this.#idsKeptOverDiscardedData,
      ].filter((id) => !shardStepsOfKind(this.#steps, 'hold').some(({ node }) => node === id)),
    });
    return [...this.#remarks, ...promotionBlockRemarks];
  }

  /** Ids of the starting nodes in whose favor the user has given up the data of another. An earlier start may have held them. */
  get #idsKeptOverDiscardedData(): string[] {
    return this.#plans
      .filter(({ steps }) => shardStepsOfKind(steps, 'giveUp').length > 0)
      .flatMap(({ analyzer }) =>
        analyzer.shard.nodes.flatMap(({ id }) => (this.nodeIds.includes(id) ? id : [])),
      );
  }

  /** The nodes that a failover may have been under way for: data nodes beside live sentinels, and paused sentinels. */
  #nodesAtRiskOfFailover(): NodeSnapshot[] {
    const { nodes, shape } = this.topology;
    const isSentinel = ({ intendedRole: intended }: NodeSnapshot): boolean => intended === 'sentinel';
    const upNodes = nodes.filter(isRunningOrPaused);
    if (
      shape !== 'sentinel' ||
      this.#isManualOrDrill ||
      !upNodes.some(isSentinel) ||
      upNodes.every(isSentinel)
    )
      return [];
    return this.#startingNodes.filter((node) => !isSentinel(node) || isRunningOrPaused(node));
  }

  /** Waits for a node to respond, and runs its after-start actions. The caller reports a server that has exited. */
  async #runAfterStartActions(node: NodeSnapshot): Promise<void> {
    const { monitor } = this;
    const actions = this.#afterStartActions.flatMap(([id, action]) => (id === node.id ? [action] : []));
    for (let deadline = performance.now() + NODE_RETURN_TIMEOUT_MS; ; await cancelableDelay(20))
      try {
        await this.#clientGate.renewWritePause(node);
        await (await monitor.connectionTo(node.id)).runAllSettled([['PING']]);
        const warnings: (Text | undefined)[] = [];
        for (const action of actions) warnings.push(await action());
        for (const what of warnings)
          if (what) this.#remarks.push({ node: node.id, what, reportsFateOfData: true });
        return;
      } catch (error) {
        if (!isServerRequestError(error)) throw error;
        // Its image has no program through which we could reach it from inside.
        if (error instanceof NoRouteError && error.failureKind === 'unreachable' && !isRunningOrPaused(node))
          await this.#clientGate.admitClients(node);
        if (isLoadingError(error)) deadline = performance.now() + NODE_RETURN_TIMEOUT_MS;
        else if ((await monitor.readExitReason(node)) !== undefined) return;
        const isRefused = error instanceof ServerError && !isLoadingError(error);
        if (!isRefused && performance.now() < deadline) continue;
        if (actions.length === 0) return;
        throw wrapServerError(roleNotSetMessage(node.name), error);
      }
  }
}
