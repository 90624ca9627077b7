import { Failure } from '../../core/model/failure';
import { isPausedOrCutOff, isRunningAndConnected } from '../../core/model/node-presence';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { cancelableDelay } from '../../core/wait';
import { type ShardActionPlan, type StartAction, stepsOfKind } from '../newest-copy/decision';
import { describeShardLoss } from '../newest-copy/describe-loss';
import { findShards } from '../newest-copy/find-shards';
import { ShardReader } from '../newest-copy/shard-reader';
import { findFailingOverSentinel } from '../nodes/shard-roles';
import type { Task } from '../nodes/task';
import { settleAll } from '../nodes/wait';

export interface StartNodesOptions extends Pick<StartAction, 'afterPartition'> {
  /** Whether the start is the second half of a restart. */
  readonly comesBack?: boolean;
  /** Whether the start ends the fault of a drill. It then prevents no failover. */
  readonly isFault?: boolean | undefined;
  /** Ids of nodes whose files are known to lack writes. */
  readonly unsaved?: readonly string[];
}

export interface ShardPlan extends ShardActionPlan {
  readonly reader: ShardReader;
}

/** Within this time, sentinels end a failover that is in progress, and servers load their data. */
const SETTLE_TIMEOUT_MS = 60_000;

/** Plans the start of nodes for each shard that it affects. It changes nothing. @throws Failure, Cancelled */
export async function planStarts(
  monitor: NodeControl,
  topology: TopologySnapshot,
  nodeIds: readonly string[],
  operation: OperationContext,
  { comesBack = false, isFault, unsaved, afterPartition }: StartNodesOptions = {},
): Promise<ShardPlan[]> {
  const starting = topology.nodes.filter(({ id }) => nodeIds.includes(id));
  // The nodes of such a topology have no roles or data yet.
  if (topology.state === 'incomplete' || topology.state === 'creating') return [];
  const shards = await findShards(monitor, topology);
  const acceptsLoss = isFault === true || operation.acceptLoss === true;
  const isUnassisted = isFault === true || Boolean(topology.manual);
  const plans = shards.flatMap((shard) => {
    const isVoter = (id: string): boolean =>
      shards.some((other) => other !== shard && other.namedMasterId === id);
    const startsVoters = starting.some(
      (node) => !isRunningAndConnected(node) && (node.intended === 'sentinel' || isVoter(node.id)),
    );
    const isAffected = startsVoters || starting.some((node) => shard.nodes.includes(node));
    // Servers in one container cannot be started apart.
    if (!isAffected || new Set(shard.nodes.map(({ container }) => container?.id)).size < 2) return [];
    const reader = new ShardReader(monitor, topology, shard, operation);
    const action = {
      kind: 'start',
      nodes: nodeIds,
      acceptsLoss,
      comesBack,
      startsVoters,
      isUnassisted,
      afterPartition,
    } as const;
    const pendingPlan = reader.plan(action, { unsaved });
    return pendingPlan.finally(() => reader.close()).then((plan) => ({ ...plan, reader }));
  });
  return settleAll(plans);
}

/** Like {@link planStarts}, but waits for what the plan depends on, and refuses a loss. @throws LossRefused, Failure, Cancelled */
export async function planSafeStarts(
  task: Task,
  nodeIds: readonly string[],
  options: StartNodesOptions,
): Promise<ShardPlan[]> {
  const { monitor, operation } = task;
  for (
    const deadline = performance.now() + SETTLE_TIMEOUT_MS;
    ;
    await cancelableDelay(500, operation.signal)
  ) {
    const topology = await monitor.query(task.topology.id);
    const plans = await planStarts(monitor, topology, nodeIds, operation, options);
    const losses = plans.flatMap(({ reader, losses }) =>
      losses.map((loss) => ({
        ...describeShardLoss(loss, (id) => reader.node(id).name, isPausedOrCutOff(reader.node(loss.node))),
        kind: loss.kind,
        node: reader.node(loss.node),
      })),
    );
    const unaskedLoss = losses.find(({ kind }) => kind === 'unasked');
    if (unaskedLoss) {
      const { what, next, node } = unaskedLoss;
      // A paused node will not respond by itself, while a running one may still be loading its data.
      if (node.container?.state === 'paused')
        throw new Failure(what, { why: `${node.name}: ${node.container.status}`, next });
      operation.step(text('Waiting for {0} to respond', node.name));
      if (performance.now() < deadline) continue;
      throw new Failure(what, {
        why: `${node.name} does not answer`,
        next: text('Start the replicas first.'),
      });
    }
    if (losses[0]) refuseLoss(operation, [losses[0].what], losses[0].next);
    const hasPromotion = plans.some(({ steps }) => stepsOfKind(steps, 'promote').length > 0);
    if (!hasPromotion || findFailingOverSentinel(topology) === undefined || performance.now() > deadline)
      return plans;
    operation.step(text('Waiting for the sentinels to finish their failover'));
  }
}

/** The given stopped masters that would come back with less data than a replica has. @throws Failure */
export async function findOutdatedMasters(
  monitor: NodeControl,
  topology: TopologySnapshot,
  nodeIds: readonly string[],
): Promise<string[]> {
  if (nodeIds.length === 0) return [];
  const plans = await planStarts(monitor, topology, nodeIds, {
    signal: NEVER_ABORTED,
    step() {},
    acceptLoss: true,
  });
  return plans.flatMap(({ steps }) => stepsOfKind(steps, 'promote').map(({ other }) => other));
}
