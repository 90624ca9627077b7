import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { defaultSpec } from '../../../../src/core/model/spec';
import { buildNodeLabels, LABEL, type NodeLabels, readNodeLabels } from '../../../../src/core/stored/labels';

const node: NodeLabels = {
  topology: 't1',
  name: 'orders',
  shape: 'cluster',
  node: 'orders-7000',
  role: 'master',
  index: 0,
  shard: 0,
  port: 7000,
  nodes: 6,
  spec: defaultSpec('cluster', 'orders', 'redis:8.0'),
};

test.each(['replication', 'sentinel', 'cluster'] as const)(
  'what was written for a %s is read back',
  (shape) => {
    const labels: NodeLabels = { ...node, shape, spec: defaultSpec(shape, 'x', 'y') };
    expect(readNodeLabels(buildNodeLabels(labels))).toEqual(labels);
    expect(readNodeLabels(buildNodeLabels({ ...labels, shard: undefined, spec: undefined }))).toEqual({
      ...labels,
      shard: undefined,
      spec: undefined,
    });
  },
);

test.each([
  [LABEL.topology, ''],
  [LABEL.shape, 'ring'],
  [LABEL.role, 'king'],
  [LABEL.index, '-1'],
  [LABEL.port, '70000'],
  [LABEL.port, '6e3'],
  [LABEL.shard, 'x'],
  [LABEL.nodes, '0'],
  [LABEL.topology, '../../home'],
  [LABEL.topology, 't1\nt2'],
  [LABEL.name, '$(reboot)'],
  [LABEL.name, 'orders\n'],
  [LABEL.node, '../orders'],
  [LABEL.node, "a'; reboot; '"],
])('the labels of a node with %s=%s are rejected', (key, value) => {
  expect(readNodeLabels({ ...buildNodeLabels(node), [key]: value })).toBeUndefined();
});

test.each(['', 'null', '{', '[]', '{"shape":"cluster"}', JSON.stringify(defaultSpec('sentinel', 'a', 'b'))])(
  'a spec label that is %s is ignored, and the node is still recognized',
  (spec) => {
    expect(readNodeLabels({ ...buildNodeLabels(node), [LABEL.spec]: spec })).toEqual({
      ...node,
      spec: undefined,
    });
  },
);

test.each([
  { name: 'orders; reboot' },
  { image: 'redis:8 $(reboot)' },
  { image: '--privileged' },
  { image: 'redis:8\n' },
  { extraConfig: ['maxclients 10\nloadmodule /tmp/x.so'] },
  { extraConfig: ['# harmless\nloadmodule /tmp/x.so'] },
  { extraConfig: ['include /etc/passwd'] },
])('a spec label with %j, which validation would have refused, is ignored', (change) => {
  const spec = JSON.stringify({ ...node.spec, ...change });
  expect(readNodeLabels({ ...buildNodeLabels(node), [LABEL.spec]: spec })?.spec).toBeUndefined();
});

test('a node timeout among the extra lines, which version 1.0 accepted without effect, is left out', () => {
  const spec = { ...node.spec, extraConfig: ['cluster-node-timeout 15000', 'hz 20'] };
  const read = readNodeLabels({ ...buildNodeLabels(node), [LABEL.spec]: JSON.stringify(spec) });
  expect(read?.spec?.extraConfig).toEqual(['hz 20']);
});

test('addition, shard and spec labels inherited from an image are not taken for the node’s own', () => {
  const ofImage = buildNodeLabels({ ...node, addition: 'a1' });
  const sentinel: NodeLabels = {
    ...node,
    topology: 't2',
    role: 'sentinel',
    shard: undefined,
    spec: undefined,
  };
  expect(readNodeLabels({ ...ofImage, ...buildNodeLabels(sentinel) })).toEqual({
    ...sentinel,
    addition: undefined,
  });
});

test('what version 1.0.0 has written is read, with its spec and without a file', () => {
  const recorded = new URL('../../../engine/core/stored/made-with-1.0.0.json', import.meta.url);
  const { topologies } = JSON.parse(readFileSync(recorded, 'utf8')) as {
    topologies: { containers: { body: { Labels: Record<string, string> } }[] }[];
  };
  const labels = topologies.flatMap(({ containers }) =>
    containers.map(({ body }) => readNodeLabels(body.Labels)),
  );
  expect(labels.length).toBeGreaterThan(10);
  for (const one of labels) expect(one).toMatchObject({ spec: { name: one?.name }, file: undefined });
});

test('garbage gives undefined or sound labels, never an error', async () => {
  const keys = fc.oneof(fc.constantFrom(...Object.values(LABEL)), fc.string());
  const values = fc.oneof(fc.string(), fc.constantFrom('cluster', 'master', '7000', '1'), fc.json());
  await fc.assert(
    fc.property(fc.dictionary(keys, values), fc.boolean(), (labels, mixed) => {
      const read = readNodeLabels(mixed ? { ...buildNodeLabels(node), ...labels } : labels);
      if (!read) return;
      expect(read.port).toBeGreaterThan(0);
      expect(Number.isInteger(read.index)).toBe(true);
      expect(read.spec === undefined || read.spec.shape === read.shape).toBe(true);
    }),
    { numRuns: 500 },
  );
});
