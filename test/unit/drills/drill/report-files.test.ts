import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { copyDrillReport, saveDrillReport } from '../../../../src/ui/drills/drill';
import { env, Uri, window } from '../../../fixtures/offline/fake-vscode';
import { drilled, sentinelDrill, watched } from '../../../page/snapshots/drill';

const folder = mkdtempSync(join(tmpdir(), 'reports-'));
afterAll(() => rmSync(folder, { recursive: true }));

const context = {
  monitor: { store: { get: () => ({ name: 'sessions' }) } },
  activity: { latestEntries: () => [drilled({ ...sentinelDrill, at: 1 }), drilled(sentinelDrill)] },
} as unknown as CommandContext;
const { at } = sentinelDrill;

test('a report is copied and saved as the same Markdown, under a name that says whose it is and of when', async () => {
  await copyDrillReport(context, 't', at);
  const copied = env.clipboard.writeText.mock.lastCall?.[0] ?? '';
  expect(copied).toContain('sessions-6379 was killed: clients could not write for 6.2 s');
  expect(copied).toContain('+5.59 s   sessions-6380 is master');
  const target = Uri.file(join(folder, 'report.md'));
  window.showSaveDialog.mockResolvedValueOnce(target);
  await saveDrillReport(context, 't', at);
  expect(readFileSync(target.path, 'utf8')).toBe(copied);
  const proposal = window.showSaveDialog.mock.lastCall?.[0].defaultUri.path ?? '';
  expect(basename(proposal)).toBe('sessions-drill-2026-11-22-12-03.md');
});

test('closing the save dialog cancels, and a report that no longer exists is refused', async () => {
  await expect(saveDrillReport(context, 't', at)).rejects.toThrow(Cancelled);
  await expect(copyDrillReport(context, 't', 2)).rejects.toThrow('This report no longer exists.');
});

test('a report on programs has what happened to each, and what helps', async () => {
  const activity = { latestEntries: () => [watched] };
  await copyDrillReport(
    { ...context, activity: activity } as unknown as CommandContext,
    't',
    watched.programs?.at ?? 0,
  );
  const copied = env.clipboard.writeText.mock.lastCall?.[0] ?? '';
  expect(copied).toContain('billing did not come back.');
  expect(copied).toMatch(/^ {4}billing +1 · ioredis 6\.0\.0 · from 172\.30\.4\.1 +47 per second +21 s /m);
  expect(copied).toContain(
    'your own.\n\n    new Redis({ sentinels, name: masterName, failoverDetector: true })',
  );
});
