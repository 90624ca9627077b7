import { describe, expect, test } from 'vitest';
import type { ActivityEvent, EventExplanationSources } from '../../../../src/core/activity/activity-event';
import { NodeChangeDetector } from '../../../../src/core/activity/change-detector';
import {
  createReplicaChoiceExplainer,
  createVoteCountExplainer,
} from '../../../../src/core/activity/sentinel-elections';
import type { PollResult, SentinelReplica } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';

const witness = (
  logs: Readonly<Record<string, readonly string[] | undefined>>,
  at = 1500,
): EventExplanationSources => ({
  readLog: async (id) => logs[id]?.map((message) => ({ level: 'notice', at, message })),
  readSetting: async () => undefined,
  latestSnapshot: () => undefined,
});

const linesOf = (events: readonly ActivityEvent[]): string[] =>
  events.flatMap(({ what, details = [] }) => [what, ...details].map((one) => render(one)));

const counting = (answer: PollResult, full: number, receivedBytes = 0): PollResult =>
  answer.kind === 'data'
    ? {
        ...answer,
        server: {
          ...answer.server,
          syncCounters: { fullSyncsServed: full, partialSyncsServed: 0, receivedBytes },
        },
      }
    : answer;

/** What is told if a master's counter rises between two rounds in which its replica's link is up. */
async function resynchronized(log: readonly string[] | undefined, at?: number): Promise<string[]> {
  const detector = new NodeChangeDetector();
  const [, events = []] = [0, 1].map((round) => {
    const nodes = [
      observed(0, counting(master(), round)),
      observed(1, counting(replica(0), 0, round * 2048)),
    ];
    const snapshot = topology('replication', nodes);
    return nodes.flatMap((node) => detector.onPollResult(snapshot, node, 1000 * (round + 1), () => false));
  });
  const logs = log ? { 't/n0': log, 't/n1': ['MASTER <-> REPLICA sync: Finished with success'] } : {};
  const told = await Promise.all(events.map((event) => event.explain?.(event, witness(logs, at)) ?? event));
  return linesOf(told.flat());
}

const ASKS = 'Replica 10.0.0.3:6380 asks for synchronization';
const SECOND_ID =
  'Partial resynchronization not accepted: Requested offset for second ID was 1500, but I can reply up to 1000';
const BACKLOG =
  'Unable to partial resync with replica 10.0.0.3:6380 for lack of backlog (Replica request was: 9).';
const ACCEPTED =
  'Partial resynchronization request from 10.0.0.3:6380 accepted. Sending 0 bytes of backlog starting from offset 9.';

describe('a resynchronization', () => {
  test.each([
    ['500 B past the point', [ASKS, SECOND_ID]],
    ['had no replication id', [ASKS, 'Full resync requested by replica 10.0.0.3:6380']],
    [
      'greater than its own',
      [
        ASKS,
        BACKLOG,
        'Warning: replica 10.0.0.3:6380 tried to PSYNC with an offset (9) that is greater than the primary replication offset (1)',
      ],
    ],
    [
      'not in its backlog',
      [ASKS, BACKLOG, ASKS, 'Full resync requested by replica 10.0.0.3:6380 (rdb-channel)'],
    ],
    [
      '500 B past the point',
      [
        ASKS,
        SECOND_ID,
        'Dual channel replication: Replica 10.0.0.3:6380 is capable of dual channel synchronization',
        ASKS,
        ASKS,
        ACCEPTED,
      ],
    ],
  ])('is full, for the first reason that was logged: %s', async (why, log) => {
    expect(await resynchronized(log)).toEqual([
      'n1 is connected to n0 again: full resynchronization, about 2.0 KB',
      expect.stringContaining(why),
    ]);
  });

  test('is partial even if nothing was missed', async () => {
    expect((await resynchronized([ASKS, ACCEPTED]))[0]).toMatch(/: partial resynchronization, 0 B$/);
  });

  test('of another client, such as a backup, is not attributed to a replica', async () => {
    expect(
      await resynchronized(['Replica 10.0.0.1:<unknown-replica-port> asks for synchronization']),
    ).toEqual([]);
  });

  test('that is missing from the log is reported from the counters alone', async () => {
    const counted = ['n0 served resynchronizations: 1 full, 0 partial'];
    expect(await resynchronized(undefined)).toEqual(counted);
    expect(await resynchronized([ASKS, ACCEPTED], 500)).toEqual(counted);
  });
});

const BARE = {
  at: 1500,
  isTimeExact: true,
  kind: 'sentinel',
  severity: 'info',
  what: text('bare'),
  nodes: [],
  subject: '',
  state: '',
} as const;

describe('the choice of a replica', () => {
  const listed = (n: number, change: Partial<SentinelReplica>): SentinelReplica => ({
    ip: `10.0.0.${n + 2}`,
    port: 6379 + n,
    runId: `${n}`,
    flags: ['slave'],
    isMasterLinkUp: false,
    offset: 100,
    priority: 100,
    infoAgeMs: 200,
    ...change,
  });
  async function why(rival: Partial<SentinelReplica>, answeredAt = 1600): Promise<string[]> {
    const says = { ...sentinel({ replicas: [listed(1, {}), listed(2, rival)] }), at: answeredAt, tookMs: 0 };
    const chosen = observed(1, replica(0));
    const snapshot = topology('sentinel', [chosen, observed(2, replica(0)), observed(3, says)]);
    return linesOf(await createReplicaChoiceExplainer(snapshot, 't/n3', chosen)(BARE, witness({})));
  }

  test.each([
    [{ priority: 200, offset: 900 }, 'best priority'],
    [{ offset: 50 }, 'highest offset'],
    [{}, 'smallest run id'],
    [{ priority: 0 }, 'only candidate'],
    [{ priority: 1, flags: ['s_down'] }, 'only candidate'],
  ])('against a rival with %j is explained as: %s', async (rival, reason) => {
    expect((await why(rival))[0]).toContain(reason);
  });

  test('gets no explanation if the rival should have won, or if the offsets may have changed since', async () => {
    expect(
      await Promise.all([
        why({ priority: 1 }),
        why({ offset: 50, infoAgeMs: 10 }),
        why({ offset: 50 }, 1000),
      ]),
    ).toEqual([['bare'], ['bare'], ['bare']]);
  });
});

test('a leader’s vote count has only its own votes of this epoch, and a requested failover has no count', async () => {
  const peer = { ip: '', port: 0, runId: '', flags: [], msSinceLastHello: 0 };
  const leader = observed(3, { ...sentinel({ otherSentinels: [peer, peer] }), myId: 'me' } as PollResult);
  const line = '+elected-leader master t 10.0.0.2 6379';
  const began = ['+new-epoch 2', '+try-failover master t 10.0.0.2 6379', '+vote-for-leader me 2'];
  const told = async (...log: string[]): Promise<string[]> =>
    linesOf(
      await createVoteCountExplainer(leader)(
        { ...BARE, logMatcher: { node: '', line, since: 0 } },
        witness({ 't/n3': log }),
      ),
    );
  expect((await told('b voted for me 1', ...began, 'a voted for me 2', 'b voted for b 2', line))[0]).toBe(
    'leads the failover, with 2 of 3 votes',
  );
  expect(await told("Executing user requested FAILOVER of 't'", ...began, line)).toEqual([
    'bare',
    'SENTINEL FAILOVER needs no agreement and no votes.',
  ]);
  expect(await told(line)).toEqual(['bare']);
});
