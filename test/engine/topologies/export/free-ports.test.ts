import { afterAll, expect, test } from 'vitest';
import { listTakenPorts } from '../../../../src/core/docker/networks/ports';
import { readExportBlueprint } from '../../../../src/topologies/export/export';
import { Fixture, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

test('what is exported takes ports that the original and others leave free', { tags: ['core'] }, async () => {
  const { id, name, nodes } = await fixture.create(
    await fixture.spec('cluster', 'redis:8.8', { replicasPerMaster: 0 }),
  );
  const made = await readExportBlueprint(fixture.monitor, id, work().signal, 'script');
  const taken = await listTakenPorts(await fixture.engine());
  expect(nodes.every((node) => taken.has(node.port))).toBe(true);
  expect(made.nodes.filter((node) => taken.has(node.port))).toEqual([]);
  expect(made.nodes.map((node) => node.publishedPort)).toEqual(made.nodes.map((node) => node.port));
  expect(new Set(made.nodes.map((node) => node.port)).size).toBe(3);
  expect(made.name).toBe(`${name}-2`);
});
