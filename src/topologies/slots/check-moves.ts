import { refuseLoss } from '../../core/model/loss';
import type { OperationContext } from '../../core/model/operation-context';
import type { Move } from '../../core/model/slots/move';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { failWith } from '../nodes/node-handle';
import { assertAcceptWrites } from './accepts-writes';
import { carry, inheritBesideKeys, planForMoves } from './carry-beside-keys';
import type { MigrationContext } from './migrate';
import { type CountedMove, checkOnNodes, countMoves } from './migration-node';
import { MigrationRoom } from './migration-room';
import { AVOID_CARRYING_LOSS, type CarryingPlan } from './plans/plan-carrying';
import { safeMethod } from './safe-method';
import { AVOID_RULE_LOSS, lostCompactionRules } from './time-series-rules';

/** Checks that slots can move without a loss, and moves none. @throws LossRefused, Failure, Cancelled */
export async function checkMoves(
  monitor: NodeControl,
  topology: TopologySnapshot,
  moves: readonly Move[],
  operation: OperationContext,
): Promise<void> {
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
  monitor: NodeControl,
  topology: TopologySnapshot,
  leaving: readonly { readonly id: string }[],
  operation: OperationContext,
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
