// @module-tag posix
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { listAllContainers } from '../../../../src/core/docker/containers/list-containers';
import type { Engine } from '../../../../src/core/docker/engine';
import { MODEM_GET_REQUEST, SwarmMachine } from '../../../../src/core/docker/swarm/swarm-machines';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { findExternalHosts } from '../../../../src/topologies/tls/authority';
import { FakeSwarm } from './fake-swarm';

let swarm: FakeSwarm;

beforeEach(async () => {
  swarm = new FakeSwarm('one', 'two', 'three');
  await swarm.start('one');
  await swarm.start('two');
});

afterEach(async () => {
  vi.useRealTimers();
  await swarm.dispose();
});

const ping = (engine: Engine): Promise<void> => engine.ping(new AbortController().signal);

const containers = async (engine: Engine) =>
  (await listAllContainers(engine)).map(
    ({ facts }) => `${facts.name}${facts.isMachineUnreachable ? ' (away)' : ''}`,
  );

const absent = ({ unreachableMachines: absentMachines }: Engine) =>
  absentMachines.map(({ name, state }) => `${name}: ${state}`);

test('machines without an engine are known by name, and why they have none', async () => {
  const engine = swarm.connect('one', 'two', 'three');
  await ping(engine);
  expect(engine.respondingMachineNames).toEqual(['one', 'two']);
  expect(absent(engine)).toEqual(['three: unreachable']);
  swarm.down.add('three');
  const later = swarm.connect('one');
  await ping(later);
  expect(absent(later)).toEqual(['two: unreachable', 'three: down']);
});

test('certificates include the address of every machine, where clients elsewhere connect', async () => {
  const engine = swarm.connect('one', 'two');
  await ping(engine);
  expect(findExternalHosts(engine, { publishOn: '0.0.0.0' })).toEqual([
    '127.0.0.1',
    'address-one',
    'address-two',
  ]);
});

test('a machine that was down is used when it is back', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  swarm.down.add('three');
  const engine = swarm.connect('one', 'two', 'three');
  await ping(engine);
  await swarm.start('three');
  swarm.down.delete('three');
  const changed = new Promise<void>((resolve) => engine.onMachinesChange(resolve));
  vi.advanceTimersByTime(10_000);
  await changed;
  expect(engine.memberEngines.map(({ name }) => name)).toEqual(['one', 'two', 'three']);
  expect(engine.respondingMachineNames).toEqual(['one', 'three', 'two']);
  expect(absent(engine)).toEqual([]);
});

test('if the chosen machine is away, a manager that lists it leads to its Swarm', async () => {
  const engine = swarm.connect('three', 'two', 'one');
  await ping(engine);
  expect(engine.respondingMachineNames).toEqual(['one', 'two']);
  await expect(ping(swarm.connect('elsewhere', 'two', 'one'))).rejects.toMatchObject({ code: 'ENOENT' });
  // Workers do not know the other machines.
  await expect(ping(swarm.connect('three', 'two'))).rejects.toMatchObject({ code: 'ENOENT' });
});

test('a machine’s error is cleared only by the reply to a request that was sent after the error', async () => {
  const machine = new SwarmMachine(swarm.connect('two'), 'id-two', 'two', 'address-two', false, '');
  await ping(machine.engine);
  const call = { ...MODEM_GET_REQUEST, path: '/version' };
  const askedBefore = machine.send(call);
  const doubt = new Error('nothing on two responds');
  machine.lastError = doubt;
  await askedBefore;
  expect(machine.lastError).toBe(doubt);
  await machine.send(call);
  expect(machine.lastError).toBeUndefined();
});

test('a read without a time limit ends when its machine is doubted and silent', {
  timeout: 15_000,
}, async () => {
  const machine = new SwarmMachine(swarm.connect('two'), 'id-two', 'two', 'address-two', false, '');
  await ping(machine.engine);
  swarm.silent.add('two');
  const askedBefore = machine.send({ ...MODEM_GET_REQUEST, path: '/images/redis/json' });
  machine.lastError = new Error('nothing on two responds');
  await expect(askedBefore).rejects.toThrow('no reply within 1 s');
});

test('a doubted machine is away only if it does not reply, and is back as soon as it does', {
  tags: ['long'],
  timeout: 20_000,
}, async () => {
  const engine = swarm.connect('one', 'two');
  await ping(engine);
  engine.markMachineUnresponsive('two');
  expect(await containers(engine)).toEqual(['one', 'two']);
  expect(engine.respondingMachineNames).toEqual(['one', 'two']);

  swarm.silent.add('two');
  const began = performance.now();
  const askedBefore = containers(engine);
  engine.markMachineUnresponsive('two');
  expect(await askedBefore).toEqual(['one', 'two (away)']);
  // The time limit for a list is ten seconds.
  expect(performance.now() - began).toBeLessThan(8000);
  expect(absent(engine)).toEqual(['two: silent', 'three: unreachable']);
  await swarm.stop('two');
  swarm.silent.clear();
  await swarm.start('two');
  await expect.poll(() => containers(engine), { timeout: 10_000 }).toEqual(['one', 'two']);
});

test('removing a topology while a machine is down removes the rest and fails; a retry finishes it', async () => {
  const engine = swarm.connect('one', 'two');
  await ping(engine);
  await containers(engine);
  await swarm.stop('one');
  await expect(removeTopologyResources(engine, 'orders')).rejects.toThrow('one');
  expect(swarm.removed).toEqual(['/containers/two', '/volumes/two']);
  await swarm.start('one');
  await removeTopologyResources(engine, 'orders');
  expect(swarm.removed.slice(2)).toEqual(['/containers/one', '/volumes/one']);
});
