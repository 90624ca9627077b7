import { expect, test } from 'vitest';
import { Failure } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec } from '../../../../src/core/model/spec';
import { text } from '../../../../src/core/model/text';
import type { EngineStatus } from '../../../../src/core/monitor/store';
import {
  DashboardMessageFeed,
  diffPageSnapshots,
  toPageSnapshot,
} from '../../../../src/ui/dashboard/page-feed';
import { NO_RECORDS } from '../../../fixtures/offline/no-records';

const ready: EngineStatus = { kind: 'ready', name: 'default', version: '20.10' };
const broken: EngineStatus = {
  kind: 'unavailable',
  name: 'default',
  failure: new Failure(text('No answer from {0}', 'default'), { why: 'ECONNREFUSED' }),
};

function node(name: string, index: number): NodeSnapshot {
  return {
    id: `t1/${name}`,
    name,
    intendedRole: index === 0 ? 'master' : 'replica',
    shard: 0,
    index,
    port: 6379 + index,
    container: {
      id: `c${index}`,
      name,
      image: 'redis:8.0',
      state: 'running',
      status: 'Up',
      ip: '10.0.0.2',
      publishedPort: 6379 + index,
      networkName: 'orders',
      volumeName: name,
    },
    pollResult: { kind: 'pending' },
  };
}

const [a, b] = [node('a', 0), node('b', 1)];
const topology = (nodes: readonly NodeSnapshot[], revision = 1): TopologySnapshot => ({
  id: 't1',
  name: 'orders',
  origin: 'created',
  shape: 'replication',
  engineId: 'e1',
  spec: defaultSpec('replication', 'orders', 'redis:8.0'),
  state: 'complete',
  nodes,
  revision,
});

const seen = (nodes: readonly NodeSnapshot[] | undefined, engine: EngineStatus = ready, listed = true) => ({
  topology: nodes && topology(nodes),
  areContainersListed: listed,
  engineStatus: engine,
  now: 1000,
});

test('a page is never given the spec', () => {
  expect(toPageSnapshot(topology([a]))).not.toHaveProperty('spec');
});

test('nothing changed: nothing to send, even when the revision moved on', () => {
  expect(diffPageSnapshots(topology([a, b]), topology([a, b], 9))).toBeUndefined();
});

test('only changed nodes are sent, and the order lists all nodes', () => {
  const later = { ...b, pollResult: { kind: 'notRunning', since: 5 } as const };
  expect(diffPageSnapshots(topology([a, b]), topology([a, later], 2))).toEqual({
    revision: 2,
    name: 'orders',
    shape: 'replication',
    state: 'complete',
    changedNodes: [later],
    allNodeIds: ['t1/a', 't1/b'],
  });
});

test('a node that went, came or moved changes the order', () => {
  expect(diffPageSnapshots(topology([a, b]), topology([a]))).toMatchObject({
    changedNodes: [],
    allNodeIds: ['t1/a'],
  });
  expect(diffPageSnapshots(topology([a]), topology([a, b]))).toMatchObject({
    changedNodes: [b],
    allNodeIds: ['t1/a', 't1/b'],
  });
  expect(diffPageSnapshots(topology([a, b]), topology([b, a]))).toMatchObject({
    changedNodes: [],
    allNodeIds: ['t1/b', 't1/a'],
  });
});

test('a change of the topology’s state alone is sent without nodes', () => {
  const making = { ...topology([a]), state: 'creating' as const };
  expect(diffPageSnapshots(making, topology([a]))).toMatchObject({ state: 'complete', changedNodes: [] });
});

test('a page is hydrated first, then updated, and hydrated again when it begins anew', () => {
  const feed = new DashboardMessageFeed(() => ({ Stop: '停止' }), NO_RECORDS);
  const [first, ...rest] = feed.nextMessages(seen([a, b]));
  expect(first).toMatchObject({
    kind: 'hydrate',
    engineName: 'default',
    translations: { Stop: '停止' },
    now: 1000,
  });
  expect(first?.kind === 'hydrate' && first.snapshot).not.toHaveProperty('spec');
  expect(rest).toEqual([]);
  expect(feed.nextMessages(seen([a, b]))).toEqual([]);
  expect(feed.nextMessages(seen([{ ...a }, b])).map((m) => m.kind)).toEqual(['update']);
  feed.reset();
  expect(feed.nextMessages(seen([a, b])).map((m) => m.kind)).toEqual(['hydrate']);
});

test('a removed topology is reported once, only when the list is known; one that returns is hydrated', () => {
  const feed = new DashboardMessageFeed(() => ({}), NO_RECORDS);
  expect(feed.nextMessages(seen(undefined, ready, false))).toEqual([]);
  expect(feed.nextMessages(seen(undefined)).map((m) => m.kind)).toEqual(['gone']);
  expect(feed.nextMessages(seen(undefined))).toEqual([]);
  expect(feed.nextMessages(seen([a])).map((m) => m.kind)).toEqual(['hydrate']);
});

test('engine trouble comes with its cause, while it lasts, and its end is told once', () => {
  const feed = new DashboardMessageFeed(() => ({}), NO_RECORDS);
  expect(feed.nextMessages(seen([a], broken)).map((m) => m.kind)).toEqual(['hydrate', 'engine']);
  expect(feed.nextMessages(seen([a], broken))).toEqual([]);
  const [told] = feed.nextMessages(seen([{ ...a }], ready)).filter((m) => m.kind === 'engine');
  expect(told).toEqual({ kind: 'engine', engineError: undefined });
  expect(feed.nextMessages(seen([{ ...a }], ready)).filter((m) => m.kind === 'engine')).toEqual([]);
});
