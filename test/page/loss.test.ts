import { expect, test } from 'vitest';
import { ActivityLog } from '../../src/core/activity/activity-log';
import { lossToActivityEntry } from '../../src/core/activity/loss-entry';
import type { ActivityEntry } from '../../src/core/model/activity-entry';
import type { DataLoss } from '../../src/core/model/losses/data-loss';
import { toSharedActivityEntry } from '../../src/core/stored/activity';
import { loadAxe, violations } from './axe';
import { pages } from './open-page';
import { button, calls, header, headerWords, sidePanel } from './parts';
import { NOW } from './snapshots/nodes';
import { sentinel } from './snapshots/sentinel';

const { open } = pages();

const BETWEEN = { node: 'sessions/sessions-6380', heir: 'sessions/sessions-6379' };

function activityOf(...losses: DataLoss[]): ActivityLog {
  const activity = new ActivityLog();
  activity.merge(losses.map((loss) => toSharedActivityEntry(lossToActivityEntry(loss, 'sentinel'))));
  return activity;
}

const entriesOf = (activity: ActivityLog): ActivityEntry[] => [...activity.latestEntries(10)];

test('a loss stays in the header, without a check mark, until it is dismissed', async () => {
  const o = await open({ width: 1100, height: 700 });
  const activity = activityOf(
    { kind: 'discarded', ...BETWEEN, stream: 'a', at: NOW - 3_600_000, writes: { least: 480, most: 520 } },
    { kind: 'crashed', ...BETWEEN, stream: 'b', at: NOW - 5000, writes: { least: 0 } },
  );
  await o.show(sentinel(), {}, { activity: entriesOf(activity) });
  const line = header(o).getByRole('alert');
  expect(await line.textContent()).toMatch(
    /^sessions-6380 discarded about 500 writes that it had acknowledged.*split brain.*min-replicas-to-write/,
  );
  expect((await headerWords(o)).says).toBe('sessions-6379 is master, and all sentinels agree');
  expect(await header(o).getAttribute('class')).toBe('header warning');
  await o.page.screenshot({ path: 'test-results/page/loss.png' });
  await loadAxe(o);
  expect(await violations(o)).toEqual([]);

  async function dismiss(label: string, { id = '' }: Partial<ActivityEntry> = {}): Promise<void> {
    await button(header(o), label).click();
    expect((await calls(o)).at(-1)).toMatchObject({ name: 'dismissLosses', entries: [id] });
    const { revision } = activity;
    activity.dismissLosses([id]);
    await o.send({ kind: 'activity', ...activity.changesSince(revision) });
  }
  const [certain, doubtful] = entriesOf(activity);
  await dismiss('Dismiss (1 of 2)', certain);
  expect(await line.textContent()).toContain('its last writes may not have reached sessions-6379');
  await o.page.setViewportSize({ width: 520, height: 700 });
  await o.page.screenshot({ path: 'test-results/page/loss-narrow.png' });
  await dismiss('Dismiss', doubtful);
  expect(await line.count()).toBe(0);
  expect(await header(o).getAttribute('class')).toBe('header ok');
  expect(await sidePanel(o).textContent()).toContain('discarded about 500 writes');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('the banner and the entry lead to the lost writes, as far as a backup has them', async () => {
  const o = await open({ width: 1100, height: 700 });
  const loss = {
    kind: 'discarded',
    ...BETWEEN,
    stream: 'a',
    at: NOW,
    writes: { least: 3, most: 3 },
  } as const;
  const offered = async (more: { backup?: string; listedAfter?: number }): Promise<string[]> => {
    await o.show(sentinel(), {}, { activity: entriesOf(activityOf({ ...loss, ...more })) });
    return o.page.locator('.loss-actions > *').allTextContents();
  };
  expect(await offered({})).toEqual(['Dismiss']);
  expect(await offered({ backup: 'kept' })).toEqual(['Compare with Backup…', 'Dismiss']);
  expect(await offered({ backup: 'kept', listedAfter: 0 })).toEqual([
    'Show Lost Writes',
    'Compare with Backup…',
    'Dismiss',
  ]);
  await button(header(o), 'Compare with Backup…').click();
  await sidePanel(o).getByRole('button', { name: 'Show Lost Writes' }).click();
  expect((await calls(o)).slice(-2)).toMatchObject([
    { action: 'compareBackup', loss: 'loss.a' },
    { action: 'showLostWrites', loss: 'loss.a' },
  ]);
  await o.close();
});
