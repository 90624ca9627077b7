import { describe, expect, test } from 'vitest';
import type { PollResult } from '../../../../src/core/model/snapshot';
import { render, type Text } from '../../../../src/core/model/text';
import { describePromotionLag } from '../../../../src/topologies/failover/failover';
import type { RoleSwitchPlan } from '../../../../src/topologies/failover/failover-plan';
import { planFailover } from '../../../../src/topologies/failover/plan-failover';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

const said = (texts: readonly Text[]) => texts.map((t) => render(t));
const gone = { kind: 'notRunning', since: 1 } as const;
const exited = { container: { state: 'exited' } } as const;
const ofVersion = (answer: PollResult, version: string): PollResult =>
  answer.kind === 'data' ? { ...answer, server: { ...answer.server, version } } : answer;
const planned = (plan: ReturnType<typeof planFailover>): RoleSwitchPlan => {
  if (plan.kind !== 'failover') throw new Error(render(plan.why));
  return plan;
};

describe('replication', () => {
  const behind = (offset1: number, offset2: number, answer: PollResult = replica(0)) =>
    topology('replication', [
      observed(
        0,
        master(100, [
          [1, offset1],
          [2, offset2],
        ]),
      ),
      observed(1, answer),
      observed(2, replica(0)),
    ]);

  test('the most up-to-date replica is taken unless another is chosen', () => {
    expect(planned(planFailover(behind(60, 100))).to.name).toBe('n2');
    expect(planned(planFailover(behind(60, 100), 't/n1')).to.name).toBe('n1');
    expect(planned(planFailover(behind(60, 100), 't/n0')).to.name).toBe('n2');
  });

  test('every step says what is sent to whom', () => {
    const plan = planned(planFailover(behind(100, 0)));
    expect(plan.steps.map((s) => `${s.node}: ${s.commands.join('; ')}`)).toEqual([
      'n0: CLIENT PAUSE 2000 WRITE',
      'n1: INFO replication',
      'n0: REPLICAOF 10.0.0.3 6380',
      'n1: REPLICAOF NO ONE',
      'n0: CLIENT KILL TYPE normal SKIPME yes; CLIENT UNPAUSE',
      'n2: REPLICAOF 10.0.0.3 6380',
      'n1: CONFIG REWRITE',
      'n0: CONFIG REWRITE',
      'n2: CONFIG REWRITE',
    ]);
    expect(said(plan.consequences)).toEqual([
      'Writes pause until the replica has caught up and taken over',
      'No acknowledged write is lost',
      'Connections to the old master are closed, so that clients reconnect to the new one',
    ]);
  });

  test('a replica whose link is down is not taken, and cannot be chosen', () => {
    const t = behind(100, 50, replica(0, 'down'));
    expect(planned(planFailover(t)).to.name).toBe('n2');
    expect(planFailover(t, 't/n1')).toMatchObject({ kind: 'cannot', promotions: [] });
  });

  test('a replica that loads its data is not said to be silent', () => {
    const loading = { kind: 'unreachable', since: 1, reason: 'loading', cause: '' } as const;
    const t = topology('replication', [observed(0, master()), observed(1, loading)]);
    expect(planFailover(t)).toMatchObject({
      kind: 'cannot',
      why: { args: ['n1'], key: '{0} is loading its data' },
    });
  });

  test('a replica with priority 0 is not taken, and can be chosen', () => {
    const never = (name: string) => {
      const t = behind(100, 0);
      return {
        ...t,
        nodes: t.nodes.map((n) =>
          n.name === name && n.pollResult.kind === 'data'
            ? {
                ...n,
                pollResult: {
                  ...n.pollResult,
                  replication: { ...n.pollResult.replication, priority: 0 },
                } as PollResult,
              }
            : n,
        ),
      };
    };
    const first = planned(planFailover(behind(100, 0))).to;
    expect(planned(planFailover(never(first.name))).to.name).not.toBe(first.name);
    expect(planned(planFailover(never(first.name), first.id)).to.name).toBe(first.name);
  });

  test('what does not answer is left out and named', () => {
    const t = topology('replication', [
      observed(0, master(100, [[2, 100]])),
      observed(1, gone, { container: { state: 'paused' } }),
      observed(2, replica(0)),
      observed(3, gone, exited),
    ]);
    const plan = planned(planFailover(t));
    expect(plan.unresponsiveNodes.map((p) => p.name)).toEqual(['n1', 'n3']);
    expect(said(plan.consequences)).toHaveLength(4);
    expect(said(plan.consequences)).toContain('n1 is not responding and is left unchanged');
  });

  test.each([
    ['7.0.15', 'pause'],
    ['6.2.0', 'pause'],
    ['6.0.20', 'refuse'],
    ['5.0.0', 'refuse'],
  ])('Redis %s holds writes by: %s', (version, pauseMethod) => {
    const t = topology('replication', [
      observed(0, ofVersion(master(1, [[1, 1]]), version)),
      observed(1, replica(0)),
    ]);
    expect(planned(planFailover(t)).pauseMethod).toBe(pauseMethod);
  });

  test('a failover on Redis 4 is refused', () => {
    const t = topology('replication', [observed(0, ofVersion(master(), '4.0.14')), observed(1, replica(0))]);
    expect(planFailover(t).kind).toBe('cannot');
  });

  test('the master is gone: what each replica lacks is said, the best one first', () => {
    const t = topology('replication', [
      observed(0, gone, exited),
      observed(1, replica(0, 'down', undefined, 40)),
      observed(2, replica(0, 'down', undefined, 100)),
    ]);
    const plan = planFailover(t);
    if (plan.kind !== 'cannot') throw new Error('the master is gone');
    expect(plan.promotions.map((p) => [p.to.name, p.method, p.behindBytes])).toEqual([
      ['n2', 'promote', 0],
      ['n1', 'promote', 60],
    ]);
    expect(said(plan.promotions.map(describePromotionLag))).toEqual([
      'not behind any other replica',
      '60 B behind the most up-to-date replica',
    ]);
    expect(planFailover(t, 't/n0')).toEqual(plan);
    expect(planFailover(t, 't/n1')).toMatchObject({ promotions: [{ to: { name: 'n1' } }] });
    expect(said(plan.promotions[1]?.losses ?? [])).toContain(
      'n1 is missing 60 B of data that another replica has',
    );
  });

  test('the master is gone: a replica that has received nothing yet is not offered', () => {
    const t = topology('replication', [
      observed(0, gone, exited),
      observed(1, replica(0, 'down', undefined, 1)),
      observed(2, replica(0, 'down', undefined, 100)),
    ]);
    expect(planFailover(t)).toMatchObject({ promotions: [{ to: { name: 'n2' } }] });
    const plan = planFailover(t, 't/n1');
    if (plan.kind !== 'cannot') throw new Error('the master is gone');
    expect(plan.promotions).toEqual([]);
    expect(render(plan.why)).toBe('n1 has not received any data from its master yet');
  });
});

test('partly migrated slots are the first obstacle, however the replicas are', () => {
  const open = [{ slot: 5, kind: 'migrating', peerId: 'b' }] as const;
  const t = topology('cluster', [
    observed(
      0,
      master(100, [], { ...view('a', { a: [[0, 99]] }), open } as unknown as ReturnType<typeof view>),
    ),
    observed(1, gone),
  ]);
  const plan = planFailover(t, 't/n0');
  expect(plan.kind === 'cannot' && render(plan.why)).toContain('partly migrated');
});

describe('sentinel', () => {
  const peers = [1, 2].map((n) => ({
    ip: '10.0.0.9',
    port: 26379 + n,
    runId: `s${n}`,
    flags: ['sentinel'],
    msSinceLastHello: 500,
  }));
  const group = (...views: PollResult[]) =>
    topology('sentinel', [
      observed(0, master(100, [[1, 100]])),
      observed(1, replica(0)),
      ...views.map((v, i) => observed(2 + i, v, { intendedRole: 'sentinel', shard: undefined })),
    ]);

  test('the sentinels vote and are told while writes are held', () => {
    const plan = planned(planFailover(group(...[1, 2, 3].map(() => sentinel({ otherSentinels: peers })))));
    expect(plan.method).toBe('announce');
    const commands = plan.steps.map((s) => `${s.node}: ${s.commands[0]}`);
    expect(commands[2]).toBe('n2: SENTINEL IS-MASTER-DOWN-BY-ADDR 10.0.0.2 6379 EPOCH ID');
    expect(commands).toContain('n2: PUBLISH __sentinel__:hello IP,PORT,ID,EPOCH,t,10.0.0.3,6380,EPOCH');
  });

  test('a lone sentinel is told to monitor the new master', () => {
    expect(planned(planFailover(group(sentinel()))).method).toBe('monitor');
  });

  test.each([
    [
      'most sentinels are away',
      group(sentinel({ otherSentinels: peers })),
      'Only 1 of 3 sentinels are responding, which is not a majority',
    ],
    ['one is failing over', group(sentinel({ failoverState: 'wait_start' })), 'n2 is already failing over'],
    [
      'they disagree',
      group(sentinel(), sentinel({ masterPort: 6380 })),
      'The sentinels disagree about the master',
    ],
  ])('a failover is refused while %s', (_, t, why) => {
    const plan = planFailover(t);
    expect(plan.kind === 'cannot' && render(plan.why)).toBe(why);
  });
});

describe('cluster', () => {
  const owners = { a: [[0, 5460]], b: [[5461, 10922]], c: [[10923, 16383]] } satisfies Record<
    string,
    [number, number][]
  >;
  const of = { d: 'a' };
  const cluster = (a: PollResult, b: PollResult, c: PollResult) =>
    topology('cluster', [
      observed(0, a, a.kind === 'data' ? {} : exited),
      observed(1, replica(0, 'up', view('d', owners, of)), { shard: 0 }),
      observed(2, b, { intendedRole: 'master', shard: 1 }),
      observed(3, c, { intendedRole: 'master', shard: 2 }),
    ]);
  const [a, b, c] = ['a', 'b', 'c'].map((me) => master(1, [[1, 1]], view(me, owners, of))) as [
    PollResult,
    PollResult,
    PollResult,
  ];

  test('a failover uses CLUSTER FAILOVER, and the server pauses the writes', () => {
    const plan = planned(planFailover(cluster(a, b, c), 't/n1'));
    expect([plan.method, plan.pauseMethod, plan.steps[0]?.commands]).toEqual([
      'clusterFailover',
      'server',
      ['CLUSTER FAILOVER'],
    ]);
  });

  test('a failover is refused unless a node is named', () => {
    expect(planFailover(cluster(a, b, c)).kind).toBe('cannot');
  });

  test.each([
    ['the master is gone: FORCE', cluster(gone, b, c), 'force', /FORCE/],
    ['most masters are gone: TAKEOVER', cluster(gone, gone, c), 'takeover', /TAKEOVER/],
    ['most masters but this one are gone: TAKEOVER', cluster(a, gone, gone), 'takeover', /TAKEOVER/],
  ])('%s is offered, with a warning of what may be lost', (_, t, method, words) => {
    const plan = planFailover(t, 't/n1');
    if (plan.kind !== 'cannot') throw new Error('not the normal way');
    expect(plan.promotions.map((p) => p.method)).toEqual([method]);
    expect(said(plan.promotions[0]?.losses ?? []).at(-1)).toMatch(words);
  });
});
