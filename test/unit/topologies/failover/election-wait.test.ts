import { expect, test } from 'vitest';
import {
  type ClusterElection,
  electionWaitMs,
  parseElections,
} from '../../../../src/topologies/failover/until-electable';

const NOW = Date.parse('2027-01-05T12:00:10Z');

const LOG = [
  '1:S 05 Jan 2027 11:59:00.000 * Connecting to MASTER 172.21.0.2:7200',
  '1:S 05 Jan 2027 12:00:00.000 * Start of election delayed for 600 milliseconds (rank #0, offset 299).',
  '1:S 05 Jan 2027 12:00:00.700 * Starting a failover election for epoch 7.',
  "1:S 05 Jan 2027 12:00:00.705 * Failover election won: I'm the new master.",
  '1:S 05 Jan 2027 12:00:05.000 * Connecting to MASTER 172.21.0.3:7201',
];

const WON = {
  ageMs: 9400,
  voteRequestAgeMs: 9300,
  master: '172.21.0.2:7200',
  isWon: true,
  isBeforeRestart: false,
} as const;

test('a log tells when a replica stood for election, and against which master', () => {
  expect(parseElections(LOG.join('\n'), NOW)).toEqual([WON]);
  const restarted = [...LOG, '1:S 05 Jan 2027 12:00:08.000 * Ready to accept connections tcp'];
  expect(parseElections(restarted.join('\n'), NOW)).toEqual([{ ...WON, isBeforeRestart: true }]);
});

test("Docker's time counts for a server in another time zone", () => {
  const stamped = LOG.map(
    (line) => `2027-01-05T${line.split(' ')[4]}000000Z ${line.replace(' 12:', ' 20:')}`,
  );
  expect(parseElections(stamped.join('\n'), NOW)).toEqual([WON]);
});

const scheduled = (ageMs: number): ClusterElection => ({ ageMs, master: undefined, isBeforeRestart: false });
const won = (ageMs: number): ClusterElection => ({
  ...scheduled(ageMs),
  voteRequestAgeMs: ageMs,
  isWon: true,
});

test.each([
  ['no election', undefined, [], false, 0],
  ['its own, long ago', won(21_000), [], false, 0],
  ['its own', won(4000), [], false, 16_300],
  ['that of another replica of its master', undefined, [won(4000)], false, 6300],
  ['one for which nobody has voted', undefined, [scheduled(4000)], false, 0],
  ['its own, which it can still use', scheduled(4000), [], false, 0],
  ['its own, which is not due yet', scheduled(-600), [], false, 600],
  ['its own, which a forced failover joins', scheduled(-600), [], true, 0],
  ['its own, which has expired unused', scheduled(11_000), [], false, 9300],
  ['its own, which expires before the voters are ready', scheduled(4000), [won(4000)], false, 16_300],
  ['its own, which a forced failover wins again', won(4000), [won(4000)], true, 0],
  ['its own, which has expired for a forced failover too', won(11_000), [], true, 9300],
] as const)(
  'the wait before the next election is computed from the previous one: %s',
  (_, own, forMaster, isForced, waitMs) => {
    expect(
      electionWaitMs({
        candidateElection: own,
        electionsForMaster: forMaster,
        nodeTimeoutMs: 5000,
        isForced,
      }),
    ).toBe(waitMs);
  },
);
