import type { OperationContext } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
import type { MigrationMethod, SlotMove } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { listSearchIndexes } from '../compare-data/non-key-data';
import { failWith } from '../nodes/server-errors';
import type { Task } from '../nodes/task';
import { assertAcceptWrites, probeWriteRefusal } from './accepts-writes';
import { copyNonKeyData, planNonKeyDataCopy, preserveNonKeyData } from './copy-non-key-data';
import { type CountedMove, countKeysOfMoves } from './count-keys';
import type { MigrationContext } from './migrate';
import { checkWithMigrationNodes, type MigrationNodes, toNamedConnection } from './migration-node';
import { MigrationMemoryGuard } from './migration-room';
import { type ChosenMethod, chooseMoveMethod, dropsRejectedKeys } from './plans/migration-method';
import { NON_KEY_DATA_LOSS_ADVICE, type NonKeyDataPlan } from './plans/plan-non-key-data';
import { describeCompactionRuleLoss, RULE_LOSS_ADVICE } from './time-series-rules';

/** Checks that slots can move without a loss, and moves none. @throws LossRefused, Failure, Cancelled */
export async function checkMoves(task: Task, moves: readonly SlotMove[]): Promise<void> {
  const { monitor, topology, operation } = task;
  await checkWithMigrationNodes(monitor, topology, async (nodes) => {
    const countedMoves = await countKeysOfMoves(moves, async (id) => nodes.of(id));
    const { method } = await chooseSafeMethod(monitor, topology, countedMoves);
    const room = new MigrationMemoryGuard(monitor, topology, nodes, operation);
    const { losses } = await planNonKeyDataCopy(nodes, moves, method);
    await refuseLosses({ nodes, room }, countedMoves, losses, operation);
    await assertAcceptWrites(nodes, countedMoves, method);
  });
}

/** Checks that no function or search index is lost with nodes that have no slots to move. @throws LossRefused, Failure */
export async function checkNonKeyDataPreserved(
  { monitor, topology, operation }: Task<ServerAccess>,
  removedNodes: readonly { readonly id: string }[],
): Promise<void> {
  await preserveNonKeyData(monitor, topology, removedNodes, operation, 'check').catch(
    failWith(text('{0} could not be checked', topology.name)),
  );
}

/**
 * Refuses the losses of moves that the user has not accepted, and then gives the targets the function libraries and
 * search indexes that they need.
 * @throws LossRefused, Failure, Cancelled
 */
export async function prepareMoves(
  migration: MigrationContext,
  moves: readonly CountedMove[],
  copyPlan: NonKeyDataPlan,
): Promise<void> {
  const { nodes, counter, operation } = migration;
  const ruleLosses = await refuseLosses(migration, moves, copyPlan.losses, operation);
  for (const remark of [...ruleLosses, ...(await copyNonKeyData(nodes, copyPlan, operation))])
    counter.remark(remark);
}

/** Names all losses at once, because consent to one covers the others. @returns the loss of compaction rules */
async function refuseLosses(
  { nodes, room }: Pick<MigrationContext, 'nodes' | 'room'>,
  moves: readonly CountedMove[],
  copyLosses: readonly Text[],
  operation: Pick<OperationContext, 'signal' | 'acceptLoss'>,
): Promise<Text[]> {
  const ruleLosses = await describeCompactionRuleLoss(nodes, moves, operation.signal);
  const losses = [...ruleLosses, ...copyLosses];
  await room.assertRoomFor(moves, operation.acceptLoss, losses);
  refuseLoss(operation, losses, ruleLosses.length > 0 ? RULE_LOSS_ADVICE : NON_KEY_DATA_LOSS_ADVICE);
  return ruleLosses;
}

/**
 * The method for a move. A target with min-replicas-to-write rejects writes as soon as a replica fails, so it gets its
 * keys one by one if an atomic migration would drop them then. The exception is a move that only works atomically.
 * @param requestedMethod by default, atomic if all nodes involved support it
 * @returns `isForced` if it is not the method that was requested or that the versions suggest
 * @throws Failure
 */
export async function chooseSafeMethod(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  moves: readonly CountedMove[],
  requestedMethod?: MigrationMethod,
): Promise<ChosenMethod & { readonly isForced?: true }> {
  const supported = chooseMoveMethod(topology, moves);
  const chosen = { ...supported, method: requestedMethod ?? supported.method };
  if (chosen.method === 'keyByKey') return chosen;
  return checkWithMigrationNodes(monitor, topology, async (nodes) => {
    for (const { id, name, answer } of topology.nodes) {
      if (answer.kind !== 'data' || !dropsRejectedKeys(answer.server)) continue;
      if (!moves.some(({ to }) => to === id)) continue;
      const info = await (await monitor.connectionTo(id)).run(['INFO', 'replication'], timeLimits.slowReply);
      if (!/^min_slaves_good_slaves:/m.test(String(info))) continue;
      if (await needsAtomic(nodes, moves)) return chosen;
      const why = text(
        '{0} has min-replicas-to-write, with which an atomic migration can lose keys before Redis 8.12, so slots move key by key',
        name,
      );
      return { method: 'keyByKey', why, isForced: true };
    }
    return chosen;
  });
}

/** Whether a source cannot send keys one by one, or has search indexes that would stay behind. */
async function needsAtomic(nodes: MigrationNodes, moves: readonly CountedMove[]): Promise<boolean> {
  const indexesOn = (id: string) => listSearchIndexes(toNamedConnection(nodes.of(id)));
  for (const { from, to } of moves) {
    if (await probeWriteRefusal(nodes.of(from), 'source')) return true;
    const sourceIndexes = await indexesOn(from);
    const targetIndexes = await indexesOn(to);
    if (sourceIndexes.some((index) => !targetIndexes.includes(index))) return true;
  }
  return false;
}
