import { expect, test } from 'vitest';
import type { Spec } from '../../../../src/core/model/spec';
import { updateTopologyFileText } from '../../../../src/topologies/apply/edit-file';
import { parseSpecFromFile } from '../../../../src/topologies/topology-file/topology-file';

const PATH = '/shop.redis-topology.json';

const update = (content: string, changes: Record<string, unknown>): string =>
  updateTopologyFileText(
    content,
    PATH,
    { ...parseSpecFromFile(content, PATH), ...changes } as Spec,
    Object.keys(changes),
  );

test.each(['\n', '\r\n'])('changes, adds and removes fields, and keeps every comment (%j)', (end) => {
  const before = `// The shop
{
\t"shape": "cluster", // like production
\t// pinned
\t"image": "redis:8.0",
\t"replicas": 1,
\t"extraConfig": [
\t\t"hz 20",
\t\t"timeout 300" // idle clients
\t],
\t/* small */
\t"maxmemoryMb": 64
}
`;
  const after = `// The shop
{
\t"shape": "cluster", // like production
\t// pinned
\t"image": "redis:8.6",
\t"replicas": 2,
\t"extraConfig": [
\t\t"timeout 300", // idle clients
\t\t"hz 30"
\t],
\t/* small */
\t"persistence": "rdb"
}
`;
  const changes = {
    image: 'redis:8.6',
    replicasPerMaster: 2,
    extraConfig: ['timeout 300', 'hz 30'],
    maxmemoryMb: undefined,
    persistence: 'rdb',
    masters: 3,
  };
  expect(update(before.replaceAll('\n', end), changes)).toBe(after.replaceAll('\n', end));
});

test.each([
  ['{ "shape": "replication" }', { replicas: 1 }, '{ "shape": "replication", "replicas": 1 }'],
  [
    '{\n  "shape": "replication", // a, b\n}',
    { replicas: 1 },
    '{\n  "shape": "replication", // a, b\n  "replicas": 1,\n}',
  ],
  [
    '{"shape":"replication","extraConfig":["hz 1","hz 2"]}',
    { extraConfig: ['hz 2', 'hz 1'] },
    '{"shape":"replication","extraConfig":["hz 2", "hz 1"]}',
  ],
])('updates %j with %j', (before, changes, after) => {
  expect(update(before, changes)).toBe(after);
});

test('a value after a no-break space is replaced like any other', () => {
  const content = '{ "shape":\u00a0"cluster", "masters":\u00a03 }';
  const spec = { ...parseSpecFromFile(content, '/a.redis-topology.json'), masters: 4 };
  expect(updateTopologyFileText(content, '/a.redis-topology.json', spec, ['masters'])).toBe(
    '{ "shape": "cluster", "masters": 4 }',
  );
});

test('clients in containers are written out, because another machine may have another default', () => {
  const updated = update('{ "shape": "cluster" }', { clients: 'containers' });
  expect(JSON.parse(updated)).toEqual({ shape: 'cluster', clients: 'containers' });
});
