import { expect, onTestFinished, test, vi } from 'vitest';
import type { Application } from '../../../../src/core/application';
import { render, type Text, text } from '../../../../src/core/model/text';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { proposeDrill } from '../../../../src/drills/drill/drill';
import { planDrill } from '../../../../src/drills/drill/plan-drill';
import * as preparation from '../../../../src/drills/drill/prepare-drill';
import type { ChosenProgram } from '../../../../src/ui/drills/choose-program';
import { type DrillChoice, withVictimDecided } from '../../../../src/ui/drills/drill-choice';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';

const owners = { m0: [[0, 8000] as const], m1: [[8001, 16_383] as const] };
const cluster = topology('cluster', [
  observed(0, master(100, [], view('m0', owners, {})), { shard: 0 }),
  observed(1, master(100, [], view('m1', owners, {})), { shard: 1 }),
]);

const choice: DrillChoice = {
  program: { line: 'node app.js', folder: '/app' } as ChosenProgram,
  connectionMode: 'nodes',
  oldConnections: 'keep',
  fault: 'freeze',
  victimId: undefined,
};

test('a dialog names no node as long as the drill has not chosen one', async () => {
  const prepare = vi.spyOn(preparation, 'planDrillOrThrow').mockImplementation(async (_, snapshot, node) => {
    const plan = planDrill(snapshot, node, 'freeze', 'aof');
    if (!('steps' in plan)) throw new Error(render(plan));
    return plan;
  });
  onTestFinished(() => prepare.mockRestore());
  const app = { monitor: offlineMonitor({ store: new TopologyStore() }) } as unknown as Application;
  const dialogOf = async (victimName?: Text): Promise<string> => {
    const { title, remarks, stepLines } = await proposeDrill(app, cluster, { fault: 'freeze', victimName });
    return [title, ...remarks, ...stepLines].map((line) => render(line)).join('\n');
  };
  expect(await dialogOf()).toContain('n0');
  expect(await dialogOf(text('the master that your program uses'))).not.toMatch(/\bn\d/);
});

test('the node is settled before the dialog, unless the program decides among the masters of a cluster', () => {
  const pair = topology('replication', [observed(0, replica(1)), observed(1, master(100, [[0, 100]]))]);
  expect(withVictimDecided(pair, choice).victimId).toBe(pair.nodes[1]?.id);
  expect(withVictimDecided(cluster, choice).victimId).toBeUndefined();
});
