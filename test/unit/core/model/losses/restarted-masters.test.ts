import { expect, test } from 'vitest';
import { type FailedResync, parseReplicationLog } from '../../../../../src/core/model/losses/replication-log';
import {
  lossesOfRestartedCutOffMasters,
  rollbacksIn,
} from '../../../../../src/core/model/losses/restarted-masters';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';

const demoted = {
  ...topology('sentinel', [observed(0, master()), observed(1, replica(0))]),
  unhealedPartition: { since: 1000, replaceableMasters: [{ id: 't/n1', replicationId: 'at the cut' }] },
};

const RESYNC: FailedResync = {
  at: 2000,
  wasMaster: true,
  position: { replicationId: 'restarted', offset: 0 },
};

function lossesWith(change: Partial<FailedResync>, explained: string[] = []) {
  const log = {
    promotions: [],
    psyncRefusals: [],
    replicaLostTimes: [],
    syncTimes: [],
    beginsAt: 0,
    failedResyncs: [{ ...RESYNC, ...change }],
  };
  return lossesOfRestartedCutOffMasters(demoted, new Map([['t/n1', log]]), explained, 3000);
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

const [OLD, NEW] = ['a'.repeat(40), 'b'.repeat(40)];

const STARTED = 'oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo';

const REFUSED = `Partial resynchronization not accepted: Replication ID mismatch (Replica asked for '${OLD}', my replication IDs are '${NEW}' and '${'0'.repeat(40)}')`;

/** The replica synchronizes at time 10, and has to copy its master again at 30. */
function rollbacksWith(masterLog: [at: number, message: string][], secondHost = '10.0.0.2') {
  const parse = (lines: [number, string][]) =>
    parseReplicationLog(lines.map(([at, message]) => ({ level: 'notice', at, message })));
  const replicaLog = parse([
    [10, 'Connecting to MASTER 10.0.0.2:6379'],
    [10, 'MASTER <-> REPLICA sync: Finished with success'],
    [30, `Connecting to MASTER ${secondHost}:6379`],
    [30, `Trying a partial resynchronization (request ${OLD}:501).`],
    [30, `Full resync from master: ${NEW}:0`],
  ]);
  const logs = new Map([
    ['master', parse([...masterLog, [30, REFUSED]])],
    ['replica', replicaLog],
  ]);
  return rollbacksIn(logs).map(({ loss }) => `${loss.node} ${loss.kind}`);
}

test('what a restarted master has loaded decides what its replica has lost', () => {
  const loaded: [number, string] = [20, 'Done loading RDB, keys loaded: 7, keys expired: 0.'];
  expect(rollbacksWith([[20, STARTED]])).toEqual(['master restartedEmpty']);
  expect(rollbacksWith([[20, STARTED], loaded])).toEqual(['master restartedStale']);
  expect(
    rollbacksWith([[20, STARTED], loaded, [20, 'DB loaded from append only file: 0.1 seconds']]),
  ).toEqual([]);
});

test('a new replication id without a restart, or another master, is no rollback', () => {
  expect(rollbacksWith([[5, STARTED]])).toEqual([]);
  expect(rollbacksWith([[20, STARTED]], '10.0.0.3')).toEqual([]);
});
