import { expect, test } from 'vitest';
import { hasReachedPosition } from '../../../../../src/core/model/copies/proofs';
import { dataCopyFromInfo } from '../../../../../src/core/model/copies/running-copy';
import { parseInfo } from '../../../../../src/core/model/parse/info';

const copyOf = (fields: Record<string, string>) =>
  dataCopyFromInfo(new Map(Object.entries({ role: 'master', master_replid: 'y', ...fields })));

test.each([
  ['has a backlog', '1', '900', true],
  ['has only loaded its own snapshot', '0', '0', true],
  ['has freed its backlog for a synchronization', '0', '900', false],
])(
  'a promoted replica that %s has its former stream unless a synchronization freed the backlog',
  (_, backlog, received, hasIt) => {
    const copy = copyOf({
      master_replid2: 'x',
      second_repl_offset: '501',
      master_repl_offset: '500',
      repl_backlog_active: backlog,
      total_net_repl_input_bytes: received,
    });
    expect(hasReachedPosition(copy, { replicationId: 'x', offset: 500 }, copy.positionLinks)).toBe(hasIt);
  },
);

test.each([
  ['known modules', ['module:name=search,ver=1', 'module:name=bf,ver=1'], 'empty'],
  ['functions', ['number_of_libraries:1'], 'data'],
  ['a search index', ['module:name=search,ver=1', 'search_number_of_indexes:1'], 'data'],
  ['an unknown module', ['module:name=redisgears_2,ver=1', 'module:name=bf,ver=1'], 'unknown'],
])(
  'a server without keys that has %s is classified as empty, as having data, or as unknown',
  (_, lines, content) => {
    expect(dataCopyFromInfo(parseInfo(['role:master', ...lines].join('\r\n'))).content).toBe(content);
  },
);
