import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sshArguments } from '../../../../src/core/docker/connection/ssh-stream';
import { parseContainerSummary } from '../../../../src/core/docker/containers/container-row';
import { runWithTimeout, TimedOut } from '../../../../src/core/docker/engine';
import { parseEngineEvent } from '../../../../src/core/docker/events';
import { tunnelScript } from '../../../../src/core/docker/exec/exec';
import { createSubnetAddressLookup } from '../../../../src/core/model/addresses/subnets';
import { LABEL } from '../../../../src/core/stored/labels';

test('addresses leave out the network, the gateway and the broadcast', () => {
  const at = createSubnetAddressLookup('172.18.0.0/16', '172.18.0.1');
  expect([at(0), at(1), at(253), at(254)]).toEqual([
    '172.18.0.2',
    '172.18.0.3',
    '172.18.0.255',
    '172.18.1.0',
  ]);
  const small = createSubnetAddressLookup('10.0.0.8/29', '10.0.0.10');
  expect([0, 1, 2, 3, 4].map(small)).toEqual([
    '10.0.0.9',
    '10.0.0.11',
    '10.0.0.12',
    '10.0.0.13',
    '10.0.0.14',
  ]);
  expect(() => small(5)).toThrow(RangeError);
  expect(() => small(-1)).toThrow(RangeError);
  expect(createSubnetAddressLookup('192.168.0.0/30', '192.168.0.2')(0)).toBe('192.168.0.1');
  for (const bad of ['fd00::/64', '1.2.3/8', '1.2.3.4', '1.2.3.4/33', '1.2.3.400/8']) {
    expect(() => createSubnetAddressLookup(bad, '1.2.3.1')).toThrow(RangeError);
  }
});

test('ssh runs in batch mode, and the host cannot be taken for an option', () => {
  expect(sshArguments('ssh://me@far:2222/run/x.sock', ['docker', 'version'], ['-M']).join(' ')).toBe(
    '-T -o BatchMode=yes -o ConnectTimeout=8 -o ServerAliveInterval=15 -M -l me -p 2222 -- far docker version',
  );
});

test('the tunnel script accepts only a valid port and address', () => {
  expect(tunnelScript(6379)).toContain('nc 127.0.0.1 6379');
  expect(tunnelScript(6379, '10.0.0.2')).toContain('nc 10.0.0.2 6379');
  for (const bad of [0, 65_536, 1.5, Number.NaN]) expect(() => tunnelScript(bad)).toThrow(RangeError);
  expect(() => tunnelScript(6379, '10.0.0.2; id')).toThrow(RangeError);
});

test('Docker and Podman events are parsed, and arbitrary input gives no event', async () => {
  const attributes = { name: 'a', exitCode: '137', [LABEL.topology]: 't', [LABEL.node]: 'n' };
  const die = {
    Type: 'container',
    Action: 'die',
    Actor: { ID: 'c', Attributes: attributes },
    timeNano: 1.5e18,
  };
  expect(parseEngineEvent(die)?.event).toEqual({
    action: 'die',
    containerId: 'c',
    containerName: 'a',
    topology: 't',
    node: 'n',
    exitCode: 137,
    at: 1.5e12,
  });
  const connect = {
    Type: 'network',
    Action: 'connect',
    Actor: { ID: 'n', Attributes: { container: 'c' } },
    time: 5,
  };
  expect(parseEngineEvent(connect)?.event).toEqual({
    action: 'network connect',
    containerId: 'c',
    containerName: '',
    at: 5000,
  });
  await fc.assert(fc.property(fc.anything(), (line) => parseEngineEvent(line) === undefined));
  // Podman's words.
  for (const [said, means] of [
    ['died', 'die'],
    ['remove', 'destroy'],
  ])
    expect(parseEngineEvent({ ...die, Action: said })?.event.action).toBe(means);
});

test('an entry of the list that lacks everything but an id is still a row', () => {
  const row = parseContainerSummary({ Id: 'abcdef', Created: 1, State: 'odd', Status: '' } as Parameters<
    typeof parseContainerSummary
  >[0]);
  expect(row).toMatchObject({ nodeLabels: undefined, createdAt: 1000 });
  expect(row.rawLabels).toEqual({});
  expect(row.facts).toMatchObject({ name: 'abcdef', state: 'dead', ip: undefined, publishedPort: undefined });
});

test('Podman’s container states are read as their Docker equivalents', () => {
  const stateOf = (State: string) =>
    parseContainerSummary({ Id: 'abcdef', Created: 1, State } as Parameters<typeof parseContainerSummary>[0])
      .facts.state;
  expect(['configured', 'initialized', 'stopping', 'stopped'].map(stateOf)).toEqual([
    'created',
    'created',
    'running',
    'exited',
  ]);
});

test('a running container that was disconnected from its only network is cut off from it', () => {
  const cutOffFrom = (NetworkMode: string, Networks: object | undefined, State = 'running') =>
    parseContainerSummary({
      Id: 'abcdef',
      Created: 1,
      State,
      Status: '',
      HostConfig: { NetworkMode },
      NetworkSettings: Networks && { Networks },
    } as Parameters<typeof parseContainerSummary>[0]).facts.disconnectedFromNetwork;
  expect(cutOffFrom('orders', {})).toBe('orders');
  expect(cutOffFrom('default', {})).toBe('bridge');
  expect(cutOffFrom('orders', { other: { IPAddress: '10.0.0.2' } })).toBeUndefined();
  expect(cutOffFrom('orders', {}, 'exited')).toBeUndefined();
  // It uses the network of another container, or the engine does not list networks.
  expect(cutOffFrom('container:0123', {})).toBeUndefined();
  expect(cutOffFrom('orders', undefined)).toBeUndefined();
});

test('an invalid name, image or address in the engine’s list is ignored', () => {
  const row = (change: object) =>
    parseContainerSummary({ Id: 'abcdef', Created: 1, State: 'running', Status: '', ...change } as Parameters<
      typeof parseContainerSummary
    >[0]).facts;
  // Who is linked to it calls it by names of his own.
  expect(row({ Names: ['/web/db', '/orders-7000'] }).name).toBe('orders-7000');
  expect(row({ Names: ['/../../x'] }).name).toBe('abcdef');
  expect(row({ Image: 'redis; reboot', ImageID: 'sha256:0123' }).image).toBe('sha256:0123');
  const at = (IPAddress: string) => row({ NetworkSettings: { Networks: { n: { IPAddress } } } }).ip;
  expect([at('10.0.0.2'), at('fd00::2'), at("10.0.0.2'")]).toEqual(['10.0.0.2', 'fd00::2', undefined]);
});

test('a time limit that passed while the machine slept starts again', async () => {
  const reply = runWithTimeout(20, undefined, () => sleep(40, 'reply'));
  // Timers fire as late as after a sleep.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
  expect(await reply).toBe('reply');
  await expect(runWithTimeout(20, undefined, () => new Promise(() => {}))).rejects.toBeInstanceOf(TimedOut);
});
