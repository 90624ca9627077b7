import { expect, test, vi } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { text } from '../../../../src/core/model/text';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { runningDrills, withDrillTracker } from '../../../../src/drills/drill/running-drills';
import { nodeUsageFromSamples } from '../../../../src/drills/programs/forwarded/program-node-usage';
import type { ProgramRecord } from '../../../../src/drills/programs/sampled/program-log';
import { DashboardDrillSelector } from '../../../../src/ui/drills/dashboard-drill';
import { master, observed, topology } from '../../../fixtures/offline/observed';

test('the start of a program and its drill are shown and canceled as one', async () => {
  const step = vi.fn();
  await runningDrills.track(
    't',
    { stage: 'starting', fault: 'kill', command: 'npm start' },
    async (outer) => {
      const { signal } = withDrillTracker(outer, { signal: NEVER_ABORTED, reportStep: step });
      await runningDrills.track('t', { stage: 'preparing', fault: 'kill', victim: 'a' }, async (inner) => {
        withDrillTracker(inner, { signal: NEVER_ABORTED, reportStep: step }).reportStep(
          text('Killing {0}', 'a'),
        );
        runningDrills.cancel('t');
      });
      expect(signal.aborted).toBe(true);
      expect(runningDrills.get('t')).toMatchObject({
        stage: 'preparing',
        command: 'npm start',
        isCanceling: true,
        currentStep: step.mock.lastCall?.[0],
      });
    },
  );
  expect(runningDrills.get('t')).toBeUndefined();
});

test('a drill of another process is shown, but the record of one that has ended here is not taken for that', async () => {
  const store = new TopologyStore();
  const node = observed(0, master());
  const snapshot = topology('replication', [node]);
  store.setTopologies([snapshot]);
  const shown = new DashboardDrillSelector(store, snapshot.id);
  const list = (id: string) =>
    store.setDrills([], [{ id, node: node.id, container: 'c', fault: 'freeze', networks: [], keys: [] }]);
  list('first');
  expect(shown.current()).toEqual({ fault: 'freeze', victim: node.name, pausesInstead: false });
  await runningDrills.track(snapshot.id, { stage: 'fault', fault: 'freeze' }, async () => {
    list('second');
    expect(shown.current()?.stage).toBe('fault');
  });
  expect(shown.current()).toBeUndefined();
});

test('a sampled program stays at a silent master until it uses another one instead', () => {
  const nodesOf = (...spans: [node: string, seenAt: number, to: number][]) => {
    const served = spans.map(([node, seenAt, to]) => ({ node, firstSampledAt: seenAt, to }));
    return nodeUsageFromSamples([
      { program: {}, servedSpans: served, connectionCountByNode: new Map() } as unknown as ProgramRecord,
    ])[0]?.nodes;
  };
  expect(nodesOf(['a', 0, 10], ['b', 0, 50])).toEqual(['a', 'b']);
  expect(nodesOf(['a', 0, 10], ['b', 0, 50], ['c', 40, 50])).toEqual(['b', 'c']);
});
