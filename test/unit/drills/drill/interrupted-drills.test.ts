import { expect, test, vi } from 'vitest';
import { text } from '../../../../src/core/model/text';
import { TopologyBusyFailure } from '../../../../src/core/sessions/topology-locks';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { undoInterruptedDrills } from '../../../../src/ui/drills/drill';
import { notices } from '../../../fixtures/offline/fake-vscode';
import { contextWith } from '../../ui/commands/context';

test('while another operation has the topology, a drill is left alone without a word, and undone later', async () => {
  const context = contextWith();
  const node = context.monitor.store.topologies[0]?.nodes[0]?.id ?? '';
  context.monitor.store.setDrills(
    [{ id: 'record', node, container: 'c', fault: 'kill', networks: [], keys: [] }],
    [],
  );
  const whileLocked = vi.fn(async () => {
    throw new TopologyBusyFailure(text('busy'));
  });
  const busy = { ...context, locks: { whileLocked } } as unknown as CommandContext;
  notices.length = 0;
  await undoInterruptedDrills(busy);
  await undoInterruptedDrills(busy);
  expect(whileLocked).toHaveBeenCalledTimes(2);
  expect(notices).toEqual([]);
});
