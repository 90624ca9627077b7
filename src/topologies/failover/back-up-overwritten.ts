import type { PlannedOverwrite } from '../../core/model/copies/compare-replies';
import { errorMessage, Failure, withNothingChanged } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, observedRole } from '../../core/model/topology';
import { ServerError } from '../../core/redis/reply';
import { backUpNode } from '../backup/create-backup';
import { countUnmatchedKeys, withReadableConnection } from '../compare-data/compare-contents';
import { ShardAnalyzer } from '../newest-copy/shard-analyzer';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import type { WriteBlocks } from '../write-pause/write-blocks';

/**
 * Backs up the nodes whose data is about to be replaced, unless it is proven that the node which replaces it has all of
 * it.
 * @param writeBlocks receives the nodes that accept writes, and must be kept until their data has been replaced
 * @returns a remark about each node that needed a backup
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function backUpOverwrittenNodes(
  scope: TopologyOperationScope,
  overwrites: readonly PlannedOverwrite[],
  writeBlocks: WriteBlocks,
): Promise<Text[]> {
  const nodes = overwrites.map(({ node }) => findNodeByName(scope.topology, node));
  // The clients of a master are not disturbed for an operation that is going to be refused.
  const mayBeRefused = overwrites.some(
    ({ node, needsConsent }) =>
      needsConsent && observedRole(findNodeByName(scope.topology, node)) === 'master',
  );
  if (mayBeRefused && !scope.operation.acceptLoss) await findNodesNeedingBackup(scope, overwrites);
  for (const node of nodes) if (node.pollResult.kind === 'data') await writeBlocks.blockWritesOn(node);
  const { differing, hasLosses } = await findNodesNeedingBackup(scope, overwrites);
  const remarks: Text[] = [];
  for (const node of differing)
    remarks.push(await backUpAndDescribe(scope, node, writeBlocks.has(node), hasLosses));
  writeBlocks.assertNoBlockLapsed();
  return remarks;
}

/** Finds the nodes that need a backup. @throws LossNotAcceptedFailure, Failure, Cancelled */
async function findNodesNeedingBackup(
  { monitor, topology, operation }: TopologyOperationScope,
  overwrites: readonly PlannedOverwrite[],
): Promise<{ differing: ReadonlySet<NodeSnapshot>; hasLosses: boolean }> {
  const nodesToBackUp = new Set<NodeSnapshot>();
  const losses: Text[] = [];
  for (const overwrite of overwrites) {
    const node = findNodeByName(topology, overwrite.node);
    const source = findNodeByName(topology, overwrite.sourceNodeId);
    const reader = new ShardAnalyzer(
      monitor,
      topology,
      { nodes: [node, source], reportedMasterId: undefined },
      operation,
    );
    try {
      if (await reader.mayOverwrite(source.id, node.id)) continue;
      nodesToBackUp.add(node);
      if (overwrite.needsConsent) losses.push(...(await describeKeyLoss(reader, node, source)));
    } catch (error) {
      throw wrapServerError(text('{0} could not be checked', node.name), error);
    } finally {
      await reader.close();
    }
  }
  assertLossAccepted(
    operation,
    losses,
    withNothingChanged(
      text('It is unknown which node has the newer data. If you continue, a backup is made first.'),
    ),
  );
  return { differing: nodesToBackUp, hasLosses: losses.length > 0 };
}

/**
 * Describes the keys that `node` would lose; empty if `source` has them all. Only the backup can show whether the
 * further keys of `source` were deleted on `node`.
 */
async function describeKeyLoss(
  { monitor, operation }: TopologyOperationScope,
  node: NodeSnapshot,
  source: NodeSnapshot,
): Promise<Text[]> {
  try {
    const count = await withReadableConnection(monitor, node, (nodeReader) =>
      withReadableConnection(monitor, source, (sourceReader) =>
        countUnmatchedKeys(nodeReader, sourceReader, operation.signal),
      ),
    );
    const loss = text(
      '{0} would discard data that {1} does not have (keys: {2}).',
      node.name,
      source.name,
      formatCount(count),
    );
    return count > 0 ? [loss] : [];
  } catch (error) {
    if (!(error instanceof Failure || error instanceof ServerError)) throw error;
    const why = errorMessage(error);
    return [
      text(
        '{0} would discard its data, which could not be compared with that of {1} ({2}).',
        node.name,
        source.name,
        why,
      ),
    ];
  }
}

/** @param isBackupPromised whether the user has accepted the loss because there would be a backup */
async function backUpAndDescribe(
  scope: TopologyOperationScope,
  node: NodeSnapshot,
  isPaused: boolean,
  isBackupPromised: boolean,
): Promise<Text> {
  const { monitor, topology, operation } = scope;
  try {
    const { name } = await backUpNode({ monitor, topology, operation }, node, { areWritesPaused: isPaused });
    return text('The previous data of {0} is in the backup “{1}”.', node.name, name);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const loss = text('The previous data of {0} could not be backed up ({1}).', node.name, error.message);
    if (isBackupPromised)
      throw new Failure(loss, {
        next: withNothingChanged(text('To go on without {0}, stop it.', node.name)),
      });
    assertLossAccepted(operation, [loss], text('Nothing was changed.'));
    return loss;
  }
}
