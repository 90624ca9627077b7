import { type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { Move, MoveMethod } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { indexesOf } from '../compare-data/beside-keys';
import { failWith, type Task } from '../nodes/node-handle';
import { assertAcceptWrites, writeRefusal } from './accepts-writes';
import { carry, inheritBesideKeys, planForMoves } from './carry-beside-keys';
import { type CountedMove, countMoves } from './count-keys';
import type { MigrationContext } from './migrate';
import { checkOnNodes, type MigrationNodes, serverOf } from './migration-node';
import { MigrationRoom } from './migration-room';
import { type ChosenMethod, chooseMethod, dropsRejectedKeys } from './plans/migration-method';
import { AVOID_CARRYING_LOSS, type CarryingPlan } from './plans/plan-carrying';
import { AVOID_RULE_LOSS, lostCompactionRules } from './time-series-rules';

/** Checks that slots can move without a loss, and moves none. @throws LossRefused, Failure, Cancelled */
export async function checkMoves(task: Task, moves: readonly Move[]): Promise<void> {
  const { monitor, topology, operation } = task;
  await checkOnNodes(monitor, topology, async (nodes) => {
    const counted = await countMoves(moves, async (id) => nodes.of(id));
    const { method } = await safeMethod(monitor, topology, counted);
    const room = new MigrationRoom(monitor, topology, nodes, operation);
    const { losses } = await planForMoves(nodes, moves, method);
    await refuseLosses({ nodes, room }, counted, losses, operation);
    await assertAcceptWrites(nodes, counted, method);
  });
}

/** Checks that no function or search index is lost with nodes that have no slots to move. @throws LossRefused, Failure */
export async function checkInheritance(
  { monitor, topology, operation }: Task,
  leaving: readonly { readonly id: string }[],
): Promise<void> {
  await inheritBesideKeys(monitor, topology, leaving, operation, 'check').catch(
    failWith(text('{0} could not be checked', topology.name)),
  );
}

/**
 * Refuses the losses of moves that the user has not accepted, and then gives the targets what they need beside the keys.
 * @throws LossRefused, Failure, Cancelled
 */
export async function prepareMoves(
  migration: MigrationContext,
  moves: readonly CountedMove[],
  carrying: CarryingPlan,
): Promise<void> {
  const { nodes, counter, operation } = migration;
  const rules = await refuseLosses(migration, moves, carrying.losses, operation);
  for (const remark of [...rules, ...(await carry(nodes, carrying, operation))]) counter.remark(remark);
}

/** Names all losses at once, because consent to one covers the others. @returns the loss of compaction rules */
async function refuseLosses(
  { nodes, room }: Pick<MigrationContext, 'nodes' | 'room'>,
  moves: readonly CountedMove[],
  notCarried: readonly Text[],
  operation: Pick<OperationContext, 'signal' | 'acceptLoss'>,
): Promise<Text[]> {
  const rules = await lostCompactionRules(nodes, moves, operation.signal);
  const losses = [...rules, ...notCarried];
  await room.demand(moves, operation.acceptLoss, losses);
  refuseLoss(operation, losses, rules.length > 0 ? AVOID_RULE_LOSS : AVOID_CARRYING_LOSS);
  return rules;
}

/**
 * The method for a move. A target with min-replicas-to-write rejects writes as soon as a replica fails, so it gets its
 * keys one by one if an atomic migration would drop them then. The exception is a move that only works atomically.
 * @param wanted by default, atomic if all nodes involved support it
 * @returns `isForced` if it is not the method that was wanted or that the versions suggest
 * @throws Failure
 */
export async function safeMethod(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  moves: readonly CountedMove[],
  wanted?: MoveMethod,
): Promise<ChosenMethod & { readonly isForced?: true }> {
  const supported = chooseMethod(topology, moves);
  const chosen = { ...supported, method: wanted ?? supported.method };
  if (chosen.method === 'keyByKey') return chosen;
  return checkOnNodes(monitor, topology, async (nodes) => {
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
  const indexesOn = (id: string) => indexesOf(serverOf(nodes.of(id)));
  for (const { from, to } of moves) {
    if (await writeRefusal(nodes.of(from), 'source')) return true;
    const needed = await indexesOn(from);
    const present = await indexesOn(to);
    if (needed.some((index) => !present.includes(index))) return true;
  }
  return false;
}
