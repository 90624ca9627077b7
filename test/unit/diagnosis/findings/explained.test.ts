import { expect, onTestFinished, test, vi } from 'vitest';
import { nodeRestartEffects, topologyStopEffects } from '../../../../src/core/model/health/effects';
import { isFindingExplainedByOperations } from '../../../../src/core/model/health/explained';
import { displayStateOf, outageToDisplay } from '../../../../src/core/model/health/shown-state';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { silentLog } from '../../../../src/core/model/log';
import type { NodeSnapshot, OperationEffects, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { Diagnostics } from '../../../../src/diagnosis/evidence/diagnostics';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { createEngineMonitor, createHeadlessApplication } from '../../../../src/features';
import { runOperation } from '../../../../src/topologies/run-operation';
import { topologyRow } from '../../../../src/ui/core/tree/topology-rows';
import { answering, changed, cluster, replication, stopped } from '../../../fixtures/offline/broken';
import { master, replica } from '../../../fixtures/offline/observed';

const doing = text('Restarting {0}', 'n0');
const during = (effects: OperationEffects, topology: TopologySnapshot): TopologySnapshot => ({
  ...topology,
  runningOperations: [{ doing, effects, since: 100 }],
});
const exited =
  (code: number) =>
  (node: NodeSnapshot): NodeSnapshot => ({
    ...node,
    container: { ...requireContainer(node), state: 'exited', status: `Exited (${code})` },
    pollResult: { kind: 'notRunning', since: 200 },
  });
const unlinked = answering(replica(0, 'down'));
const restart = nodeRestartEffects(replication(), ['t/n0']);
const shown = (topology: TopologySnapshot, foundAt = 300): string => {
  const { level, sentence } = displayStateOf(topology, evaluateRulesWithoutDelay(topology, foundAt)).health;
  return `${level}: ${render(sentence)}`;
};
const away = changed(replication(), { n0: exited(0), n1: unlinked, n2: unlinked });
const offline = (): Promise<never> => Promise.reject(new Error('offline'));

test('a restart explains its master’s absence to the views, and changes no verdict', () => {
  expect(shown(during(restart, away))).toBe('pending: Restarting n0');
  expect(topologyHealth(during(restart, away))).toEqual(topologyHealth(away));
});

test('it explains neither a kill of that master, nor another node’s exit, nor an earlier finding', () => {
  expect(outageToDisplay(during(restart, changed(away, { n0: exited(137) })))?.lostMaster?.name).toBe('n0');
  expect(shown(during(restart, changed(away, { n2: exited(0) })))).toMatch(/^(warning|error): .*n2: stopped/);
  expect(shown(during(restart, away), 50)).toMatch(/^error/);
});

test('an operation explains the hold that it sets on a replica, but not one from before', () => {
  const topology = cluster();
  const hold = (since: number) => ({ rule: 'failover-disabled', nodes: ['t/n3'], since }) as never;
  for (const effects of [nodeRestartEffects(topology, ['t/n0', 't/n3']), { stops: ['t/n3'] }]) {
    expect(isFindingExplainedByOperations(hold(300), during(effects, topology))).toBe(true);
    expect(isFindingExplainedByOperations(hold(50), during(effects, topology))).toBe(false);
  }
});

test('stopping only the master explains nothing', () => {
  expect(topologyStopEffects(replication(), ['t/n0'])).toBeUndefined();
});

test('a move explains only the slots that it moves', () => {
  const gap = cluster({ slots: (id) => (id === 'a' ? [[10, 5460]] : undefined) });
  expect(shown(during({ slots: [[0, 9]] }, gap))).toMatch(/^pending/);
  expect(shown(during({ slots: [[0, 8]] }, gap))).toMatch(/^error/);
});

test('an operation explains nothing once it has failed or is canceled, and only for a while after a success', async () => {
  vi.useFakeTimers();
  const app = createHeadlessApplication(
    createEngineMonitor({ endpoint: offline, log: silentLog }),
    'here',
    '0',
  );
  onTestFinished(() => {
    app.engineSessions.dispose();
    vi.useRealTimers();
  });
  const { store } = app.monitor;
  const topology = changed(replication(), { n1: unlinked });
  store.setTopologies([topology]);
  const level = () => store.topologies.map((one) => displayStateOf(one, []).health.level).join();
  const run = (act: (cancel: () => void) => Promise<void>): Promise<void> => {
    const control = new AbortController();
    const operation = { signal: control.signal, reportStep: () => {} };
    return runOperation(
      app,
      topology,
      { progressTitle: doing, intendedEffects: restart, takesLock: false },
      operation,
      () => act(() => control.abort()),
    );
  };
  await expect(run(offline)).rejects.toThrow('offline');
  expect(level()).toBe('warning');
  await run(async (cancel) => {
    expect(level()).toBe('pending');
    cancel();
    expect(level()).toBe('warning');
  });
  await run(async () => {});
  expect(level()).toBe('pending');
  vi.advanceTimersByTime(20_000);
  expect(level()).toBe('warning');
});

test('a topology’s row stops saying that there is no master with the first answer of a new one', async () => {
  const store = new TopologyStore();
  let now = 1000;
  const diagnostics = new Diagnostics({
    store,
    log: silentLog,
    now: () => now,
    queryNodes: offline,
    connectionTo: offline,
    targetTo: () => undefined,
    isViewed: () => true,
  });
  onTestFinished(() => diagnostics.dispose());
  store.setTopologies([changed(away, { n0: stopped })]);
  for (; now < 20_000; now += 4000) await diagnostics.examine('t');
  expect(diagnostics.findingsOf('t').map(({ rule }) => rule)).toContain('no-master');
  store.updateNodes(
    't',
    changed(away, { n1: answering(master(100, [[2, 100]])), n2: answering(replica(1)) }).nodes,
  );
  const [row] = store.topologies.map((one) => topologyRow(one, diagnostics.findingsOf('t')));
  expect(row?.appearance.level).toBe('warning');
  expect(row?.appearance.tooltip?.()).toContain('n1 is master');
});
