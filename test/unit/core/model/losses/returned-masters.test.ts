import { describe, expect, test } from 'vitest';
import { parseReplicationLog } from '../../../../../src/core/model/losses/replication-log';
import {
  countClientWrites,
  findReturnedMasters,
  isRollbackUndoneBySuccessor,
} from '../../../../../src/core/model/losses/returned-masters';
import { lossesToUnrelatedMasters } from '../../../../../src/core/model/losses/unrelated-masters';
import { hostOf } from '../../../../../src/core/model/topology';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';

type Line = [at: number, message: string];

const [FIRST, PROMOTED, RESTARTED] = ['a'.repeat(40), 'b'.repeat(40), 'c'.repeat(40)];
const returned = observed(1, replica(0));
const nodes = [observed(0, master()), returned];

const promotion = (at: number, parent: string): Line[] => [
  [at - 1, `Connecting to MASTER ${hostOf(returned)}:${returned.port}`],
  [
    at,
    `Setting secondary replication ID to ${parent}, valid up to offset: 501. New replication ID is ${PROMOTED}`,
  ],
];

const STARTING: Line = [20, 'oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo'];
const READY: Line = [21, 'Ready to accept connections tcp'];
const DEMOTED: Line = [30, 'Before turning into a replica, using my own master parameters'];

const copy = (at: number, stream: string): Line[] => [
  [at, 'Connecting to MASTER 10.0.0.9:6379'],
  [at, `Trying a partial resynchronization (request ${stream}:1).`],
  [at, `Full resync from master: ${PROMOTED}:900`],
  [at, 'MASTER <-> REPLICA sync: Finished with success'],
];

function logsOf(heirLog: Line[], returnedLog: Line[]) {
  const parse = (lines: Line[]) =>
    parseReplicationLog(lines.map(([at, message]) => ({ level: 'notice', at, message })));
  return new Map([
    ['t/n0', parse(heirLog)],
    ['t/n1', parse(returnedLog)],
  ]);
}

const find = (heirLog: Line[], returnedLog: Line[]) =>
  findReturnedMasters(topology('sentinel', nodes), logsOf(heirLog, returnedLog));

const RETURN = [STARTING, READY, DEMOTED, ...copy(30, RESTARTED)];

test('a replaced master that starts as a master and is demoted later is found', () => {
  expect(find(promotion(10, FIRST), RETURN)).toEqual([
    {
      node: 't/n1',
      successor: 't/n0',
      interimReplicationId: RESTARTED,
      positionKeptBySuccessor: { replicationId: FIRST, offset: 500 },
      startedAt: 20,
      demotedAt: 30,
      hasSameDataSinceDemotion: true,
    },
  ]);
  expect(find(promotion(25, FIRST), RETURN)).toHaveLength(1);
});

test('its statistics count for nothing once it has copied a master again', () => {
  expect(find(promotion(10, FIRST), [...RETURN, ...copy(40, PROMOTED)])).toMatchObject([
    { hasSameDataSinceDemotion: false },
  ]);
});

test.each<[string, Line[], Line[]]>([
  ['a new node, which nobody has replaced', [], RETURN],
  [
    'a node that starts as a replica',
    promotion(10, FIRST),
    [STARTING, DEMOTED, READY, ...copy(30, RESTARTED)],
  ],
  [
    'a node that has been a replica since it was replaced',
    promotion(10, FIRST),
    [...copy(15, FIRST), ...RETURN],
  ],
  ['a master whose new stream the heir has continued', promotion(25, RESTARTED), RETURN],
])('%s is no returned master', (_, heirLog, returnedLog) => {
  expect(find(heirLog, returnedLog)).toEqual([]);
});

describe('a promoted node that restarts, and is replaced by a node that', () => {
  const OWN = 'd'.repeat(40);
  const fork = (at: number, parent: string, until: number, id: string): Line => [
    at,
    `Setting secondary replication ID to ${parent}, valid up to offset: ${until}. New replication ID is ${id}`,
  ];
  const ownLog = [fork(5, FIRST, 101, OWN), ...RETURN];
  const heirLog = (parent: string): Line[] => [
    [1, 'Connecting to MASTER 10.0.0.8:6379'],
    [15, 'MASTER <-> REPLICA sync: Finished with success'],
    fork(19, parent, 501, PROMOTED),
    [
      30,
      `Replication ID mismatch (Replica asked for '${RESTARTED}', my replication IDs are '${PROMOTED}' and`,
    ],
  ];
  const earlierLosses = (parent: string) =>
    lossesToUnrelatedMasters(topology('sentinel', nodes), logsOf(heirLog(parent), ownLog), [], [], Number);

  test('followed the old master may have lost its writes from before and after the restart', () => {
    expect(find(heirLog(FIRST), ownLog)).toMatchObject([
      { node: 't/n1', successor: 't/n0', interimReplicationId: RESTARTED },
    ]);
    expect(earlierLosses(FIRST)).toMatchObject([{ node: 't/n1', heir: 't/n0', stream: OWN }]);
  });

  test('followed it keeps its writes from before the restart', () => {
    expect(earlierLosses(OWN)).toEqual([]);
  });
});

test('a replica that has copied the empty returned master has lost only what the heir lacks', () => {
  const loss = { kind: 'restartedEmpty', node: 't/n1', stream: FIRST, at: 22, isEverywhere: false } as const;
  const rollback = { loss, replica: 't/n2', lastSyncedAt: 1, hadLoadedKeys: false, lostBytes: undefined };
  const isUndone = (offset: number) =>
    find(promotion(10, FIRST), RETURN).some((one) =>
      isRollbackUndoneBySuccessor(one, { ...rollback, offset }),
    );
  expect([isUndone(500), isUndone(501)]).toEqual([true, false]);
});

test('the writes of clients are those that the backlog does not explain', () => {
  const count = (calls: Record<string, number>, replicated: Record<string, number>) =>
    countClientWrites(
      new Map(Object.entries(calls).map(([name, n]) => [`cmdstat_${name}`, `calls=${n},failed_calls=0`])),
      new Set(['set', 'del', 'xgroup|create']),
      new Map(Object.entries(replicated)),
    );
  expect(count({ set: 65, get: 9 }, { set: 40, ping: 3 })).toEqual({ least: 25 });
  expect(count({ set: 40, get: 9, 'xgroup|create': 1 }, { set: 40, xgroup: 1 })).toEqual({
    least: 0,
    most: 0,
  });
  // A DEL may have found no key.
  expect(count({ set: 40, del: 2 }, { set: 40 })).toEqual({ least: 0 });
});
