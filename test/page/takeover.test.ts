import { expect, test } from 'vitest';
import type { PageSnapshot } from '../../src/protocol';
import { pages } from './open-page';
import { headerWords, shape, sidePanel } from './parts';
import { takeover } from './snapshots/activity';
import { masterAnswer, NOW } from './snapshots/nodes';
import { withNode } from './snapshots/replication';
import { sentinel } from './snapshots/sentinel';
import { stopped } from './snapshots/states';

const { open } = pages();

const promoted = (): PageSnapshot =>
  withNode(withNode(sentinel(), 'sessions-6379', stopped), 'sessions-6380', (n) => ({
    ...n,
    pollResult: masterAnswer(5_000_000, []),
  }));

test('the headline says who took over, as long as that is recent and true', async () => {
  const o = await open();
  const says = async (snapshot: PageSnapshot, at = takeover.at): Promise<string> => {
    await o.show(snapshot, {}, { activity: [{ ...takeover, at }] });
    return (await headerWords(o)).says;
  };
  const pair = { ...promoted(), shape: 'replication', nodes: promoted().nodes.slice(0, 2) } as const;
  expect(await says(pair)).toBe('sessions-6380 took over from sessions-6379, which is down');
  expect(await says(withNode(promoted(), 'sessions-6381', stopped))).toMatch(
    /^sessions-6380 took over; .*sessions-6381/,
  );
  expect(await says(pair, NOW - 600_000)).not.toContain('took over');
  expect(await says(withNode(sentinel(), 'sessions-6381', stopped))).not.toContain('took over');
  await o.close();
});

test('the steps of a failover are open until the user closes them, and cards keep their places', async () => {
  const o = await open();
  await o.show(promoted(), {}, { activity: [takeover] });
  expect(await shape(o).locator('.data .name').allTextContents()).toEqual([
    'sessions-6379',
    'sessions-6380',
    'sessions-6381',
  ]);
  const steps = sidePanel(o).locator('.steps li');
  expect(await steps.count()).toBe(5);
  await sidePanel(o).locator('.unfold').click();
  await o.send({ kind: 'activity', changedEntries: [takeover] });
  expect(await steps.count()).toBe(0);
  await o.close();
});
