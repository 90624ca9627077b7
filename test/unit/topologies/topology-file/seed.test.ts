import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { type Failure, formatFailure } from '../../../../src/core/model/failure';
import { seedDataFromFields } from '../../../../src/topologies/backup/seed';
import { parseTopologyFile } from '../../../../src/topologies/topology-file/topology-file';

const FILE = resolve('/shop/test/redis-topology.json');

/** @returns the paths, or why the file is refused */
function read(json: string): readonly string[] | string {
  try {
    return (
      seedDataFromFields(parseTopologyFile(`{ "shape": "cluster", "seed": ${json} }`, FILE).fields, FILE)
        ?.paths ?? []
    );
  } catch (error) {
    return formatFailure(error as Failure);
  }
}

test.each([
  ['" dump.rdb "', ['/shop/test/dump.rdb']],
  ['["../a.rdb", "/data"]', ['/shop/a.rdb', '/data']],
  [String.raw`".\\new data\\dump.rdb"`, ['/shop/test/new data/dump.rdb']],
  ['[]', []],
  ['null', []],
])('the seed %s means %j', (json, paths) => {
  expect(read(json)).toEqual(paths.map((path) => resolve(path)));
});

test.each([String.raw`"data\new.rdb"`, '[""]', '"https://example.com/dump.rdb"', 'true', '[1]'])(
  'the seed %s is refused with its position',
  (json) => {
    expect(read(json)).toMatch(/json:1:3[12]: “seed” must be a path/);
  },
);
