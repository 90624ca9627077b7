/** What is settled before the first of some nodes stops. master-guard.ts decides again when writes are paused. */

import { Migrations } from '../../../core/activity/running-migrations';
import { Cancelled, errorMessage, Failure } from '../../../core/model/failure';
import { formatCount } from '../../../core/model/format';
import { namesOf } from '../../../core/model/node-names';
import { isUp } from '../../../core/model/node-presence';
import { LockLost, NEVER, refuseLoss } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { keysOf, observedRole } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import type { NodeControl } from '../../../core/monitor/roles';
import { rest } from '../../../core/wait';
import { assertNoOpenSlots, shardFor } from '../../failover/plan-failover';
import { runFailover } from '../../failover/run-failover';
import type { Remark, Task, Work } from '../../nodes/node-handle';
import { settleAll } from '../../nodes/wait';
import type { WriteBlocks } from '../../nodes/write-blocks';
import { finishMigration } from '../../slots/close-migration';
import { holdReplica, NOTICED_MS } from '../holds';
import { knowsOpenSlots } from '../succession';
import { describeLoss, type Plan, stepsOf } from './decision';
import { type ShardNodes, shardsOf, topologiesOf, withNeighbors } from './find-shards';
import { recordConsent } from './record-stop';
import { backUpDoubtful } from './safeguards';
import { ShardReader } from './shard-reader';

/** How long a replica that has just started may take to copy the data, in ms. */
const COPIED_MS = 20_000;

async function previewStop(reader: ShardReader, nodes: readonly string[]): Promise<Plan> {
  const acceptsLoss = reader.operation.acceptLoss === true;
  const action = { kind: 'stop', nodes, acceptsLoss, isPreview: true } as const;
  const masters = reader.shard.nodes.filter(
    (node) => nodes.includes(node.id) && observedRole(node) === 'master',
  );
  const areSaved =
    acceptsLoss || (await settleAll(masters.map((node) => reader.keepsData(node)))).every(Boolean);
  return reader.plan(action, { catchUpMs: areSaved ? 0 : COPIED_MS });
}

interface Losses {
  /** One for each kind of loss. */
  readonly warnings: Text[];
  /** The servers that cause it, and those of the chosen nodes that are in their containers. */
  readonly nodeIds: string[];
}

/** What would be lost if the containers of these nodes stopped. @throws Failure, Cancelled */
export const lossByStopping = (monitor: NodeControl, nodes: readonly NodeSnapshot[]): Promise<Losses> =>
  lossInShards(monitor, nodes, () => true);

/**
 * What would be lost if these nodes were restarted: the memory of servers that have neither persistence nor replicas.
 * Whether another node is at risk shows only when it is its turn ({@link beforeRestart}).
 * @throws Failure, Cancelled
 */
export const lossByRestarting = (monitor: NodeControl, nodes: readonly NodeSnapshot[]): Promise<Losses> =>
  lossInShards(monitor, nodes, (shard) => shard.nodes.length === 1);

async function lossInShards(
  monitor: NodeControl,
  nodes: readonly NodeSnapshot[],
  counts: (shard: ShardNodes) => boolean,
): Promise<Losses> {
  const ids = withNeighbors(monitor, nodes);
  const byShard: NodeSnapshot[][] = [];
  const affected: NodeSnapshot[] = [];
  for (const { id } of topologiesOf(monitor, ids)) {
    const topology = await monitor.askAll(id);
    if (!topology) continue;
    const preview = async (shard: ShardNodes) => {
      const reader = new ShardReader(monitor, topology, shard, { signal: NEVER, step() {} });
      return { reader, ...(await previewStop(reader, ids).finally(() => reader.close())) };
    };
    for (const { reader, losses } of await settleAll(shardsOf(topology, ids).filter(counts).map(preview))) {
      byShard.push(losses.map(({ node }) => reader.node(node)));
      if (losses.length > 0) affected.push(...reader.shard.nodes.filter((node) => ids.includes(node.id)));
    }
  }
  const chosen = nodes.filter(({ container }) =>
    affected.some((node) => node.container?.id === container?.id),
  );
  return {
    warnings: warningsAbout(byShard),
    nodeIds: [...new Set([...chosen, ...affected].map(({ id }) => id))],
  };
}

/** @param byShard the nodes whose memory would be dropped */
function warningsAbout(byShard: readonly (readonly NodeSnapshot[])[]): Text[] {
  const fullest = byShard.flatMap((nodes) => nodes.toSorted((a, b) => keysOf(b) - keysOf(a)).slice(0, 1));
  const holders = fullest.filter(observedRole);
  const silent = fullest.filter((node) => !observedRole(node));
  const keys = formatCount(holders.reduce((sum, node) => sum + keysOf(node), 0));
  const lost = holders.some((node) => keysOf(node) > 0)
    ? text('Data that is only in memory will be lost: {0} (keys: {1})', namesOf(holders), keys)
    : text('Data that is only in memory will be lost: {0} (functions or search indexes)', namesOf(holders));
  const doubtful = text('Data that is only in memory may be lost: {0} (not responding)', namesOf(silent));
  return [...(holders.length > 0 ? [lost] : []), ...(silent.length > 0 ? [doubtful] : [])];
}

/**
 * @param mayLoseData ids of the nodes whose keys the user has agreed to lose
 * @throws LossRefused, Failure, Cancelled
 */
export async function beforeStop(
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
    refuseLoss(operation, warningsAbout(dropped), text('Nothing was changed.'));
    const remarks: Remark[] = [];
    for (const { reader, steps } of plans) {
      remarks.push(...(await backUpDoubtful(reader, steps, blocks)));
      if (!hasMaster(reader.shard)) await guardElection(reader, steps);
    }
    return remarks;
  } finally {
    await settleAll(readers.map((reader) => reader.close()));
  }
}

const hasMaster = ({ nodes }: ShardNodes): boolean => nodes.some((node) => observedRole(node) === 'master');

/** For a shard whose master is down already. */
async function guardElection(reader: ShardReader, steps: Plan['steps']): Promise<void> {
  const { monitor, topology, operation } = reader;
  const holds = stepsOf(steps, 'hold');
  for (const { node } of stepsOf(steps, 'giveUp')) await recordConsent(reader, reader.node(node));
  if (holds.length === 0) return;
  await operation.proveLock?.();
  await settleAll(holds.map(({ node }) => holdReplica(monitor, topology, reader.node(node))));
  await rest(NOTICED_MS, operation.signal);
}

/**
 * If only a node's memory has the data, this waits until another node has copied it, and fails a master over.
 * @param mayLoseData whether the user has agreed to lose the keys of this node ({@link lossByRestarting})
 * @throws LossRefused, Failure, Cancelled; the node must not be restarted then
 */
export async function beforeRestart(
  work: Work,
  nodeId: string,
  mayLoseData: boolean,
  blocks: WriteBlocks,
): Promise<Remark[]> {
  const { monitor, operation } = work;
  const found = monitor.store.findNode(nodeId);
  if (!found) return [];
  for (const end = performance.now() + COPIED_MS; ; await rest(250, operation.signal)) {
    const topology = await monitor.query(found.topology.id);
    const [shard] = shardsOf(topology, [nodeId]);
    if (!shard) return [];
    const reader = new ShardReader(monitor, topology, shard, operation);
    try {
      const node = reader.node(nodeId);
      const plan = await reader.plan({ kind: 'restart', node: nodeId, acceptsLoss: false });
      const isRunning = ({ container }: NodeSnapshot): boolean => container?.state === 'running';
      const mayBeCopied =
        isRunning(node) && observedRole(node) !== 'replica' && shard.nodes.filter(isRunning).length > 1;
      if (plan.losses[0]?.kind === 'dropped' && mayBeCopied && performance.now() < end) {
        operation.step(text('Waiting for a replica of {0} to catch up', node.name));
        continue;
      }
      if (!mayLoseData) refuseRestart(reader, node, plan);
      const remarks = operation.acceptLoss ? [] : await backUpDoubtful(reader, plan.steps, blocks);
      if (stepsOf(plan.steps, 'handOver').length > 0) return [await handOver(reader, node)];
      if (!hasMaster(shard)) {
        const stop = await reader.plan({ kind: 'stop', nodes: [nodeId], acceptsLoss: true, comesBack: true });
        await guardElection(reader, stop.steps);
      }
      return remarks;
    } finally {
      await reader.close();
    }
  }
}

function refuseRestart(reader: ShardReader, node: NodeSnapshot, { losses: [loss] }: Plan): void {
  if (!loss) return;
  const { what, next } = describeLoss(loss, (id) => reader.node(id).name);
  const others = reader.shard.nodes.filter((one) => one !== node);
  // Whatever the user accepts, a restart is not meant to empty a shard that has replicas.
  if (loss.kind === 'overwritten' || others.some((one) => isUp(one) && keysOf(one) > 0))
    refuseLoss(reader.operation, [what], next);
  else if (node.container?.state === 'paused')
    throw new Failure(what, { next: text('The container is paused. Unpause it first.') });
  else if (others.length > 0) throw new Failure(what, { next });
  else
    throw new Failure(what, {
      next: text('To restart it anyway, use {0} and accept the loss.', userAction('restartNode')),
    });
}

async function handOver({ monitor, topology, operation }: Task, node: NodeSnapshot): Promise<Remark> {
  assertNoOpenSlots(node, topology);
  operation.step(text('{0} keeps no data on disk, so a replica is promoted to master first', node.name));
  const { to } = await runFailover(monitor, topology.id, node.id, operation);
  return { node: node.id, what: text('{1} became master, because {0} keeps no data on disk', node.name, to) };
}

/**
 * Runs before masters stop. One with open slots could only be replaced by a replica that loses track of their keys, so
 * the move of these slots is finished first. If that fails, take-down.ts holds its replicas back instead.
 * @param stopping ids of the nodes that are going to stop
 * @throws LockLost, Cancelled
 */
export async function finishOpenSlots(task: Task, stopping: readonly string[]): Promise<Remark[]> {
  const { monitor, topology, operation } = task;
  const master = topology.nodes.find(
    (node) =>
      stopping.includes(node.id) &&
      observedRole(node) === 'master' &&
      shardFor(topology, node.id)?.replicas.some(
        (one) => observedRole(one) === 'replica' && !stopping.includes(one.id) && !knowsOpenSlots(one, node),
      ),
  );
  if (!master) return [];
  const { id, name } = master;
  try {
    const safely = { ...operation, acceptLoss: false };
    const { outcome } = await finishMigration(monitor, new Migrations(), topology.id, safely);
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
