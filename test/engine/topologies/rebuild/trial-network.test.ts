// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('the internal network that a killed rebuild has left is replaced by a usable one', async () => {
  const { name } = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 0 }));
  const { docker } = await fixture.engine();
  const network = docker.getNetwork(name);
  const { Labels, Containers = {} } = await network.inspect();
  await succeed('stop', name);
  for (const id of Object.keys(Containers)) await docker.getContainer(id).remove();
  await network.remove();
  await docker.createNetwork({ Name: name, Labels, Internal: true });

  await succeed('start', name);
  expect((await network.inspect()).Internal).toBe(false);
  await succeed('status', name);
});
