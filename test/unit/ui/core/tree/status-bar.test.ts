import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Disposable } from 'vscode';
import type { NodeSnapshot, TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { text } from '../../../../../src/core/model/text';
import type { EngineSessions } from '../../../../../src/core/sessions/engine-sessions';
import { TopologyLocks } from '../../../../../src/core/sessions/topology-locks';
import { runningDrills } from '../../../../../src/drills/drill/running-drills';
import { showStatusBar } from '../../../../../src/ui/core/status-bar';
import { statusBarItems } from '../../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';
import { put, sessionsWith } from '../../../../fixtures/offline/unreachable-sessions';
import { splitBrain } from '../../../../page/snapshots/partition';

const LONG_NAME = 'customer-session-cache-staging-eu-west-1';

let sessions: EngineSessions;
let locks: TopologyLocks;
let bar: Disposable;

beforeEach(() => {
  sessions = sessionsWith();
  locks = new TopologyLocks(() => 'here');
  bar = showStatusBar(sessions, locks);
  sessions.main.monitor.store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
});
afterEach(() => {
  bar.dispose();
  sessions.dispose();
});

const shown = () => statusBarItems.at(-1)?.text;

const named = (name: string, ...nodes: NodeSnapshot[]): TopologySnapshot => ({
  ...topology(
    'replication',
    nodes.map((node) => ({ ...node, id: `${name}/${node.name}` })),
  ),
  id: name,
  name,
});
const healthy = [observed(0, master(1, [[1, 1]])), observed(1, replica(0))];
const stopped = { container: { state: 'exited', status: 'Exited (0)' } } as const;
const noAnswer = { kind: 'notRunning', since: 1 } as const;

test('the status bar says in words how the topologies are, the worst first', () => {
  put(sessions.main, named('shop', ...healthy));
  expect(shown()).toBe('$(database) shop: healthy');
  put(sessions.main, named('shop', ...healthy), named('orders', ...healthy));
  expect(shown()).toBe('$(database) 2 topologies: healthy');
  const down = [observed(0, noAnswer, stopped), observed(1, replica(0, 'down'))];
  put(sessions.main, named('shop', ...healthy), named('orders', ...down));
  expect(shown()).toBe('$(error) orders: n0 is down');
  put(sessions.main, named('shop', ...down), named('orders', ...down));
  expect(shown()).toBe('$(error) orders: n0 is down (and 1 more)');
});

test('a long name gives way to the state, which a small window would cut off', () => {
  put(sessions.main, named(LONG_NAME, ...healthy));
  expect(shown()).toBe('$(database) customer-session-cache-…: healthy');
});

test.each([
  ['sessions', 'sessions: Split brain: 6379 and 6380 are both master'],
  [LONG_NAME, 'customer-se…: Split brain: 6379 and 6380 are both master'],
])('the status bar names a split brain of %s', (name, expected) => {
  put(sessions.main, JSON.parse(JSON.stringify(splitBrain()).replaceAll('sessions', name)));
  expect(shown()).toBe(`$(error) ${expected}`);
});

test('with a long name, the status bar still says which node is down', () => {
  const down = observed(0, noAnswer, { ...stopped, name: `${LONG_NAME}-6379` });
  put(sessions.main, named(LONG_NAME, down, observed(1, replica(0, 'down'))));
  expect(shown()).toBe('$(error) customer-session-cache-…: 6379 is down');
});

test('an outage is called a drill while that runs, and an error if it outlasts the drill', async () => {
  put(sessions.main, named('shop', observed(0, noAnswer, stopped), observed(1, replica(0, 'down'))));
  await runningDrills.track('shop', { fault: 'kill', stage: 'fault' }, async () => {
    expect(shown()).toBe('$(loading~spin) Failure drill on shop');
    expect(statusBarItems.at(-1)?.backgroundColor).toBeUndefined();
  });
  expect(shown()).toBe('$(error) shop: n0 is down');
});

test('a status that is too long loses its end, and the tooltip has all of it', () => {
  const lone = observed(1, noAnswer, { ...stopped, name: 'a-replica-with-quite-a-long-name' });
  put(sessions.main, named('shop', observed(0, master()), lone));
  expect(shown()).toBe('$(warning) shop: n0 is master; 0 of 1 replicas in sync; …');
  expect(statusBarItems.at(-1)?.tooltip).toContain('a-replica-with-quite-a-long-name: stopped');
});

test('a status does not end in the name of a node without its state', () => {
  const lone = observed(1, noAnswer, { ...stopped, name: 'replica-123' });
  put(sessions.main, named('shop', observed(0, master()), lone));
  expect(shown()).toBe('$(warning) shop: n0 is master; 0 of 1 replicas in sync; …');
});

test('it names the operation that this window is running, until it ends or something is wrong', async () => {
  const shop = named('shop', ...healthy);
  put(sessions.main, shop);
  const operation = { signal: new AbortController().signal, reportStep: () => {} };
  const held = locks.whileLocked(
    sessions.main.monitor,
    shop,
    text('Moving slots in {0}', 'shop'),
    operation,
    async () => {},
  );
  expect(shown()).toBe('$(loading~spin) Moving slots in shop');
  put(sessions.main, named('shop', observed(0, master()), observed(1, noAnswer, stopped)));
  expect(shown()).toMatch(/^\$\(warning\)/);
  put(sessions.main, shop);
  // There is no engine to lock it on.
  await expect(held).rejects.toThrow('no engine');
  sessions.main.monitor.store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  expect(shown()).toBe('$(database) shop: healthy');
});
