import { expect, test } from 'vitest';
import type { ContainerEvidence } from '../../../../src/core/model/observed/evidence/container';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { otherNodesInContainer } from '../../../../src/core/model/topology';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import type { RepairPlanResult } from '../../../../src/diagnosis/repair-plans/repair-plan';
import {
  changed,
  cluster,
  findingsOf,
  inContainer,
  replication,
  withEvidence,
} from '../../../fixtures/offline/broken';

/** A cluster in which n1 is listed at an address that it no longer has. */
const drifted = (change: Partial<ContainerEvidence> = {}) =>
  changed(cluster({ peer: (p, by) => (p.id === 'b' && by !== 'b' ? { ...p, ip: '10.0.0.99' } : p) }), {
    n1: inContainer({ networks: [{ name: 't', address: '10.0.0.3', isStatic: false }], ...change }),
  });

const nodes = ['t/n1'];

const plan = (repair: Repair, snapshot = drifted()) => planRepair(repair, snapshot, new Map());

/** What is repaired how, or why nothing can be. */
function inShort(planned: RepairPlanResult): string[] {
  if (planned.kind === 'cannot') return [render(planned.why)];
  const ways = planned.kind === 'choose' ? planned.strategies.map((way) => way.plan) : [planned];
  return ways.map(({ repair, steps }) => `${repair.kind}: ${steps.map((step) => step.kind).join(', ')}`);
}

test('a node at a new address is introduced to the others, or gets a container with a fixed address first', () => {
  expect(inShort(plan({ kind: 'fixAddress', nodes }))).toEqual([
    'reintroduceNodes: command',
    'fixAddress: recreate, command',
  ]);
});

test('a container that would be deleted when it stops is not recreated', () => {
  const temporary = drifted({ isAutoRemoved: true, mounts: [] });
  const why = 'n1 was started with --rm: the engine would delete it, with its data, as soon as it stops';
  expect(inShort(plan({ kind: 'recreateWithVolume', nodes }, temporary))).toEqual([why]);
  expect(inShort(plan({ kind: 'fixAddress', nodes }, temporary))).toEqual(['reintroduceNodes: command']);
  const noVolume = findingsOf(temporary).find(({ rule }) => rule === 'no-volume');
  expect(noVolume?.remedy.kind).toBe('advice');
});

test('a master is not recreated if it would start as a replica of a server with other data', () => {
  const [master, replica] = replication().nodes;
  if (!master || !replica) throw new Error('two nodes');
  const following = (ip: string, port: number) =>
    inShort(
      plan(
        { kind: 'recreateWithVolume', nodes: [master.id] },
        changed(replication(), { n0: withEvidence({ replicaOfAtStart: { ip, port } }) }),
      ),
    );
  expect(following('10.9.9.9', 6379)).toEqual([
    'n0 is a master, but it starts as a replica of 10.9.9.9:6379, which could replace its data',
  ]);
  expect(following(replica.container?.ip ?? '', replica.port)).toEqual(['recreateWithVolume: recreate']);
});

test('a container with several servers is not recreated with the data of one', () => {
  const [one, other] = replication().nodes;
  if (!one || !other) throw new Error('two nodes');
  // Like a sentinel that monitors two topologies, the first is there twice.
  const beside = otherNodesInContainer(one, [
    one,
    { ...one, id: 'u/n0' },
    other,
    { ...other, container: one.container },
  ]);
  expect(beside.map(({ name }) => name)).toEqual(['n1']);
  const shared = changed(cluster(), { n1: withEvidence({ sharesContainerWith: ['n2', 'n7'] }) });
  expect(inShort(plan({ kind: 'recreateWithVolume', nodes }, shared))).toEqual([
    'The container of n1 also has the data of other servers: n2, n7',
  ]);
});

test('where the engine allows no fixed addresses, nodes are only introduced to each other', () => {
  const fixed = (snapshot: TopologySnapshot) =>
    inShort(planRepair({ kind: 'fixAddress', nodes }, snapshot, new Map(), ['t']));
  expect(fixed(drifted())).toEqual(['reintroduceNodes: command']);
  const loose = changed(replication(), {
    n1: inContainer({ networks: [{ name: 't', address: '10.0.0.3', isStatic: false }] }),
  });
  expect(fixed(loose)).toEqual(['network t was created without a subnet']);
});
