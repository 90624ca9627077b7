import type { ConsoleEntry } from '../../src/learn/console/entry';
import { localize, t } from '../l10n';
import { pathWords } from './key-path';

/** Longer replies are left for the user to read in the log. */
const SPOKEN = { lines: 5, characters: 300 } as const;

/** Tells screen readers. Each announcement is a new element, so that a second OK is read too. */
export function announce(words: string): void {
  const region = document.getElementById('announcer');
  if (!region || words === '') return;
  region.append(Object.assign(document.createElement('p'), { textContent: words }));
  if (region.childElementCount > 5) region.firstElementChild?.remove();
}

/** Announces what is new in an entry. */
export function announceProgress(entry: ConsoleEntry, before: ConsoleEntry | undefined): void {
  // The messages of a stream are left for the user to read in the log.
  if (before?.stream && entry.state === 'running') return;
  const said = before ? sentences(before) : [];
  announce(
    sentences(entry)
      .filter((sentence) => !said.includes(sentence))
      .join('\n'),
  );
}

function sentences({ reply, isCut, note, path }: ConsoleEntry): string[] {
  const start = reply.slice(0, SPOKEN.lines).join('\n').slice(0, SPOKEN.characters);
  return [
    start,
    start !== reply.join('\n') && t('The rest of the reply is in the log.'),
    isCut && t('The reply was truncated here.'),
    note && localize(note.what),
    note?.instead && t('Type on {0}: {1}', note.instead.node, note.instead.line),
    path && pathWords(path),
  ].flatMap((sentence) => sentence || []);
}
