import type { OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { MigrationMethod, SlotMove } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { timeLimits } from '../../core/time-limits';
import { listSearchIndexes } from '../compare-data/non-key-data';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { rethrowAsFailure } from '../nodes/server-errors';
import { assertMigrationNodesWritable, probeWriteRefusal } from './accepts-writes';
import { copyNonKeyData, planNonKeyDataCopy, preserveNonKeyData } from './copy-non-key-data';
import { countKeysOfMoves, type SlotMoveWithKeyCounts } from './count-keys';
import type { MigrationContext } from './migrate';
import { MigrationMemoryGuard } from './migration-memory-guard';
import { checkWithMigrationNodes, type MigrationNodePool, toConnectedServer } from './migration-node';
import {
  chooseSupportedMigrationMethod,
  losesRejectedMigrationKeys,
  type MigrationMethodChoice,
} from './plans/migration-method';
import { NON_KEY_DATA_LOSS_ADVICE, type NonKeyDataPlan } from './plans/plan-non-key-data';
import { COMPACTION_RULE_LOSS_ADVICE, describeCompactionRuleLoss } from './time-series-rules';
import { rethrowWithUnresponsiveNode } from './unresponsive-node';

/** Checks that slots can move without a loss, and moves none. @throws LossNotAcceptedFailure, Failure, Cancelled */
export async function checkSlotMoves(
  scope: TopologyOperationScope,
  moves: readonly SlotMove[],
): Promise<void> {
  const { monitor, topology, operation } = scope;
  await checkWithMigrationNodes(monitor, topology, async (nodes) => {
    const countedMoves = await countKeysOfMoves(moves, async (id) => nodes.nodeById(id));
    const { method } = await chooseSafeMigrationMethod(monitor, topology, countedMoves);
    const memoryGuard = new MigrationMemoryGuard({ monitor, operation }, topology, nodes);
    const { losses } = await planNonKeyDataCopy(nodes, moves, method);
    await refuseLosses({ nodePool: nodes, memoryGuard }, countedMoves, losses, operation);
    await assertMigrationNodesWritable(nodes, countedMoves, method);
  });
}

/** Checks that no function or search index is lost with nodes that have no slots to move. @throws LossNotAcceptedFailure, Failure */
export async function checkNonKeyDataPreserved(
  { monitor, topology, operation }: TopologyOperationScope<RedisServerAccess>,
  removedNodes: readonly { readonly id: string }[],
): Promise<void> {
  await preserveNonKeyData(monitor, topology, removedNodes, operation, 'check')
    .catch(rethrowAsFailure(text('{0} could not be checked', topology.name)))
    .catch(rethrowWithUnresponsiveNode);
}

/**
 * Refuses the losses of moves that the user has not accepted, and then gives the targets the function libraries and
 * search indexes that they need.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function prepareSlotMoves(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
  copyPlan: NonKeyDataPlan,
): Promise<void> {
  const { nodePool: nodes, progressTracker: counter, operation } = migration;
  const compactionRuleLosses = await refuseLosses(migration, moves, copyPlan.losses, operation);
  for (const remark of [...compactionRuleLosses, ...(await copyNonKeyData(nodes, copyPlan, operation))])
    counter.addRemark(remark);
}

/** Names all losses at once, because consent to one covers the others. @returns the loss of compaction rules */
async function refuseLosses(
  { nodePool: nodes, memoryGuard }: Pick<MigrationContext, 'nodePool' | 'memoryGuard'>,
  moves: readonly SlotMoveWithKeyCounts[],
  nonKeyDataLosses: readonly Text[],
  operation: Pick<OperationContext, 'signal' | 'acceptLoss'>,
): Promise<Text[]> {
  const compactionRuleLosses = await describeCompactionRuleLoss(nodes, moves, operation.signal);
  const losses = [...compactionRuleLosses, ...nonKeyDataLosses];
  await memoryGuard.assertEnoughMemoryFor(moves, operation.acceptLoss, losses);
  assertLossAccepted(
    operation,
    losses,
    compactionRuleLosses.length > 0 ? COMPACTION_RULE_LOSS_ADVICE : NON_KEY_DATA_LOSS_ADVICE,
  );
  return compactionRuleLosses;
}

/**
 * The method for a move. A target with min-replicas-to-write rejects writes as soon as a replica fails, so it gets its
 * keys one by one if an atomic migration would drop them then. The exception is a move that only works atomically.
 * @param requestedMethod by default, atomic if all nodes involved support it
 * @returns `isSafetyFallback` if it is not the method that was requested or that the versions suggest
 * @throws Failure
 */
export async function chooseSafeMigrationMethod(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  moves: readonly SlotMoveWithKeyCounts[],
  requestedMethod?: MigrationMethod,
): Promise<MigrationMethodChoice & { readonly isSafetyFallback?: true }> {
  const supportedMethod = chooseSupportedMigrationMethod(topology, moves);
  const chosenMethod = { ...supportedMethod, method: requestedMethod ?? supportedMethod.method };
  if (chosenMethod.method === 'keyByKey') return chosenMethod;
  return checkWithMigrationNodes(monitor, topology, async (nodes) => {
    for (const { id, name, pollResult } of topology.nodes) {
      if (pollResult.kind !== 'data' || !losesRejectedMigrationKeys(pollResult.server)) continue;
      if (!moves.some(({ to }) => to === id)) continue;
      const info = await (await monitor.connectionTo(id)).run(['INFO', 'replication'], timeLimits.slowReply);
      if (!/^min_slaves_good_slaves:/m.test(String(info))) continue;
      if (await needsAtomicMigration(nodes, moves)) return chosenMethod;
      const why = text(
        '{0} has min-replicas-to-write, with which an atomic migration can lose keys before Redis 8.12, so slots move key by key',
        name,
      );
      return { method: 'keyByKey', why, isSafetyFallback: true };
    }
    return chosenMethod;
  });
}

/** Whether a source cannot send keys one by one, or has search indexes that would stay behind. */
async function needsAtomicMigration(
  nodes: MigrationNodePool,
  moves: readonly SlotMoveWithKeyCounts[],
): Promise<boolean> {
  const indexesOn = (id: string) => listSearchIndexes(toConnectedServer(nodes.nodeById(id)));
  for (const { from, to } of moves) {
    if (await probeWriteRefusal(nodes.nodeById(from), 'source')) return true;
    const sourceIndexes = await indexesOn(from);
    const targetIndexes = await indexesOn(to);
    if (sourceIndexes.some((index) => !targetIndexes.includes(index))) return true;
  }
  return false;
}
