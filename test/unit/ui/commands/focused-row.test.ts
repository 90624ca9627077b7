import { afterEach, beforeEach, expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import type { EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { type CommandContext, createCommandContext } from '../../../../src/ui/core/command-context';
import {
  createTopologyCommand,
  createTopologyOnEngineCommand,
  refreshAllEnginesCommand,
  refreshEngineCommand,
} from '../../../../src/ui/topologies/topologies';
import { offered } from '../../../fixtures/offline/fake-vscode';
import { sessionsWith } from '../../../fixtures/offline/unreachable-sessions';

/** VS Code passes the focused row to the buttons above the tree, like the clicked one to the buttons in the tree. */
const ROW = ['engine:other'];
let sessions: EngineSessions;
let onRow: CommandContext;

beforeEach(() => {
  offered.length = 0;
  sessions = sessionsWith('other');
  const shared = { engineSessions: sessions, log: silentLog } as unknown as Parameters<
    typeof createCommandContext
  >[1];
  onRow = createCommandContext(sessions.main, shared).contextForEngineOf(ROW[0]);
});
afterEach(() => sessions.dispose());

test('the button above the tree asks on which engine to create a topology, the one in a row does not', async () => {
  await expect(createTopologyCommand(onRow, ROW)).rejects.toBeInstanceOf(Cancelled);
  expect(offered.splice(0)).toEqual([['the current engine', 'other']]);
  await expect(createTopologyOnEngineCommand(onRow, ROW)).rejects.toThrow('no engine other');
  expect(offered).toEqual([]);
});

test('the button above the tree refreshes all engines, the one in a row only its own', async () => {
  const asked = () => sessions.all.map(({ monitor }) => monitor.store.engineStatus.kind !== 'idle');
  await refreshEngineCommand(onRow, ROW);
  expect(asked()).toEqual([false, true]);
  await refreshAllEnginesCommand(onRow, ROW);
  expect(asked()).toEqual([true, true]);
});
