import type { ReplicatedWrite } from '../../core/model/losses/unreplicated-writes';
import { type Text, text } from '../../core/model/text';
import { formatKeyName } from '../compare-data/printable-bytes';

const MAX_KEYS_PER_ROW = 5;

/** The first writes as a table. The database has a column only if some write is outside database 0. */
export function formatWritesTable(
  writes: readonly ReplicatedWrite[],
  maxRows: number,
): { readonly head: readonly Text[]; readonly rows: readonly (readonly string[])[] } {
  const hasDatabases = writes.some(({ database }) => database !== 0);
  const rows = writes
    .slice(0, maxRows)
    .map(({ command, keys, database }, i) => [
      String(i + 1),
      ...(hasDatabases ? [String(database ?? '?')] : []),
      formatKeyName(command),
      [
        ...keys.slice(0, MAX_KEYS_PER_ROW).map(formatKeyName),
        ...(keys.length > MAX_KEYS_PER_ROW ? [`+${keys.length - MAX_KEYS_PER_ROW}`] : []),
      ].join(' '),
    ]);
  return {
    head: [text('No.'), ...(hasDatabases ? [text('Database')] : []), text('Command'), text('Key')],
    rows,
  };
}
