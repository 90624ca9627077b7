import { type Text, text } from '../../core/model/text';
import type { ShardDataLoss } from './decision';

/** For a node that is paused or cut off, and has more than its master. */
export const stopMasterFirstAdvice = (node: string, master: string): Text =>
  text('Stop {1} first, then bring {0} back, and start {1} last.', node, master);

/**
 * Describes the data that a start or restart would lose, and how to avoid that.
 * @param nameOf gives the name for a node's id
 * @param isPausedOrCutOff whether the node that has the writes is paused or cut off, rather than stopped
 */
export function describeShardLoss(
  loss: ShardDataLoss,
  nameOf: (id: string) => string,
  isPausedOrCutOff = false,
): { what: Text; next: Text } {
  const nodeName = nameOf(loss.node);
  if (loss.kind === 'dropped')
    return {
      what: text('{0} was not restarted, because the only copy of the data is in its memory', nodeName),
      next: text('Start the other nodes and wait until they are in sync.'),
    };
  const otherName = nameOf(loss.other);
  if (loss.kind === 'overwritten' && isPausedOrCutOff)
    return {
      what: text('{0} would copy {1}, whose older data would replace its own.', nodeName, otherName),
      next: stopMasterFirstAdvice(nodeName, otherName),
    };
  if (loss.kind === 'overwritten')
    return {
      what: text(
        '{0} would start as a replica of {1}, whose older data would replace its own.',
        nodeName,
        otherName,
      ),
      next: text(
        'Stop {0} first, then start both together. If {0} has been master in the meantime, it may stay master. The data of {1} is then saved in a backup, which you can restore.',
        otherName,
        nodeName,
      ),
    };
  return {
    what: text('{0} was not started, because its replicas would then lose their data', otherName),
    next:
      loss.kind === 'leftOut' && !isPausedOrCutOff
        ? text('Start it together with {0}, which has newer data.', nodeName)
        : text('Unpause {0} first.', nodeName),
  };
}
