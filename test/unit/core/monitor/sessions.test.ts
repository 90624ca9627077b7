import { afterEach, expect, test } from 'vitest';
import type { EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { findAndQueryTopology, requireEngineSession } from '../../../../src/core/sessions/lookup';
import { on, put, sessionsWith as unreachable } from '../../../fixtures/offline/unreachable-sessions';

const made: EngineSessions[] = [];
afterEach(() => {
  for (const sessions of made.splice(0)) sessions.dispose();
});

function sessionsWith(...asked: string[]): EngineSessions {
  const sessions = unreachable(...asked);
  made.push(sessions);
  return sessions;
}

test('the current engine comes first and stays; the others are those that are asked for, in their order', () => {
  const sessions = sessionsWith('a', 'b', 'a');
  const [current, a, b] = sessions.all;
  expect(sessions.all.map((s) => s.requestedEngine)).toEqual([undefined, 'a', 'b']);
  sessions.setAdditionalEngines(['c', 'b']);
  expect(sessions.all.map((s) => s.requestedEngine)).toEqual([undefined, 'c', 'b']);
  expect([sessions.all[0], sessions.all[2]]).toEqual([current, b]);
  expect(sessions.all).not.toContain(a);
  sessions.setAdditionalEngines([]);
  expect(sessions.hasSeveralEngines).toBe(false);
});

test('a callback is attached to each engine, also one added later, and is disposed when the engine is removed', () => {
  const sessions = sessionsWith('a');
  const told: string[] = [];
  const all = sessions.attachToEngines(({ requestedEngine = 'current' }) => {
    told.push(`+${requestedEngine}`);
    return { dispose: () => told.push(`-${requestedEngine}`) };
  });
  sessions.setAdditionalEngines(['b']);
  all.dispose();
  sessions.setAdditionalEngines(['c']);
  expect(told).toEqual(['+current', '+a', '-a', '+b', '-current', '-b']);
});

test('subscribers are notified of changes in every store, and when an engine is added or removed', () => {
  const sessions = sessionsWith('a');
  const told: (string | undefined)[] = [];
  const end = sessions.subscribe((change) => told.push(change?.kind));
  put(sessions.all[1], on('t1', 'c1'));
  sessions.setAdditionalEngines(['a', 'b']);
  put(sessions.all[2], on('t2', 'c2'));
  sessions.setAdditionalEngines([]);
  expect(told).toEqual(['list', undefined, 'list', undefined, undefined]);
  end();
  put(sessions.main, on('t3', 'c3'));
  expect(told).toHaveLength(5);
});

test('the id of an engine, topology, node or group row leads to the session of its engine', () => {
  const sessions = sessionsWith('a');
  const [current, a] = sessions.all;
  put(current, on('t1', 'c1'));
  put(a, on('t2', 'c2'));
  for (const id of ['t2', 't2/n0', 't2#sentinels', a?.id, `${a?.id}#saved/x`])
    expect(sessions.sessionOf(id)).toBe(a);
  for (const id of ['t1', 't1/n0', current?.id]) expect(sessions.sessionOf(id)).toBe(current);
  for (const id of ['t3', '', undefined, 7]) expect(sessions.sessionOf(id)).toBeUndefined();
});

test('an engine that is reached by two ways shows its topologies once', () => {
  const sessions = sessionsWith('a', 'b');
  const [current, a, b] = sessions.all;
  put(current, on('t1', 'c1'));
  // A found topology has another id on each way; the container is the same.
  put(a, on('t1', 'c1'), on('found-x', 'c9'));
  put(b, on('found-y', 'c9'), on('t4', 'c4'));
  const shown = sessions.topologies.map((one) => `${one.session.requestedEngine} ${one.topology.id}`);
  expect(shown).toEqual(['undefined t1', 'a found-x', 'b t4']);
});

test('an engine is named as the user named it, and one that is not shown is refused with those that are', () => {
  const sessions = sessionsWith('a');
  expect(requireEngineSession(sessions, 'a')).toBe(sessions.all[1]);
  sessions.main.monitor.store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  expect(requireEngineSession(sessions, 'default')).toBe(sessions.main);
  expect(() => requireEngineSession(sessions, 'z')).toThrow('known: default, a');
});

test('looking for a topology while no engine is reachable fails with the engine’s error', async () => {
  await expect(findAndQueryTopology(sessionsWith('a'), 't1')).rejects.toThrow('no engine current');
});
