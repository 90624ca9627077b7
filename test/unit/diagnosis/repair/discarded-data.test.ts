import { expect, test } from 'vitest';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { NodeSnapshot, PollResult } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';

function having(keys: number, answer: PollResult, facts: object = {}): PollResult {
  if (answer.kind !== 'data') throw new Error('not a data node');
  return {
    ...answer,
    server: { ...answer.server, keyCount: keys },
    replication: { ...answer.replication, ...facts },
  };
}

const silent = observed(2, { kind: 'unreachable', since: 0, cause: 'cut off', reason: 'timeout' });

/** What a repair gives up. @throws Error if it is refused */
function costOf(repair: Repair, ...nodes: NodeSnapshot[]): string[] {
  const planned = planRepair(repair, topology('replication', nodes), new Map());
  if (planned.kind !== 'repair') throw new Error(JSON.stringify(planned));
  return planned.sideEffects.map((sentence) => render(sentence));
}

test('a silent replica does not prevent the repair of the others', () => {
  const [top, other] = [observed(0, master(100)), observed(1, replica(0))];
  const repair: Repair = { kind: 'repoint', replicas: [other.id, silent.id], master: top.id };
  expect(costOf(repair, top, other, silent)).toEqual([]);
});

test('an empty replica in the middle of a chain can be reconnected', () => {
  const top = observed(0, having(5, master(100)));
  const middle = observed(1, having(0, replica(0, 'down'), { replicationId: 'new' }));
  const last = observed(2, having(5, replica(1)));
  expect(costOf({ kind: 'setMasterPassword', nodes: [middle.id] }, top, middle, last)).toEqual([]);
});
