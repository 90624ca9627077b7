import { Failure } from '../../../core/model/failure';
import { isAbsent, isPresent } from '../../../core/model/node-presence';
import { NEVER, type OperationContext, refuseLoss } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import type { NodeControl } from '../../../core/monitor/roles';
import { rest } from '../../../core/wait';
import { failingOver } from '../../failover/plan-failover';
import type { Task } from '../../nodes/node-handle';
import { settleAll } from '../../nodes/wait';
import { describeLoss, type Plan, type Start, stepsOf } from './decision';
import { findShards } from './find-shards';
import { ShardReader } from './shard-reader';

export interface StartOptions extends Pick<Start, 'afterPartition'> {
  /** It is the second half of a restart. */
  readonly comesBack?: boolean;
  /** It ends the fault of a drill, so it keeps the servers from no failover. */
  readonly isFault?: boolean | undefined;
  /** Ids of nodes whose files are known to lack writes. */
  readonly unsaved?: readonly string[];
}

export interface ShardPlan extends Plan {
  readonly reader: ShardReader;
}

/** By then sentinels have ended a failover that is in progress, and servers have loaded their data. In ms. */
const SETTLED_MS = 60_000;

/** Plans the start of nodes for each shard that it affects. It changes nothing. @throws Failure, Cancelled */
export async function planStarts(
  monitor: NodeControl,
  topology: TopologySnapshot,
  nodes: readonly string[],
  operation: OperationContext,
  { comesBack = false, isFault, unsaved, afterPartition }: StartOptions = {},
): Promise<ShardPlan[]> {
  const starting = topology.nodes.filter(({ id }) => nodes.includes(id));
  // Its nodes have no roles or data yet.
  if (topology.state === 'incomplete' || topology.state === 'creating') return [];
  const shards = await findShards(monitor, topology);
  const acceptsLoss = isFault === true || operation.acceptLoss === true;
  const isLesson = isFault === true || Boolean(topology.exercise);
  const plans = shards.flatMap((shard) => {
    const isVoter = (id: string): boolean => shards.some((other) => other !== shard && other.named === id);
    const startsVoters = starting.some(
      (node) => !isPresent(node) && (node.intended === 'sentinel' || isVoter(node.id)),
    );
    const isAffected = startsVoters || starting.some((node) => shard.nodes.includes(node));
    // Servers in one container cannot be started apart.
    if (!isAffected || new Set(shard.nodes.map(({ container }) => container?.id)).size < 2) return [];
    const reader = new ShardReader(monitor, topology, shard, operation);
    const action = {
      kind: 'start',
      nodes,
      acceptsLoss,
      comesBack,
      startsVoters,
      isLesson,
      afterPartition,
    } as const;
    const planned = reader.plan(action, { unsaved });
    return planned.finally(() => reader.close()).then((plan) => ({ ...plan, reader }));
  });
  return settleAll(plans);
}

/** Like {@link planStarts}, but waits for what the plan depends on, and refuses a loss. @throws LossRefused, Failure, Cancelled */
export async function planSafeStarts(
  task: Task,
  nodeIds: readonly string[],
  options: StartOptions,
): Promise<ShardPlan[]> {
  const { monitor, operation } = task;
  for (const end = performance.now() + SETTLED_MS; ; await rest(500, operation.signal)) {
    const topology = await monitor.query(task.topology.id);
    const plans = await planStarts(monitor, topology, nodeIds, operation, options);
    const losses = plans.flatMap(({ reader, losses }) =>
      losses.map((loss) => ({
        ...describeLoss(loss, (id) => reader.node(id).name, isAbsent(reader.node(loss.node))),
        kind: loss.kind,
        node: reader.node(loss.node),
      })),
    );
    const silent = losses.find(({ kind }) => kind === 'unasked');
    if (silent) {
      const { what, next, node } = silent;
      // A paused node will not respond by itself, while a running one may still be loading its data.
      if (node.container?.state === 'paused')
        throw new Failure(what, { why: `${node.name}: ${node.container.status}`, next });
      operation.step(text('Waiting for {0} to respond', node.name));
      if (performance.now() < end) continue;
      throw new Failure(what, {
        why: `${node.name} does not answer`,
        next: text('Start the replicas first.'),
      });
    }
    if (losses[0]) refuseLoss(operation, [losses[0].what], losses[0].next);
    const promotes = plans.some(({ steps }) => stepsOf(steps, 'promote').length > 0);
    if (!promotes || failingOver(topology) === undefined || performance.now() > end) return plans;
    operation.step(text('Waiting for the sentinels to finish their failover'));
  }
}

/** Those of some stopped masters that would come back with less than a replica has. @throws Failure */
export async function outdatedMasters(
  monitor: NodeControl,
  topology: TopologySnapshot,
  nodeIds: readonly string[],
): Promise<string[]> {
  if (nodeIds.length === 0) return [];
  const plans = await planStarts(monitor, topology, nodeIds, { signal: NEVER, step() {}, acceptLoss: true });
  return plans.flatMap(({ steps }) => stepsOf(steps, 'promote').map(({ other }) => other));
}
