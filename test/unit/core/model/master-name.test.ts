import { expect, test } from 'vitest';
import { knownMasterName } from '../../../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { observed, topology } from '../../../fixtures/offline/observed';

const stoppedSentinel = observed(0, { kind: 'notRunning', since: 0 }, { intendedRole: 'sentinel' });

const nameWith = (node: NodeSnapshot): string | undefined =>
  knownMasterName({ ...topology('sentinel', [node]), spec: undefined });

test('while no sentinel answers, the name of their master is the one seen earlier, and is never guessed', () => {
  expect(nameWith({ ...stoppedSentinel, monitoredMasterNames: ['mymaster'] })).toBe('mymaster');
  expect(nameWith(stoppedSentinel)).toBeUndefined();
});
