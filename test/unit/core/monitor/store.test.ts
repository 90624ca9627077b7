import { expect, test } from 'vitest';
import type { ContainerSummary } from '../../../../src/core/docker/containers/container-row';
import { defaultSpec, type Spec } from '../../../../src/core/model/spec';
import { topologiesFromLabels } from '../../../../src/core/monitor/listing/topologies-from-labels';
import { type StoreChange, TopologyStore } from '../../../../src/core/monitor/store';
import { master, observed, topology } from '../../../fixtures/offline/observed';

test('the store tells just what changed, and never of a topology that is gone', () => {
  const store = new TopologyStore();
  const seen: StoreChange[] = [];
  const stop = store.subscribe((c) => seen.push(c));
  store.setTopologies([topology('replication', [observed(0, { kind: 'pending' })])]);
  store.updateNodes('t', [observed(0, master())]);
  store.updateNodes('gone', [observed(0, master())]);
  store.updateNodes('t', []);
  expect(seen).toEqual([{ kind: 'list' }, { kind: 'topology', id: 't', nodes: ['t/n0'] }]);
  expect(store.get('t')?.revision).toBe(2);
  expect(store.findNode('t/n0')?.node.pollResult.kind).toBe('data');
  stop();
  store.setTopologies([]);
  expect(seen.length).toBe(2);
});

const row = (change: Partial<ContainerSummary['facts']> = {}): ContainerSummary => ({
  facts: { ...observed(0, { kind: 'pending' }).container, ...change },
  nodeLabels: {
    topology: 't',
    name: 't',
    shape: 'replication',
    node: 'n0',
    role: 'master',
    index: 0,
    shard: 0,
    port: 6379,
    nodes: 3,
    spec: undefined,
  },
  rawLabels: {},
  addresses: [],
  ports: [],
  networks: [],
  usesHostNetwork: false,
  command: '',
  createdAt: 0,
});
const known = {
  completeTopologyIds: new Set<string>(),
  creatingTopologyIds: new Set<string>(),
  joinedContainerIds: new Set<string>(),
  runningAdditionIds: new Set<string>(),
  isAbandoned: () => false,
  engineId: 'e',
  unreachableMachines: [] as string[],
  now: 1_000_000,
  leftoverResourceLabels: [],
};

test('an answer is kept while the same container runs, and never longer', () => {
  const previous = new Map([['t', topology('replication', [observed(0, master())])]]);
  const answer = (r: ContainerSummary) =>
    topologiesFromLabels([r], { ...known, previousTopologies: previous })[0]?.nodes[0]?.pollResult.kind;
  expect(answer(row())).toBe('data');
  expect(answer(row({ id: 'another' }))).toBe('pending');
  expect(answer(row({ state: 'exited' }))).toBe('notRunning');
  expect(answer(row({ state: 'paused' }))).toBe('notRunning');
  expect(answer(row({ disconnectedFromNetwork: 't' }))).toBe('unreachable');
});

test('an unfinished topology is creating while a process works on it, then incomplete; complete needs the mark', () => {
  const spec = { ...defaultSpec('replication', 't', 'redis:8.0'), replicas: 1 } as Spec;
  const two = ['a', 'b'].map((id) => {
    const one = row({ id });
    return { ...one, nodeLabels: one.nodeLabels && { ...one.nodeLabels, node: id, spec } };
  });
  const state = (change = {}, rows = two) =>
    topologiesFromLabels(rows, {
      ...known,
      previousTopologies: new Map(),
      isAbandoned: () => true,
      ...change,
    })[0]?.state;
  expect(state({ isAbandoned: () => false })).toBe('creating');
  expect(state()).toBe('incomplete');
  expect(state({}, two.slice(1))).toBe('partial');
  expect(state({ completeTopologyIds: new Set(['t']) })).toBe('complete');
  expect(state({ creatingTopologyIds: new Set(['t']) })).toBe('creating');
});

test('fewer nodes than were created may be on machines that were down when we connected', () => {
  const complete = new Set(['t']);
  const unseen = (rows: ContainerSummary[], unseenMachines = ['b']) =>
    topologiesFromLabels(rows, {
      ...known,
      previousTopologies: new Map(),
      completeTopologyIds: complete,
      unreachableMachines: unseenMachines,
    })[0]?.machinesDownAtConnect;
  const named = (node: string, addition?: string) => {
    const one = row({ id: node });
    return {
      ...one,
      nodeLabels: one.nodeLabels && { ...one.nodeLabels, node, addition, nodes: addition ? 1 : 3 },
    };
  };
  const three = ['a', 'b', 'c'].map((node) => named(node));
  expect(unseen(three)).toBeUndefined();
  expect(unseen(three.slice(1))).toEqual(['b']);
  expect(unseen(three.slice(1), [])).toBeUndefined();
});

test('a network or volume without containers is shown, so that it can be removed; not while it is being made', () => {
  const remains = [
    { topology: 'u', name: 'left' },
    { topology: 'u', name: 'left' },
    { topology: 't', name: 't' },
  ];
  const seen = topologiesFromLabels([row()], {
    ...known,
    previousTopologies: new Map(),
    leftoverResourceLabels: remains,
    isAbandoned: () => true,
  });
  expect(seen.map((s) => `${s.name} ${s.state} ${s.nodes.length}`)).toEqual([
    't partial 1',
    'left partial 0',
  ]);
  const making = topologiesFromLabels([], {
    ...known,
    previousTopologies: new Map(),
    leftoverResourceLabels: remains,
    creatingTopologyIds: new Set(['u', 't']),
  });
  expect(making).toEqual([]);
});
