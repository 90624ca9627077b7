/**
 * The checks and precautions before the first of some nodes stops. master-guard.ts decides again when writes are
 * paused.
 */

import { MigrationRegistry } from '../../core/activity/running-migrations';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { joinNames } from '../../core/model/node-names';
import { hasProcess } from '../../core/model/node-presence';
import { LockLost, NEVER_ABORTED } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { cancelableDelay } from '../../core/wait';
import { assertNoOpenSlots } from '../failover/plan-failover';
import { runFailover } from '../failover/run-failover';
import { holdReplica, SENTINEL_NOTICE_DELAY_MS } from '../holds/holds';
import { type ShardActionPlan, stepsOfKind } from '../newest-copy/decision';
import { describeShardLoss } from '../newest-copy/describe-loss';
import {
  nodeIdsInSameContainers,
  type ShardNodes,
  shardsOf,
  topologiesWithNodes,
} from '../newest-copy/find-shards';
import { recordConsent } from '../newest-copy/record-stop';
import { ShardReader } from '../newest-copy/shard-reader';
import type { Remark } from '../nodes/remark';
import { shardFor } from '../nodes/shard-roles';
import { knowsOpenSlots } from '../nodes/succession';
import type { Task, Work } from '../nodes/task';
import { settleAll } from '../nodes/wait';
import { finishMigration } from '../slots/close-migration';
import type { WriteBlocks } from '../write-pause/write-blocks';
import { runBackupSteps } from './safeguards';

/** How long a replica that has just started may take to copy the data. */
const COPY_TIMEOUT_MS = 20_000;

async function previewStop(reader: ShardReader, nodes: readonly string[]): Promise<ShardActionPlan> {
  const acceptsLoss = reader.operation.acceptLoss === true;
  const action = { kind: 'stop', nodes, acceptsLoss, isPreview: true } as const;
  const masters = reader.shard.nodes.filter(
    (node) => nodes.includes(node.id) && observedRole(node) === 'master',
  );
  const areSaved =
    acceptsLoss || (await settleAll(masters.map((node) => reader.keepsData(node)))).every(Boolean);
  return reader.plan(action, { catchUpMs: areSaved ? 0 : COPY_TIMEOUT_MS });
}

interface ExpectedLosses {
  /** One warning for each kind of loss. */
  readonly warnings: Text[];
  /** The servers that cause the loss, and those of the chosen nodes that are in their containers. */
  readonly nodeIds: string[];
}

/** Finds what would be lost if the containers of these nodes stopped. @throws Failure, Cancelled */
export const findLossesOfStop = (
  monitor: NodeControl,
  nodes: readonly NodeSnapshot[],
): Promise<ExpectedLosses> => findLossesInShards(monitor, nodes, () => true);

/**
 * Finds what would be lost if these nodes were restarted: the memory of servers that have neither persistence nor
 * replicas. Whether another node is at risk shows only when it is its turn ({@link prepareRestart}).
 * @throws Failure, Cancelled
 */
export const findLossesOfRestart = (
  monitor: NodeControl,
  nodes: readonly NodeSnapshot[],
): Promise<ExpectedLosses> => findLossesInShards(monitor, nodes, (shard) => shard.nodes.length === 1);

async function findLossesInShards(
  monitor: NodeControl,
  nodes: readonly NodeSnapshot[],
  includesShard: (shard: ShardNodes) => boolean,
): Promise<ExpectedLosses> {
  const ids = nodeIdsInSameContainers(monitor, nodes);
  const droppedByShard: NodeSnapshot[][] = [];
  const affected: NodeSnapshot[] = [];
  for (const { id } of topologiesWithNodes(monitor, ids)) {
    const topology = await monitor.queryNodes(id);
    if (!topology) continue;
    const preview = async (shard: ShardNodes) => {
      const reader = new ShardReader(monitor, topology, shard, { signal: NEVER_ABORTED, step() {} });
      return { reader, ...(await previewStop(reader, ids).finally(() => reader.close())) };
    };
    for (const { reader, losses } of await settleAll(
      shardsOf(topology, ids).filter(includesShard).map(preview),
    )) {
      droppedByShard.push(losses.map(({ node }) => reader.node(node)));
      if (losses.length > 0) affected.push(...reader.shard.nodes.filter((node) => ids.includes(node.id)));
    }
  }
  const chosenNodes = nodes.filter(({ container }) =>
    affected.some((node) => node.container?.id === container?.id),
  );
  return {
    warnings: memoryLossWarnings(droppedByShard),
    nodeIds: [...new Set([...chosenNodes, ...affected].map(({ id }) => id))],
  };
}

/** @param byShard the nodes whose memory would be dropped */
function memoryLossWarnings(byShard: readonly (readonly NodeSnapshot[])[]): Text[] {
  const fullest = byShard.flatMap((nodes) =>
    nodes.toSorted((a, b) => keyCountOf(b) - keyCountOf(a)).slice(0, 1),
  );
  const respondingNodes = fullest.filter(observedRole);
  const silentNodes = fullest.filter((node) => !observedRole(node));
  const keyCount = formatCount(respondingNodes.reduce((sum, node) => sum + keyCountOf(node), 0));
  const certainLoss = respondingNodes.some((node) => keyCountOf(node) > 0)
    ? text('Data that is only in memory will be lost: {0} (keys: {1})', joinNames(respondingNodes), keyCount)
    : text(
        'Data that is only in memory will be lost: {0} (functions or search indexes)',
        joinNames(respondingNodes),
      );
  const possibleLoss = text(
    'Data that is only in memory may be lost: {0} (not responding)',
    joinNames(silentNodes),
  );
  return [
    ...(respondingNodes.length > 0 ? [certainLoss] : []),
    ...(silentNodes.length > 0 ? [possibleLoss] : []),
  ];
}

/**
 * @param mayLoseData ids of the nodes whose keys the user has agreed to lose
 * @throws LossRefused, Failure, Cancelled
 */
export async function prepareStop(
  { monitor, topology, operation }: Task,
  nodeIds: readonly string[],
  mayLoseData: readonly string[],
  blocks: WriteBlocks,
): Promise<Remark[]> {
  const readers = shardsOf(topology, nodeIds).map(
    (shard) => new ShardReader(monitor, topology, shard, operation),
  );
  try {
    const plans = await settleAll(
      readers.map(async (reader) => ({ reader, ...(await previewStop(reader, nodeIds)) })),
    );
    const dropped = plans.map(({ reader, losses }) =>
      losses.flatMap(({ node }) => (mayLoseData.includes(node) ? [] : reader.node(node))),
    );
    refuseLoss(operation, memoryLossWarnings(dropped), text('Nothing was changed.'));
    const remarks: Remark[] = [];
    for (const { reader, steps } of plans) {
      remarks.push(...(await runBackupSteps(reader, steps, blocks)));
      if (!hasMaster(reader.shard)) await guardElection(reader, steps);
    }
    return remarks;
  } finally {
    await settleAll(readers.map((reader) => reader.close()));
  }
}

const hasMaster = ({ nodes }: ShardNodes): boolean => nodes.some((node) => observedRole(node) === 'master');

/** For a shard whose master is down already. */
async function guardElection(reader: ShardReader, steps: ShardActionPlan['steps']): Promise<void> {
  const { monitor, topology, operation } = reader;
  const holds = stepsOfKind(steps, 'hold');
  for (const { node } of stepsOfKind(steps, 'giveUp')) await recordConsent(reader, reader.node(node));
  if (holds.length === 0) return;
  await operation.proveLock?.();
  await settleAll(holds.map(({ node }) => holdReplica(monitor, topology, reader.node(node))));
  await cancelableDelay(SENTINEL_NOTICE_DELAY_MS, operation.signal);
}

/**
 * If only a node's memory has the data, this waits until another node has copied it, and fails a master over.
 * @param mayLoseData whether the user has agreed to lose the keys of this node ({@link findLossesOfRestart})
 * @throws LossRefused, Failure, Cancelled; the node must not be restarted then
 */
export async function prepareRestart(
  work: Work,
  nodeId: string,
  mayLoseData: boolean,
  blocks: WriteBlocks,
): Promise<Remark[]> {
  const { monitor, operation } = work;
  const server = monitor.store.findNode(nodeId);
  if (!server) return [];
  for (const deadline = performance.now() + COPY_TIMEOUT_MS; ; await cancelableDelay(250, operation.signal)) {
    const topology = await monitor.query(server.topology.id);
    const [shard] = shardsOf(topology, [nodeId]);
    if (!shard) return [];
    const reader = new ShardReader(monitor, topology, shard, operation);
    try {
      const node = reader.node(nodeId);
      const plan = await reader.plan({ kind: 'restart', node: nodeId, acceptsLoss: false });
      const isRunning = ({ container }: NodeSnapshot): boolean => container?.state === 'running';
      const mayBeCopied =
        isRunning(node) && observedRole(node) !== 'replica' && shard.nodes.filter(isRunning).length > 1;
      if (plan.losses[0]?.kind === 'dropped' && mayBeCopied && performance.now() < deadline) {
        operation.step(text('Waiting for a replica of {0} to catch up', node.name));
        continue;
      }
      if (!mayLoseData) refuseRestart(reader, node, plan);
      const remarks = operation.acceptLoss ? [] : await runBackupSteps(reader, plan.steps, blocks);
      if (stepsOfKind(plan.steps, 'handOver').length > 0) return [await failOverBeforeRestart(reader, node)];
      if (!hasMaster(shard)) {
        const stopPlan = await reader.plan({
          kind: 'stop',
          nodes: [nodeId],
          acceptsLoss: true,
          comesBack: true,
        });
        await guardElection(reader, stopPlan.steps);
      }
      return remarks;
    } finally {
      await reader.close();
    }
  }
}

function refuseRestart(reader: ShardReader, node: NodeSnapshot, { losses: [loss] }: ShardActionPlan): void {
  if (!loss) return;
  const { what, next } = describeShardLoss(loss, (id) => reader.node(id).name);
  const others = reader.shard.nodes.filter((one) => one !== node);
  // Whatever the user accepts, a restart is not meant to empty a shard that has replicas.
  if (loss.kind === 'overwritten' || others.some((one) => hasProcess(one) && keyCountOf(one) > 0))
    refuseLoss(reader.operation, [what], next);
  else if (node.container?.state === 'paused')
    throw new Failure(what, { next: text('The container is paused. Unpause it first.') });
  else if (others.length > 0) throw new Failure(what, { next });
  else
    throw new Failure(what, {
      next: text('To restart it anyway, use {0} and accept the loss.', userAction('restartNode')),
    });
}

async function failOverBeforeRestart(
  { monitor, topology, operation }: Task,
  node: NodeSnapshot,
): Promise<Remark> {
  assertNoOpenSlots(node, topology);
  operation.step(text('{0} keeps no data on disk, so a replica is promoted to master first', node.name));
  const { to } = await runFailover(monitor, topology.id, node.id, operation);
  return { node: node.id, what: text('{1} became master, because {0} keeps no data on disk', node.name, to) };
}

/**
 * Runs before masters stop. One with open slots could only be replaced by a replica that loses track of their keys, so
 * the move of these slots is finished first. If that fails, take-down.ts holds its replicas back instead.
 * @throws LockLost, Cancelled
 */
export async function finishOpenSlots(task: Task, stoppingIds: readonly string[]): Promise<Remark[]> {
  const { monitor, topology, operation } = task;
  const master = topology.nodes.find(
    (node) =>
      stoppingIds.includes(node.id) &&
      observedRole(node) === 'master' &&
      shardFor(topology, node.id)?.replicas.some(
        (one) =>
          observedRole(one) === 'replica' && !stoppingIds.includes(one.id) && !knowsOpenSlots(one, node),
      ),
  );
  if (!master) return [];
  const { id, name } = master;
  try {
    const losslessOperation = { ...operation, acceptLoss: false };
    const { outcome } = await finishMigration(
      monitor,
      new MigrationRegistry(),
      topology.id,
      losslessOperation,
    );
    if (outcome === 'cancelled') throw new Cancelled();
    const what = text(
      'The interrupted slot move of {0} was finished first, because its replicas did not know about it',
      name,
    );
    return [{ node: id, what }];
  } catch (error) {
    if (!(error instanceof Failure) || error instanceof LockLost) throw error;
    const what = text(
      'The interrupted slot move of {0} could not be finished: {1}',
      name,
      errorMessage(error),
    );
    return [{ node: id, what }];
  }
}
