/** The steps of a plan that come before any node stops or starts. */

import { Failure } from '../../../core/model/failure';
import { LossRefused, refuseLoss } from '../../../core/model/loss';
import { LockLost, type OperationContext } from '../../../core/model/operation-context';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { containerOf, isPaused, isUp } from '../../../core/model/topology';
import type { NodeControl } from '../../../core/monitor/roles';
import { backUpNode } from '../../backup/create-backup';
import type { Remark } from '../../nodes/remark';
import { withReply } from './absent-nodes';
import { type Step, stepsOf } from './decision';
import { stopMasterFirst } from './describe-loss';
import type { ShardReader } from './shard-reader';

/** @throws LossRefused if a backup fails; Failure, Cancelled */
export async function backUpDoubtful(
  monitor: NodeControl,
  reader: ShardReader,
  steps: readonly Step[],
  operation: OperationContext,
): Promise<Remark[]> {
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
      const loaded = isUp(node) && !isPaused(node) ? undefined : await reader.loaded(node);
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
        const judged = reader.judged(node.id);
        const source = judged && !loaded ? withReply(node, judged) : node;
        const { name } = await backUpNode(monitor, reader.topology, source, operation, loaded);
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
