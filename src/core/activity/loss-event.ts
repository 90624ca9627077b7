import { describeWrites, formatCount } from '../model/format';
import type { DataLoss } from '../model/losses/data-loss';
import type { Shape } from '../model/spec';
import type { Text } from '../model/text';
import { eventWords } from '../stored/event-texts';
import { nameOf, type TimelineEvent } from './timeline-event';

/** What was lost, its cause, and the setting that limits it. */
function wordsFor(
  loss: DataLoss,
  shape: Shape,
  wasRequested: boolean,
): [what: Text, cause: Text, limit: Text] {
  const name = nameOf(loss.node);
  if (loss.kind === 'restartedEmpty')
    return [
      eventWords(loss.isEverywhere ? 'allEmptied' : 'emptied', name, formatCount(loss.keys)),
      eventWords('causeEmpty', name),
      eventWords('limitPersistence'),
    ];
  const writes = describeWrites(loss.writes);
  if (loss.kind === 'restartedStale')
    return [
      eventWords('lostAtRestart', name, writes),
      eventWords('causeStale', name),
      eventWords('limitPersistence'),
    ];
  const heir = nameOf(loss.heir);
  const isCertain = loss.writes.least > 0;
  if (loss.kind === 'crashed')
    return [
      isCertain ? eventWords('lostInCrash', name, writes, heir) : eventWords('mayBeLostInCrash', name, heir),
      eventWords('causeCrash', name, heir),
      eventWords('limitLag'),
    ];
  const what = isCertain ? eventWords('discarded', name, writes) : eventWords('mayBeDiscarded', name, writes);
  const told = loss.backup === undefined ? what : eventWords('keptInBackup', what, loss.backup);
  if (wasRequested) return [told, eventWords('causeRequest', name, heir), eventWords('limitPause')];
  const limit = eventWords(shape === 'cluster' ? 'limitNodeTimeout' : 'limitMinReplicas');
  return [told, eventWords('causeTwoMasters', name, heir), limit];
}

/** @param wasRequested whether the master was replaced by SENTINEL FAILOVER while it worked */
export function lossEvent(loss: DataLoss, shape: Shape, wasRequested: boolean): TimelineEvent {
  const [what, ...details] = wordsFor(loss, shape, wasRequested);
  const isKept = loss.kind === 'discarded' && loss.backup !== undefined;
  const isCertain = loss.kind === 'restartedEmpty' || loss.writes.least > 0;
  return {
    at: loss.at,
    kind: 'role',
    severity: isCertain && !isKept ? 'error' : 'warning',
    what,
    details,
    nodes: [loss.node],
    about: `data ${loss.node} ${loss.stream}`,
    state: 'lost',
    loss: 'new',
  };
}
