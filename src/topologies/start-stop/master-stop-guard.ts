import { inspectContainer } from '../../core/docker/containers/containers';
import { writeShutdownRecord } from '../../core/docker/records/shutdown-records';
import { warnOnError } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { isRunningOrPaused } from '../../core/model/node-presence';
import type { NodeRef } from '../../core/model/node-ref';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { type InfoFields, keyCountIn } from '../../core/model/parse/info';
import { mayHaveNonKeyData } from '../../core/model/parse/non-key-data';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterChosenBySentinels, observedRole, requireContainer } from '../../core/model/topology';
import { ServerError } from '../../core/redis/reply';
import { cancelableDelay } from '../../core/wait';
import { replicaOfCommand } from '../failover/failover-plan';
import { refWithMasterAddress } from '../failover/master-address';
import { type ShardActionPlan, shardStepsOfKind } from '../newest-copy/decision';
import { shardsContainingNodes } from '../newest-copy/find-shards';
import { readNodeStartup } from '../newest-copy/read-member';
import { recordDataLossConsent } from '../newest-copy/record-stop';
import { ShardAnalyzer } from '../newest-copy/shard-analyzer';
import { KILL_NORMAL_CLIENTS_COMMAND } from '../nodes/commands';
import { hasAofWriteError, streamPositionFromInfo } from '../nodes/master-data';
import { failureDetectionMs, replicaKnowsOpenSlots } from '../nodes/master-status';
import type { OperationScope } from '../nodes/operation-scope';
import { WRITE_PAUSE_DURATION_MS } from '../nodes/pause-commands';
import { rethrowAsFailure } from '../nodes/server-errors';
import { findFailingOverSentinel } from '../nodes/shard-roles';
import { awaitAllThenThrow, ConditionNotMet, waitUntil, waitWithProgress } from '../nodes/wait';
import {
  blockPromotion,
  hasAutomaticFailover,
  postponeSentinelFailover,
  SENTINEL_INFO_REFRESH_WAIT_MS,
} from '../promotion-blocks/promotion-blocks';
import type { MasterStateAtStop } from './confirm-data';
import { SENTINEL_FAILOVER_TIMEOUT_MS } from './elections';
import { StoppingServer } from './stopping-server';

/**
 * How long replicas may take to catch up while clients write. The short timeout applies if the master comes back, the
 * long one if a replica has to replace it.
 */
const SHORT_CATCH_UP_TIMEOUT_MS = 2000;
const LONG_CATCH_UP_TIMEOUT_MS = 20_000;
/** How long replicas may take to catch up while writes are paused. */
const PAUSED_CATCH_UP_TIMEOUT_MS = 1000;

/** Sentinels that wait this long do not notice a pause that is no longer renewed. */
const MIN_SAFE_DOWN_AFTER_MS = WRITE_PAUSE_DURATION_MS * 1.5;

/** Sees to it that no write of one master is lost while it is down. See shut-down.ts for the order of the steps. */
export class MasterStopGuard {
  readonly #server: StoppingServer;
  readonly #replicas: readonly NodeSnapshot[];
  /** Ids of the replicas that cannot be promoted. */
  readonly #promotionBlockedIds = new Set<string>();
  readonly #analyzer: ShardAnalyzer;
  #keepsDataAfterStop = false;
  #isFailoverPostponed = false;
  #plan: ShardActionPlan = { steps: [], losses: [] };
  #stateAtStop: MasterStateAtStop | undefined;
  /**
   * The master's replication offset just before it saved. Its pings to replicas raise that even while writes are
   * paused.
   */
  #savedOffset: string | undefined;

  constructor(
    private readonly scope: OperationScope,
    readonly topology: TopologySnapshot,
    readonly node: NodeSnapshot,
    private readonly policy: ServerStopPolicy,
  ) {
    const { monitor, operation } = scope;
    this.#server = new StoppingServer(monitor, node, policy.savesBeforeStop === true);
    const [shard = { nodes: [node], reportedMasterId: undefined }] = shardsContainingNodes(topology, [
      node.id,
    ]);
    this.#analyzer = new ShardAnalyzer(monitor, topology, shard, operation);
    this.#replicas = shard.nodes.filter((one) => observedRole(one) !== 'master');
  }

  /** The master's state when it stopped; undefined if it keeps no data, or has not stopped. */
  get stateAtStop(): MasterStateAtStop | undefined {
    return this.#stateAtStop;
  }

  /** Whether a replica's promotion is blocked while another one is going to take over. */
  get awaitsFailover(): boolean {
    return this.#promotionBlockedIds.size > 0 && this.#safeSuccessors().length > 0;
  }

  /** For a master that stays down: says so if no failover will follow although it has replicas. */
  get noSuccessorRemark(): Text | undefined {
    const remainingReplicas = this.#replicas.filter((replica) => this.#staysUp(replica));
    const doesAnyNodeStayUp = this.topology.nodes.some((one) => isRunningOrPaused(one) && this.#staysUp(one));
    const expectsFailover =
      hasAutomaticFailover(this.topology) && remainingReplicas.length > 0 && doesAnyNodeStayUp;
    // Replicas that respond get a promotion block, which the result reports.
    if (!expectsFailover || this.#safeSuccessors().length > 0 || remainingReplicas.some(observedRole))
      return undefined;
    return text('No replica of {0} is responding, so no failover follows', this.node.name);
  }

  /**
   * Leaves the master with paused writes, and with no replica that could be promoted without those writes.
   * @throws Failure, Cancelled
   */
  async prepare(): Promise<void> {
    const { monitor, operation } = this.scope;
    const { topology, node, policy } = this;
    this.#keepsDataAfterStop = policy.savesBeforeStop || (await this.#analyzer.keepsDataAfterStop(node));
    const info = await this.#server.readInfo();
    // If this process died, impatient sentinels would replace the paused master, which would then accept writes again.
    const hasShortDownAfter =
      (failureDetectionMs(topology) ?? Number.POSITIVE_INFINITY) < MIN_SAFE_DOWN_AFTER_MS;
    const shouldPostpone = (policy.isPartOfRestart || hasShortDownAfter) && !policy.isDrillFault;
    if (shouldPostpone && topology.shape === 'sentinel' && this.#replicas.some(isRunningOrPaused)) {
      await operation.assertLockHeld?.();
      this.#isFailoverPostponed =
        (await postponeSentinelFailover(monitor, topology)) && policy.isPartOfRestart;
    }
    // Sentinels take a paused master for down, so the first round comes before the pause.
    await this.#blockLaggingReplicaPromotion(SHORT_CATCH_UP_TIMEOUT_MS, false);
    for (;;) {
      await this.#pauseWrites();
      if (!(await this.#blockLaggingReplicaPromotion(PAUSED_CATCH_UP_TIMEOUT_MS, true))) break;
    }
    if (info.get('aof_enabled') === '1' && !hasAofWriteError(info))
      await this.#server.rewriteAofIfUnloadable();
    if (policy.savesBeforeStop) await this.#save();
  }

  /** The last step before the master is stopped. @throws Failure, Cancelled */
  async beforeStop(): Promise<void> {
    const wereWritesPaused = this.#server.areWritesPaused;
    let info = await this.#server.readInfo();
    // If this process stood still, the pause may have expired.
    if (this.policy.savesBeforeStop && info.get('rdb_changes_since_last_save') !== '0') {
      await this.#save();
      info = await this.#server.readInfo();
    }
    await this.#refuseLossOfMemory(info, wereWritesPaused);
    await this.#writeStopPositionRecord(info);
    if (this.#savedOffset && info.get('rdb_changes_since_last_save') === '0')
      info = new Map(info).set('master_repl_offset', this.#savedOffset);
    const masters = this.#analyzer.shard.nodes.filter((one) => observedRole(one) === 'master');
    const otherMasterIds = masters.map(({ id }) => id).filter((id) => id !== this.node.id);
    if (this.#keepsDataAfterStop)
      this.#stateAtStop = {
        info,
        wereWritesPaused: false,
        syncedReplicas: this.#nodesWithStep('trust'),
        otherMasterIds,
      };
  }

  onStopped(): void {
    this.#stateAtStop &&= { ...this.#stateAtStop, wereWritesPaused: this.#server.areWritesPaused };
    this.#server.close();
  }

  /** For a master that was not stopped after all. If it has been replaced meanwhile, it must accept no more writes. */
  async resumeWritesUnlessReplaced(): Promise<void> {
    const warnUnknown = warnOnError(this.scope.monitor.log, `the successor of ${this.node.name}`);
    const successor = await this.#waitForSuccessor().catch(warnUnknown);
    await this.#server.resumeWrites(
      successor ? [replicaOfCommand(successor), KILL_NORMAL_CLIENTS_COMMAND] : [],
    );
    this.#server.close();
  }

  /** For a process that has lost the lock, and may change nothing more. The pause expires by itself. */
  abandon(): void {
    this.#server.close();
  }

  async #waitForSuccessor(): Promise<NodeRef | undefined> {
    const { monitor } = this.scope;
    const { topology, node } = this;
    if (topology.shape !== 'sentinel' || !this.#server.areWritesPaused) return undefined;
    const check = async (): Promise<TopologySnapshot | ConditionNotMet> => {
      const currentTopology = await monitor.queryNodesOrThrow(topology.id);
      const isSuccessorChosen = (masterChosenBySentinels(currentTopology)?.id ?? node.id) !== node.id;
      const failingOverSentinel = isSuccessorChosen ? undefined : findFailingOverSentinel(currentTopology);
      return failingOverSentinel === undefined
        ? currentTopology
        : new ConditionNotMet(`${failingOverSentinel} is failing over`);
    };
    const options = {
      signal: NEVER_ABORTED,
      reportStep: this.scope.operation.reportStep,
      timeoutMs: SENTINEL_FAILOVER_TIMEOUT_MS,
      pollIntervalMs: 200,
    };
    const latestTopology = await waitUntil(
      text('Waiting for the sentinels to finish their failover'),
      check,
      options,
    );
    const master = masterChosenBySentinels(latestTopology);
    return master && master.id !== node.id ? refWithMasterAddress(latestTopology, master) : undefined;
  }

  /** The replicas that could replace the master without a loss. */
  #safeSuccessors(): NodeSnapshot[] {
    return this.#nodesWithStep('trust').filter(
      (replica) => this.#staysUp(replica) && this.#knowsOpenSlots(replica),
    );
  }

  #staysUp({ id }: NodeSnapshot): boolean {
    return !this.policy.allStoppingIds?.includes(id);
  }

  #knowsOpenSlots(replica: NodeSnapshot): boolean {
    return replicaKnowsOpenSlots(replica, this.node);
  }

  /** @returns whether writes were resumed, because the sentinels needed time to notice a promotion block */
  async #blockLaggingReplicaPromotion(waitMs: number, areWritesPaused: boolean): Promise<boolean> {
    const { operation } = this.scope;
    const { topology, node, policy } = this;
    await this.#updatePlan(waitMs, areWritesPaused);
    const needsSyncedReplica = !policy.isPartOfRestart && this.#nodesWithStep('trust').length === 0;
    if (
      needsSyncedReplica &&
      !areWritesPaused &&
      this.#replicas.some((one) => this.#staysUp(one) && isRunningOrPaused(one))
    ) {
      operation.reportStep(text('Waiting for a replica of {0} to catch up', node.name));
      await this.#updatePlan(LONG_CATCH_UP_TIMEOUT_MS, false);
    }
    const replicasToBlock = this.#nodesWithStep('hold').filter(
      ({ id }) => !this.#promotionBlockedIds.has(id),
    );
    if (replicasToBlock.length === 0) return false;
    await operation.assertLockHeld?.();
    const losses = await awaitAllThenThrow(replicasToBlock.map((replica) => this.#blockPromotionOf(replica)));
    assertLossAccepted(
      operation,
      losses.flat(),
      text('Let that replica catch up, or stop it, and then try again.'),
    );
    if (topology.shape !== 'sentinel' || this.#isFailoverPostponed) return false;
    await this.#server.resumeWrites();
    await cancelableDelay(SENTINEL_INFO_REFRESH_WAIT_MS, operation.signal);
    return true;
  }

  async #updatePlan(catchUpTimeoutMs: number, areWritesPaused: boolean): Promise<void> {
    const { allStoppingIds: nodes = [this.node.id], isPartOfRestart, savesBeforeStop } = this.policy;
    const acceptsLoss = this.scope.operation.acceptLoss === true;
    const action = { kind: 'stop', nodes, isPartOfRestart, acceptsLoss } as const;
    const options = { catchUpTimeoutMs, savesBeforeStop, readsInfoOnly: areWritesPaused };
    this.#plan = await this.#analyzer.plan(action, options).finally(() => this.#analyzer.close());
  }

  #nodesWithStep(kind: 'trust' | 'hold' | 'giveUp'): NodeSnapshot[] {
    return shardStepsOfKind(this.#plan.steps, kind).map(({ node }) => this.#analyzer.node(node));
  }

  /** @returns the loss that is possible if the replica's promotion cannot be blocked */
  async #blockPromotionOf(replica: NodeSnapshot): Promise<Text[]> {
    const { monitor, operation } = this.scope;
    const { topology, node } = this;
    this.#promotionBlockedIds.add(replica.id);
    operation.reportStep(text('Holding back {0}, which lacks data that its master has', replica.name));
    const obstacle = await blockPromotion(monitor, topology, replica);
    if (obstacle === undefined || this.#isFailoverPostponed || !this.#staysUp(replica)) return [];
    return [
      text(
        '{0} lacks data that {1} has, and cannot be kept from replacing it ({2}). That data would then be lost.',
        replica.name,
        node.name,
        obstacle,
      ),
    ];
  }

  /** A server that may not be paused still waits for its replicas when it shuts down, from Redis 7 on. */
  async #pauseWrites(): Promise<void> {
    await this.#server.pauseWrites().catch((error: unknown) => {
      if (this.policy.savesBeforeStop || !(error instanceof ServerError)) throw error;
      this.scope.monitor.log.warn(`${this.node.name} is stopped without a pause of writes: ${error.message}`);
    });
  }

  async #save(): Promise<void> {
    this.#savedOffset = (await this.#server.readInfo()).get('master_repl_offset');
    const stepText = text('{0} is saving its data', this.node.name);
    return waitWithProgress(this.scope.operation.reportStep, stepText, () => this.#server.saveRdb()).catch(
      rethrowAsFailure(text('{0} could not save its data', this.node.name)),
    );
  }

  /** Checked while writes are paused, because a client may have written since the user was asked. */
  async #refuseLossOfMemory(info: InfoFields, wereWritesPaused: boolean): Promise<void> {
    const { operation } = this.scope;
    const { node, policy } = this;
    const keys = keyCountIn(info);
    if (this.#keepsDataAfterStop || policy.lossAcceptedNodeIds?.includes(node.id)) return;
    if (!wereWritesPaused) await this.#updatePlan(PAUSED_CATCH_UP_TIMEOUT_MS, true);
    if (!this.#plan.losses.some((loss) => loss.node === node.id)) return;
    const loss = text(
      '{0} keeps no data on disk, and no replica has all of its writes, so data would be lost (keys: {1}).',
      node.name,
      formatCount(keys),
    );
    assertLossAccepted(
      operation,
      [loss],
      text('It is still running. Back up its data, or let a replica catch up.'),
    );
  }

  /** Records the facts that neither the master's files nor its log will show. */
  async #writeStopPositionRecord(info: InfoFields): Promise<void> {
    const { monitor, operation } = this.scope;
    const { topology, node } = this;
    const lossAcceptedNodes = this.#nodesWithStep('giveUp');
    for (const lossAcceptedNode of lossAcceptedNodes)
      await recordDataLossConsent({ monitor, topology, operation }, lossAcceptedNode);
    const isUnsaved = hasAofWriteError(info);
    const syncedReplicas = this.#nodesWithStep('trust').filter((one) => this.#knowsOpenSlots(one));
    const canKeepWrites =
      this.#safeSuccessors().length > 0 ||
      (this.#keepsDataAfterStop && (this.policy.isPartOfRestart || !operation.acceptLoss));
    const hasWrites =
      keyCountIn(info) > 0 || mayHaveNonKeyData(info) || info.get('rdb_changes_since_last_save') !== '0';
    const failoverCouldLoseWrites = hasAutomaticFailover(topology) && canKeepWrites && hasWrites;
    // The files of a stopped replica show what it has, but not that slots are open.
    const laggingReplicas = failoverCouldLoseWrites
      ? this.#replicas.filter(
          (one) => !syncedReplicas.includes(one) && (isRunningOrPaused(one) || !this.#knowsOpenSlots(one)),
        )
      : [];
    if (laggingReplicas.length === 0 && !isUnsaved && !(await this.#startsAsReplica())) return;
    const engine = await monitor.connect();
    const { State } = await inspectContainer(engine, requireContainer(node).id, operation.signal);
    await writeShutdownRecord(engine, topology, {
      kind: 'stop',
      topology: topology.id,
      node: node.id,
      startedAt: State.StartedAt,
      position: streamPositionFromInfo(info),
      complete: syncedReplicas.map(({ id }) => id),
      lagging: laggingReplicas.map(({ id }) => id),
      hasOpenSlots: this.#replicas.some((replica) => !this.#knowsOpenSlots(replica)),
      isUnsaved,
    });
  }

  /** Our own nodes save their roles. */
  async #startsAsReplica(): Promise<boolean> {
    const { origin, shape } = this.topology;
    if (origin === 'created' || shape === 'cluster' || !this.#keepsDataAfterStop) return false;
    return (await readNodeStartup(this.scope.monitor, this.node)).likelyReplicaOf !== undefined;
  }
}

/** The options that differ between a stop, a restart and a replacement of a server. Nodes are given by id. */
export interface ServerStopPolicy {
  /**
   * Whether the server is started again at once, so that the sentinels wait for it. Otherwise they are meant to replace
   * a master.
   */
  readonly isPartOfRestart: boolean;
  /** Whether this is the fault of a drill, so that the sentinels are left to fail over. */
  readonly isDrillFault?: boolean | undefined;
  /**
   * Whether the server writes a snapshot first, whatever its settings are, because its next container gets a copy of
   * its files.
   */
  readonly savesBeforeStop?: boolean;
  /** The nodes that this operation takes down too, now or later. */
  readonly allStoppingIds?: readonly string[];
  /** The nodes whose keys the user has agreed to lose. */
  readonly lossAcceptedNodeIds?: readonly string[];
}
