import { expect, test } from 'vitest';
import { withMastersShardIds } from '../../../../src/core/model/config/shard-ids';

/** A nodes.conf from words of three characters: a node, its master or `-`, and its shard. */
function file(nodes: string): string {
  const lines = nodes.split(' ').map(([id = '', master = '', shard = '']) => {
    const role = master === '-' ? 'master -' : `slave ${master.repeat(40)}`;
    return `${id.repeat(40)} 10.0.0.2:7000@17000,,tls-port=0,shard-id=${shard.repeat(40)} ${role} 0 0 1 connected`;
  });
  return `${lines.join('\n')}\nvars currentEpoch 1 lastVoteEpoch 0\n`;
}

test.each([
  ['a replica gets the shard id of its master', 'ba2 a-1 c-3', 'ba1 a-1 c-3'],
  ['a replica of a replica gets that of the master, too', 'a-1 ba2 cb3', 'a-1 ba1 cb1'],
  ['a replica of an unknown master keeps its shard id', 'a-1 bf2', 'a-1 bf2'],
  ['nodes that follow each other are no endless loop', 'ab1 ba1', 'ab1 ba1'],
])('%s', (_, before, after) => expect(withMastersShardIds(file(before))).toBe(file(after)));

test('a file without shard ids, as before Redis 7.2, stays as it is', () => {
  const old = file('a-1 ba2').replace(/,,\S+/g, '');
  expect(withMastersShardIds(old)).toBe(old);
});
