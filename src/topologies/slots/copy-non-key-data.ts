/**
 * Copies function libraries and search indexes to the masters that take over the slots or the place of another master.
 */

import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { Failure } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { MigrationMethod } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { distinctBy, getOrCreate } from '../../core/model/util/collections';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import type { NonKeyData } from '../compare-data/libraries-and-indexes';
import { functionLoadCommands, listSearchIndexes, readNonKeyData } from '../compare-data/non-key-data';
import { tryInDatabase } from '../nodes/keyspace';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import type { MigrationContext } from './migrate';
import { MigrationNodePool, toConnectedServer } from './migration-node';
import type { SourceAndTarget } from './plans/migration-method';
import {
  NON_KEY_DATA_LOSS_ADVICE,
  type NonKeyDataPlan,
  type NonKeyDataTransfer,
  planNonKeyDataPreservation,
  planNonKeyDataTransfers,
} from './plans/plan-non-key-data';

type NodeLookup = Pick<MigrationNodePool, 'nodeById'>;

type CopyOperation = Pick<OperationContext, 'signal' | 'reportStep' | 'assertLockHeld' | 'acceptLoss'>;

/** The coordinator of valkey-search announces its indexes about every 30 s (metadata_manager.cc). */
const INDEX_SPREAD_TIMEOUT_MS = 60_000;

const readNonKeyDataOfNode = (nodes: NodeLookup, id: string): Promise<NonKeyData> =>
  readNonKeyData(id, toConnectedServer(nodes.nodeById(id)));

/**
 * Changes nothing.
 * @param futureTargetIds the ids of targets that do not exist yet
 * @throws Failure, and connection errors
 */
export async function planNonKeyDataCopy(
  nodes: NodeLookup,
  moves: readonly SourceAndTarget[],
  method: MigrationMethod,
  futureTargetIds: readonly string[] = [],
): Promise<NonKeyDataPlan> {
  const dataById = new Map<string, Promise<NonKeyData>>(
    futureTargetIds.map((id) => [id, Promise.resolve({ id, name: '', libraries: [], indexes: [] })]),
  );
  const readOnce = (id: string): Promise<NonKeyData> =>
    getOrCreate(dataById, id, () => readNonKeyDataOfNode(nodes, id));
  const pairs = distinctBy(moves, (move) => `${move.from} ${move.to}`).map(async ({ from, to }) => ({
    from: await readOnce(from),
    to: await readOnce(to),
  }));
  return planNonKeyDataTransfers(await awaitAllThenThrow(pairs), method);
}

/**
 * Loads the libraries, and waits for the indexes that come without a migration.
 * @returns remarks, which include the losses
 * @throws LossNotAcceptedFailure before any change; Failure, Cancelled, and connection errors
 */
export async function copyNonKeyData(
  nodes: NodeLookup,
  plan: NonKeyDataPlan,
  operation: CopyOperation,
): Promise<Text[]> {
  assertLossAccepted(operation, plan.losses, NON_KEY_DATA_LOSS_ADVICE);
  for (const delivery of plan.transfers)
    if (delivery.from.indexPropagation === 'coordinator')
      await waitForSearchIndexes(nodes, delivery, operation);
  const remarks = [...plan.losses];
  for (const { from, to, libraries } of plan.transfers) {
    if (libraries.length === 0) continue;
    await operation.assertLockHeld?.();
    const replies = await tryInDatabase(
      toConnectedServer(nodes.nodeById(to.id)),
      0,
      functionLoadCommands(libraries),
    );
    const refusal = replies.find((reply) => reply instanceof ServerError);
    if (refusal) throw functionsNotCopiedFailure(to.name, from.name, refusal);
    const names = joinNames(libraries);
    remarks.push(text('The function libraries {0} were copied from {1} to {2}.', names, from.name, to.name));
  }
  return remarks;
}

/**
 * Copies the libraries that a client has loaded since a migration began. A source that loses its last slot may become a
 * replica, and then drops its own libraries.
 * @throws LossNotAcceptedFailure, Failure, Cancelled, and connection errors
 */
export async function copyNewlyLoadedLibraries(
  { nodePool: nodes, progressTracker: counter, operation }: MigrationContext,
  moves: readonly SourceAndTarget[],
  method: MigrationMethod,
): Promise<void> {
  for (const remark of await copyNonKeyData(nodes, await planNonKeyDataCopy(nodes, moves, method), operation))
    counter.addRemark(remark);
}

export const functionsNotCopiedFailure = (to: string, from: string, { message }: ServerError): Failure =>
  new Failure(text('The Redis functions of {1} could not be copied to {0}', to, from), {
    why: message,
    remedies: ['retry', 'showLog'],
  });

/** @throws Failure if the servers do not send the indexes; Cancelled, and connection errors */
export async function waitForSearchIndexes(
  nodes: NodeLookup,
  { from, to, searchIndexes: indexes }: NonKeyDataTransfer,
  { signal, reportStep: step }: Pick<CopyOperation, 'signal' | 'reportStep'>,
): Promise<void> {
  if (indexes.length === 0) return;
  const check = async (): Promise<true | ConditionNotMet> => {
    const existingIndexes = await listSearchIndexes(toConnectedServer(nodes.nodeById(to.id)));
    const missingIndexes = indexes.filter((index) => !existingIndexes.includes(index));
    return missingIndexes.length === 0 || new ConditionNotMet(`it lacks ${missingIndexes.join(', ')}`);
  };
  const options = {
    signal,
    reportStep: step,
    timeoutMs: INDEX_SPREAD_TIMEOUT_MS,
    pollIntervalMs: 200,
    timeoutAdvice: NON_KEY_DATA_LOSS_ADVICE,
  };
  await waitUntil(
    text('Waiting for {0} to get the search indexes of {1}', to.name, from.name),
    check,
    options,
  );
}

/**
 * Preserves the libraries and indexes that only masters without slots have, before those are removed. Other nodes among
 * `removedNodes` are ignored.
 * @param mode `check` only refuses losses
 * @returns remarks
 * @throws LossNotAcceptedFailure, Failure, Cancelled, and connection errors
 */
export async function preserveNonKeyData(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  removedNodes: readonly { readonly id: string }[],
  operation: CopyOperation,
  mode: 'check' | 'copy',
): Promise<Text[]> {
  const masters = mastersOf(topology);
  const mastersWithSlots = masters.filter((node) => claimedSlotsOf(node).length > 0);
  const removedMasters = masters.filter(
    (node) => !mastersWithSlots.includes(node) && removedNodes.some(({ id }) => id === node.id),
  );
  if (topology.shape !== 'cluster' || removedMasters.length === 0) return [];
  using nodes = new MigrationNodePool(monitor, topology);
  const readAll = (subset: typeof masters) =>
    awaitAllThenThrow(subset.map(({ id }) => readNonKeyDataOfNode(nodes, id)));
  const plan = planNonKeyDataPreservation(await readAll(removedMasters), await readAll(mastersWithSlots));
  return await copyNonKeyData(nodes, mode === 'copy' ? plan : { ...plan, transfers: [] }, operation);
}
