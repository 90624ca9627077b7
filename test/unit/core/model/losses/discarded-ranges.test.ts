import { expect, test } from 'vitest';
import type { Backup } from '../../../../../src/core/model/backup';
import { findDiscardedRanges } from '../../../../../src/core/model/losses/discarded-ranges';
import {
  parseReplicationLog,
  REPLICATION_LOG_LINE,
} from '../../../../../src/core/model/losses/replication-log';
import type { DataPollResult, PollResult } from '../../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../../src/core/model/spec';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';

const id = (letter: string): string => letter.repeat(40);

const inStream = (answer: PollResult, letter: string, former?: [string, number]): PollResult => {
  const { replication } = answer as DataPollResult;
  const history = {
    replicationId: id(letter),
    formerHistory: former && { id: id(former[0]), endOffset: former[1] },
  };
  return { ...(answer as DataPollResult), replication: { ...replication, ...history } };
};

const promoted = (from: string, until: number, to: string): string[] => [
  'Connecting to MASTER 10.0.0.2:6379',
  'Connection with master lost.',
  `Setting secondary replication ID to ${id(from)}, valid up to offset: ${until}. New replication ID is ${id(to)}`,
];

const resynced = (letter: string, offset: number): string[] => [
  `Trying a partial resynchronization (request ${id(letter)}:${offset}).`,
  'PSYNC is not possible, initialize RDB channel.',
  'MASTER <-> REPLICA sync: Finished with success',
];

const demoted = (letter: string, offset: number): string[] => [
  'Before turning into a replica, using my own master parameters to synthesize a cached master',
  ...resynced(letter, offset),
];

const tooFar = (asked: number, last: number): string =>
  `Partial resynchronization not accepted: Requested offset for second ID was ${asked}, but I can reply up to ${last}`;

const otherId = (asked: string, own: string): string =>
  `Partial resynchronization not accepted: Replication ID mismatch (Replica asked for '${id(asked)}', my replication IDs are '${id(own)}' and '${id('0')}')`;

function rangesOf(
  nodes: [PollResult, string[]][],
  shape: TopologyShape = 'sentinel',
  backups: Backup[] = [],
) {
  const parse = (lines: string[]) =>
    parseReplicationLog(
      lines
        .filter((line) => REPLICATION_LOG_LINE.test(line))
        .map((message, at) => ({ level: 'notice', at, message })),
    );
  const snapshot = topology(
    shape,
    nodes.map(([answer], i) => observed(i, answer)),
  );
  const ranges = findDiscardedRanges(
    snapshot,
    new Map(nodes.map(([, lines], i) => [`t/n${i}`, parse(lines)])),
    backups,
  );
  return ranges.map(
    ({ node, successor: heir, afterOffset: after, end, wasDiscardedByMaster: wasMaster }) =>
      `${node} ${wasMaster ? 'discarded' : 'lost'} ${after}-${end.offset} to ${heir}`,
  );
}

test('a master and its replica that discard one stream are one range', () => {
  expect(
    rangesOf([
      [inStream(replica(1), 'b'), demoted('a', 501)],
      [inStream(master(), 'b', ['a', 101]), [...promoted('a', 101, 'b'), tooFar(401, 101), tooFar(501, 101)]],
      [inStream(replica(1), 'b'), resynced('a', 401)],
    ]),
  ).toEqual(['t/n0 discarded 100-500 to t/n1']);
});

test('an old master that then refuses its own replica is not taken for the heir', () => {
  expect(
    rangesOf([
      [inStream(replica(1), 'b'), [...demoted('a', 501), otherId('a', 'b')]],
      [inStream(master(), 'b', ['a', 101]), [...promoted('a', 101, 'b'), tooFar(501, 101)]],
      [inStream(replica(0), 'b'), resynced('a', 501)],
    ]),
  ).toEqual(['t/n0 discarded 100-500 to t/n1']);
});

test('a replica that was ahead of the promoted one shows what a crash has lost', () => {
  const others: [PollResult, string[]][] = [
    [inStream(master(), 'b', ['a', 101]), [...promoted('a', 101, 'b'), tooFar(401, 101)]],
    [inStream(replica(1), 'b'), resynced('a', 401)],
  ];
  expect(rangesOf([[{ kind: 'notRunning', since: 0 }, []], ...others])).toEqual([
    't/n0 lost 100-400 to t/n1',
  ]);
  expect(rangesOf([[inStream(master(), 'a'), []], ...others]), 'a master that runs still has it').toEqual([]);
});

test('the streams are followed through a second failover', () => {
  expect(
    rangesOf([
      [inStream(replica(2), 'c'), demoted('a', 501)],
      [inStream(replica(2), 'c'), promoted('a', 101, 'b')],
      [inStream(master(), 'c', ['b', 901]), [...promoted('b', 901, 'c'), otherId('a', 'c')]],
    ]),
  ).toEqual(['t/n0 discarded 100-500 to t/n2']);
});

test('a replica that was master for a while loses its own stream, and its master none at a later restart', () => {
  expect(
    rangesOf([
      [inStream(master(), 'c'), [otherId('b', 'a'), otherId('a', 'c')]],
      [inStream(replica(0), 'c'), [...promoted('a', 101, 'b'), ...demoted('b', 151), ...resynced('a', 901)]],
    ]),
  ).toEqual(['t/n1 discarded 100-150 to t/n0']);
});

test('a replica that is merely behind the backlog discards nothing', () => {
  expect(
    rangesOf([
      [inStream(master(), 'b', ['a', 901]), promoted('a', 901, 'b')],
      [inStream(replica(0), 'b'), resynced('a', 101)],
    ]),
  ).toEqual([]);
});

test('a cluster master that hands its slots to a node that was once its replica discards nothing', () => {
  const after = (lines: string[]) =>
    rangesOf(
      [
        [inStream(replica(1), 'b'), demoted('a', 501)],
        [inStream(master(), 'b', ['a', 101]), [...lines, ...promoted('a', 101, 'b'), tooFar(501, 101)]],
      ],
      'cluster',
    );
  expect(after([])).toEqual([]);
  expect(after(["Failover election won: I'm the new master."])).toHaveLength(1);
});

test('without logs, a backup tells where a master stood, once that is a replica', () => {
  const ownWrites = { end: { replicationId: id('a'), offset: 500 }, after: [] };
  const backup = { topology: { id: 't' }, shards: [{ node: 'n0' }], ownWrites } as unknown as Backup;
  const beside = (answer: PollResult) =>
    rangesOf(
      [
        [answer, []],
        [inStream(master(), 'b', ['a', 101]), []],
      ],
      'sentinel',
      [backup],
    );
  expect(beside(inStream(master(), 'a'))).toEqual([]);
  expect(beside(inStream(replica(1, 'down'), 'a'))).toEqual(['t/n0 discarded 100-500 to t/n1']);
});
