import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { removeContainer, stopContainer } from '../../core/docker/containers/containers';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { removeVolume } from '../../core/docker/volumes/volumes';
import { assertChecksPassed } from '../../core/model/checks';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import {
  addChangesToFailure,
  Cancelled,
  causeOptionsOf,
  errorMessage,
  Failure,
  throwIfCancelled,
} from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer, runIdOf, topologyStructure } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { isLoadingError } from '../../core/redis/reply';
import { LABEL } from '../../core/stored/labels';
import { waitForLinkUp } from '../create/configure-replication';
import { VERIFICATION_TIMEOUT_MS, writeCompletionMarker } from '../create/create-topology';
import { waitForClusterAgreement } from '../create/form-cluster';
import { toNodeRef } from '../failover/failover-plan';
import { runFailover } from '../failover/run-failover';
import {
  createNodeHandles,
  type NodeBeingRemoved,
  readClusterView,
  respondingNodeHandles,
  toNodeBeingRemoved,
} from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import { ConditionNotMet, forEachLimit, waitUntil } from '../nodes/wait';
import { preserveNonKeyData } from '../slots/copy-non-key-data';
import { moveSlots, type SlotMoveOptions } from '../slots/move-slots';
import { copyCaKey } from '../tls/topology-certificates';
import { runReadinessChecks } from '../verify/verify-topology';
import { makeClusterForgetNodes, makeSentinelsForgetNodes } from './forget-nodes';
import { clusterReplicate, FULL_SYNC_TIMEOUT_MS } from './join-cluster';
import { setSentinelQuorum } from './join-nodes';
import { describeLastCopyLoss } from './last-copy';
import { type NodeRemovalPlan, planNodeRemoval, type RemovalStrategy } from './plan-removal';
import { withoutReplicaMigration } from './replica-migration';

/**
 * Removes a node from a topology, with its container and volume. First its role is reassigned: a master fails over, or
 * its slots move and its replicas follow other masters. Then the other nodes forget it. After cancellation or failure
 * the topology still works, and running it again continues from the state that the servers report.
 * @param strategy one of the options that planNodeRemoval returns for the node
 * @returns remarks, such as on losses that the user has accepted
 * @throws LossNotAcceptedFailure; Failure naming the node that did not respond as expected; Cancelled
 */
export async function removeNode(
  { monitor, operation }: OperationScope,
  migrations: MigrationRegistry,
  topologyId: string,
  nodeId: string,
  strategy: RemovalStrategy,
  options: SlotMoveOptions = {},
): Promise<Text[]> {
  const remover = new NodeRemover({ monitor, operation }, topologyId);
  let { topology, plan } = await remover.replan(nodeId, strategy);
  refuseLastCopyLoss(plan, operation);
  const remarks: Text[] = [];
  const completedChanges: Text[] = [];
  try {
    if (plan.successor) {
      const outcome = await runFailover({ monitor, operation }, topologyId, plan.successor.id);
      remarks.push(...(outcome.remarks ?? []));
      completedChanges.push(text('{0} has already become master.', outcome.to));
      ({ topology, plan } = await remover.replan(nodeId, 'leave'));
      // If the new master has died since, that is not the loss that the user may have accepted.
      refuseLastCopyLoss(plan, { acceptLoss: false });
    } else if (plan.strategy !== 'leave') {
      remarks.push(...(await remover.drainMaster(topology, plan, migrations, options)));
      topology = await remover.queryTopology();
    } else
      remarks.push(...(await preserveNonKeyData(monitor, topology, plan.nodesToRemove, operation, 'copy')));
    throwIfCancelled(operation.signal);
    return [...remarks, ...(await remover.removeAndVerify(topology, plan))];
  } catch (error) {
    throw addChangesToFailure(
      wrapServerError(text('{0} was not removed', plan.node.name), error),
      completedChanges,
    );
  } finally {
    await monitor.relistAfterOperation();
    await monitor.queryNodes(topologyId);
  }
}

/**
 * Removes several nodes on which nothing depends: sentinels, replicas, and shards without slots. They may be stopped
 * already. The quorum stays as it is.
 * @throws Failure, also if one of them is needed after all; Cancelled
 */
export async function removeUnneededNodes(
  { monitor, operation }: OperationScope,
  topologyId: string,
  nodeIds: readonly string[],
): Promise<Text[]> {
  const remover = new NodeRemover({ monitor, operation }, topologyId);
  const topology = await remover.queryTopology();
  const selectedNodes = topology.nodes.filter(({ id }) => nodeIds.includes(id));
  const remainingTopology = { ...topology, nodes: topology.nodes.filter((n) => !selectedNodes.includes(n)) };
  const removedNodes = selectedNodes.map(toNodeRef);
  const [node] = removedNodes;
  if (!node) return [];
  for (const candidate of selectedNodes) {
    const why = explainWhyNodeIsNeeded(candidate, topology, remainingTopology);
    if (why)
      throw new Failure(text('{0} cannot be removed: {1}', candidate.name, why), {
        next: text('Use {0} to see what is wrong.', userActionTitle('showStatus')),
      });
  }
  try {
    if (topology.shape === 'cluster')
      for (const removedNode of removedNodes) await remover.waitUntilSlotless(remainingTopology, removedNode);
    const nonKeyDataRemarks = await preserveNonKeyData(monitor, topology, removedNodes, operation, 'copy');
    throwIfCancelled(operation.signal);
    return [
      ...nonKeyDataRemarks,
      ...(await remover.removeAndVerify(topology, {
        node,
        nodesToRemove: removedNodes,
        newQuorum: undefined,
      })),
    ];
  } catch (error) {
    throw wrapServerError(text('{0} was not removed', joinNames(removedNodes)), error);
  } finally {
    await monitor.relistAfterOperation();
  }
}

function explainWhyNodeIsNeeded(
  node: NodeSnapshot,
  topology: TopologySnapshot,
  { nodes: otherNodes }: TopologySnapshot,
): Text | undefined {
  const unresponsiveNode = otherNodes.find((other) => observedRole(other) === undefined);
  if (unresponsiveNode) return text('{0} is not responding', unresponsiveNode.name);
  if (openSlots(topology).length > 0) return text('Slots are being migrated, or were left open');
  if (observedRole(node) === 'master' && (topology.shape !== 'cluster' || claimedSlotsOf(node).length > 0))
    return text('{0} became master', node.name);
  // The keys of a shard that leaves as a whole have moved with its slots.
  return otherNodes.some(({ shard }) => shard === node.shard)
    ? describeLastCopyLoss(topology, node)
    : undefined;
}

function refuseLastCopyLoss(
  { lastCopyLoss: loss }: NodeRemovalPlan,
  operation: Pick<OperationContext, 'acceptLoss'>,
): void {
  if (loss)
    assertLossAccepted(
      operation,
      [loss],
      text('To keep the data, use {0} or {1} first.', userActionTitle('failover'), userActionTitle('repair')),
    );
}

const SLOT_RELEASE_TIMEOUT_MS = 20_000;

type RemovalTarget = Pick<NodeRemovalPlan, 'node' | 'nodesToRemove' | 'newQuorum'>;

/** The steps by which nodes leave a topology. */
class NodeRemover {
  constructor(
    private readonly scope: OperationScope,
    private readonly topologyId: string,
  ) {}

  async queryTopology(): Promise<TopologySnapshot> {
    await this.scope.monitor.connect();
    return this.scope.monitor.queryNodesOrThrow(this.topologyId);
  }

  /** Plans the removal from the current state. @throws Failure when this option is no longer available */
  async replan(nodeId: string, strategy: RemovalStrategy) {
    const topology = await this.queryTopology();
    const name = topology.nodes.find((n) => n.id === nodeId)?.name ?? nodeId;
    const removal = planNodeRemoval(topology, nodeId);
    if (removal.kind === 'cannot') throw new Failure(text('{0} cannot be removed: {1}', name, removal.why));
    const plan = removal.plans.find((p) => p.strategy === strategy);
    if (!plan)
      throw new Failure(text('{0} can no longer be removed with the chosen method', name), {
        next: text(
          'Use {0} again, and choose one of the methods that it offers now.',
          userActionTitle('removeNode'),
        ),
      });
    return { topology, plan };
  }

  /** Moves a master's slots away, and its remaining replicas to other masters. */
  async drainMaster(
    topology: TopologySnapshot,
    plan: NodeRemovalPlan,
    migrations: MigrationRegistry,
    options: SlotMoveOptions,
  ): Promise<readonly Text[]> {
    const { monitor, operation } = this.scope;
    let remarks: readonly Text[] = [];
    if (plan.slotMoves.length > 0) {
      const moveResult = await withoutReplicaMigration(
        monitor,
        [...plan.nodesToRemove, ...plan.replicasToReassign],
        () => moveSlots({ monitor, operation }, migrations, topology.id, plan.slotMoves, options),
      );
      if (moveResult.outcome === 'cancelled') throw new Cancelled();
      remarks = moveResult.remarks;
    }
    await this.waitUntilSlotless(topology, plan.node);
    // Also after a move, during which a client may have loaded a library.
    const drainedTopology = await monitor.queryNodesOrThrow(topology.id);
    const nonKeyDataRemarks = await preserveNonKeyData(
      monitor,
      drainedTopology,
      plan.nodesToRemove,
      operation,
      'copy',
    );
    await this.#reassignReplicas(plan);
    return [...remarks, ...nonKeyDataRemarks];
  }

  /**
   * Repeats a step while a node refuses it with LOADING. If {@link withoutReplicaMigration} could not prevent it, a
   * drained master and its replicas begin to copy the data of the new owner, at a moment that we cannot know.
   */
  #retryWhileLoading(step: () => Promise<void>): Promise<void> {
    const { operation } = this.scope;
    const what = text('Waiting for the nodes to load their data');
    let isWaitReported = false;
    const attempt = () =>
      step().catch((error: unknown) => {
        if (!isLoadingError(error)) throw error;
        if (!isWaitReported) operation.reportStep(what);
        isWaitReported = true;
        return new ConditionNotMet(errorMessage(error));
      });
    return waitUntil(what, attempt, {
      signal: operation.signal,
      timeoutMs: FULL_SYNC_TIMEOUT_MS,
      pollIntervalMs: 100,
    });
  }

  async removeAndVerify(topology: TopologySnapshot, plan: RemovalTarget): Promise<Text[]> {
    const { monitor, operation } = this.scope;
    const removedIds = new Set(plan.nodesToRemove.map((removedNode) => removedNode.id));
    const remainingTopology = { ...topology, nodes: topology.nodes.filter((n) => !removedIds.has(n.id)) };
    // The removed node may hold the completeness mark and the key of the certificate authority, so a remaining node gets
    // both.
    const remainingContainers = [...remainingTopology.nodes]
      .sort((a, b) => a.index - b.index)
      .map(requireContainer)
      .filter(({ isMachineUnreachable: machineIsAway }) => !machineIsAway);
    const [firstContainer] = remainingContainers;
    if (firstContainer) {
      const engine = await monitor.connect();
      await writeCompletionMarker(engine, remainingContainers);
      if (topology.spec?.tls) await copyCaKey(engine, topology, firstContainer.id);
    }
    const removedNodes = topology.nodes.filter((n) => removedIds.has(n.id)).map(toNodeBeingRemoved);
    await forgetAndRemoveNodes({ monitor, topology, operation }, removedNodes);
    // From here on the node is gone, so errors must not suggest removing it again.
    if (plan.newQuorum !== undefined) await this.#lowerQuorum(remainingTopology, plan.node, plan.newQuorum);
    return this.#checkRemaining(remainingTopology, plan.node);
  }

  async #lowerQuorum(
    remainingTopology: TopologySnapshot,
    removedNode: NodeRef,
    quorum: number,
  ): Promise<void> {
    try {
      const sentinels = (await respondingNodeHandles(this.scope.monitor, remainingTopology)).filter(
        (m) => m.role === 'sentinel',
      );
      await setSentinelQuorum(sentinels, monitoredMasterName(remainingTopology), quorum);
    } catch (error) {
      throw new Failure(
        text('{0} was removed, but the quorum was not changed on every sentinel', removedNode.name),
        {
          why: errorMessage(error),
          next: text(
            'Run "{0}" on each sentinel.',
            `SENTINEL SET ${monitoredMasterName(remainingTopology)} quorum ${quorum}`,
          ),
          remedies: ['showLog'],
          cause: error,
        },
      );
    }
  }

  async #checkRemaining(remainingTopology: TopologySnapshot, removedNode: NodeRef): Promise<Text[]> {
    const { monitor, operation } = this.scope;
    // A node that was already unresponsive would fail checks that are not about it.
    const unresponsiveNode = remainingTopology.nodes.find((n) => observedRole(n) === undefined);
    if (unresponsiveNode)
      return [
        text('The remaining nodes were not checked, because {0} is not responding.', unresponsiveNode.name),
      ];
    operation.reportStep(text('Checking the remaining nodes'));
    try {
      const expectation = {
        shape: remainingTopology.shape,
        name: monitoredMasterName(remainingTopology),
        rejectsRemovedNodes: true,
      };
      assertChecksPassed(
        await runReadinessChecks(
          expectation,
          await createNodeHandles(monitor, remainingTopology),
          VERIFICATION_TIMEOUT_MS,
          NEVER_ABORTED,
        ),
      );
      return [];
    } catch (error) {
      throw new Failure(text('{0} was removed, but the remaining nodes have a problem', removedNode.name), {
        ...causeOptionsOf(error),
        next: text('Use {0} to see what is wrong.', userActionTitle('showStatus')),
        remedies: ['openDashboard', 'showLog'],
        remedyTargetId: remainingTopology.id,
      });
    }
  }

  /**
   * Waits until every node knows that a master has no slots left: a node that believes otherwise refuses to forget it.
   */
  waitUntilSlotless(topology: TopologySnapshot, node: NodeRef): Promise<void> {
    const { monitor, operation } = this.scope;
    const what = text('waiting for every node to see that {0} has no slots', node.name);
    const isOwner = ({ ip, port, slots }: ClusterPeer) =>
      ip === node.ip && port === node.port && slots.length > 0;
    return this.#retryWhileLoading(async () => {
      const nodes = await respondingNodeHandles(monitor, topology);
      const check = async (): Promise<true | ConditionNotMet> => {
        const views = await Promise.all(nodes.map(readClusterView));
        const outdatedNodes = nodes.filter((_, i) => views[i]?.peers.some(isOwner));
        return (
          outdatedNodes.length === 0 ||
          new ConditionNotMet(`${joinNames(outdatedNodes)} still list it as an owner of slots`)
        );
      };
      await waitUntil(what, check, {
        signal: operation.signal,
        timeoutMs: SLOT_RELEASE_TIMEOUT_MS,
        pollIntervalMs: 50,
      });
    });
  }

  /**
   * Distributes the replicas of a removed master among the masters with the fewest replicas. On a Swarm, masters on
   * another machine than the replica's come first.
   * @throws Failure, Cancelled
   */
  async #reassignReplicas(plan: NodeRemovalPlan): Promise<void> {
    const { monitor, operation } = this.scope;
    const { topologyId } = this;
    if (plan.replicasToReassign.length === 0) return;
    const topology = await monitor.queryNodesOrThrow(topologyId);
    const nodes = await createNodeHandles(monitor, topology);
    const handlesById = new Map(topology.nodes.map((n, i) => [n.id, nodes[i]]));
    const isStaying = ({ id }: NodeSnapshot): boolean =>
      ![...plan.nodesToRemove, ...plan.replicasToReassign].some((n) => n.id === id);
    // The remaining masters with slots, by id, with the number of replicas that stay with each.
    const replicaCounts = new Map<string, number>();
    for (const { master, replicas } of topologyStructure(topology).shards)
      if (master && isStaying(master) && claimedSlotsOf(master).length > 0)
        replicaCounts.set(master.id, replicas.filter(isStaying).length);
    const machineOf = (id: string) => topology.nodes.find((n) => n.id === id)?.container?.machine;
    for (const replica of plan.replicasToReassign) {
      const sameMachinePenalty = (id: string) => Number(machineOf(id) === machineOf(replica.id));
      const [bestEntry] = [...replicaCounts].sort(
        (a, b) => sameMachinePenalty(a[0]) - sameMachinePenalty(b[0]) || a[1] - b[1],
      );
      const node = handlesById.get(replica.id);
      const master = bestEntry && handlesById.get(bestEntry[0]);
      if (!bestEntry || !node || !master) throw new Failure(text('Node {0} no longer exists.', replica.name));
      replicaCounts.set(bestEntry[0], bestEntry[1] + 1);
      await operation.assertLockHeld?.();
      operation.reportStep(text('{0} follows {1}', node.name, master.name));
      await this.#retryWhileLoading(() => clusterReplicate(node, master));
      await waitForLinkUp(node, operation.signal, FULL_SYNC_TIMEOUT_MS);
    }
    const respondingNodes = topology.nodes.filter(observedRole).flatMap((n) => handlesById.get(n.id) ?? []);
    await this.#retryWhileLoading(() => waitForClusterAgreement(respondingNodes, operation.signal));
  }
}

/** The engine serializes part of the work anyway. */
const MAX_CONCURRENT_REMOVALS = 3;

/**
 * Removes nodes that a topology no longer needs: stops their servers, makes all others forget them, then removes their
 * containers and volumes. The containers stay until no node knows them, so after an interruption, running it again
 * continues where it stopped.
 * @throws Failure, Cancelled, NoRouteError, NoReplyError, ServerError
 */
export async function forgetAndRemoveNodes(
  scope: TopologyOperationScope,
  removedNodes: readonly NodeBeingRemoved[],
): Promise<void> {
  const { monitor, topology, operation } = scope;
  const engine = await monitor.connect();
  const nodes = await respondingNodeHandles(monitor, topology, removedNodes);
  await operation.assertLockHeld?.();
  // Stopped servers cannot introduce themselves again.
  await forEachLimit(removedNodes, MAX_CONCURRENT_REMOVALS, async (removedNode) => {
    operation.reportStep(text('Stopping {0}', removedNode.name));
    await stopContainer(engine, removedNode.containerId, {}, operation.signal);
  });
  if (topology.shape === 'cluster') {
    operation.reportStep(text('The other nodes forget {0}', joinNames(removedNodes)));
    await makeClusterForgetNodes(nodes, removedNodes, operation.signal);
  }
  await makeSentinelsForgetNodes(scope, nodes, removedNodes);
  if (removedNodes.some(({ role }) => role !== 'sentinel')) await assertMastersSurvived(scope, removedNodes);
  await operation.assertLockHeld?.();
  // Containers and volumes that are already gone are ignored.
  await forEachLimit(removedNodes, MAX_CONCURRENT_REMOVALS, async (removedNode) => {
    operation.reportStep(text('Removing {0}', removedNode.name));
    await removeContainer(engine, removedNode.containerId);
    if (removedNode.volume !== undefined) await removeVolume(engine, removedNode.volume);
  });
  const listedIds = new Set((await listTopologyContainers(engine)).map(({ facts }) => facts.id));
  const stillListed = removedNodes.find(({ containerId }) => listedIds.has(containerId));
  if (stillListed)
    throw new Failure(text('The engine still lists the container of {0}', stillListed.name), {
      remedies: ['retry', 'showLog'],
    });
}

/** If a master has died or restarted since the snapshot, a removed node's volume may hold the last copy. @throws Failure */
async function assertMastersSurvived(
  scope: TopologyOperationScope<TopologyReader>,
  removedNodes: readonly NodeBeingRemoved[],
): Promise<void> {
  const { monitor, topology: topologyBefore } = scope;
  const runIds = new Set(
    (await monitor.queryNodesOrThrow(topologyBefore.id, { retry: true })).nodes.map(runIdOf),
  );
  const lostMaster = topologyBefore.nodes
    .filter(({ container }) => !removedNodes.some(({ containerId }) => containerId === container?.id))
    .find((node) => observedRole(node) === 'master' && !runIds.has(runIdOf(node)));
  if (!lostMaster) return;
  const names = joinNames(removedNodes);
  throw new Failure(
    text(
      '{0} was stopped but not removed, because the master {1} has failed in the meantime and the stopped node’s data may be needed',
      names,
      lostMaster.name,
    ),
    {
      next: text('Use {0} to see what is wrong.', userActionTitle('showStatus')),
      remedies: ['openDashboard'],
    },
  );
}

/** The nodes that an addition has created so far, as listed by the engine. @throws Failure */
export async function listNodesOfAddition(engine: Engine, additionId: string): Promise<NodeBeingRemoved[]> {
  const rows = await listTopologyContainers(engine);
  return rows.flatMap(({ nodeLabels: labels, facts, rawLabels }) => {
    if (!labels || rawLabels[LABEL.addition] !== additionId) return [];
    const { node: name, role, port } = labels;
    return { name, role, ip: facts.ip, port, containerId: facts.id, volume: facts.volumeName };
  });
}
