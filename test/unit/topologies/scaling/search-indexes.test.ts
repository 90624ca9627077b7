import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import type { NodeHandle } from '../../../../src/topologies/nodes/node-handle';
import { missingIndexRemarks } from '../../../../src/topologies/scaling/copy-settings';

/** A server without settings or users. Only the official images of Redis 8 have FT._LIST. */
function server(name: string, role: string, indexes: readonly string[]): NodeHandle {
  const batch = async (commands: string[][]): Promise<unknown[]> =>
    commands.map(([command]) => (command === 'FT._LIST' ? indexes : []));
  return {
    name,
    role,
    connection: { runAllSettled: batch, runAllSettledAsBytes: batch },
  } as unknown as NodeHandle;
}

test('the search indexes that a new master lacks are named, unless a migration has brought them', async () => {
  const model = server('old', 'master', ['books', 'films']);
  const remarks = await missingIndexRemarks(model, server('new', 'master', ['films']));
  expect(remarks.map((remark) => render(remark))).toEqual([
    expect.stringContaining('indexes of old (books)'),
  ]);
  expect(await missingIndexRemarks(model, server('new', 'master', ['films', 'books']))).toEqual([]);
});
