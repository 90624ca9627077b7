/** The steps of a plan that come before any node stops or starts. */

import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { lacks } from '../../core/model/images/server-capabilities';
import { serverVersionOf } from '../../core/model/images/server-version';
import { hasProcess, isPaused } from '../../core/model/node-presence';
import { LockLost } from '../../core/model/operation-context';
import { parseServerFacts } from '../../core/model/parse/info';
import { LossRefused, refuseLoss } from '../../core/model/refuse-loss';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { dataNodes, requireContainer, rootMaster } from '../../core/model/topology';
import { backUpNode } from '../backup/create-backup';
import { type ShardStep, stepsOfKind } from '../newest-copy/decision';
import { stopMasterFirstAdvice } from '../newest-copy/describe-loss';
import { readClusterViewOrFile } from '../newest-copy/find-shards';
import { withInfoReply } from '../newest-copy/read-member';
import { ShardReader } from '../newest-copy/shard-reader';
import { queryInfo, scanKeys } from '../nodes/keyspace';
import type { Remark } from '../nodes/remark';
import { wrapServerError } from '../nodes/server-errors';
import type { Task } from '../nodes/task';
import { settleAll } from '../nodes/wait';
import type { WriteBlocks } from '../write-pause/write-blocks';

/**
 * @param blocks receives the nodes that accept writes, and must be kept until they have stopped or copied another node
 * @throws LossRefused if a backup fails; Failure, Cancelled
 */
export async function runBackupSteps(
  reader: ShardReader,
  steps: readonly ShardStep[],
  blocks: WriteBlocks,
): Promise<Remark[]> {
  const { monitor, topology, operation } = reader;
  const remarks: Remark[] = [];
  for (const step of stepsOfKind(steps, 'backUp')) {
    const node = reader.node(step.node);
    const other = reader.node(step.other);
    const reason =
      other === node
        ? text('{0} has a module that may keep data outside of keys.', node.name)
        : text('{0} may have writes that {1} lacks.', node.name, other.name);
    const addRemark = (what: Text): void =>
      void remarks.push({ node: node.id, what: text('{0} {1}', reason, what), isAboutData: true });
    try {
      const temporaryServer =
        hasProcess(node) && !isPaused(node) ? undefined : await reader.contents.loadIntoTemporaryServer(node);
      if (isPaused(node) && !temporaryServer)
        refuseLoss(
          operation,
          [reason, text('It has no append-only file, so it cannot be backed up while it is paused.')],
          stopMasterFirstAdvice(node.name, other.name),
        );
      else if (!hasProcess(node) && !temporaryServer)
        addRemark(text('Its data files were not found, so they were neither compared nor backed up.'));
      else {
        await operation.proveLock?.();
        if (!temporaryServer && !replicatesWritesTo(reader, node, other)) await blocks.add(node);
        const judgedInfo = reader.judgedInfoOf(node.id);
        const source = judgedInfo && !temporaryServer ? withInfoReply(node, judgedInfo) : node;
        const { name } = await backUpNode(monitor, topology, source, operation, {
          standIn: temporaryServer,
          isPaused: blocks.has(node),
        });
        addRemark(text('The previous data of {0} is in the backup “{1}”.', node.name, name));
      }
    } catch (error) {
      if (!(error instanceof Failure) || error instanceof LockLost || error instanceof LossRefused)
        throw error;
      const failureMessage = text(
        'The previous data of {0} could not be backed up ({1}).',
        node.name,
        error.message,
      );
      const outcome = hasProcess(node) ? text('Nothing was changed.') : text('{0} stays stopped.', node.name);
      throw new LossRefused(joinTexts([reason, failureMessage, outcome], ' ') ?? failureMessage, {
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
function replicatesWritesTo({ topology }: ShardReader, node: NodeSnapshot, other: NodeSnapshot): boolean {
  const { answer } = other;
  const isLinked =
    answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.link === 'up';
  return isLinked && rootMaster(other, topology)?.id === node.id;
}

/* After an interrupted slot move, a master may have keys in slots that it does not own. Newer servers delete those as they start. */

/**
 * Backs up those of the starting cluster masters that would delete keys. Their files are read only while some node has an
 * open slot.
 * @throws Failure, Cancelled
 */
export async function backUpStrandedKeys(task: Task, starting: readonly NodeSnapshot[]): Promise<Remark[]> {
  const { monitor, topology, operation } = task;
  if (topology.shape !== 'cluster' || starting.every(hasProcess)) return [];
  const nodes = dataNodes(topology).filter(({ container }) => container);
  const views = await settleAll(nodes.map((node) => readClusterViewOrFile(monitor, topology, node)));
  if (views.every((view) => !view?.open.length)) return [];
  const remarks: Remark[] = [];
  for (const [i, node] of nodes.entries()) {
    const view = views[i];
    const self = view?.peers.find(({ flags }) => flags.includes('myself'));
    if (
      !view ||
      !self?.flags.includes('master') ||
      hasProcess(node) ||
      !starting.some(({ id }) => id === node.id)
    )
      continue;
    const ownsSlot = (slot: number): boolean =>
      includesSlot(self.slots, slot) || view.open.some((open) => open.slot === slot);
    const reader = new ShardReader(monitor, topology, { nodes: [node], namedMasterId: undefined }, operation);
    try {
      const server = await reader.contents.loadIntoTemporaryServer(node);
      const version = server && serverVersionOf(parseServerFacts(await queryInfo(server, 'server')));
      if (!server || lacks(version, 'deletesStrandedKeysOnStart')) continue;
      let strandedCount = 0;
      for await (const { keys } of scanKeys(server, operation.signal))
        strandedCount += keys.filter((key) => !ownsSlot(keySlotOfBytes(key))).length;
      if (strandedCount === 0) continue;
      const { name } = await backUpNode(monitor, topology, node, operation, { standIn: server });
      const what = text(
        '{0} had keys in slots that it does not own, which its server deletes when it starts (keys: {1}). They are in the backup “{2}”.',
        node.name,
        formatCount(strandedCount),
        name,
      );
      remarks.push({ node: node.id, what, isAboutData: true });
    } catch (error) {
      throw wrapServerError(text('{0} could not be checked', node.name), error);
    } finally {
      await reader.close();
    }
  }
  return remarks;
}
