import { inspectContainer } from '../../core/docker/containers/containers';
import { writeTakeDownRecord } from '../../core/docker/records/take-down-records';
import { warnOnError } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { hasProcess } from '../../core/model/node-presence';
import type { NodeRef } from '../../core/model/node-ref';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { mayHaveMoreThanKeys } from '../../core/model/parse/beside-keys';
import { type Info, keyCountIn } from '../../core/model/parse/info';
import { refuseLoss } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterChosenBySentinels, observedRole, requireContainer } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { cancelableDelay } from '../../core/wait';
import { replicaOfCommand } from '../failover/failover-plan';
import { newMasterRef } from '../failover/master-address';
import { failsOverByItself, holdReplica, postponeFailover, SENTINEL_NOTICE_DELAY_MS } from '../holds/holds';
import { type ShardActionPlan, stepsOfKind } from '../newest-copy/decision';
import { shardsOf } from '../newest-copy/find-shards';
import { readNodeStartup } from '../newest-copy/read-member';
import { recordConsent } from '../newest-copy/record-stop';
import { ShardReader } from '../newest-copy/shard-reader';
import { DROP_CLIENTS_COMMAND } from '../nodes/commands';
import { failsToAppend, positionFromInfo } from '../nodes/master-data';
import { WRITE_PAUSE_DURATION_MS } from '../nodes/pause-commands';
import { failWith } from '../nodes/server-errors';
import { findFailingOverSentinel } from '../nodes/shard-roles';
import { failureDetectionMs, knowsOpenSlots } from '../nodes/succession';
import { NotYet, settleAll, waitUntil, waitWithProgress } from '../nodes/wait';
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

/** Sees to it that no write of one master is lost while it is down. See take-down.ts for the order of the steps. */
export class MasterGuard {
  readonly #server: StoppingServer;
  readonly #replicas: readonly NodeSnapshot[];
  /** Ids of the replicas that cannot be promoted. */
  readonly #heldIds = new Set<string>();
  readonly #reader: ShardReader;
  #keepsData = false;
  #isPostponed = false;
  #plan: ShardActionPlan = { steps: [], losses: [] };
  #stateAtStop: MasterStateAtStop | undefined;
  /**
   * The master's replication offset just before it saved. Its pings to replicas raise that even while writes are
   * paused.
   */
  #savedOffset: string | undefined;

  constructor(
    private readonly monitor: NodeControl,
    readonly topology: TopologySnapshot,
    readonly node: NodeSnapshot,
    private readonly policy: TakeDownPolicy,
    private readonly operation: OperationContext,
  ) {
    this.#server = new StoppingServer(monitor, node, policy.saves === true);
    const [shard = { nodes: [node], namedMasterId: undefined }] = shardsOf(topology, [node.id]);
    this.#reader = new ShardReader(monitor, topology, shard, operation);
    this.#replicas = shard.nodes.filter((one) => observedRole(one) !== 'master');
  }

  /** The master's state when it stopped; undefined if it keeps no data, or has not stopped. */
  get stateAtStop(): MasterStateAtStop | undefined {
    return this.#stateAtStop;
  }

  /** Whether a replica is held back while another one is going to take over. */
  get awaitsFailover(): boolean {
    return this.#heldIds.size > 0 && this.#successors().length > 0;
  }

  /** For a master that stays down: says so if no failover will follow although it has replicas. */
  get noSuccessorRemark(): Text | undefined {
    const remainingReplicas = this.#replicas.filter((replica) => this.#staysUp(replica));
    const isAnyLeft = this.topology.nodes.some((one) => hasProcess(one) && this.#staysUp(one));
    const isStuck = failsOverByItself(this.topology) && remainingReplicas.length > 0 && isAnyLeft;
    // Replicas that respond are held back, which the result reports.
    if (!isStuck || this.#successors().length > 0 || remainingReplicas.some(observedRole)) return undefined;
    return text('No replica of {0} is responding, so no failover follows', this.node.name);
  }

  /**
   * Leaves the master with paused writes, and with no replica that could be promoted without those writes.
   * @throws Failure, Cancelled
   */
  async prepare(): Promise<void> {
    const { monitor, topology, node, policy, operation } = this;
    this.#keepsData = policy.saves || (await this.#reader.keepsData(node));
    const info = await this.#server.info();
    // If this process died, impatient sentinels would replace the paused master, which would then accept writes again.
    const hasShortDownAfter =
      (failureDetectionMs(topology) ?? Number.POSITIVE_INFINITY) < MIN_SAFE_DOWN_AFTER_MS;
    const shouldPostpone = (policy.comesBack || hasShortDownAfter) && !policy.isFault;
    if (shouldPostpone && topology.shape === 'sentinel' && this.#replicas.some(hasProcess)) {
      await operation.proveLock?.();
      this.#isPostponed = (await postponeFailover(monitor, topology)) && policy.comesBack;
    }
    // Sentinels take a paused master for down, so the first round comes before the pause.
    await this.#holdLaggingReplicas(SHORT_CATCH_UP_TIMEOUT_MS, false);
    for (;;) {
      await this.#pause();
      if (!(await this.#holdLaggingReplicas(PAUSED_CATCH_UP_TIMEOUT_MS, true))) break;
    }
    if (info.get('aof_enabled') === '1' && !failsToAppend(info)) await this.#server.makeLoadable();
    if (policy.saves) await this.#save();
  }

  /** The last step before the master is stopped. @throws Failure, Cancelled */
  async beforeStop(): Promise<void> {
    const wasPaused = this.#server.isPaused;
    let info = await this.#server.info();
    // If this process stood still, the pause may have expired.
    if (this.policy.saves && info.get('rdb_changes_since_last_save') !== '0') {
      await this.#save();
      info = await this.#server.info();
    }
    await this.#refuseLossOfMemory(info, wasPaused);
    await this.#writeStopRecord(info);
    if (this.#savedOffset && info.get('rdb_changes_since_last_save') === '0')
      info = new Map(info).set('master_repl_offset', this.#savedOffset);
    const masters = this.#reader.shard.nodes.filter((one) => observedRole(one) === 'master');
    const otherMasterIds = masters.map(({ id }) => id).filter((id) => id !== this.node.id);
    if (this.#keepsData)
      this.#stateAtStop = {
        info,
        wasPaused: false,
        syncedReplicas: this.#nodesWithStep('trust'),
        otherMasterIds,
      };
  }

  onStopped(): void {
    this.#stateAtStop &&= { ...this.#stateAtStop, wasPaused: this.#server.isPaused };
    this.#server.close();
  }

  /** For a master that was not stopped after all. If it has been replaced meanwhile, it must accept no more writes. */
  async resume(): Promise<void> {
    const warnUnknown = warnOnError(this.monitor.log, `the successor of ${this.node.name}`);
    const successor = await this.#waitForSuccessor().catch(warnUnknown);
    await this.#server.resume(successor ? [replicaOfCommand(successor), DROP_CLIENTS_COMMAND] : []);
    this.#server.close();
  }

  /** For a process that has lost the lock, and may change nothing more. The pause expires by itself. */
  abandon(): void {
    this.#server.close();
  }

  async #waitForSuccessor(): Promise<NodeRef | undefined> {
    const { monitor, topology, node } = this;
    if (topology.shape !== 'sentinel' || !this.#server.isPaused) return undefined;
    const check = async (): Promise<TopologySnapshot | NotYet> => {
      const currentTopology = await monitor.query(topology.id);
      const isChosen = (masterChosenBySentinels(currentTopology)?.id ?? node.id) !== node.id;
      const busySentinel = isChosen ? undefined : findFailingOverSentinel(currentTopology);
      return busySentinel === undefined ? currentTopology : new NotYet(`${busySentinel} is failing over`);
    };
    const options = {
      signal: NEVER_ABORTED,
      step: this.operation.step,
      timeoutMs: SENTINEL_FAILOVER_TIMEOUT_MS,
      everyMs: 200,
    };
    const latestTopology = await waitUntil(
      text('Waiting for the sentinels to finish their failover'),
      check,
      options,
    );
    const master = masterChosenBySentinels(latestTopology);
    return master && master.id !== node.id ? newMasterRef(latestTopology, master) : undefined;
  }

  /** The replicas that could replace the master without a loss. */
  #successors(): NodeSnapshot[] {
    return this.#nodesWithStep('trust').filter(
      (replica) => this.#staysUp(replica) && this.#knowsSlots(replica),
    );
  }

  #staysUp({ id }: NodeSnapshot): boolean {
    return !this.policy.alsoDown?.includes(id);
  }

  #knowsSlots(replica: NodeSnapshot): boolean {
    return knowsOpenSlots(replica, this.node);
  }

  /** @returns whether writes were resumed, because the sentinels needed time to notice a hold */
  async #holdLaggingReplicas(waitMs: number, isPaused: boolean): Promise<boolean> {
    const { topology, node, policy, operation } = this;
    await this.#updatePlan(waitMs, isPaused);
    const isNeeded = !policy.comesBack && this.#nodesWithStep('trust').length === 0;
    if (isNeeded && !isPaused && this.#replicas.some((one) => this.#staysUp(one) && hasProcess(one))) {
      operation.step(text('Waiting for a replica of {0} to catch up', node.name));
      await this.#updatePlan(LONG_CATCH_UP_TIMEOUT_MS, false);
    }
    const replicasToHold = this.#nodesWithStep('hold').filter(({ id }) => !this.#heldIds.has(id));
    if (replicasToHold.length === 0) return false;
    await operation.proveLock?.();
    const losses = await settleAll(replicasToHold.map((replica) => this.#hold(replica)));
    refuseLoss(operation, losses.flat(), text('Let that replica catch up, or stop it, and then try again.'));
    if (topology.shape !== 'sentinel' || this.#isPostponed) return false;
    await this.#server.resume();
    await cancelableDelay(SENTINEL_NOTICE_DELAY_MS, operation.signal);
    return true;
  }

  async #updatePlan(catchUpMs: number, isPaused: boolean): Promise<void> {
    const { alsoDown: nodes = [this.node.id], comesBack, saves } = this.policy;
    const acceptsLoss = this.operation.acceptLoss === true;
    const action = { kind: 'stop', nodes, comesBack, acceptsLoss } as const;
    const options = { catchUpMs, saves, isUrgent: isPaused };
    this.#plan = await this.#reader.plan(action, options).finally(() => this.#reader.close());
  }

  #nodesWithStep(kind: 'trust' | 'hold' | 'giveUp'): NodeSnapshot[] {
    return stepsOfKind(this.#plan.steps, kind).map(({ node }) => this.#reader.node(node));
  }

  /** @returns the loss that is possible if the replica cannot be held */
  async #hold(replica: NodeSnapshot): Promise<Text[]> {
    const { monitor, topology, node, operation } = this;
    this.#heldIds.add(replica.id);
    operation.step(text('Holding back {0}, which lacks data that its master has', replica.name));
    const obstacle = await holdReplica(monitor, topology, replica);
    if (obstacle === undefined || this.#isPostponed || !this.#staysUp(replica)) return [];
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
  async #pause(): Promise<void> {
    await this.#server.pause().catch((error: unknown) => {
      if (this.policy.saves || !(error instanceof ServerError)) throw error;
      this.monitor.log.warn(`${this.node.name} is stopped without a pause of writes: ${error.message}`);
    });
  }

  async #save(): Promise<void> {
    this.#savedOffset = (await this.#server.info()).get('master_repl_offset');
    const stepText = text('{0} is saving its data', this.node.name);
    return waitWithProgress(this.operation.step, stepText, () => this.#server.save()).catch(
      failWith(text('{0} could not save its data', this.node.name)),
    );
  }

  /** Checked while writes are paused, because a client may have written since the user was asked. */
  async #refuseLossOfMemory(info: Info, wasPaused: boolean): Promise<void> {
    const { node, policy, operation } = this;
    const keys = keyCountIn(info);
    if (this.#keepsData || policy.mayLoseData?.includes(node.id)) return;
    if (!wasPaused) await this.#updatePlan(PAUSED_CATCH_UP_TIMEOUT_MS, true);
    if (!this.#plan.losses.some((loss) => loss.node === node.id)) return;
    const loss = text(
      '{0} keeps no data on disk, and no replica has all of its writes, so data would be lost (keys: {1}).',
      node.name,
      formatCount(keys),
    );
    refuseLoss(operation, [loss], text('It is still running. Back up its data, or let a replica catch up.'));
  }

  /** Records the facts that neither the master's files nor its log will show. */
  async #writeStopRecord(info: Info): Promise<void> {
    const { monitor, topology, node, operation } = this;
    const abandonedNodes = this.#nodesWithStep('giveUp');
    for (const abandonedNode of abandonedNodes)
      await recordConsent({ monitor, topology, operation }, abandonedNode);
    const isUnsaved = failsToAppend(info);
    const syncedReplicas = this.#nodesWithStep('trust').filter((one) => this.#knowsSlots(one));
    const canKeepWrites =
      this.#successors().length > 0 || (this.#keepsData && (this.policy.comesBack || !operation.acceptLoss));
    const hasWrites =
      keyCountIn(info) > 0 || mayHaveMoreThanKeys(info) || info.get('rdb_changes_since_last_save') !== '0';
    const failoverCouldLoseWrites = failsOverByItself(topology) && canKeepWrites && hasWrites;
    // The files of a stopped replica show what it has, but not that slots are open.
    const laggingReplicas = failoverCouldLoseWrites
      ? this.#replicas.filter(
          (one) => !syncedReplicas.includes(one) && (hasProcess(one) || !this.#knowsSlots(one)),
        )
      : [];
    if (laggingReplicas.length === 0 && !isUnsaved && !(await this.#startsAsReplica())) return;
    const engine = await monitor.connect();
    const { State } = await inspectContainer(engine, requireContainer(node).id, operation.signal);
    await writeTakeDownRecord(engine, topology, {
      kind: 'stop',
      topology: topology.id,
      node: node.id,
      startedAt: State.StartedAt,
      position: positionFromInfo(info),
      complete: syncedReplicas.map(({ id }) => id),
      lagging: laggingReplicas.map(({ id }) => id),
      hasOpenSlots: this.#replicas.some((replica) => !this.#knowsSlots(replica)),
      isUnsaved,
    });
  }

  /** Our own nodes save their roles. */
  async #startsAsReplica(): Promise<boolean> {
    const { origin, shape } = this.topology;
    if (origin === 'created' || shape === 'cluster' || !this.#keepsData) return false;
    return (await readNodeStartup(this.monitor, this.node)).likelyReplicaOf !== undefined;
  }
}

/** How one way of taking a server down differs from the others. Nodes are given by id. */
export interface TakeDownPolicy {
  /**
   * Whether the server is started again at once, so that the sentinels wait for it. Otherwise they are meant to replace
   * a master.
   */
  readonly comesBack: boolean;
  /** Whether this is the fault of a drill, so that the sentinels are left to fail over. */
  readonly isFault?: boolean | undefined;
  /**
   * Whether the server writes a snapshot first, whatever its settings are, because its next container gets a copy of
   * its files.
   */
  readonly saves?: boolean;
  /** The nodes that this operation takes down too, now or later. */
  readonly alsoDown?: readonly string[];
  /** The nodes whose keys the user has agreed to lose. */
  readonly mayLoseData?: readonly string[];
}
