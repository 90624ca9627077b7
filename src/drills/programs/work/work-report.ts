import { formatCount, formatDuration } from '../../../core/model/format';
import type { ChangedWork, StoppedWork } from '../../../core/model/observed/program-impact';
import { type Text, text } from '../../../core/model/text';

/** Such as "RPUSH orders ran 10 times a second, and never again". */
export function describeStopped({ work, perSecond }: StoppedWork): Text {
  return perSecond >= 1.5
    ? text('{0} ran {1} times a second, and never again', work, formatCount(Math.round(perSecond)))
    : text('{0} ran every {1}, and never again', work, formatDuration(Math.round(1000 / perSecond)));
}

export function describeChanged({ work, change }: ChangedWork): Text {
  if (change === 'slower') return text('{0} runs far less often than before', work);
  if (change === 'silent') return text('{0} no longer gets messages', work);
  return change === 'empty'
    ? text('{0} now gets only empty replies', work)
    : text('{0} now gets only errors', work);
}
