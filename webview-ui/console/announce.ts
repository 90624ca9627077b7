import type { ConsoleEntry } from '../../src/learn/console/entry';
import { localize, t } from '../l10n';
import { describeKeyPath } from './key-path';

/** Longer replies are left for the user to read in the log. */
const ANNOUNCED_REPLY_LIMITS = { lines: 5, characters: 300 } as const;

/** Tells screen readers. Each announcement is a new element, so that a second OK is read too. */
export function announceToScreenReader(message: string): void {
  const region = document.getElementById('announcer');
  if (!region || message === '') return;
  region.append(Object.assign(document.createElement('p'), { textContent: message }));
  if (region.childElementCount > 5) region.firstElementChild?.remove();
}

/** Announces what is new in an entry. */
export function announceConsoleEntryChange(entry: ConsoleEntry, previous: ConsoleEntry | undefined): void {
  // The messages of a stream are left for the user to read in the log.
  if (previous?.stream && entry.state === 'running') return;
  const alreadyAnnounced = previous ? sentencesOf(previous) : [];
  announceToScreenReader(
    sentencesOf(entry)
      .filter((sentence) => !alreadyAnnounced.includes(sentence))
      .join('\n'),
  );
}

function sentencesOf({ reply, isCut: isTruncated, note, path }: ConsoleEntry): string[] {
  const replyStart = reply
    .slice(0, ANNOUNCED_REPLY_LIMITS.lines)
    .join('\n')
    .slice(0, ANNOUNCED_REPLY_LIMITS.characters);
  return [
    replyStart,
    replyStart !== reply.join('\n') && t('The rest of the reply is in the log.'),
    isTruncated && t('The reply was truncated here.'),
    note && localize(note.what),
    note?.instead && t('Type on {0}: {1}', note.instead.node, note.instead.line),
    path && describeKeyPath(path),
  ].flatMap((sentence) => sentence || []);
}
