import { addChangesToFailure, Failure } from '../../../core/model/failure';
import { LockLostFailure, NEVER_ABORTED } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { nameList, type Text, text } from '../../../core/model/text';
import { masterOf, shardNodesOf, topologyStructure } from '../../../core/model/topology';
import type { NodeProvisioner } from '../../../core/monitor/monitor-interfaces';
import { removeDumpsUnlessSavePoints } from '../../data-files/discard-sync-snapshots';
import { createNodeHandles } from '../../nodes/node-handle';
import {
  releasePromotionBlocks,
  releasePromotionBlocksAfterFailure,
} from '../../promotion-blocks/release-promotion-blocks';
import {
  countRejectedCommands,
  ReplicaComparer,
  ReplicaDiffersFailure,
  ReplicaRejectsWritesFailure,
  readLastRejectedCommandError,
} from './compare-replicas';
import { failOverForRestart } from './restart-failover';
import { restartNodeWithChange } from './restart-node';
import { nextRestartStep } from './restart-plan';
import { readRollbackState } from './rollback-state';
import { type RollingRestartScope, waitUntilSafeToRestart } from './rolling-restart-scope';

export interface RestartAllResult {
  /** Names of the nodes, in order. */
  readonly restartedNodeNames: readonly string[];
  readonly failoverCount: number;
  readonly notes: readonly Text[];
}

/** A change was given up before any master had it, and the replicas are as they were. */
export class ChangeRolledBackFailure extends Failure {}

/** The state of a rolling restart. Its topology is the one before the first restart. */
interface RestartRun extends RollingRestartScope<NodeProvisioner> {
  readonly pendingNodeIds: Set<string>;
  /** Ids of the replicas whose data is yet to be compared with their master's. */
  readonly uncomparedReplicaIds: Set<string>;
  /** Ids of the replicas that differed, and have copied their master anew. */
  readonly resyncedReplicaIds: Set<string>;
  readonly comparer: ReplicaComparer;
  readonly notes: Text[];
}

/**
 * Restarts nodes one at a time. No step follows until each restarted replica has proven to have its master's data.
 * @param nodeIds the nodes that lack the change
 * @throws ChangeRolledBackFailure, Failure, Cancelled, and connection errors
 */
export async function restartNodesOneByOne(
  rollout: RollingRestartScope<NodeProvisioner>,
  nodeIds: ReadonlySet<string>,
): Promise<RestartAllResult> {
  const { monitor, topology: initialTopology, operation } = rollout;
  const pendingIds = new Set(nodeIds);
  // An interrupted run may have restarted any of the others.
  const uncomparedIds = new Set(initialTopology.nodes.map(({ id }) => id));
  const comparer = new ReplicaComparer({ monitor, operation });
  const run: RestartRun = {
    ...rollout,
    pendingNodeIds: pendingIds,
    uncomparedReplicaIds: uncomparedIds,
    resyncedReplicaIds: new Set(),
    comparer,
    notes: [],
  };
  const demotedIds = new Set<string>();
  const restartedNodeNames: string[] = [];
  try {
    for (;;) {
      if (
        !(await verifyReplicas(
          run,
          await waitUntilSafeToRestart(monitor, initialTopology, pendingIds, operation.signal),
        ))
      )
        continue;
      // The restarted replicas have been barred from promotion since their restart.
      for (const { what } of await releasePromotionBlocks(rollout, initialTopology.id)) run.notes.push(what);
      const topology = await waitUntilSafeToRestart(monitor, initialTopology, pendingIds, operation.signal);
      const step = nextRestartStep(topology, pendingIds);
      if (!step) return { restartedNodeNames, failoverCount: demotedIds.size, notes: run.notes };
      const { id, name } = step.node;
      if (step.kind === 'failover') {
        if (demotedIds.has(id))
          throw new Failure(text('{0} became master again before it could restart', name), {
            remedies: ['retry', 'openDashboard'],
          });
        const verifySuccessor = async (): Promise<void> => {
          if ((await countRejectedCommands(monitor, step.to)) > 0)
            throw new ReplicaRejectsWritesFailure(describeRejectedWrites(step.to, step.node));
        };
        run.notes.push(...(await failOverForRestart({ ...rollout, topology }, step, verifySuccessor)));
        demotedIds.add(id);
      } else {
        operation.reportStep(
          text('Restarting {0} ({1} of {2})', name, restartedNodeNames.length + 1, nodeIds.size),
        );
        const master = masterOf(step.node, topology);
        if (master) await comparer.recordWritesBeforeRestart(master, step.node);
        run.notes.push(...(await restartNodeWithChange(step.node, { ...run, topology })));
        pendingIds.delete(id);
        restartedNodeNames.push(name);
        operation.reportStep(text('Waiting for {0} to rejoin', name));
      }
    }
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    try {
      throw error instanceof ReplicaDiffersFailure
        ? await rollBack(run, error)
        : addChangesToFailure(
            error,
            restartedNodeNames.length > 0
              ? [text('Already restarted: {0}.', nameList(restartedNodeNames))]
              : [],
          );
    } finally {
      await releasePromotionBlocksAfterFailure(rollout, initialTopology.id);
    }
  }
}

const describeRejectedWrites = (replica: NodeSnapshot, master: NodeSnapshot): Text =>
  text(
    'With the change, the replica {0} rejects writes that it receives from its master {1}, so it was not promoted',
    replica.name,
    master.name,
  );

/**
 * Checks the replicas that have the change. One that differs for another reason than the change gets one new copy.
 * @returns false if a replica was restarted for that
 * @throws ReplicaDiffersFailure
 */
async function verifyReplicas(run: RestartRun, topology: TopologySnapshot): Promise<boolean> {
  const { monitor, operation, pendingNodeIds: pendingIds, resyncedReplicaIds: resyncedIds } = run;
  const engine = await monitor.connect();
  for (const { master, replicas } of topologyStructure(topology).shards)
    for (const replica of replicas) {
      if (!master || pendingIds.has(replica.id)) continue;
      const mismatch = await findMismatch(run, topology, master, replica);
      if (!mismatch) continue;
      const rejectsWrites = mismatch instanceof ReplicaRejectsWritesFailure;
      if (
        resyncedIds.has(replica.id) ||
        (rejectsWrites && (await readRollbackState(engine, topology, replica)))
      )
        throw mismatch;
      monitor.log.warn(mismatch.message);
      operation.reportStep(
        text('{0} differs from its master {1}, so it is copying all data again', replica.name, master.name),
      );
      await restartNodeWithChange(replica, { ...run, topology, change: {}, startsEmpty: true });
      resyncedIds.add(replica.id);
      run.uncomparedReplicaIds.add(replica.id);
      return false;
    }
  return true;
}

async function findMismatch(
  { monitor, comparer, uncomparedReplicaIds: uncomparedIds, notes }: RestartRun,
  topology: TopologySnapshot,
  master: NodeSnapshot,
  replica: NodeSnapshot,
): Promise<ReplicaDiffersFailure | undefined> {
  const isFirstCheck = uncomparedIds.delete(replica.id);
  const comparison = isFirstCheck ? await comparer.compare(master, replica) : undefined;
  const why =
    isFirstCheck || (await countRejectedCommands(monitor, replica)) > 0
      ? await readLastRejectedCommandError(monitor, replica)
      : undefined;
  if (why !== undefined)
    return new ReplicaRejectsWritesFailure(describeRejectedWrites(replica, master), { why });
  if (comparison?.kind === 'different') {
    const what = text('After its restart, {0} does not have the same data as {1}', replica.name, master.name);
    return new ReplicaDiffersFailure(what, { why: comparison.firstDifference });
  }
  if (comparison?.kind === 'unchecked') notes.push(comparison.remark);
  if (isFirstCheck)
    await removeDumpsUnlessSavePoints(
      monitor,
      await createNodeHandles(monitor, { ...topology, nodes: [master, replica] }),
    );
  return undefined;
}

/**
 * Takes the change back from all replicas whose master lacks it. That cannot be canceled: sentinels or the cluster would
 * promote them if their master failed.
 * @returns the failure to report
 */
async function rollBack(run: RestartRun, mismatch: ReplicaDiffersFailure): Promise<Failure> {
  const { monitor, topology: initialTopology, pendingNodeIds: pendingIds } = run;
  const operation = { ...run.operation, signal: NEVER_ABORTED };
  const { what, why } = mismatch;
  const engine = await monitor.connect();
  for (const { id } of initialTopology.nodes.filter((node) => !pendingIds.has(node.id))) {
    const topology = await waitUntilSafeToRestart(monitor, initialTopology, pendingIds, NEVER_ABORTED);
    const node = topology.nodes.find((one) => one.id === id);
    const rollbackState = node && (await readRollbackState(engine, topology, node));
    if (!node || !rollbackState) continue;
    operation.reportStep(text('Rolling back the change on {0}', node.name));
    await restartNodeWithChange(node, {
      ...run,
      topology,
      change: { image: rollbackState.image },
      operation,
      rollbackState,
    });
    pendingIds.add(id);
  }
  const topology = await waitUntilSafeToRestart(monitor, initialTopology, new Set(), NEVER_ABORTED);
  const stillChangedNames = topologyStructure(topology)
    .shards.flatMap(shardNodesOf)
    .filter(({ id }) => !pendingIds.has(id))
    .map(({ name }) => name);
  const advice =
    mismatch instanceof ReplicaRejectsWritesFailure
      ? text('Stop the programs that send such writes, or choose another image or other settings.')
      : text('Choose another image or other settings.');
  if (stillChangedNames.length === 0) {
    const next = text('The change was rolled back, and no data was lost. {0}', advice);
    return new ChangeRolledBackFailure(what, { why, next, remedies: ['showLog'] });
  }
  const next = text(
    'The masters still have all the data. The change was not rolled back on these nodes: {0}. {1}',
    stillChangedNames.join(', '),
    advice,
  );
  return new ReplicaDiffersFailure(what, { why, next, remedies: ['showLog'] });
}
