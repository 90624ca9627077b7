import type { ActivityEntry } from '../model/activity-entry';
import { formatBytes, formatCount } from '../model/format';
import { backupNameOf, type DataLoss, isCertainLoss, isZeroLoss } from '../model/losses/data-loss';
import type { TopologyShape } from '../model/spec';
import type { Text } from '../model/text';
import { describeWriteCount } from '../model/write-count';
import { activityEventText } from '../stored/event-texts';
import { nodeNameFromId } from './activity-event';

/** Describes a loss, its cause, and the setting that limits it. */
function describeLoss(loss: DataLoss, shape: TopologyShape): [what: Text, ...details: Text[]] {
  const name = nodeNameFromId(loss.node);
  if (loss.kind === 'restartedEmpty')
    return [
      loss.keys === undefined
        ? activityEventText('emptiedUncounted', name)
        : activityEventText(loss.isEverywhere ? 'allEmptied' : 'emptied', name, formatCount(loss.keys)),
      activityEventText('causeEmpty', name),
      activityEventText('limitPersistence'),
    ];
  if (loss.kind === 'restartedStale')
    return [
      isCertainLoss(loss)
        ? activityEventText('lostAtRestart', name, describeWriteCount(loss.writes))
        : activityEventText('mayBeLostAtRestart', name),
      activityEventText('causeStale', name),
      activityEventText('limitPersistence'),
    ];
  const successorName = nodeNameFromId(loss.heir);
  if (loss.kind === 'discarded' && loss.wasIdleAfterRestart)
    return [activityEventText('idleAfterRestart', name, successorName)];
  if (isZeroLoss(loss)) return [activityEventText('nothingDiscarded', name, successorName)];
  const isCounted = loss.bytes === undefined && (isCertainLoss(loss) || loss.writes.most !== undefined);
  const writes = isCounted ? describeWriteCount(loss.writes) : activityEventText('someWrites');
  const sizeDetails =
    loss.bytes === undefined ? [] : [activityEventText('lostBytes', formatBytes(loss.bytes))];
  const limitEventId = shape === 'cluster' ? 'limitNodeTimeout' : 'limitMinReplicas';
  const withBackup = (what: Text): Text =>
    loss.backup === undefined ? what : activityEventText('keptInBackup', what, loss.backup);
  if (loss.kind === 'crashed') {
    const uncertainText =
      loss.bytes === undefined
        ? activityEventText('mayBeLostInCrash', name, successorName)
        : activityEventText('mayLackWrites', name, successorName);
    const what = isCertainLoss(loss)
      ? activityEventText('lostInCrash', name, writes, successorName)
      : uncertainText;
    if (loss.wasSplit)
      return [
        withBackup(what),
        activityEventText('causeSplitCrash', name, successorName),
        activityEventText(limitEventId),
      ];
    return [
      withBackup(what),
      activityEventText('causeCrash', name, successorName),
      ...sizeDetails,
      activityEventText('limitLag'),
    ];
  }
  const what = activityEventText(isCertainLoss(loss) ? 'discarded' : 'mayBeDiscarded', name, writes);
  return [
    withBackup(what),
    activityEventText(loss.wasRequested ? 'causeRequest' : 'causeTwoMasters', name, successorName),
    ...(loss.hasOverflowed ? [activityEventText('backlogOverflowed', name)] : sizeDetails),
    activityEventText(loss.wasRequested ? 'limitPause' : limitEventId),
  ];
}

/** Every process gives a loss the same id, so it is entered once. */
export const lossEntryId = (loss: DataLoss): string =>
  // What the node had from before its restart may be lost nevertheless, which is another entry.
  loss.kind === 'discarded' && loss.wasIdleAfterRestart ? `idle.${loss.stream}` : `loss.${loss.stream}`;

export function lossToActivityEntry(
  loss: DataLoss,
  shape: TopologyShape,
  isDismissed = false,
): ActivityEntry {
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
