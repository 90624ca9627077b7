// @module-tag core
// @module-tag prefer-docker
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startContainer, stopContainer } from '../../../../src/core/docker/containers/containers';
import { allowsStaticAddress } from '../../../../src/core/docker/containers/helper-container';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import {
  createTopologyNetwork,
  listTopologyNetworks,
  readNetworkAddresses,
  removeNetwork,
} from '../../../../src/core/docker/networks/networks';
import { replaceContainer } from '../../../../src/core/docker/servers/replace-container';
import { createSubnetAddressLookup } from '../../../../src/core/model/addresses/subnets';
import { Cancelled } from '../../../../src/core/model/failure';
import { LABEL } from '../../../../src/core/stored/labels';
import { IMAGE, type Lab, openLab } from './lab';

let lab: Lab;

beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.cleanUp());

const ours = async (): Promise<string[]> => {
  const rows = await listTopologyNetworks(lab.engine);
  return rows.filter((row) => row.labels[LABEL.topology] === lab.topology).map((row) => row.name);
};

const create = (what: string, signal?: AbortSignal) =>
  createTopologyNetwork(lab.engine, { name: lab.name(what), labels: lab.labels }, signal);

test('networks made at once get subnets of their own', async () => {
  const networks = await Promise.all(['a', 'b', 'c'].map((what) => create(what)));
  expect(new Set(networks.map(({ subnet }) => subnet)).size).toBe(3);
  for (const { subnet, gateway } of networks)
    expect(createSubnetAddressLookup(subnet, gateway)(0)).not.toBe(gateway);
  await expect(create('a')).rejects.toMatchObject({
    name: 'Failure',
    why: expect.stringContaining('already exists'),
  });
  expect((await ours()).sort()).toEqual(['a', 'b', 'c'].map(lab.name));
  for (const { id } of networks) await removeNetwork(lab.engine, id);
  await removeNetwork(lab.engine, lab.name('a'));
});

test('a fixed address stays through a restart, and is known while the container is stopped', async () => {
  const { engine } = lab;
  const network = await create('fixed');
  const ip = createSubnetAddressLookup(network.subnet, network.gateway)(4);
  const id = await lab.container('fixed', ['sleep 600'], {
    network: { name: network.name, ip, aliases: ['alias-of-it'] },
  });
  const facts = async () => (await listTopologyContainers(engine)).find((row) => row.facts.id === id)?.facts;
  expect(await facts()).toMatchObject({ ip, networkName: network.name });
  await startContainer(engine, id);
  expect(await facts()).toMatchObject({ ip, state: 'running' });
  await engine.docker.getContainer(id).restart({ t: 0 });
  expect(await facts()).toMatchObject({ ip, state: 'running' });
  await stopContainer(engine, id, { timeoutSeconds: 0 });
  // Docker lists a container as running for a moment after it has exited.
  await expect.poll(facts).toMatchObject({ ip, state: 'exited' });
  await expect(removeNetwork(engine, network.id)).resolves.toBeUndefined();
});

test('a container that replaces another has its fixed address', { tags: ['docker'] }, async () => {
  const { engine } = lab;
  const network = await create('replaced');
  const ip = createSubnetAddressLookup(network.subnet, network.gateway)(7);
  const old = await lab.container('replaced', undefined, {
    network: { name: network.name, ip, aliases: [] },
  });
  const nothing = async (): Promise<void> => {};
  const { id } = await replaceContainer(engine, old, {}, nothing, nothing, new AbortController().signal);
  const row = (await listTopologyContainers(engine)).find(({ facts }) => facts.id === id);
  expect(row?.addresses).toMatchObject([{ network: network.name, ip }]);
});

test('a container with a fixed address keeps its MAC address, on Podman as on Docker 20.10', {
  tags: ['docker'],
}, async () => {
  const network = await create('mac');
  const ip = createSubnetAddressLookup(network.subnet, network.gateway)(7);
  const id = await lab.container('mac', undefined, { network: { name: network.name, ip, aliases: [] } });
  const macs = new Set<string | undefined>();
  for (const _ of [1, 2]) {
    await lab.engine.docker.getContainer(id).restart({ t: 0 });
    const { NetworkSettings } = await lab.engine.docker.getContainer(id).inspect();
    macs.add(NetworkSettings.Networks[network.name]?.MacAddress);
  }
  // Docker 28 may choose a new one, which it announces.
  const announces = !lab.onPodman && Number.parseFloat((await lab.engine.docker.version()).Version) >= 28;
  expect(macs.size).toBeLessThanOrEqual(announces ? 2 : 1);
});

test('Docker allows no fixed address in its default network, and before 29.1 only with a stated subnet; Podman in any', async () => {
  const { engine } = lab;
  const network = await create('chosen');
  await engine.docker.createNetwork({ Name: lab.name('given'), Labels: lab.labels });
  const given = await readNetworkAddresses(engine, lab.name('given'));
  const allowed = (name: string, address: string) => allowsStaticAddress(engine, IMAGE, { name, address });
  expect(await allowed(network.name, createSubnetAddressLookup(network.subnet, network.gateway)(4))).toBe(
    true,
  );
  const isCurrent = Number.parseFloat((await engine.docker.version()).Version) >= 29.1;
  expect(await allowed(lab.name('given'), createSubnetAddressLookup(given.subnet, given.gateway)(4))).toBe(
    isCurrent || lab.onPodman,
  );
  const usual = lab.onPodman ? await readNetworkAddresses(engine, 'bridge') : undefined;
  const ip = usual ? createSubnetAddressLookup(usual.subnet, usual.gateway)(200) : '172.17.0.9';
  expect(await allowed('bridge', ip)).toBe(lab.onPodman);
  if (usual) {
    const id = await lab.container('usual', undefined, { network: { name: 'podman', ip, aliases: [] } });
    await startContainer(engine, id);
    expect((await readNetworkAddresses(engine, 'bridge')).addressesInUse).toContain(ip);
  }
  for (const name of [network.name, lab.name('given')]) await removeNetwork(engine, name);
});

test.each([0, 30, 90, 150, 250])('an abort after %i ms leaves no network', async (wait) => {
  const controller = new AbortController();
  const making = create(`aborted-${wait}`, controller.signal);
  if (wait === 0) controller.abort();
  else setTimeout(() => controller.abort(), wait);
  const outcome: unknown = await making.catch((error: unknown) => error);
  if (outcome instanceof Error) {
    expect(outcome).toBeInstanceOf(Cancelled);
    expect(await ours()).not.toContain(lab.name(`aborted-${wait}`));
  }
});
