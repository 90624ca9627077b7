import { beforeEach, expect, test, vi } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import { assertLossAccepted } from '../../../../src/core/model/refuse-loss';
import { text } from '../../../../src/core/model/text';
import { proposeFailover } from '../../../../src/topologies/failover/failover';
import { proposeHeal } from '../../../../src/topologies/partition/partition';
import { proposeNodeRemovals } from '../../../../src/topologies/scaling/scaling';
import { proposeTopologyRemoval } from '../../../../src/topologies/up/propose-creation';
import { confirmAndRunProposal, confirmInDialog } from '../../../../src/ui/core/dialogs/confirm';
import { answers, asked } from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';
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
  expect(asked[0]?.detail?.split('\n')).toEqual([
    'Writes pause until the replica has caught up and taken over.',
    'No acknowledged write is lost.',
  ]);
  expect(asked[1]?.detail).toContain('REPLICAOF');
});

test('each sentence of a dialog ends in one full stop, and what is quoted gets none', async () => {
  answers.push('Go');
  const remarks = [text('Keys go'), text('Keys go.'), text('These go:'), text('{0}', 'save 60 1')];
  await confirmInDialog({ title: text('Go?'), remarks, stepLines: [] }, 'Go');
  expect(asked[0]?.detail).toBe('Keys go.\nKeys go.\nThese go:\nsave 60 1');
});

test('healing says what will happen, even if no write is at stake', async () => {
  const sentinels = [2, 3, 4].map((n) =>
    observed(n, sentinel({ masterIp: '10.0.0.3', masterPort: 6380, configEpoch: 1 }), {
      intendedRole: 'sentinel',
    }),
  );
  const replaced = topology('sentinel', [observed(0, master(100)), observed(1, master(100)), ...sentinels]);
  for (const cut of [pair, replaced]) {
    answers.push('Heal');
    const partition = { cutOffNodeIds: ['t/n0'], since: 1 };
    await confirmInDialog(await proposeHeal(context, { ...cut, partition }), 'Heal');
  }
  expect(asked.map(({ detail }) => detail)).toEqual([
    'n0 will be reconnected to the other nodes.',
    'n0 will be reconnected to the other nodes.\nn0 will become a replica of n1, which has all of its writes so far.',
  ]);
});

test('what a removal deletes is said without a click', async () => {
  for (const proposal of [
    proposeTopologyRemoval(context, pair),
    ...proposeNodeRemovals(context, pair, 'n1', 1),
  ]) {
    answers.push('Remove');
    await confirmInDialog(proposal, 'Remove');
    expect(asked.at(-1)?.detail).toContain('will be deleted. This cannot be undone.');
  }
  expect(asked[0]?.detail).toContain('all their data');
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
