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
import { failureDetectionMs, masterReportedBySentinels } from '../nodes/master-status';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import {
  blockPromotion,
  postponeSentinelFailover,
  SENTINEL_INFO_REFRESH_WAIT_MS,
} from '../promotion-blocks/promotion-blocks';
import {
  releasePromotionBlocks,
  waitForSentinelReconnection,
} from '../promotion-blocks/release-promotion-blocks';
import { hasOutageOutlastedPromotionBlock, waitForSentinelFailover } from './elections';

/** How long a master takes to start and be heard by the sentinels. */
const MASTER_START_DURATION_MS = 5000;

/** How long sentinels take to agree that a master is down, and to begin an election. */
const SENTINEL_AGREEMENT_DURATION_MS = 2500;

/** Makes sure that a master returns either while the sentinels still wait for it, or after they have replaced it. */
export class SentinelFailoverGuard {
  /** The replicas whose promotion was blocked, because the sentinels could not be told to wait. */
  promotionBlockedReplicaIds: readonly string[] = [];
  hasPromotionBlocks = false;
  /** Whether some nodes are to be started or unpaused while sentinels are running. */
  readonly startsUnderSentinels: boolean;
  /** The data nodes that come back while sentinels are running. */
  readonly #startingNodes: readonly NodeSnapshot[];

  /** @param nodeIds the nodes that start; none if the sentinels are to be left alone */
  constructor(
    private readonly scope: TopologyOperationScope,
    nodeIds: readonly string[],
  ) {
    this.startsUnderSentinels = nodeIds.length > 0 && sentinelNodes(scope.topology).some(isRunningOrPaused);
    this.#startingNodes = dataNodes(scope.topology).filter(
      (node) => this.startsUnderSentinels && nodeIds.includes(node.id) && !isRunningAndConnected(node),
    );
  }

  /** Returns the given nodes that are data nodes, and come back while sentinels are running. */
  startingDataNodesAmong(nodeIds: readonly string[]): NodeSnapshot[] {
    return this.#startingNodes.filter(({ id }) => nodeIds.includes(id));
  }

  /** The starting node that the sentinels still take for their master, if a running node could replace it. @throws Failure */
  async findReplaceableStartingMaster(): Promise<NodeSnapshot | undefined> {
    const { monitor, topology } = this.scope;
    if (this.#startingNodes.length === 0 || !dataNodes(topology).some(isRunningAndConnected))
      return undefined;
    return this.#startingMasterIn(await monitor.queryNodesOrThrow(topology.id));
  }

  /** Prevents a failover, or lets it finish. Without the lock, it can only do the latter. @throws Failure, Cancelled */
  async preventOrAwaitFailover(): Promise<void> {
    const { monitor, topology, operation } = this.scope;
    if (this.#startingNodes.length === 0 || !dataNodes(topology).some(isRunningAndConnected)) return;
    const topologyBefore = await monitor.queryNodesOrThrow(topology.id);
    const master = this.#startingMasterIn(topologyBefore);
    if (master && operation.withDeferredLock) await this.#waitIfFailoverImminent(master, topologyBefore);
    if (!master || operation.withDeferredLock) return void (await waitForSentinelFailover(this.scope));
    await operation.assertLockHeld?.();
    this.hasPromotionBlocks = true;
    const isPostponed = await postponeSentinelFailover(monitor, topologyBefore);
    // A failover may have begun before the block. The longer timeout would keep its leader waiting for frozen replicas.
    const release = () =>
      releasePromotionBlocks(this.scope, topology.id, {
        upToDateReplicaIds: this.promotionBlockedReplicaIds,
      });
    const currentTopology = await waitForSentinelFailover(this.scope, release);
    if (
      !this.#startingMasterIn(currentTopology) ||
      (isPostponed && !hasOutageOutlastedPromotionBlock(topologyBefore))
    )
      return;
    const replicas = currentTopology.nodes.filter(
      (node) => observedRole(node) === 'replica' && !hasZeroReplicaPriority(node),
    );
    if (replicas.length === 0) return;
    this.promotionBlockedReplicaIds = replicas.map((node) => node.id);
    await operation.assertLockHeld?.();
    await awaitAllThenThrow(replicas.map((node) => blockPromotion(monitor, currentTopology, node)));
    await cancelableDelay(SENTINEL_INFO_REFRESH_WAIT_MS, operation.signal);
    await waitForSentinelFailover(this.scope, release);
  }

  /**
   * Waits until the sentinels have heard from their master, if it is among these nodes. Until then they would promote the next
   * replica that starts, or find the next container at the master's previous address.
   * @throws Failure
   */
  async waitUntilSentinelsSeeMaster(nodeIds: readonly string[]): Promise<void> {
    const { monitor, topology } = this.scope;
    if (dataNodes(topology).length < 2 || this.startingDataNodesAmong(nodeIds).length === 0) return;
    const currentTopology = await monitor.queryNodesOrThrow(topology.id);
    const master = this.#startingMasterIn(currentTopology);
    if (!master || !nodeIds.includes(master.id) || (await monitor.readExitReason(master)) !== undefined)
      return;
    await awaitAllThenThrow(
      currentTopology.nodes.map(async (node) => {
        const [view] = sentinelViewsOf(node);
        if (!view) return;
        const warnUnanswered = warnOnError(monitor.log, node.name, isServerRequestError);
        await waitForSentinelReconnection(this.scope, node, view.masterName).catch(warnUnanswered);
      }),
    );
  }

  /** If the sentinels are about to give up on their master, this waits until they have. */
  async #waitIfFailoverImminent(master: NodeSnapshot, currentTopology: TopologySnapshot): Promise<void> {
    const { monitor, operation } = this.scope;
    const engine = await monitor.connect();
    const { State } = await inspectContainer(engine, requireContainer(master).id);
    const msUntilDown =
      engine.toLocalTime(Date.parse(State.FinishedAt)) +
      (failureDetectionMs(currentTopology) ?? 0) -
      Date.now();
    if (msUntilDown > MASTER_START_DURATION_MS || msUntilDown < -SENTINEL_AGREEMENT_DURATION_MS) return;
    operation.reportStep(text('Waiting for the sentinels to finish their failover'));
    await cancelableDelay(msUntilDown + SENTINEL_AGREEMENT_DURATION_MS, operation.signal);
  }

  #startingMasterIn(currentTopology: TopologySnapshot): NodeSnapshot | undefined {
    const namedMaster = masterReportedBySentinels(currentTopology);
    return this.#startingNodes.some(({ id }) => id === namedMaster?.id) ? namedMaster : undefined;
  }
}
