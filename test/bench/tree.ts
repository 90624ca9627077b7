import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Locator, Page } from 'playwright-core';
import { quickFailover } from '../fixtures/fixture';

import { Testbed } from '../journey/testbed';

import type { BenchResult, BenchRow } from '../lab/bench-row';
import { ensureChromium } from '../lab/editor/chromium';
import { ensureEditor } from '../lab/editor/install';
import { withEditor } from '../lab/editor/open-editor';
import type { Workbench } from '../lab/editor/workbench';
import { buildExtension, extensionVsix } from '../lab/extension-package';
import { median } from '../lab/median';
import { run as runProgram } from '../lab/run';
import type { Say } from '../lab/say';

const RUNS = 5;
const LOADS = [
  { loops: 0, goal: 300 },
  { loops: 6, goal: 1000 },
] as const;

/**
 * How long after the status bar the tree shows a killed master, with the dashboard open. The engine must have no other
 * topology that is unhealthy. `LAB_VSIX` measures another build.
 */
export async function run(say: Say): Promise<BenchResult> {
  await ensureEditor(say);
  await ensureChromium(say);
  if (!process.env.LAB_VSIX) await buildExtension(say);
  const vsix = [await extensionVsix(say)];
  const testbed = new Testbed();
  const rows: BenchRow[] = [];
  try {
    const { name } = await testbed.make('sentinel', quickFailover(60_000));
    await withEditor('bench/tree', { vsix, waitMs: 90_000 }, async ({ workbench }) => {
      await workbench.openContainer('Redis Topologies');
      await workbench.clickAction(healthyRow(workbench, name), 'Open Dashboard');
      await workbench.webview('.shape');
      for (const { loops, goal } of LOADS) {
        const delays: number[] = [];
        for (let i = 0; i < RUNS; i++) delays.push(await delayOfKill(workbench, testbed, name, loops));
        say(`${loops} busy loops: ${delays.map(Math.round).join(', ')} ms`);
        const ours = median(delays);
        rows.push({
          what: `the tree behind the status bar, beside ${loops} busy loops`,
          ours,
          unit: 'ms',
          goal: `<= ${goal}`,
          met: ours <= goal,
          runs: RUNS,
        });
      }
    });
    return { section: 'tree', rows };
  } finally {
    await testbed.dispose();
  }
}

const healthyRow = (workbench: Workbench, name: string): Locator =>
  workbench.treeRow(new RegExp(`^${name}, .*healthy, `));

async function delayOfKill(
  workbench: Workbench,
  testbed: Testbed,
  name: string,
  loops: number,
): Promise<number> {
  await healthyRow(workbench, name).waitFor();
  const master = (await testbed.look(name)).nodes.find(({ intendedRole: intended }) => intended === 'master');
  if (!master?.container) throw new Error(`${name} has no master`);
  const { id } = master.container;
  const docker = (command: string) => runProgram('docker', [command, id], { timeoutMs: 60_000 });
  const busy = Array.from({ length: loops }, () =>
    spawn(process.execPath, ['-e', 'for (const end = Date.now() + 100_000; Date.now() < end; );']),
  );
  try {
    await sleep(2000);
    const [delay] = await Promise.all([
      delayIn(workbench.page, name, master.name),
      sleep(500).then(() => docker('kill')),
    ]);
    return delay;
  } finally {
    for (const one of busy) one.kill();
    await docker('start');
  }
}

/** Both moments are taken in the page, so that the time of our own requests does not count. */
const delayIn = (page: Page, topology: string, master: string): Promise<number> =>
  page.evaluate(
    (names) =>
      new Promise<number>((resolve, reject) => {
        let bar: number | undefined;
        let tree: number | undefined;
        const observer = new MutationObserver(() => {
          const labels = [...document.querySelectorAll('.part.sidebar [role=treeitem]')].map(
            (row) => row.getAttribute('aria-label') ?? '',
          );
          const isShown = names.every((name) =>
            labels.some((label) => label.startsWith(`${name}, `) && !label.includes(', healthy, ')),
          );
          if (isShown) tree ??= performance.now();
          if (document.querySelector('[id*="redisTopologyLab.health"] .codicon-error'))
            bar ??= performance.now();
          if (bar === undefined || tree === undefined) return;
          observer.disconnect();
          resolve(tree - bar);
        });
        observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ['aria-label'] });
        setTimeout(
          () => reject(new Error(`the kill was not shown: status bar ${bar}, tree ${tree}`)),
          50_000,
        );
      }),
    [topology, master],
  );
