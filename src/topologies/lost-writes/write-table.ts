import type { ReplicatedWrite } from '../../core/model/losses/own-writes';
import { type Text, text } from '../../core/model/text';
import { shortKey } from '../compare-data/printable-bytes';

const SHOWN_KEYS = 5;

/** The first writes as a table. The database has a column only if some write is outside database 0. */
export function writeTable(
  writes: readonly ReplicatedWrite[],
  maxRows: number,
): { readonly head: readonly Text[]; readonly rows: readonly (readonly string[])[] } {
  const hasDatabases = writes.some(({ database }) => database !== 0);
  const rows = writes
    .slice(0, maxRows)
    .map(({ command, keys, database }, i) => [
      String(i + 1),
      ...(hasDatabases ? [String(database ?? '?')] : []),
      shortKey(command),
      [
        ...keys.slice(0, SHOWN_KEYS).map(shortKey),
        ...(keys.length > SHOWN_KEYS ? [`+${keys.length - SHOWN_KEYS}`] : []),
      ].join(' '),
    ]);
  return {
    head: [text('No.'), ...(hasDatabases ? [text('Database')] : []), text('Command'), text('Key')],
    rows,
  };
}
