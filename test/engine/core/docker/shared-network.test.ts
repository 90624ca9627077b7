// @module-tag core
// @module-tag docker
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  inspectContainer,
  startContainer,
  stopContainer,
} from '../../../../src/core/docker/containers/containers';
import {
  requireNetworkHolder,
  stopIdleNetworkHolder,
} from '../../../../src/core/docker/networks/shared-network';
import { LABEL } from '../../../../src/core/stored/labels';
import { type Lab, openLab } from './lab';

let lab: Lab;
let holder: string;
let node: string;

// Only labels and start times matter here, so the containers need not really share a network.
beforeEach(async () => {
  lab = await openLab();
  const labels = { [LABEL.topology]: lab.topology, [LABEL.dataPorts]: '6379' };
  holder = await lab.container('holder', undefined, { labels });
  node = await lab.container('node');
  await startContainer(lab.engine, holder);
  await startContainer(lab.engine, node);
});
afterEach(() => lab.cleanUp());

const demand = () =>
  requireNetworkHolder(lab.engine, { topology: lab.topology, name: lab.topology }).then(
    ({ facts }) => facts.id,
  );

const stop = (id: string): Promise<void> => stopContainer(lab.engine, id, { timeoutSeconds: 0 });

/** Podman lists one container after another, so its list can have this one as it was before it started. */
async function listAsExited(id: string): Promise<void> {
  const { docker } = lab.engine;
  const rows = await docker.listContainers({ all: true });
  const outdated = rows.map((row) => (row.Id === id ? { ...row, State: 'exited' } : row));
  vi.spyOn(docker, 'listContainers').mockResolvedValueOnce(outdated);
}

test('a network is not taken for lost or unused because a list is out of date', async () => {
  await listAsExited(holder);
  expect(await demand()).toBe(holder);
  await listAsExited(node);
  await stopIdleNetworkHolder(lab.engine, lab.topology);
  expect((await inspectContainer(lab.engine, holder)).State.Running).toBe(true);

  await stop(holder);
  await expect(demand()).rejects.toThrow('lost their network');
});

test('a node that stops just before its holder has not lost its network', async () => {
  const { docker } = lab.engine;
  const inspected = docker.getContainer(holder);
  const inspect = inspected.inspect.bind(inspected);
  const stopFirst = vi.spyOn(inspected, 'inspect').mockImplementationOnce(async () => {
    await stop(node);
    await stop(holder);
    return inspect();
  });
  const get = docker.getContainer.bind(docker);
  vi.spyOn(docker, 'getContainer').mockImplementation((id) => (id === holder ? inspected : get(id)));
  expect(await demand()).toBe(holder);
  expect(stopFirst).toHaveBeenCalled();
});
