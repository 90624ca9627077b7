import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { Testbed } from '../journey/testbed';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { ensureChromium } from '../lab/editor/chromium';
import { ensureEditor } from '../lab/editor/install';
import { withEditor } from '../lab/editor/open-editor';
import type { Workbench } from '../lab/editor/workbench';
import { buildExtension, extensionVsix } from '../lab/extension-package';
import { median } from '../lab/median';
import { messageOf, type Say } from '../lab/say';
import { EVENTS, type EventDelays, Failovers } from './tree/failovers';

const RUNS = 7;
const LOADS = [
  { loops: 0, goalMs: 300, clicks: 0 },
  { loops: 20, goalMs: 1000, clicks: 50 },
] as const;

/** A click that asked which node has also reached the node that was then chosen. */
type ClickOutcome = 'reached its node' | 'asked' | 'failed' | 'reached another node';

/**
 * How long after the status bar the tree shows the steps of a failover, and what becomes of right-clicks meanwhile, with
 * the dashboard open and sample traffic running. The engine must have no other topology. `LAB_EDITOR=oldest` chooses the
 * oldest VS Code, and `LAB_VSIX` another build.
 */
export async function run(say: Say): Promise<BenchResult> {
  const editor = process.env.LAB_EDITOR === 'oldest' ? 'oldest' : 'newest';
  await ensureEditor(say, editor);
  await ensureChromium(say);
  if (!process.env.LAB_VSIX) await buildExtension(say);
  const vsix = [await extensionVsix(say)];
  const testbed = new Testbed();
  const rows: BenchRow[] = [];
  const outcomes: ClickOutcome[] = [];
  try {
    const topology = await testbed.make('cluster', { replicasPerMaster: 1, nodeTimeoutMs: 3000 });
    await withEditor('bench/tree', { vsix, editor, waitMs: 60_000 }, async ({ workbench }) => {
      await openDashboardWithTraffic(workbench, topology.name);
      const failovers = await Failovers.record(workbench.page, testbed, topology);
      for (const { loops, goalMs, clicks } of LOADS)
        await besideBusyLoops(loops, async () => {
          const runs: EventDelays[] = [];
          while (runs.length < RUNS) runs.push(await failovers.runOne());
          rows.push(...delayRows(runs, loops, goalMs, say));
          if (clicks > 0) outcomes.push(...(await clickDuringFailovers(workbench, failovers, clicks, say)));
        });
    });
    return { section: editor === 'newest' ? 'tree' : 'tree-oldest', rows: [...rows, ...clickRows(outcomes)] };
  } finally {
    await testbed.dispose();
  }
}

async function openDashboardWithTraffic(workbench: Workbench, name: string): Promise<void> {
  await workbench.openContainer('Redis Topologies');
  await workbench.clickAction(workbench.treeRow(new RegExp(`^${name}, .*healthy, `)), 'Open Dashboard');
  const dashboard = await workbench.webview('.shape');
  await dashboard.getByRole('button', { name: 'Start Sample Traffic', exact: true }).click();
  await dashboard.getByRole('button', { name: 'Stop Traffic', exact: true }).waitFor();
}

async function besideBusyLoops(count: number, measure: () => Promise<void>): Promise<void> {
  // They end by themselves if this process is killed.
  const loops = Array.from({ length: count }, () =>
    spawn(process.execPath, ['-e', 'for (const end = Date.now() + 900_000; Date.now() < end; );']),
  );
  try {
    if (count > 0) await sleep(3000);
    await measure();
  } finally {
    for (const loop of loops) loop.kill();
  }
}

const delayRows = (runs: readonly EventDelays[], loops: number, goalMs: number, say: Say): BenchRow[] =>
  EVENTS.map((event) => {
    const delays = runs.map((one) => one[event]);
    const what = `the tree behind the status bar, ${event}, beside ${loops} busy loops`;
    say(`${what}: ${delays.map(Math.round).join(', ')} ms`);
    const ours = median(delays);
    return { what, ours, unit: 'ms', goal: `<= ${goalMs}`, met: ours <= goalMs, runs: runs.length };
  });

const clickRows = (outcomes: readonly ClickOutcome[]): BenchRow[] =>
  (['failed', 'reached another node', 'asked'] as const).map((outcome) => {
    const ours = outcomes.filter((one) => one === outcome).length;
    const isAllowed = outcome === 'asked';
    return {
      what: `right-clicks that ${outcome}`,
      ours,
      unit: 'clicks',
      goal: isAllowed ? 'any' : '0',
      met: isAllowed || ours === 0,
      runs: outcomes.length,
    };
  });

/** Clicks the two nodes of the shard that is failing over, in turn, while one failover follows another. */
async function clickDuringFailovers(
  workbench: Workbench,
  failovers: Failovers,
  count: number,
  say: Say,
): Promise<ClickOutcome[]> {
  const outcomes: ClickOutcome[] = [];
  let isClicking = true;
  const failOver = async () => {
    while (isClicking) await failovers.runOne();
  };
  const click = async () => {
    while (outcomes.length < count) {
      const node = failovers.currentShard[outcomes.length % 2 === 0 ? 0 : 1];
      const outcome = await copyAddressOf(workbench, node).catch(async (error: unknown) => {
        say(`the click on ${node.name} failed: ${messageOf(error)}`);
        await workbench.page.keyboard.press('Escape');
        return 'failed' as const;
      });
      outcomes.push(outcome);
    }
  };
  await Promise.all([failOver(), click().finally(() => (isClicking = false))]);
  say(
    `${count} clicks, of which ${outcomes.filter((one) => one === 'reached its node').length} went straight through`,
  );
  return outcomes;
}

/** The clipboard tells which node the command has reached. */
async function copyAddressOf(workbench: Workbench, node: NodeSnapshot): Promise<ClickOutcome> {
  const { page, quickInput } = workbench;
  await page.evaluate(() => navigator.clipboard.writeText('nothing'));
  await workbench.chooseFromMenu(
    workbench.treeRow(new RegExp(`^${node.name}, `)),
    'More',
    'Copy Node Address',
  );
  let hasAsked = false;
  for (const end = Date.now() + 20_000; Date.now() < end; await sleep(50)) {
    const port = /:(\d+)$/.exec(await page.evaluate(() => navigator.clipboard.readText()))?.[1];
    if (port !== undefined) {
      if (![node.port, node.container?.publishedPort].includes(Number(port))) return 'reached another node';
      return hasAsked ? 'asked' : 'reached its node';
    }
    if (!hasAsked && (await quickInput.widget.isVisible())) {
      hasAsked = true;
      // Other rows name the node too, as their master.
      await quickInput.widget.locator('.label-name').getByText(node.name, { exact: true }).click();
    }
  }
  throw new Error('no address was copied');
}
