/** Gives masters the function libraries and search indexes of those whose slots or place they take. */

import { ownSlots } from '../../core/model/cluster-facts';
import { Failure } from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import { type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { MoveMethod } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { distinctBy, getOrCreate } from '../../core/model/util/collections';
import type { ServerAccess } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { indexesOf, loadCommands, readBesideKeys } from '../compare-data/beside-keys';
import { tryIn } from '../compare-data/keyspace';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import type { MigrationContext } from './migrate';
import { MigrationNodes, serverOf } from './migration-node';
import type { Way } from './plans/migration-method';
import {
  AVOID_CARRYING_LOSS,
  type BesideKeys,
  type CarryingPlan,
  type Delivery,
  planCarrying,
  planInheritance,
} from './plans/plan-carrying';

type Nodes = Pick<MigrationNodes, 'of'>;

type Operation = Pick<OperationContext, 'signal' | 'step' | 'proveLock' | 'acceptLoss'>;

/** The coordinator of valkey-search announces its indexes about every 30 s (metadata_manager.cc). In ms. */
const INDEXES_MS = 60_000;

const read = (nodes: Nodes, id: string): Promise<BesideKeys> => readBesideKeys(id, serverOf(nodes.of(id)));

/**
 * Changes nothing.
 * @param added the ids of targets that do not exist yet
 * @throws Failure, and connection errors
 */
export async function planForMoves(
  nodes: Nodes,
  ways: readonly Way[],
  method: MoveMethod,
  added: readonly string[] = [],
): Promise<CarryingPlan> {
  const known = new Map<string, Promise<BesideKeys>>(
    added.map((id) => [id, Promise.resolve({ id, name: '', libraries: [], indexes: [] })]),
  );
  const readOnce = (id: string): Promise<BesideKeys> => getOrCreate(known, id, () => read(nodes, id));
  const ends = distinctBy(ways, (way) => `${way.from} ${way.to}`).map(async ({ from, to }) => ({
    from: await readOnce(from),
    to: await readOnce(to),
  }));
  return planCarrying(await settleAll(ends), method);
}

/**
 * Loads the libraries, and waits for the indexes that come without a migration.
 * @returns remarks, which include the losses
 * @throws LossRefused before any change; Failure, Cancelled, and connection errors
 */
export async function carry(nodes: Nodes, plan: CarryingPlan, operation: Operation): Promise<Text[]> {
  refuseLoss(operation, plan.losses, AVOID_CARRYING_LOSS);
  for (const delivery of plan.deliveries)
    if (delivery.from.indexesSpreadBy === 'coordinator') await awaitIndexes(nodes, delivery, operation);
  const remarks = [...plan.losses];
  for (const { from, to, libraries } of plan.deliveries) {
    if (libraries.length === 0) continue;
    await operation.proveLock?.();
    const replies = await tryIn(serverOf(nodes.of(to.id)), 0, loadCommands(libraries));
    const refusal = replies.find((reply) => reply instanceof ServerError);
    if (refusal) throw notCopied(to.name, from.name, refusal);
    const names = namesOf(libraries);
    remarks.push(text('The function libraries {0} were copied from {1} to {2}.', names, from.name, to.name));
  }
  return remarks;
}

/**
 * Copies what a client has loaded since a migration began. A source that loses its last slot may become a replica, and
 * then drops its own libraries.
 * @throws LossRefused, Failure, Cancelled, and connection errors
 */
export async function carryAgain(
  { nodes, counter, operation }: MigrationContext,
  ways: readonly Way[],
  method: MoveMethod,
): Promise<void> {
  for (const remark of await carry(nodes, await planForMoves(nodes, ways, method), operation))
    counter.remark(remark);
}

export const notCopied = (to: string, from: string, { message }: ServerError): Failure =>
  new Failure(text('The Redis functions of {1} could not be copied to {0}', to, from), {
    why: message,
    remedies: ['retry', 'showLog'],
  });

/** @throws Failure if the servers do not send the indexes; Cancelled, and connection errors */
export async function awaitIndexes(
  nodes: Nodes,
  { from, to, indexes }: Delivery,
  { signal, step }: Pick<Operation, 'signal' | 'step'>,
): Promise<void> {
  if (indexes.length === 0) return;
  const look = async (): Promise<true | NotYet> => {
    const present = await indexesOf(serverOf(nodes.of(to.id)));
    const missing = indexes.filter((index) => !present.includes(index));
    return missing.length === 0 || new NotYet(`it lacks ${missing.join(', ')}`);
  };
  const options = { signal, step, timeoutMs: INDEXES_MS, everyMs: 200, next: AVOID_CARRYING_LOSS };
  await waitUntil(
    text('Waiting for {0} to get the search indexes of {1}', to.name, from.name),
    look,
    options,
  );
}

/**
 * Keeps what only masters without slots have, before they are removed. Other nodes among `leaving` are ignored.
 * @param mode `check` only refuses losses
 * @returns remarks
 * @throws LossRefused, Failure, Cancelled, and connection errors
 */
export async function inheritBesideKeys(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  leaving: readonly { readonly id: string }[],
  operation: Operation,
  mode: 'check' | 'copy',
): Promise<Text[]> {
  const masters = mastersOf(topology);
  const serving = masters.filter((node) => ownSlots(node).length > 0);
  const leavers = masters.filter(
    (node) => !serving.includes(node) && leaving.some(({ id }) => id === node.id),
  );
  if (topology.shape !== 'cluster' || leavers.length === 0) return [];
  using nodes = new MigrationNodes(monitor, topology);
  const readAll = (some: typeof masters) => settleAll(some.map(({ id }) => read(nodes, id)));
  const plan = planInheritance(await readAll(leavers), await readAll(serving));
  return await carry(nodes, mode === 'copy' ? plan : { ...plan, deliveries: [] }, operation);
}
