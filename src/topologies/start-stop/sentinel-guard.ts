import { inspectContainer } from '../../core/docker/containers/containers';
import { warnOnError } from '../../core/model/failure';
import { isRunningAndConnected, isRunningOrPaused } from '../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  dataNodes,
  observedRole,
  requireContainer,
  sentinelNodes,
  sentinelViewsOf,
} from '../../core/model/topology';
import { cancelableDelay } from '../../core/wait';
import { hasZeroReplicaPriority } from '../failover/plan-failover';
import { holdReplicaFromPromotion, postponeSentinelFailover, SENTINEL_NOTICE_DELAY_MS } from '../holds/holds';
import { releaseHolds, waitForSentinelReconnection } from '../holds/release-holds';
import { failureDetectionMs, masterNamedBySentinels } from '../nodes/master-status';
import { isServerRequestError } from '../nodes/server-errors';
import type { Task } from '../nodes/task';
import { settleAll } from '../nodes/wait';
import { isMasterDownLongerThanHold, waitForSentinelFailover } from './elections';

/** How long a master takes to start and be heard by the sentinels. */
const MASTER_START_DURATION_MS = 5000;

/** How long sentinels take to agree that a master is down, and to begin an election. */
const SENTINEL_AGREEMENT_DURATION_MS = 2500;

/** Makes sure that a master returns either while the sentinels still wait for it, or after they have replaced it. */
export class SentinelFailoverGuard {
  /** The replicas that were held back, because the sentinels could not be told to wait. */
  heldReplicaIds: readonly string[] = [];
  hasHolds = false;
  /** Whether some nodes are to be started or unpaused while sentinels are running. */
  readonly isWatched: boolean;
  /** The data nodes that come back while sentinels are running. */
  readonly #startingNodes: readonly NodeSnapshot[];

  /** @param nodeIds the nodes that start; none if the sentinels are to be left alone */
  constructor(
    private readonly task: Task,
    nodeIds: readonly string[],
  ) {
    this.isWatched = nodeIds.length > 0 && sentinelNodes(task.topology).some(isRunningOrPaused);
    this.#startingNodes = dataNodes(task.topology).filter(
      (node) => this.isWatched && nodeIds.includes(node.id) && !isRunningAndConnected(node),
    );
  }

  /** Returns the given nodes that are data nodes, and come back while sentinels are running. */
  startingDataNodesAmong(nodeIds: readonly string[]): NodeSnapshot[] {
    return this.#startingNodes.filter(({ id }) => nodeIds.includes(id));
  }

  /** The starting node that the sentinels still take for their master, if a running node could replace it. @throws Failure */
  async findReplaceableStartingMaster(): Promise<NodeSnapshot | undefined> {
    const { monitor, topology } = this.task;
    if (this.#startingNodes.length === 0 || !dataNodes(topology).some(isRunningAndConnected))
      return undefined;
    return this.#startingMasterIn(await monitor.query(topology.id));
  }

  /** Prevents a failover, or lets it finish. Without the lock, it can only do the latter. @throws Failure, Cancelled */
  async preventOrAwaitFailover(): Promise<void> {
    const { monitor, topology, operation } = this.task;
    if (this.#startingNodes.length === 0 || !dataNodes(topology).some(isRunningAndConnected)) return;
    const topologyBefore = await monitor.query(topology.id);
    const master = this.#startingMasterIn(topologyBefore);
    if (master && operation.withLock) await this.#waitIfFailoverImminent(master, topologyBefore);
    if (!master || operation.withLock) return void (await waitForSentinelFailover(this.task));
    await operation.assertLockHeld?.();
    this.hasHolds = true;
    const isPostponed = await postponeSentinelFailover(monitor, topologyBefore);
    // A failover may have begun before the hold. The longer timeout would keep its leader waiting for frozen replicas.
    const release = () => releaseHolds(this.task, topology.id, { upToDateReplicaIds: this.heldReplicaIds });
    const currentTopology = await waitForSentinelFailover(this.task, release);
    if (
      !this.#startingMasterIn(currentTopology) ||
      (isPostponed && !isMasterDownLongerThanHold(topologyBefore))
    )
      return;
    const replicas = currentTopology.nodes.filter(
      (node) => observedRole(node) === 'replica' && !hasZeroReplicaPriority(node),
    );
    if (replicas.length === 0) return;
    this.heldReplicaIds = replicas.map((node) => node.id);
    await operation.assertLockHeld?.();
    await settleAll(replicas.map((node) => holdReplicaFromPromotion(monitor, currentTopology, node)));
    await cancelableDelay(SENTINEL_NOTICE_DELAY_MS, operation.signal);
    await waitForSentinelFailover(this.task, release);
  }

  /**
   * Waits until the sentinels have heard from their master, if it is among these nodes. Until then they would promote the next
   * replica that starts, or find the next container at the master's previous address.
   * @throws Failure
   */
  async waitUntilSentinelsSeeMaster(nodeIds: readonly string[]): Promise<void> {
    const { monitor, topology } = this.task;
    if (dataNodes(topology).length < 2 || this.startingDataNodesAmong(nodeIds).length === 0) return;
    const currentTopology = await monitor.query(topology.id);
    const master = this.#startingMasterIn(currentTopology);
    if (!master || !nodeIds.includes(master.id) || (await monitor.readExitReason(master)) !== undefined)
      return;
    await settleAll(
      currentTopology.nodes.map(async (node) => {
        const [view] = sentinelViewsOf(node);
        if (!view) return;
        const warnUnanswered = warnOnError(monitor.log, node.name, isServerRequestError);
        await waitForSentinelReconnection(this.task, node, view.masterName).catch(warnUnanswered);
      }),
    );
  }

  /** If the sentinels are about to give up on their master, this waits until they have. */
  async #waitIfFailoverImminent(master: NodeSnapshot, currentTopology: TopologySnapshot): Promise<void> {
    const { monitor, operation } = this.task;
    const engine = await monitor.connect();
    const { State } = await inspectContainer(engine, requireContainer(master).id);
    const msUntilDown =
      engine.toLocalTime(Date.parse(State.FinishedAt)) +
      (failureDetectionMs(currentTopology) ?? 0) -
      Date.now();
    if (msUntilDown > MASTER_START_DURATION_MS || msUntilDown < -SENTINEL_AGREEMENT_DURATION_MS) return;
    operation.step(text('Waiting for the sentinels to finish their failover'));
    await cancelableDelay(msUntilDown + SENTINEL_AGREEMENT_DURATION_MS, operation.signal);
  }

  #startingMasterIn(currentTopology: TopologySnapshot): NodeSnapshot | undefined {
    const namedMaster = masterNamedBySentinels(currentTopology);
    return this.#startingNodes.some(({ id }) => id === namedMaster?.id) ? namedMaster : undefined;
  }
}
