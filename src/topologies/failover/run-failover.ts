import { isLoadingData } from '../../core/model/answers/node-answers';
import { Cancelled, errorMessage, Failure, nothingChanged, throwIfCancelled } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { votingMasters } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { awaitLoading } from '../nodes/await-loading';
import { connectNodes, failWith, retryable, type Task } from '../nodes/node-handle';
import { pausingOf } from '../nodes/pause-writes';
import { checkReadiness, readConsequences } from './check-readiness';
import { failOverCluster } from './cluster-failover';
import { type FailoverOutcome, nodeByRef, nodeRef, type SwitchPlan } from './failover-plan';
import { planFailover, shardFor } from './plan-failover';
import { leftLoading, rejoinAsReplicas } from './rejoin-as-replica';
import { prepareSavingRoles } from './save-roles';
import { failOverSentinel, readDeployment } from './sentinel-failover';
import {
  type FailoverContext,
  type FailoverOptions,
  failOverReplication,
  NotFollowing,
  StepLog,
} from './switch-roles';
import { untilElectable } from './until-electable';

/**
 * Fails a master over to a replica without losing an acknowledged write. Returns when the roles have changed, every
 * replica follows, and every sentinel and node agrees. Until the replica is promoted, cancellation and failures leave
 * the topology unchanged and accepting writes; after that, the failover runs to completion.
 * @param nodeId the replica to promote, or a master to replace by its most up-to-date replica; undefined where there is
 *   only one master
 * @param confirmed the plan that the user has seen, if any
 * @throws Failure if another master or replica than in the confirmed plan would change its role, or naming the node that
 *   did not respond as expected; Cancelled
 */
export async function runFailover(
  monitor: NodeControl,
  topologyId: string,
  nodeId: string | undefined,
  operation: OperationContext,
  confirmed?: SwitchPlan,
  options: FailoverOptions = {},
): Promise<FailoverOutcome> {
  await monitor.connect();
  const asked = await monitor.query(topologyId);
  // A replica refuses REPLICAOF while it loads, and would go on following the old master.
  const shard = shardFor(asked, nodeId);
  const loading = shard?.master ? shard.replicas.filter(isLoadingData) : [];
  const topology = await awaitLoading(monitor, asked, loading, operation);
  const plan = planFailover(topology, nodeId);
  if (plan.kind === 'cannot')
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  // If the chosen replica has become master in the meantime, the new plan would demote it.
  if (confirmed && (plan.master.id !== confirmed.master.id || plan.to.id !== confirmed.to.id))
    throw new Failure(text('The topology has changed since the plan was shown'), {
      next: nothingChanged(text('Run the command again to see the current plan.')),
      remedies: ['retry'],
    });
  try {
    return await execute({ monitor, topology, operation }, plan, options);
  } finally {
    await monitor.askAll(topologyId);
  }
}

/** Executes a failover plan. @throws Failure, Cancelled */
export async function execute(
  task: Task,
  plan: SwitchPlan,
  options: FailoverOptions = {},
): Promise<FailoverOutcome> {
  const { monitor, topology, operation } = task;
  const actor = await connectNodes(task);
  const steps = new StepLog(operation, monitor.log);
  const roles = { master: actor(plan.master), to: actor(plan.to), others: plan.others.map(actor) };
  const readiness = await checkReadiness(task, roles).catch(
    failWith(text('{0} could not be failed over', plan.master.name)),
  );
  let isPromoted = false;
  const context: FailoverContext = {
    plan,
    pausing: pausingOf(monitor, plan.master.id, plan.pauseMethod),
    ...roles,
    isWritable: readiness.isWritable,
    steps,
    signal: operation.signal,
    ...options,
    saveRoles: await prepareSavingRoles(task),
    onPromoted: () => {
      isPromoted = true;
    },
  };
  const sentinels = plan.sentinels.map(actor);
  steps.note(text('Failing over from {0} to {1}', plan.master.name, plan.to.name));
  const outcome = await perform().catch(async (error: unknown) => {
    // Sentinels and clusters reconfigure a returning node by themselves.
    if (isPromoted && plan.method === 'switch' && !(error instanceof LockLost)) {
      const rejoined = await rejoinStopped().catch((cause: unknown) => monitor.log.warn(errorMessage(cause)));
      if (error instanceof NotFollowing && rejoined?.some(({ id }) => id === error.node.id))
        throw stoppedMeanwhile(error, plan.to);
    }
    if (error instanceof Failure || error instanceof Cancelled) throw error;
    throw retryable(text('{0} could not be failed over', plan.master.name), error);
  });
  if (plan.method !== 'clusterFailover') {
    const data = plan.absent.filter((ref) => nodeByRef(topology, ref)?.intended !== 'sentinel');
    await rejoinAsReplicas(monitor, topology, data, plan.to, steps);
    steps.remarks.push(...leftLoading(topology, data));
  }
  const consequences = await readConsequences(roles.to, readiness, steps.remarks);
  return { from: plan.master.name, to: plan.to.name, ...outcome, ...consequences };

  /**
   * A node that died before it had saved its new role would otherwise return in its old one.
   * @returns the nodes that will start as replicas
   */
  async function rejoinStopped(): Promise<NodeRef[]> {
    await operation.proveLock?.();
    await monitor.relist();
    const now = monitor.store.get(topology.id) ?? topology;
    const nodes = [plan.master, ...plan.others, ...plan.absent];
    const { untold } = await rejoinAsReplicas(monitor, now, nodes, plan.to, steps);
    return nodes.filter((node) => !untold.includes(node));
  }

  async function perform() {
    // Before writes are paused: connecting through a tunnel takes longer than writers may be kept waiting.
    const everyone = [context.master, context.to, ...context.others, ...sentinels];
    await Promise.all(everyone.map(({ connection }) => connection.run(['PING'])));
    throwIfCancelled(operation.signal);
    switch (plan.method) {
      case 'switch':
        return failOverReplication(context);
      case 'announce':
      case 'monitor':
        return failOverSentinel(context, await readDeployment(task, sentinels));
      case 'clusterFailover': {
        await untilElectable(task, plan);
        const there = topology.nodes.filter((n) => n.answer.kind === 'data');
        const voters = votingMasters(topology).map(nodeRef).map(actor);
        return failOverCluster(context, there.map(nodeRef).map(actor), voters);
      }
    }
  }
}

const stoppedMeanwhile = ({ node, why, cause }: NotFollowing, master: NodeRef): Failure =>
  new Failure(text('{0} is now master, but {1} stopped during the failover', master.name, node.name), {
    why,
    next: text('Start {0}; it will come back as a replica.', node.name),
    remedies: ['showLog'],
    cause,
  });
