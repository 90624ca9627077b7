import { expect, test } from 'vitest';
import type { ContainerSummary } from '../../../../src/core/docker/containers/container-row';
import type { ContainerState } from '../../../../src/core/model/snapshot';
import { ContainerExitTracker } from '../../../../src/core/monitor/listing/container-exits';

const event = (action: string, containerId = 'a') => ({
  action,
  containerId,
  containerName: containerId,
  at: 0,
  ...(action === 'die' ? { exitCode: 137 } : {}),
});
const row = (id: string, state: ContainerState): ContainerSummary =>
  ({ facts: { id, name: id, state, status: `listed as ${state}` } }) as ContainerSummary;
const states = (rows: readonly ContainerSummary[]) =>
  rows.map(({ facts }) => `${facts.state}: ${facts.status}`);

test('a container with a die event is shown as exited until the engine’s list catches up', () => {
  const exits = new ContainerExitTracker();
  expect(exits.hasUnlistedExits).toBe(false);
  exits.onEngineEvent(event('die'), 0);
  const behind = [row('a', 'running'), row('b', 'running')];
  expect(states(exits.withExitsApplied(behind, 100))).toEqual([
    'exited: Exited (137)',
    'running: listed as running',
  ]);
  expect(exits.hasUnlistedExits).toBe(true);
  expect(states(exits.withExitsApplied([row('a', 'exited'), row('b', 'running')], 300))).toEqual([
    'exited: listed as exited',
    'running: listed as running',
  ]);
  expect(exits.hasUnlistedExits).toBe(false);
});

test('a paused container with a die event is shown as exited too', () => {
  const exits = new ContainerExitTracker();
  exits.onEngineEvent(event('die'), 0);
  expect(states(exits.withExitsApplied([row('a', 'paused')], 100))).toEqual(['exited: Exited (137)']);
});

test.each(['start', 'destroy'])('after a “%s” event, the engine’s list is trusted again', (action) => {
  const exits = new ContainerExitTracker();
  exits.onEngineEvent(event('die'), 0);
  exits.onEngineEvent(event(action), 10);
  expect(exits.hasUnlistedExits).toBe(false);
  expect(states(exits.withExitsApplied([row('a', 'running')], 100))).toEqual(['running: listed as running']);
});

test('a container that is still listed as running 11 s after its die event is shown as running', () => {
  const exits = new ContainerExitTracker();
  exits.onEngineEvent(event('die'), 0);
  expect(states(exits.withExitsApplied([row('a', 'running')], 9000))).toEqual(['exited: Exited (137)']);
  expect(states(exits.withExitsApplied([row('a', 'running')], 11_000))).toEqual([
    'running: listed as running',
  ]);
  expect(exits.hasUnlistedExits).toBe(false);
});

test('a container that is listed as restarting after its die event is shown as restarting', () => {
  const exits = new ContainerExitTracker();
  exits.onEngineEvent(event('die'), 0);
  expect(states(exits.withExitsApplied([row('a', 'restarting')], 100))).toEqual([
    'restarting: listed as restarting',
  ]);
  expect(exits.hasUnlistedExits).toBe(false);
});

test('a list that was requested before the die event does not clear that event', () => {
  const exits = new ContainerExitTracker();
  exits.onEngineEvent(event('die'), 100);
  exits.withExitsApplied([row('a', 'created')], 50);
  expect(states(exits.withExitsApplied([row('a', 'running')], 150))).toEqual(['exited: Exited (137)']);
});
