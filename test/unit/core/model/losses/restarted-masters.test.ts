import { expect, test } from 'vitest';
import type { FailedResync } from '../../../../../src/core/model/losses/replication-log';
import { lossesAfterRestart } from '../../../../../src/core/model/losses/restarted-masters';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';

const demoted = {
  ...topology('sentinel', [observed(0, master()), observed(1, replica(0))]),
  unhealed: { since: 1000, masters: [{ id: 't/n1', stream: 'at the cut' }] },
};

const RESYNC: FailedResync = {
  at: 2000,
  wasMaster: true,
  position: { replicationId: 'restarted', offset: 0 },
};

function lossesWith(change: Partial<FailedResync>, explained: string[] = []) {
  const log = {
    promotions: [],
    refusals: [],
    replicaLostTimes: [],
    linkTimes: [],
    beginsAt: 0,
    failedResyncs: [{ ...RESYNC, ...change }],
  };
  return lossesAfterRestart(demoted, new Map([['t/n1', log]]), explained, 3000);
}

test('a cut-off master that restarts and then copies another may have lost the stream that it had at the cut', () => {
  expect(lossesWith({})).toEqual([
    { kind: 'discarded', node: 't/n1', heir: 't/n0', stream: 'at the cut', at: 3000, writes: { least: 0 } },
  ]);
});

test('no such loss is found if it came back as a replica, copied before the cut, or the logs explain it', () => {
  expect(lossesWith({ wasMaster: false })).toEqual([]);
  expect(lossesWith({ at: 500 })).toEqual([]);
  expect(lossesWith({}, ['restarted'])).toEqual([]);
});
