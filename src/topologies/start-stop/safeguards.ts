/** The steps of a plan that come before any node stops or starts. */

import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { serverVersionOf } from '../../core/model/images/server-version';
import { isPaused, isRunningOrPaused } from '../../core/model/node-presence';
import { LockLostFailure } from '../../core/model/operation-context';
import { parseServerFacts } from '../../core/model/parse/info';
import { assertLossAccepted, LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { dataNodes, requireContainer, rootMaster } from '../../core/model/topology';
import { backUpNode } from '../backup/create-backup';
import { type ShardStep, shardStepsOfKind } from '../newest-copy/decision';
import { stopMasterFirstAdvice } from '../newest-copy/describe-loss';
import { readClusterViewOrFile } from '../newest-copy/find-shards';
import { withInfoReply } from '../newest-copy/read-member';
import { ShardAnalyzer } from '../newest-copy/shard-analyzer';
import { queryInfo, scanKeys } from '../nodes/keyspace';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import type { WriteBlocks } from '../write-pause/write-blocks';

/**
 * @param writeBlocks receives the nodes that accept writes, and must be kept until they have stopped or copied another node
 * @throws LossNotAcceptedFailure if a backup fails; Failure, Cancelled
 */
export async function runBackupSteps(
  analyzer: ShardAnalyzer,
  steps: readonly ShardStep[],
  writeBlocks: WriteBlocks,
): Promise<Remark[]> {
  const { monitor, topology, operation } = analyzer;
  const remarks: Remark[] = [];
  for (const step of shardStepsOfKind(steps, 'backUp')) {
    const node = analyzer.node(step.node);
    const other = analyzer.node(step.other);
    const reason =
      other === node
        ? text('{0} has a module that may keep data outside of keys.', node.name)
        : text('{0} may have writes that {1} lacks.', node.name, other.name);
    const addRemark = (what: Text): void =>
      void remarks.push({ node: node.id, what: text('{0} {1}', reason, what), reportsFateOfData: true });
    try {
      const temporaryServer =
        isRunningOrPaused(node) && !isPaused(node)
          ? undefined
          : await analyzer.contentReader.loadIntoTemporaryServer(node);
      if (isPaused(node) && !temporaryServer)
        assertLossAccepted(
          operation,
          [reason, text('It has no append-only file, so it cannot be backed up while it is paused.')],
          stopMasterFirstAdvice(node.name, other.name),
        );
      else if (!isRunningOrPaused(node) && !temporaryServer)
        addRemark(text('Its data files were not found, so they were neither compared nor backed up.'));
      else {
        await operation.assertLockHeld?.();
        if (!temporaryServer && !replicatesWritesTo(analyzer, node, other))
          await writeBlocks.blockWritesOn(node);
        const infoAtPlanning = analyzer.pausedOrCutOffInfoOf(node.id);
        const source = infoAtPlanning && !temporaryServer ? withInfoReply(node, infoAtPlanning) : node;
        const { name } = await backUpNode({ monitor, topology, operation }, source, {
          temporaryServer,
          areWritesPaused: writeBlocks.has(node),
        });
        addRemark(text('The previous data of {0} is in the backup “{1}”.', node.name, name));
      }
    } catch (error) {
      if (
        !(error instanceof Failure) ||
        error instanceof LockLostFailure ||
        error instanceof LossNotAcceptedFailure
      )
        throw error;
      const failureMessage = text(
        'The previous data of {0} could not be backed up ({1}).',
        node.name,
        error.message,
      );
      const outcome = isRunningOrPaused(node)
        ? text('Nothing was changed.')
        : text('{0} stays stopped.', node.name);
      throw new LossNotAcceptedFailure(joinTexts([reason, failureMessage, outcome], ' ') ?? failureMessage, {
        next: text(
          'To keep them, copy the data folder out of the container {0} with docker cp first. You can import it into another topology.',
          requireContainer(node).name,
        ),
        remedies: ['acceptLoss'],
      });
    }
  }
  return remarks;
}

/** Whether the other node replicates a master, and so gets its further writes before that one stops. */
function replicatesWritesTo({ topology }: ShardAnalyzer, node: NodeSnapshot, other: NodeSnapshot): boolean {
  const { pollResult } = other;
  const isLinked =
    pollResult.kind === 'data' &&
    pollResult.replication.role === 'replica' &&
    pollResult.replication.linkStatus === 'up';
  return isLinked && rootMaster(other, topology)?.id === node.id;
}

/* After an interrupted slot move, a master may have keys in slots that it does not own. Newer servers delete those as they start. */

/**
 * Backs up those of the starting cluster masters that would delete keys. Their files are read only while some node has an
 * open slot.
 * @throws Failure, Cancelled
 */
export async function backUpKeysInUnownedSlots(
  scope: TopologyOperationScope,
  startingNodes: readonly NodeSnapshot[],
): Promise<Remark[]> {
  const { monitor, topology, operation } = scope;
  if (topology.shape !== 'cluster' || startingNodes.every(isRunningOrPaused)) return [];
  const nodes = dataNodes(topology).filter(({ container }) => container);
  const views = await awaitAllThenThrow(nodes.map((node) => readClusterViewOrFile(monitor, topology, node)));
  if (views.every((view) => !view?.open.length)) return [];
  const remarks: Remark[] = [];
  for (const [i, node] of nodes.entries()) {
    const view = views[i];
    const myselfEntry = view?.peers.find(({ flags }) => flags.includes('myself'));
    if (
      !view ||
      !myselfEntry?.flags.includes('master') ||
      isRunningOrPaused(node) ||
      !startingNodes.some(({ id }) => id === node.id)
    )
      continue;
    const ownsSlot = (slot: number): boolean =>
      includesSlot(myselfEntry.slots, slot) || view.open.some((open) => open.slot === slot);
    const analyzer = new ShardAnalyzer(
      monitor,
      topology,
      { nodes: [node], reportedMasterId: undefined },
      operation,
    );
    try {
      const server = await analyzer.contentReader.loadIntoTemporaryServer(node);
      const version = server && serverVersionOf(parseServerFacts(await queryInfo(server, 'server')));
      if (!server || serverLacks(version, 'deletesStrandedKeysOnStart')) continue;
      let unownedKeyCount = 0;
      for await (const { keys } of scanKeys(server, operation.signal))
        unownedKeyCount += keys.filter((key) => !ownsSlot(keySlotOfBytes(key))).length;
      if (unownedKeyCount === 0) continue;
      const { name } = await backUpNode({ monitor, topology, operation }, node, { temporaryServer: server });
      const what = text(
        '{0} had keys in slots that it does not own, which its server deletes when it starts (keys: {1}). They are in the backup “{2}”.',
        node.name,
        formatCount(unownedKeyCount),
        name,
      );
      remarks.push({ node: node.id, what, reportsFateOfData: true });
    } catch (error) {
      throw wrapServerError(text('{0} could not be checked', node.name), error);
    } finally {
      await analyzer.close();
    }
  }
  return remarks;
}
