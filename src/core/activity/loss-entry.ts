import { describeWrites, formatBytes, formatCount } from '../model/format';
import { backupOf, type DataLoss, isCertain, isNothing } from '../model/losses/data-loss';
import type { Shape } from '../model/spec';
import type { Text } from '../model/text';
import { eventWords } from '../stored/event-texts';
import type { TimelineEntry } from './entry';
import { nameOf } from './timeline-event';

/** What was lost, its cause, and the setting that limits it. */
function wordsFor(loss: DataLoss, shape: Shape): [what: Text, ...details: Text[]] {
  const name = nameOf(loss.node);
  if (loss.kind === 'restartedEmpty')
    return [
      loss.keys === undefined
        ? eventWords('emptiedUncounted', name)
        : eventWords(loss.isEverywhere ? 'allEmptied' : 'emptied', name, formatCount(loss.keys)),
      eventWords('causeEmpty', name),
      eventWords('limitPersistence'),
    ];
  if (loss.kind === 'restartedStale')
    return [
      isCertain(loss)
        ? eventWords('lostAtRestart', name, describeWrites(loss.writes))
        : eventWords('mayBeLostAtRestart', name),
      eventWords('causeStale', name),
      eventWords('limitPersistence'),
    ];
  const heir = nameOf(loss.heir);
  if (loss.kind === 'discarded' && loss.wasIdleAfterRestart)
    return [eventWords('idleAfterRestart', name, heir)];
  if (isNothing(loss)) return [eventWords('nothingDiscarded', name, heir)];
  const isCounted = loss.bytes === undefined && (isCertain(loss) || loss.writes.most !== undefined);
  const writes = isCounted ? describeWrites(loss.writes) : eventWords('someWrites');
  const size = loss.bytes === undefined ? [] : [eventWords('lostBytes', formatBytes(loss.bytes))];
  const limit = shape === 'cluster' ? 'limitNodeTimeout' : 'limitMinReplicas';
  const withBackup = (what: Text): Text =>
    loss.backup === undefined ? what : eventWords('keptInBackup', what, loss.backup);
  if (loss.kind === 'crashed') {
    const doubt =
      loss.bytes === undefined
        ? eventWords('mayBeLostInCrash', name, heir)
        : eventWords('mayLackWrites', name, heir);
    const what = isCertain(loss) ? eventWords('lostInCrash', name, writes, heir) : doubt;
    if (loss.wasSplit)
      return [withBackup(what), eventWords('causeSplitCrash', name, heir), eventWords(limit)];
    return [withBackup(what), eventWords('causeCrash', name, heir), ...size, eventWords('limitLag')];
  }
  const what = eventWords(isCertain(loss) ? 'discarded' : 'mayBeDiscarded', name, writes);
  return [
    withBackup(what),
    eventWords(loss.wasRequested ? 'causeRequest' : 'causeTwoMasters', name, heir),
    ...(loss.hasOverflowed ? [eventWords('backlogOverflowed', name)] : size),
    eventWords(loss.wasRequested ? 'limitPause' : limit),
  ];
}

/** Every process gives a loss the same id, so it is entered once. */
export const lossEntryId = (loss: DataLoss): string =>
  // What the node had from before its restart may be lost nevertheless, which is another entry.
  loss.kind === 'discarded' && loss.wasIdleAfterRestart ? `idle.${loss.stream}` : `loss.${loss.stream}`;

export function lossEntry(loss: DataLoss, shape: Shape, isDismissed = false): TimelineEntry {
  const [what, ...details] = wordsFor(loss, shape);
  const severity = isCertain(loss) && backupOf(loss) === undefined ? 'error' : 'warning';
  return {
    id: lossEntryId(loss),
    at: loss.at,
    kind: 'role',
    severity: isNothing(loss) ? 'info' : severity,
    what,
    ...(details.length > 0 && { details }),
    nodes: [loss.node],
    loss: isDismissed || isNothing(loss) ? 'seen' : 'new',
    lostData: loss,
  };
}
