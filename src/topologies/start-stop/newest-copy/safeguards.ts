/** The steps of a plan that come before any node stops or starts. */

import { Failure } from '../../../core/model/failure';
import { formatCount } from '../../../core/model/format';
import { versionOf } from '../../../core/model/images/server-version';
import { isPaused, isUp } from '../../../core/model/node-presence';
import { LockLost, LossRefused, refuseLoss } from '../../../core/model/operation-context';
import { serverFacts } from '../../../core/model/parse/info';
import { includesSlot } from '../../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { containerOf, dataNodes, rootMaster } from '../../../core/model/topology';
import { backUpNode } from '../../backup/create-backup';
import { infoOf, scanKeys } from '../../compare-data/keyspace';
import { explained, type Remark, type Task } from '../../nodes/node-handle';
import { DELETES_STRANDED_KEYS } from '../../nodes/stranded-keys';
import { settleAll } from '../../nodes/wait';
import type { WriteBlocks } from '../../nodes/write-blocks';
import { type Step, stepsOf, stopMasterFirst } from './decision';
import { clusterViewOf } from './find-shards';
import { withReply } from './read-member';
import { ShardReader } from './shard-reader';

/**
 * @param blocks gets the nodes that take writes, and must be kept until they have stopped or copied another node
 * @throws LossRefused if a backup fails; Failure, Cancelled
 */
export async function backUpDoubtful(
  reader: ShardReader,
  steps: readonly Step[],
  blocks: WriteBlocks,
): Promise<Remark[]> {
  const { monitor, topology, operation } = reader;
  const remarks: Remark[] = [];
  for (const step of stepsOf(steps, 'backUp')) {
    const node = reader.node(step.node);
    const other = reader.node(step.other);
    const doubt =
      other === node
        ? text('{0} has a module that may keep data outside of keys.', node.name)
        : text('{0} may have writes that {1} lacks.', node.name, other.name);
    const say = (what: Text): void =>
      void remarks.push({ node: node.id, what: text('{0} {1}', doubt, what), isAboutData: true });
    try {
      const loaded = isUp(node) && !isPaused(node) ? undefined : await reader.contents.loaded(node);
      if (isPaused(node) && !loaded)
        refuseLoss(
          operation,
          [doubt, text('It has no append-only file, so it cannot be backed up while it is paused.')],
          stopMasterFirst(node.name, other.name),
        );
      else if (!isUp(node) && !loaded)
        say(text('Its data files were not found, so they were neither compared nor backed up.'));
      else {
        await operation.proveLock?.();
        if (!loaded && !passesWritesOn(reader, node, other)) await blocks.add(node);
        const judged = reader.judged(node.id);
        const source = judged && !loaded ? withReply(node, judged) : node;
        const { name } = await backUpNode(monitor, topology, source, operation, {
          standIn: loaded,
          isPaused: blocks.has(node),
        });
        say(text('The previous data of {0} is in the backup “{1}”.', node.name, name));
      }
    } catch (error) {
      if (!(error instanceof Failure) || error instanceof LockLost || error instanceof LossRefused)
        throw error;
      const failed = text('The previous data of {0} could not be backed up ({1}).', node.name, error.message);
      const outcome = isUp(node) ? text('Nothing was changed.') : text('{0} stays stopped.', node.name);
      throw new LossRefused(joinTexts([doubt, failed, outcome], ' ') ?? failed, {
        next: text(
          'To keep them, copy the data folder out of the container {0} with docker cp first. You can import it into another topology.',
          containerOf(node).name,
        ),
        remedies: ['acceptLoss'],
      });
    }
  }
  return remarks;
}

/** Whether the other node replicates a master, and so gets its further writes before that one stops. */
function passesWritesOn({ topology }: ShardReader, node: NodeSnapshot, other: NodeSnapshot): boolean {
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
  if (topology.shape !== 'cluster' || starting.every(isUp)) return [];
  const nodes = dataNodes(topology).filter(({ container }) => container);
  const views = await settleAll(nodes.map((node) => clusterViewOf(monitor, topology, node)));
  if (views.every((view) => !view?.open.length)) return [];
  const remarks: Remark[] = [];
  for (const [i, node] of nodes.entries()) {
    const view = views[i];
    const self = view?.peers.find(({ flags }) => flags.includes('myself'));
    if (!view || !self?.flags.includes('master') || isUp(node) || !starting.some(({ id }) => id === node.id))
      continue;
    const isOwn = (slot: number): boolean =>
      includesSlot(self.slots, slot) || view.open.some((open) => open.slot === slot);
    const reader = new ShardReader(monitor, topology, { nodes: [node], named: undefined }, operation);
    try {
      const server = await reader.contents.loaded(node);
      const version = server && versionOf(serverFacts(await infoOf(server, 'server')));
      if (!server || (version && !DELETES_STRANDED_KEYS.start(version))) continue;
      let stranded = 0;
      for await (const { keys } of scanKeys(server, operation.signal))
        stranded += keys.filter((key) => !isOwn(keySlotOfBytes(key))).length;
      if (stranded === 0) continue;
      const { name } = await backUpNode(monitor, topology, node, operation, { standIn: server });
      const what = text(
        '{0} had keys in slots that it does not own, which its server deletes when it starts (keys: {1}). They are in the backup “{2}”.',
        node.name,
        formatCount(stranded),
        name,
      );
      remarks.push({ node: node.id, what, isAboutData: true });
    } catch (error) {
      throw explained(text('{0} could not be checked', node.name), error);
    } finally {
      await reader.close();
    }
  }
  return remarks;
}
