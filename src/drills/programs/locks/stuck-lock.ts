import { formatDuration } from '../../../core/model/format';
import type { StuckLock } from '../../../core/model/observed/program-impact';
import { type Text, text } from '../../../core/model/text';

function expiryOf({ expiresInMs, state }: StuckLock): Text {
  if (expiresInMs === undefined) return text('its expiry could not be read');
  if (expiresInMs < 0) return text('it never expires');
  const left = formatDuration(expiresInMs);
  return state === 'blocked'
    ? text('it expires in {0}', left)
    : text('it expires in {0} unless it is renewed', left);
}

export const describeLock = (lock: StuckLock): Text =>
  lock.state === 'blocked'
    ? text('{0} has stayed locked since the fault, and {1}', lock.key, expiryOf(lock))
    : text('{0} stays locked by one client, and {1}', lock.key, expiryOf(lock));
