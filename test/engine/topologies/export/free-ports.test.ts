import { afterAll, expect, test } from 'vitest';
import { takenPorts } from '../../../../src/core/docker/networks/ports';
import { blueprintNow } from '../../../../src/topologies/export/export';
import { Fixture, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

test('what is exported takes ports that the original and others leave free', { tags: ['core'] }, async () => {
  const { id, name, nodes } = await fixture.create(
    await fixture.spec('cluster', 'redis:8.8', { replicasPerMaster: 0 }),
  );
  const made = await blueprintNow(fixture.monitor, id, work().signal, 'script');
  const taken = await takenPorts(await fixture.engine());
  expect(nodes.every((node) => taken.has(node.port))).toBe(true);
  expect(made.nodes.filter((node) => taken.has(node.port))).toEqual([]);
  expect(made.nodes.map((node) => node.published)).toEqual(made.nodes.map((node) => node.port));
  expect(new Set(made.nodes.map((node) => node.port)).size).toBe(3);
  expect(made.name).toBe(`${name}-2`);
});
