import { expect, test, vi } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { Failure } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { watchProgramsUntilNextFailure } from '../../../../src/drills/programs/programs';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { watchProgramsCommand } from '../../../../src/ui/drills/programs';
import { statusBarItems } from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';

const before = topology('replication', [observed(0, master()), observed(1, replica(0))]);

/** A window with one topology, of which this is left as soon as a watch has begun. */
function windowWith(after: readonly TopologySnapshot[]) {
  const store = new TopologyStore();
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  store.setTopologies([before]);
  const monitor = offlineMonitor({
    store,
    setViewing() {},
    connect: vi.fn(async () => ({}) as Engine),
    queryNodes: async () => {
      store.setTopologies(after);
      return before;
    },
  });
  const sessions = { watchedAddressSessionOf: () => undefined };
  const context: CommandContext = {
    monitor,
    log: silentLog,
    engineSessions: sessions,
    contextForEngineOf: () => context,
  } as unknown as CommandContext;
  return { monitor, context };
}

test('the cause of an interruption names only the nodes that were no masters before', async () => {
  const { context } = windowWith([topology('replication', [observed(0, master()), observed(1, master())])]);
  const { cause } = await watchProgramsUntilNextFailure(context, before, NEVER_ABORTED);
  expect(render(cause)).toBe('n1 became master');
});

test('a watch ends when its topology is removed', async () => {
  const { context } = windowWith([]);
  await expect(watchProgramsUntilNextFailure(context, before, NEVER_ABORTED)).rejects.toThrow(
    't was removed',
  );
});

test('a watch can be stopped while the engine is unreachable', async () => {
  const { monitor, context } = windowWith([before]);
  statusBarItems.length = 0;
  const watching = watchProgramsCommand(context, ['t']);
  await vi.waitFor(() => expect(statusBarItems).toHaveLength(1));
  vi.mocked(monitor.connect).mockRejectedValue(new Failure(text('The engine is unreachable')));
  await watchProgramsCommand(context, ['t']);
  await watching;
});
