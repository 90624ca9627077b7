import { expect, test } from 'vitest';
import { defaultSpec, type Spec } from '../../../../src/core/model/spec';
import {
  assignNodesToMachines,
  firstOnEachMachine,
  isAllTrafficEncrypted,
  swarmMachineWarnings,
} from '../../../../src/topologies/create/placement';
import { nodeSpecsOf } from '../../../../src/topologies/create/plan-topology';

const MACHINES = ['a', 'b', 'c'];

const placed = (spec: Spec, machines = MACHINES) => assignNodesToMachines(nodeSpecsOf(spec), machines);

const clusterOf = (masters: number, replicasPerMaster: number): Spec => ({
  ...defaultSpec('cluster', 't', 'redis:8'),
  ...{ shape: 'cluster', masters, replicasPerMaster, nodeTimeoutMs: 5000 },
});

/** How many of some nodes are on the machine with most of them. */
const most = (nodes: readonly { readonly machine?: string | undefined }[]) =>
  Math.max(...MACHINES.map((machine) => nodes.filter((node) => node.machine === machine).length));

test.each([
  [3, 1],
  [3, 2],
  [5, 1],
  [6, 1],
  [7, 2],
  [20, 2],
])('a cluster with %i masters and %i replicas each survives any machine', (masters, replicas) => {
  const nodes = placed(clusterOf(masters, replicas));
  for (let shard = 0; shard < masters; shard++) {
    const members = nodes.filter((node) => node.shard === shard);
    expect(new Set(members.map(({ machine }) => machine)).size).toBe(members.length);
  }
  expect(most(nodes.filter(({ role }) => role === 'master'))).toBeLessThan(masters / 2);
  expect(most(nodes)).toBeLessThanOrEqual(Math.ceil(nodes.length / 3) + 1);
});

test('sentinels are on different machines, like the servers that they monitor', () => {
  const nodes = placed(defaultSpec('sentinel', 't', 'redis:8'));
  expect(nodes.map(({ machine }) => machine)).toEqual(['a', 'b', 'c', 'a', 'b', 'c']);
});

test('with fewer machines than nodes in a shard, these are spread as far as possible', () => {
  expect(placed(clusterOf(1, 3), ['a', 'b']).map(({ machine }) => machine)).toEqual(['a', 'b', 'a', 'b']);
});

test('a new replica goes where its shard has no node, even if that machine has more others', () => {
  const present = [
    { role: 'master', shard: 0, machine: 'a' },
    { role: 'master', shard: 1, machine: 'b' },
    { role: 'replica', shard: 1, machine: 'b' },
  ] as const;
  const [added] = assignNodesToMachines(
    [{ role: 'replica', shard: 0, machine: undefined }],
    ['a', 'b'],
    present,
  );
  expect(added?.machine).toBe('b');
});

test('on a single engine, nodes have no machine, and one of them is the first', () => {
  const nodes = placed(clusterOf(3, 1), []);
  expect(nodes).toEqual(nodeSpecsOf(clusterOf(3, 1)));
  expect(firstOnEachMachine(nodes)).toEqual(nodes.slice(0, 1));
});

test('firstOnEachMachine gives the first node of each machine', () => {
  const nodes = ['b', 'a', 'b', 'c', 'a'].map((machine, index) => ({ machine, index }));
  expect(firstOnEachMachine(nodes).map(({ index }) => index)).toEqual([0, 1, 3]);
});

test.each([
  ['172.31.0.2', 0],
  ['172.32.0.2', 1],
  ['100.101.0.2', 0],
  ['100.128.0.2', 1],
  ['fd7a::2', 0],
  ['2001:db8::2', 1],
])('a machine at %s causes %i warnings, and none with TLS', (address, warnings) => {
  const machines = [
    { name: 'a', address: '192.168.0.1', version: '27.0.3' },
    { name: 'b', address, version: '27.3.1' },
  ];
  expect(swarmMachineWarnings(machines, false)).toHaveLength(warnings);
  expect(swarmMachineWarnings(machines, true)).toEqual([]);
});

test('an encrypted network protects a topology only if no port is open to other machines', () => {
  expect(isAllTrafficEncrypted({}, { publishOn: '127.0.0.1' })).toBe(false);
  expect(isAllTrafficEncrypted({}, { publishOn: '127.0.0.1', encryptNetwork: true })).toBe(true);
  expect(isAllTrafficEncrypted({}, { publishOn: '0.0.0.0', encryptNetwork: true })).toBe(false);
  expect(isAllTrafficEncrypted({ tls: true }, { publishOn: '0.0.0.0' })).toBe(true);
});
