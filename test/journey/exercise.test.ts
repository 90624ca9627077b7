// @module-tag release
// @module-tag docker
import { expect } from 'vitest';
import {
  brokenCluster,
  clusterCheck,
  replicationByAddress,
  sentinelsOnTheHost,
} from '../engine/learn/exercises/write-up';
import { ByHand, ports } from '../fixtures/by-hand';
import { Dashboard } from './dashboard';
import { type JourneyContext, journey } from './journey';
import { rowOf } from './tree';

/** What somebody made with a write-up's commands, with its mistakes, mended by buttons. */
async function byHand(act: (hand: ByHand) => Promise<void>): Promise<void> {
  const hand = new ByHand();
  try {
    await act(hand);
  } finally {
    await hand.dispose();
    const volumes = await hand.docker('volume', 'ls', '-q', '--filter', `name=${hand.prefix}`);
    if (volumes !== '') await hand.docker('volume', 'rm', ...volumes.split('\n'));
  }
}

/** What was made by commands is found by asking each container: on a busy machine that takes its time. ms */
const FOUND_MS = 90_000;

/** Opens the dashboard of what was made by hand, once it is found whole. */
async function open({ workbench }: JourneyContext, name: string, says: RegExp): Promise<Dashboard> {
  await rowOf(workbench, name, says).waitFor({ timeout: FOUND_MS });
  return Dashboard.open(workbench, name);
}

/** Presses the button of a finding, reads the plan, agrees, and waits until the activity says that it is mended. */
async function fix(
  me: JourneyContext,
  dashboard: Dashboard,
  slug: string,
  finding: RegExp,
  plan: RegExp,
  done: RegExp,
) {
  const { workbench, picture } = me;
  await dashboard.openFindings();
  const item = dashboard.frame.locator('.finding').filter({ hasText: finding });
  await item.waitFor();
  const unfold = item.locator('button.unfold');
  if ((await unfold.getAttribute('aria-expanded')) !== 'true') await unfold.click();
  await picture(`${slug}-1-found`);
  await item.getByRole('button', { name: 'Repair…' }).click();
  const dialog = workbench.dialog(finding);
  await dialog.waitFor();
  expect(await workbench.dialogDetails(finding)).toMatch(plan);
  await picture(`${slug}-2-plan`);
  await workbench.answerDialog(finding, 'Repair');
  await dashboard.happened(done).first().waitFor();
  await item.waitFor({ state: 'detached' });
}

journey('the write-up’s cluster, which has lost slots, is repaired with a button', 'exercise-cluster', (me) =>
  byHand(async (hand) => {
    await brokenCluster(hand);
    const name = hand.prefix;
    const dashboard = await open(me, name, /Cluster: 3 masters, 3 replicas/);
    await dashboard.openFindings();
    await dashboard.frame.locator('.finding', { hasText: 'All commands are rejected' }).waitFor();
    await fix(
      me,
      dashboard,
      'cluster',
      /slots are unassigned/,
      /CLUSTER ADDSLOTSRANGE 1037 1360/,
      /are served again/,
    );
    await dashboard.health(/all slots served|All 16384 slots/i).waitFor();
    await me.picture('3-mended');
    const check = await clusterCheck(hand);
    expect(check).toContain('All 16384 slots covered');
    expect(check).not.toContain('[ERR]');
  }),
);

journey(
  'the write-up’s sentinels, which fail to start, are repaired with a button',
  'exercise-sentinels',
  (me) =>
    byHand(async (hand) => {
      const sentinels = ports(3);
      await replicationByAddress(hand);
      await sentinelsOnTheHost(hand, sentinels);
      const dashboard = await open(me, hand.prefix, /Sentinel: 1 master, 2 replicas, 3 sentinels/);
      await fix(me, dashboard, 'sentinels', /Sentinels cannot save/, /sentinel.conf/, /to a writable folder/);
      await dashboard.health('3 of 3 sentinels agree').waitFor();
      await me.picture('3-mended');
      const flushed = await hand.cli('sentinel-1', '-p', String(sentinels[0]), 'SENTINEL', 'FLUSHCONFIG');
      expect(flushed).toBe('OK');
    }),
);
