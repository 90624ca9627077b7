import { expect, test } from 'vitest';
import { shortNodeName } from '../../../../../src/core/model/node-names';
import { topologyRow } from '../../../../../src/ui/core/tree/topology-rows';
import { replication } from '../../../../fixtures/offline/broken';

const LONG = 'customer-session-cache-staging-eu-west-1';

test.each([
  [LONG, '6379'],
  ['sessions', 'sessions-6379'],
])('in %s, the master’s row is labeled %s, and has the whole name elsewhere', (name, label) => {
  const plain = replication();
  const nodes = plain.nodes.map((node, i) => ({ ...node, name: `${name}-${6379 + i}` }));
  const { appearance: view, children } = topologyRow({ ...plain, name, nodes });
  expect(view.label).toBe(name);
  expect(children[0]?.appearance.label).toBe(label);
  expect(children[0]?.appearance.spoken).toContain(`${name}-6379, `);
  expect(children[0]?.appearance.tooltip?.().replaceAll('\\', '')).toContain(`${name}-6379`);
});

test.each([
  [`${LONG}-sentinel-2`, 'sentinel-2'],
  [`${LONG}_redis_1`, 'redis_1'],
  [`${LONG}0-7000`, `${LONG}0-7000`],
  [`${LONG}-`, `${LONG}-`],
  [LONG, LONG],
  ['redis-1', 'redis-1'],
])('only the topology’s name is dropped from %s', (name, shown) => {
  expect(shortNodeName({ name }, { name: LONG })).toBe(shown);
});
