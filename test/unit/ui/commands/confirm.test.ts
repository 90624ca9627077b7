import { beforeEach, expect, test, vi } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import { assertLossAccepted } from '../../../../src/core/model/refuse-loss';
import { text } from '../../../../src/core/model/text';
import { proposeFailover } from '../../../../src/topologies/failover/failover';
import { proposeNodeRemovals } from '../../../../src/topologies/scaling/scaling';
import { proposeTopologyRemoval } from '../../../../src/topologies/up/propose-creation';
import { confirmAndRunProposal, confirmInDialog } from '../../../../src/ui/core/dialogs/confirm';
import { answers, asked } from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { contextWith } from './context';

const context = contextWith();
const pair = topology('replication', [observed(0, master(100, [[1, 100]])), observed(1, replica(0))]);

beforeEach(() => {
  asked.length = 0;
  answers.length = 0;
});

test('a failover is confirmed in two sentences, and asking for its commands is no consent', async () => {
  answers.push('Show Details');
  await expect(confirmInDialog(proposeFailover(context, pair), 'Go')).rejects.toBeInstanceOf(Cancelled);
  expect(asked[0]?.detail?.split('\n')).toHaveLength(2);
  expect(asked[0]?.detail).not.toContain('REPLICAOF');
  expect(asked[1]?.detail).toContain('REPLICAOF');
});

test('what a removal deletes is said without a click', async () => {
  for (const proposal of [
    proposeTopologyRemoval(context, pair),
    ...proposeNodeRemovals(context, pair, 'n1', 1),
  ]) {
    answers.push('Remove');
    await confirmInDialog(proposal, 'Remove');
    expect(asked.at(-1)?.detail).toContain('all their data will be deleted');
  }
  expect(asked[1]?.detail).toContain('No replica will be left');
});

test('confirming a plan does not accept a loss', async () => {
  const run = vi.fn(async (operation: OperationContext) =>
    assertLossAccepted(operation, [text('Keys go.')], text('Wait.')),
  );
  answers.push('Go', 'Accept the Loss');
  await confirmAndRunProposal(
    context,
    { title: text('Go?'), remarks: [], stepLines: [], run },
    'Go',
    'Going',
  );
  expect(asked[1]?.detail).toContain('Keys go.');
  expect(run.mock.calls.map(([{ acceptLoss }]) => acceptLoss)).toEqual([false, true]);
});
