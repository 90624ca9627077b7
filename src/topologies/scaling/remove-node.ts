import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { removeContainer, stopContainer } from '../../core/docker/containers/containers';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { removeVolume } from '../../core/docker/volumes/volumes';
import { assertChecks } from '../../core/model/checks';
import { ownSlots } from '../../core/model/cluster-facts';
import {
  addChangesToFailure,
  Cancelled,
  causedBy,
  errorMessage,
  Failure,
  throwIfCancelled,
} from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer, runIdOf, topologyStructure } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl, TopologyReader } from '../../core/monitor/roles';
import { isLoading } from '../../core/redis/reply';
import { LABEL } from '../../core/stored/labels';
import { waitForLinkUp } from '../create/configure-replication';
import { markComplete, VERIFICATION_TIMEOUT_MS } from '../create/create-topology';
import { waitForClusterAgreement } from '../create/form-cluster';
import { nodeRef } from '../failover/failover-plan';
import { runFailover } from '../failover/run-failover';
import {
  nodeHandles,
  type RemovedNode,
  readClusterView,
  remainingNodes,
  toRemovedNode,
} from '../nodes/node-handle';
import { wrapServerError } from '../nodes/server-errors';
import type { Task, Work } from '../nodes/task';
import { forEachLimit, NotYet, waitUntil } from '../nodes/wait';
import { preserveNonKeyData } from '../slots/copy-non-key-data';
import { type MoveOptions, moveSlots } from '../slots/move-slots';
import { copyCaKey } from '../tls/topology-certificates';
import { checkTopology } from '../verify/verify-topology';
import { forgetInCluster, forgetInSentinels } from './forget-nodes';
import { clusterReplicate, FULL_SYNC_TIMEOUT_MS } from './join-cluster';
import { setQuorum } from './join-nodes';
import { withoutReplicaMigration } from './keep-roles';
import { describeLastCopyLoss } from './last-copy';
import { planNodeRemoval, type RemovalPlan, type RemovalStrategy } from './plan-removal';

/**
 * Removes a node from a topology, with its container and volume. First its role is reassigned: a master fails over, or
 * its slots move and its replicas follow other masters. Then the other nodes forget it. After cancellation or failure
 * the topology still works, and running it again continues from the state that the servers report.
 * @param strategy one of the options that planNodeRemoval returns for the node
 * @returns remarks, such as on losses that the user has accepted
 * @throws LossRefused; Failure naming the node that did not respond as expected; Cancelled
 */
export async function removeNode(
  { monitor, operation }: Work,
  migrations: MigrationRegistry,
  topologyId: string,
  nodeId: string,
  strategy: RemovalStrategy,
  options: MoveOptions = {},
): Promise<Text[]> {
  const steps = new RemovalSteps(monitor, topologyId, operation);
  let { topology, plan } = await steps.replan(nodeId, strategy);
  refuseLastCopyLoss(plan, operation);
  const remarks: Text[] = [];
  const completedChanges: Text[] = [];
  try {
    if (plan.successor) {
      const outcome = await runFailover(monitor, topologyId, plan.successor.id, operation);
      remarks.push(...(outcome.remarks ?? []));
      completedChanges.push(text('{0} has already become master.', outcome.to));
      ({ topology, plan } = await steps.replan(nodeId, 'leave'));
      // If the new master has died since, that is not the loss that the user may have accepted.
      refuseLastCopyLoss(plan, { acceptLoss: false });
    } else if (plan.way !== 'leave') {
      remarks.push(...(await steps.drainMaster(topology, plan, migrations, options)));
      topology = await steps.queryTopology();
    } else remarks.push(...(await preserveNonKeyData(monitor, topology, plan.leavers, operation, 'copy')));
    throwIfCancelled(operation.signal);
    return [...remarks, ...(await steps.removeAndVerify(topology, plan))];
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
export async function removeSpareNodes(
  { monitor, operation }: Work,
  topologyId: string,
  nodeIds: readonly string[],
): Promise<Text[]> {
  const steps = new RemovalSteps(monitor, topologyId, operation);
  const topology = await steps.queryTopology();
  const nodesToRemove = topology.nodes.filter(({ id }) => nodeIds.includes(id));
  const remaining = { ...topology, nodes: topology.nodes.filter((n) => !nodesToRemove.includes(n)) };
  const removedNodes = nodesToRemove.map(nodeRef);
  const [node] = removedNodes;
  if (!node) return [];
  for (const candidate of nodesToRemove) {
    const why = whyNeeded(candidate, topology, remaining);
    if (why)
      throw new Failure(text('{0} cannot be removed: {1}', candidate.name, why), {
        next: text('Use {0} to see what is wrong.', userAction('showStatus')),
      });
  }
  try {
    if (topology.shape === 'cluster')
      for (const removedNode of removedNodes) await steps.waitUntilSlotless(remaining, removedNode);
    const inheritanceRemarks = await preserveNonKeyData(monitor, topology, removedNodes, operation, 'copy');
    throwIfCancelled(operation.signal);
    return [
      ...inheritanceRemarks,
      ...(await steps.removeAndVerify(topology, { node, leavers: removedNodes, quorum: undefined })),
    ];
  } catch (error) {
    throw wrapServerError(text('{0} was not removed', joinNames(removedNodes)), error);
  } finally {
    await monitor.relistAfterOperation();
  }
}

function whyNeeded(
  node: NodeSnapshot,
  topology: TopologySnapshot,
  { nodes: others }: TopologySnapshot,
): Text | undefined {
  const unresponsiveNode = others.find((other) => observedRole(other) === undefined);
  if (unresponsiveNode) return text('{0} is not responding', unresponsiveNode.name);
  if (openSlots(topology).length > 0) return text('Slots are being migrated, or were left open');
  if (observedRole(node) === 'master' && (topology.shape !== 'cluster' || ownSlots(node).length > 0))
    return text('{0} became master', node.name);
  // The keys of a shard that leaves as a whole have moved with its slots.
  return others.some(({ shard }) => shard === node.shard) ? describeLastCopyLoss(topology, node) : undefined;
}

function refuseLastCopyLoss({ loss }: RemovalPlan, operation: Pick<OperationContext, 'acceptLoss'>): void {
  if (loss)
    refuseLoss(
      operation,
      [loss],
      text('To keep the data, use {0} or {1} first.', userAction('failover'), userAction('repair')),
    );
}

const SLOT_RELEASE_TIMEOUT_MS = 20_000;

type RemovalTarget = Pick<RemovalPlan, 'node' | 'leavers' | 'quorum'>;

/** The steps by which nodes leave a topology. */
class RemovalSteps {
  constructor(
    private readonly monitor: NodeControl,
    private readonly topologyId: string,
    private readonly operation: OperationContext,
  ) {}

  async queryTopology(): Promise<TopologySnapshot> {
    await this.monitor.connect();
    return this.monitor.query(this.topologyId);
  }

  /** Plans the removal from the current state. @throws Failure when this option is no longer available */
  async replan(nodeId: string, strategy: RemovalStrategy) {
    const topology = await this.queryTopology();
    const name = topology.nodes.find((n) => n.id === nodeId)?.name ?? nodeId;
    const removal = planNodeRemoval(topology, nodeId);
    if (removal.kind === 'cannot') throw new Failure(text('{0} cannot be removed: {1}', name, removal.why));
    const plan = removal.plans.find((p) => p.way === strategy);
    if (!plan)
      throw new Failure(text('{0} can no longer be removed with the chosen method', name), {
        next: text(
          'Use {0} again, and choose one of the methods that it offers now.',
          userAction('removeNode'),
        ),
      });
    return { topology, plan };
  }

  /** Moves a master's slots away, and its remaining replicas to other masters. */
  async drainMaster(
    topology: TopologySnapshot,
    plan: RemovalPlan,
    migrations: MigrationRegistry,
    options: MoveOptions,
  ): Promise<readonly Text[]> {
    const { monitor, operation } = this;
    let remarks: readonly Text[] = [];
    if (plan.moves.length > 0) {
      const moveResult = await withoutReplicaMigration(monitor, [...plan.leavers, ...plan.repointed], () =>
        moveSlots({ monitor, operation }, migrations, topology.id, plan.moves, options),
      );
      if (moveResult.outcome === 'cancelled') throw new Cancelled();
      remarks = moveResult.remarks;
    }
    await this.waitUntilSlotless(topology, plan.node);
    // Also after a move, during which a client may have loaded a library.
    const drainedTopology = await monitor.query(topology.id);
    const inheritanceRemarks = await preserveNonKeyData(
      monitor,
      drainedTopology,
      plan.leavers,
      operation,
      'copy',
    );
    await this.#repointReplicas(plan);
    return [...remarks, ...inheritanceRemarks];
  }

  /**
   * Repeats a step while a node refuses it with LOADING. If {@link withoutReplicaMigration} could not prevent it, a
   * drained master and its replicas begin to copy the data of the new owner, at a moment that we cannot know.
   */
  #retryWhileLoading(step: () => Promise<void>): Promise<void> {
    const { operation } = this;
    const what = text('Waiting for the nodes to load their data');
    let isReported = false;
    const attempt = () =>
      step().catch((error: unknown) => {
        if (!isLoading(error)) throw error;
        if (!isReported) operation.step(what);
        isReported = true;
        return new NotYet(errorMessage(error));
      });
    return waitUntil(what, attempt, {
      signal: operation.signal,
      timeoutMs: FULL_SYNC_TIMEOUT_MS,
      everyMs: 100,
    });
  }

  async removeAndVerify(topology: TopologySnapshot, plan: RemovalTarget): Promise<Text[]> {
    const { monitor, operation } = this;
    const removedIds = new Set(plan.leavers.map((removedNode) => removedNode.id));
    const remaining = { ...topology, nodes: topology.nodes.filter((n) => !removedIds.has(n.id)) };
    // The removed node may hold the completeness mark and the key of the certificate authority, so a remaining node gets
    // both.
    const remainingContainers = [...remaining.nodes]
      .sort((a, b) => a.index - b.index)
      .map(requireContainer)
      .filter(({ machineIsAway }) => !machineIsAway);
    const [firstContainer] = remainingContainers;
    if (firstContainer) {
      const engine = await monitor.connect();
      await markComplete(engine, remainingContainers);
      if (topology.spec?.tls) await copyCaKey(engine, topology, firstContainer.id);
    }
    const removed = topology.nodes.filter((n) => removedIds.has(n.id)).map(toRemovedNode);
    await forgetAndErase({ monitor, topology, operation }, removed);
    // From here on the node is gone, so errors must not suggest removing it again.
    if (plan.quorum !== undefined) await this.#lowerQuorum(remaining, plan.node, plan.quorum);
    return this.#checkRemaining(remaining, plan.node);
  }

  async #lowerQuorum(remaining: TopologySnapshot, removed: NodeRef, quorum: number): Promise<void> {
    try {
      const sentinels = (await remainingNodes(this.monitor, remaining)).filter((m) => m.role === 'sentinel');
      await setQuorum(sentinels, monitoredMasterName(remaining), quorum);
    } catch (error) {
      throw new Failure(
        text('{0} was removed, but the quorum was not changed on every sentinel', removed.name),
        {
          why: errorMessage(error),
          next: text(
            'Run "{0}" on each sentinel.',
            `SENTINEL SET ${monitoredMasterName(remaining)} quorum ${quorum}`,
          ),
          remedies: ['showLog'],
          cause: error,
        },
      );
    }
  }

  async #checkRemaining(remaining: TopologySnapshot, removed: NodeRef): Promise<Text[]> {
    const { monitor, operation } = this;
    // A node that was already unresponsive would fail checks that are not about it.
    const unresponsiveNode = remaining.nodes.find((n) => observedRole(n) === undefined);
    if (unresponsiveNode)
      return [
        text('The remaining nodes were not checked, because {0} is not responding.', unresponsiveNode.name),
      ];
    operation.step(text('Checking the remaining nodes'));
    try {
      const expectation = {
        shape: remaining.shape,
        name: monitoredMasterName(remaining),
        rejectsRemovedNodes: true,
      };
      assertChecks(
        await checkTopology(
          expectation,
          await nodeHandles(monitor, remaining),
          VERIFICATION_TIMEOUT_MS,
          NEVER_ABORTED,
        ),
      );
      return [];
    } catch (error) {
      throw new Failure(text('{0} was removed, but the remaining nodes have a problem', removed.name), {
        ...causedBy(error),
        next: text('Use {0} to see what is wrong.', userAction('showStatus')),
        remedies: ['openDashboard', 'showLog'],
        about: remaining.id,
      });
    }
  }

  /**
   * Waits until every node knows that a master has no slots left: a node that believes otherwise refuses to forget it.
   */
  waitUntilSlotless(topology: TopologySnapshot, node: NodeRef): Promise<void> {
    const { monitor, operation } = this;
    const what = text('waiting for every node to see that {0} has no slots', node.name);
    const isOwner = ({ ip, port, slots }: ClusterPeer) =>
      ip === node.ip && port === node.port && slots.length > 0;
    return this.#retryWhileLoading(async () => {
      const nodes = await remainingNodes(monitor, topology);
      const check = async (): Promise<true | NotYet> => {
        const views = await Promise.all(nodes.map(readClusterView));
        const outdatedNodes = nodes.filter((_, i) => views[i]?.peers.some(isOwner));
        return (
          outdatedNodes.length === 0 ||
          new NotYet(`${joinNames(outdatedNodes)} still list it as an owner of slots`)
        );
      };
      await waitUntil(what, check, {
        signal: operation.signal,
        timeoutMs: SLOT_RELEASE_TIMEOUT_MS,
        everyMs: 50,
      });
    });
  }

  /**
   * Distributes the replicas of a removed master among the masters with the fewest replicas. On a Swarm, masters on
   * another machine than the replica's come first.
   * @throws Failure, Cancelled
   */
  async #repointReplicas(plan: RemovalPlan): Promise<void> {
    const { monitor, topologyId, operation } = this;
    if (plan.repointed.length === 0) return;
    const topology = await monitor.query(topologyId);
    const nodes = await nodeHandles(monitor, topology);
    const byId = new Map(topology.nodes.map((n, i) => [n.id, nodes[i]]));
    const stays = ({ id }: NodeSnapshot): boolean =>
      ![...plan.leavers, ...plan.repointed].some((n) => n.id === id);
    // The remaining masters with slots, by id, with the number of replicas that stay with each.
    const replicaCounts = new Map<string, number>();
    for (const { master, replicas } of topologyStructure(topology).shards)
      if (master && stays(master) && ownSlots(master).length > 0)
        replicaCounts.set(master.id, replicas.filter(stays).length);
    const machineOf = (id: string) => topology.nodes.find((n) => n.id === id)?.container?.machine;
    for (const replica of plan.repointed) {
      const sameMachinePenalty = (id: string) => Number(machineOf(id) === machineOf(replica.id));
      const [bestEntry] = [...replicaCounts].sort(
        (a, b) => sameMachinePenalty(a[0]) - sameMachinePenalty(b[0]) || a[1] - b[1],
      );
      const node = byId.get(replica.id);
      const master = bestEntry && byId.get(bestEntry[0]);
      if (!bestEntry || !node || !master) throw new Failure(text('Node {0} no longer exists.', replica.name));
      replicaCounts.set(bestEntry[0], bestEntry[1] + 1);
      await operation.proveLock?.();
      operation.step(text('{0} follows {1}', node.name, master.name));
      await this.#retryWhileLoading(() => clusterReplicate(node, master));
      await waitForLinkUp(node, operation.signal, FULL_SYNC_TIMEOUT_MS);
    }
    const respondingNodes = topology.nodes.filter(observedRole).flatMap((n) => byId.get(n.id) ?? []);
    await this.#retryWhileLoading(() => waitForClusterAgreement(respondingNodes, operation.signal));
  }
}

/** The engine serializes part of the work anyway. */
const MAX_CONCURRENT_REMOVALS = 3;

/**
 * Removes nodes that a topology no longer needs: stops their servers, makes all others forget them, then removes their
 * containers and volumes. The containers stay until no node knows them, so after an interruption, running it again
 * continues where it stopped.
 * @throws Failure, Cancelled, NoRoute, NoReply, ServerError
 */
export async function forgetAndErase(task: Task, removed: readonly RemovedNode[]): Promise<void> {
  const { monitor, topology, operation } = task;
  const engine = await monitor.connect();
  const nodes = await remainingNodes(monitor, topology, removed);
  await operation.proveLock?.();
  // Stopped servers cannot introduce themselves again.
  await forEachLimit(removed, MAX_CONCURRENT_REMOVALS, async (removedNode) => {
    operation.step(text('Stopping {0}', removedNode.name));
    await stopContainer(engine, removedNode.containerId, {}, operation.signal);
  });
  if (topology.shape === 'cluster') {
    operation.step(text('The other nodes forget {0}', joinNames(removed)));
    await forgetInCluster(nodes, removed, operation.signal);
  }
  await forgetInSentinels(task, nodes, removed);
  if (removed.some(({ role }) => role !== 'sentinel')) await assertMastersSurvived(task, removed);
  await operation.proveLock?.();
  // Containers and volumes that are already gone are ignored.
  await forEachLimit(removed, MAX_CONCURRENT_REMOVALS, async (removedNode) => {
    operation.step(text('Removing {0}', removedNode.name));
    await removeContainer(engine, removedNode.containerId);
    if (removedNode.volume !== undefined) await removeVolume(engine, removedNode.volume);
  });
  const listedIds = new Set((await listTopologyContainers(engine)).map(({ facts }) => facts.id));
  const stillListed = removed.find(({ containerId }) => listedIds.has(containerId));
  if (stillListed)
    throw new Failure(text('The engine still lists the container of {0}', stillListed.name), {
      remedies: ['retry', 'showLog'],
    });
}

/** If a master has died or restarted since the snapshot, a removed node's volume may hold the last copy. @throws Failure */
async function assertMastersSurvived(
  task: Task<TopologyReader>,
  removed: readonly RemovedNode[],
): Promise<void> {
  const { monitor, topology: topologyBefore } = task;
  const runIds = new Set((await monitor.query(topologyBefore.id, { retry: true })).nodes.map(runIdOf));
  const lostMaster = topologyBefore.nodes
    .filter(({ container }) => !removed.some(({ containerId }) => containerId === container?.id))
    .find((node) => observedRole(node) === 'master' && !runIds.has(runIdOf(node)));
  if (!lostMaster) return;
  const names = joinNames(removed);
  throw new Failure(
    text(
      '{0} was stopped but not removed, because the master {1} has failed in the meantime and the stopped node’s data may be needed',
      names,
      lostMaster.name,
    ),
    {
      next: text('Use {0} to see what is wrong.', userAction('showStatus')),
      remedies: ['openDashboard'],
    },
  );
}

/** The nodes that an addition has created so far, as listed by the engine. @throws Failure */
export async function listNodesOfAddition(engine: Engine, additionId: string): Promise<RemovedNode[]> {
  const rows = await listTopologyContainers(engine);
  return rows.flatMap(({ labels, facts, rawLabels }) => {
    if (!labels || rawLabels[LABEL.addition] !== additionId) return [];
    const { node: name, role, port } = labels;
    return { name, role, ip: facts.ip, port, containerId: facts.id, volume: facts.volumeName };
  });
}
