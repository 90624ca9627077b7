import type { ActivityEntry } from '../model/activity-entry';
import { formatBytes, formatCount } from '../model/format';
import { backupNameOf, type DataLoss, isCertainLoss, isZeroLoss } from '../model/losses/data-loss';
import type { Shape } from '../model/spec';
import type { Text } from '../model/text';
import { describeWrites } from '../model/write-count';
import { storedEventText } from '../stored/event-texts';
import { nodeNameFromId } from './activity-event';

/** Describes a loss, its cause, and the setting that limits it. */
function describeLoss(loss: DataLoss, shape: Shape): [what: Text, ...details: Text[]] {
  const name = nodeNameFromId(loss.node);
  if (loss.kind === 'restartedEmpty')
    return [
      loss.keys === undefined
        ? storedEventText('emptiedUncounted', name)
        : storedEventText(loss.isEverywhere ? 'allEmptied' : 'emptied', name, formatCount(loss.keys)),
      storedEventText('causeEmpty', name),
      storedEventText('limitPersistence'),
    ];
  if (loss.kind === 'restartedStale')
    return [
      isCertainLoss(loss)
        ? storedEventText('lostAtRestart', name, describeWrites(loss.writes))
        : storedEventText('mayBeLostAtRestart', name),
      storedEventText('causeStale', name),
      storedEventText('limitPersistence'),
    ];
  const successorName = nodeNameFromId(loss.heir);
  if (loss.kind === 'discarded' && loss.wasIdleAfterRestart)
    return [storedEventText('idleAfterRestart', name, successorName)];
  if (isZeroLoss(loss)) return [storedEventText('nothingDiscarded', name, successorName)];
  const isCounted = loss.bytes === undefined && (isCertainLoss(loss) || loss.writes.most !== undefined);
  const writes = isCounted ? describeWrites(loss.writes) : storedEventText('someWrites');
  const sizeDetails = loss.bytes === undefined ? [] : [storedEventText('lostBytes', formatBytes(loss.bytes))];
  const limitEventId = shape === 'cluster' ? 'limitNodeTimeout' : 'limitMinReplicas';
  const withBackup = (what: Text): Text =>
    loss.backup === undefined ? what : storedEventText('keptInBackup', what, loss.backup);
  if (loss.kind === 'crashed') {
    const uncertainText =
      loss.bytes === undefined
        ? storedEventText('mayBeLostInCrash', name, successorName)
        : storedEventText('mayLackWrites', name, successorName);
    const what = isCertainLoss(loss)
      ? storedEventText('lostInCrash', name, writes, successorName)
      : uncertainText;
    if (loss.wasSplit)
      return [
        withBackup(what),
        storedEventText('causeSplitCrash', name, successorName),
        storedEventText(limitEventId),
      ];
    return [
      withBackup(what),
      storedEventText('causeCrash', name, successorName),
      ...sizeDetails,
      storedEventText('limitLag'),
    ];
  }
  const what = storedEventText(isCertainLoss(loss) ? 'discarded' : 'mayBeDiscarded', name, writes);
  return [
    withBackup(what),
    storedEventText(loss.wasRequested ? 'causeRequest' : 'causeTwoMasters', name, successorName),
    ...(loss.hasOverflowed ? [storedEventText('backlogOverflowed', name)] : sizeDetails),
    storedEventText(loss.wasRequested ? 'limitPause' : limitEventId),
  ];
}

/** Every process gives a loss the same id, so it is entered once. */
export const lossEntryId = (loss: DataLoss): string =>
  // What the node had from before its restart may be lost nevertheless, which is another entry.
  loss.kind === 'discarded' && loss.wasIdleAfterRestart ? `idle.${loss.stream}` : `loss.${loss.stream}`;

export function lossEntry(loss: DataLoss, shape: Shape, isDismissed = false): ActivityEntry {
  const [what, ...details] = describeLoss(loss, shape);
  const severity = isCertainLoss(loss) && backupNameOf(loss) === undefined ? 'error' : 'warning';
  return {
    id: lossEntryId(loss),
    at: loss.at,
    kind: 'role',
    severity: isZeroLoss(loss) ? 'info' : severity,
    what,
    ...(details.length > 0 && { details }),
    nodes: [loss.node],
    loss: isDismissed || isZeroLoss(loss) ? 'seen' : 'new',
    lostData: loss,
  };
}
