import { describe, expect, it } from 'vitest';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { NodeSnapshot, SentinelView } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import type { RepairPlanResult } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import { rewriteSentinelFile } from '../../../../src/diagnosis/repair-plans/sentinel-file';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';

const lines = (planned: RepairPlanResult): string[] =>
  planned.kind === 'repair'
    ? planned.steps.map((s) => `${s.node.name}: ${formatStepCommands(s).join('; ')}`)
    : [planned.kind === 'cannot' ? `cannot: ${render(planned.why)}` : 'choose'];

const watcher = (number: number, change: Partial<SentinelView> = {}): NodeSnapshot =>
  observed(number, sentinel(change), { intendedRole: 'sentinel', shard: undefined });
const ELSEWHERE = { masterIp: '10.0.0.3', masterPort: 6380 };
const plan = (repair: Repair, nodes: readonly NodeSnapshot[]) =>
  lines(planRepair(repair, topology('sentinel', nodes), new Map()));
const data = [observed(0, master(100, [[1, 100]])), observed(1, replica(0))];

describe('monitoring anew', () => {
  const anew = (sentinels: readonly string[], nodes: readonly NodeSnapshot[]) =>
    plan({ kind: 'monitorMaster', sentinels, masterName: 't' }, nodes);

  it('removes the master from all wrong sentinels first, then monitors it with the settings of a correct one', () => {
    const nodes = [...data, watcher(2), watcher(3, ELSEWHERE), watcher(4, ELSEWHERE)];
    expect(anew(['t/n3', 't/n4'], nodes)).toEqual([
      'n3: SENTINEL REMOVE t',
      'n4: SENTINEL REMOVE t',
      ...['n3', 'n4'].map(
        (n) =>
          `${n}: SENTINEL MONITOR t 10.0.0.2 6379 2; SENTINEL SET t down-after-milliseconds 5000; SENTINEL SET t auth-pass •••`,
      ),
    ]);
  });

  it('is refused where the others would have another node promoted', () => {
    expect(anew(['t/n2'], [...data, watcher(2), watcher(3, ELSEWHERE)])).toEqual([
      'cannot: n3 reports 10.0.0.3:6380 as master instead of n0, and the other sentinels would adopt that wrong master',
    ]);
  });

  it('is refused while one fails over, and without exactly one master', () => {
    const busy = watcher(3, { failoverState: 'wait_start', flags: ['master', 'failover_in_progress'] });
    expect(anew(['t/n2'], [...data, watcher(2), busy])).toEqual([
      'cannot: n3 is failing over: wait until the failover has finished',
    ]);
    const two = [observed(0, master()), observed(1, master())];
    expect(anew(['t/n2'], [...two, watcher(2)])).toEqual(['cannot: More than one node is master: n0, n1']);
    expect(anew(['t/n2'], [observed(1, replica(0, 'down')), watcher(2)])).toEqual([
      'cannot: No master is responding',
    ]);
  });
});

describe('resetting', () => {
  const reset = (nodes: readonly NodeSnapshot[]) =>
    planRepair(
      { kind: 'resetSentinels', sentinels: ['t/n2', 't/n3'], masterName: 't' },
      topology('sentinel', nodes),
      new Map(),
    );

  it('resets one sentinel at a time, waits until it knows all nodes again, and pauses 30 s in between', () => {
    const planned = reset([...data, watcher(2), watcher(3)]);
    if (planned.kind !== 'repair') throw new Error('a plan');
    expect(lines(planned)).toEqual(['n2: SENTINEL RESET t', 'n3: SENTINEL RESET t']);
    expect(planned.steps.map((s) => s.delayAfterMs)).toEqual([30_000, undefined]);
    const lacks = planned.steps[0]?.until?.describeUnmet;
    expect(lacks?.(topology('sentinel', [...data, watcher(2), watcher(3)]))).toBe(
      'n2 knows 0 of 1 replicas and 0 of 1 sentinels',
    );
    const failing = watcher(3, { failoverState: 'wait_start' });
    const hindrance = planned.steps[1]?.whyMustNotRun?.(topology('sentinel', [...data, watcher(2), failing]));
    expect(hindrance && render(hindrance)).toMatch(/n3 is failing over/);
  });

  it('escapes a master name that the command would take for a pattern', () => {
    const masterName = 'main[1]';
    const repair = { kind: 'resetSentinels', sentinels: ['t/n2'], masterName } as const;
    const planned = planRepair(
      repair,
      topology('sentinel', [...data, watcher(2, { masterName })]),
      new Map(),
    );
    expect(planned).toMatchObject({ steps: [{ commands: [['SENTINEL', 'RESET', 'main\\[1]']] }] });
  });

  it('is refused for sentinels that watch something else than the master', () => {
    expect(lines(reset([...data, watcher(2), watcher(3, ELSEWHERE)]))).toEqual([
      'cannot: n3 does not monitor n0: resolve the disagreement between the sentinels first',
    ]);
  });
});

describe('the master’s password', () => {
  it('is set together with clearing the auth-user that was refused', () => {
    const logins = [{ name: 't', user: 'old' }];
    const named = {
      ...watcher(3),
      evidence: { at: 1, sentinelConfigFile: { path: '/f', masterNames: [], settings: [], logins } },
    };
    const repair: Repair = { kind: 'setSentinelPassword', sentinels: ['t/n2', 't/n3'], masterName: 't' };
    expect(plan(repair, [...data, watcher(2), named])).toEqual([
      'n2: SENTINEL SET t auth-pass •••',
      'n3: SENTINEL SET t auth-user ""; SENTINEL SET t auth-pass •••',
    ]);
  });
});

describe('pointing at the master', () => {
  const repoint = (second: NodeSnapshot) =>
    plan({ kind: 'repoint', replicas: ['t/n1'], master: 't/n0' }, [observed(0, master(100)), second]);
  const rival = (changes: { keys: number; replicationId: string; offset: number }) => {
    const node = observed(1, master(changes.offset));
    if (node.pollResult.kind !== 'data') throw new Error('data');
    const { server, replication } = node.pollResult;
    return {
      ...node,
      pollResult: {
        ...node.pollResult,
        server: { ...server, keyCount: changes.keys },
        replication: { ...replication, replicationId: changes.replicationId },
      },
    } as NodeSnapshot;
  };

  it('is refused for a master with keys of its own', () => {
    expect(repoint(rival({ keys: 1, replicationId: 'y', offset: 5 }))[0]).toMatch(
      /^cannot: n1 is itself a master/,
    );
    expect(repoint(rival({ keys: 1, replicationId: 'x', offset: 101 }))[0]).toMatch(/^cannot/);
  });

  it('is done for an empty one, and for one that only lags', () => {
    const said = ['n1: REPLICAOF 10.0.0.2 6379; CONFIG REWRITE'];
    expect(repoint(rival({ keys: 0, replicationId: 'y', offset: 5 }))).toEqual(said);
    expect(repoint(rival({ keys: 1, replicationId: 'x', offset: 99 }))).toEqual(said);
  });
});

describe('a sentinel’s file in its new place', () => {
  const FILE =
    'port 1\nsentinel monitor mymaster 10.0.0.2 6379 2\nsentinel down-after-milliseconds master 5000\nsentinel myid old\nsentinel auth-pass mymaster p\n';

  it('moves a setting for an unknown master name to the name that is monitored', () => {
    expect(rewriteSentinelFile(FILE, undefined)).toContain(
      'sentinel down-after-milliseconds mymaster 5000\n',
    );
    expect(rewriteSentinelFile(FILE, undefined)).toContain('sentinel myid old\n');
  });

  it('leaves it alone where several are monitored: nobody knows which was meant', () => {
    const two = `${FILE}sentinel monitor other 10.0.0.9 6379 2\n`;
    expect(rewriteSentinelFile(two, undefined)).toContain('sentinel down-after-milliseconds master 5000\n');
  });

  it('writes down what the sentinel knows and could not save', () => {
    const answer = sentinel({
      masterName: 'mymaster',
      masterIp: '10.0.0.3',
      masterPort: 7,
      quorum: 3,
      configEpoch: 4,
    });
    if (answer.kind !== 'sentinel') throw new Error('a sentinel');
    const moved = rewriteSentinelFile(FILE, { myId: 'new', masterViews: answer.masterViews }).split('\n');
    expect(moved).toEqual([
      'sentinel myid new',
      'port 1',
      'sentinel monitor mymaster 10.0.0.3 7 3',
      'sentinel down-after-milliseconds mymaster 5000',
      'sentinel auth-pass mymaster p',
      'sentinel config-epoch mymaster 4',
      '',
    ]);
  });
});
