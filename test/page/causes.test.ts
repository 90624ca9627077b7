import { expect, test } from 'vitest';
import { evaluateRulesWithoutDelay } from '../../src/diagnosis/findings/evaluate-rules';
import { container } from '../fixtures/offline/broken';
import { pages } from './open-page';
import { button, header, headerWords, sidePanel } from './parts';
import { NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { sentinel } from './snapshots/sentinel';
import { stopped } from './snapshots/states';

const { open } = pages();

test('a fatal log line is shown as text, with its symptom beneath it and without a repair', async () => {
  const o = await open();
  const evidence = {
    at: NOW,
    container: { ...container, exitCode: 1 },
    fatalLine: '<b>The vault is sealed</b>',
  };
  const snapshot = withNode(replication(), 'cache-6379', (node) => ({ ...stopped(node), evidence }));
  await o.show(snapshot);
  await o.send({
    kind: 'findings',
    findings: evaluateRulesWithoutDelay({ ...snapshot, spec: undefined }, NOW),
  });
  await button(header(o), '1 finding').click();
  expect(Object.values((await headerWords(o)).cells)).toContain(`cache-6379 exited: ${evidence.fatalLine}`);
  expect(await sidePanel(o).locator('.finding .symptoms dd').allTextContents()).toEqual([
    'No master is responding',
  ]);
  expect(await button(sidePanel(o), 'Repair…').count()).toBe(0);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('of two masters, the figures are those of the one that the sentinels name', async () => {
  const o = await open();
  const before = sentinel();
  const answer = before.nodes[0]?.pollResult;
  // The stale master was created first, so its place does not decide.
  await o.show(
    withNode(before, 'sessions-6380', (node) => ({
      ...node,
      index: -1,
      pollResult: answer ?? node.pollResult,
    })),
  );
  expect(await headerWords(o)).toMatchObject({
    says: 'sessions-6379 is master, sessions-6380 will become a replica shortly',
    cells: { Keys: '12,481' },
  });
  await o.close();
});
