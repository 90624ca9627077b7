import { describe, expect, test } from 'vitest';
import { failoversInProgress } from '../../../../src/core/model/health/failover-progress';
import type { NodeSnapshot, PollResult, SentinelView } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

const told = (nodes: readonly NodeSnapshot[], shape: 'sentinel' | 'cluster') =>
  failoversInProgress(topology(shape, nodes)).map(({ masterName, stages }) => ({
    of: masterName,
    done: stages.filter((s) => s.state === 'done').length,
    now: stages
      .filter((s) => s.state === 'now')
      .map((s) => [s.title, s.detail].map((t) => t && render(t)).join(': ')),
  }));

describe('of sentinels', () => {
  const group = (views: readonly Partial<SentinelView>[], promoted: PollResult = replica(0)) =>
    told(
      [
        observed(0, { kind: 'notRunning', since: 1 }),
        observed(1, promoted),
        ...views.map((v, i) => observed(2 + i, sentinel(v), { intendedRole: 'sentinel', shard: undefined })),
      ],
      'sentinel',
    );
  const down = { flags: ['master', 's_down', 'o_down'] };

  test('no failover is shown while all is well, or while only one sentinel considers the master down', () => {
    expect(group([{}, {}, {}])).toEqual([]);
    expect(group([{ flags: ['master', 's_down'] }, {}, {}])).toEqual([]);
  });
  test('once they agree that the master is down, the current step is the election of a leader', () => {
    expect(group([down, { flags: ['master', 's_down'] }, {}])).toEqual([
      { of: 'n0', done: 1, now: ['elect a leader: '] },
    ]);
  });
  test.each([
    ['wait_start', 1, 'elect a leader: n2 leads'],
    ['select_slave', 2, 'choose a replica: '],
    ['send_slaveof_noone', 3, 'promote it: '],
    ['wait_promotion', 3, 'promote it: '],
    ['update_config', 5, 'switch to the new master: '],
  ])('%s', (failoverState, done, now) => {
    expect(group([{ ...down, failoverState }, down, {}])).toEqual([{ of: 'n0', done, now: [now] }]);
  });
  test('the other replicas are counted, and the new master is named', () => {
    const seen = { ip: '10.0.0.3', port: 6380, runId: 'r', isMasterLinkUp: true, offset: 1 };
    const replicas = ['promoted', 'reconf_done', 'reconf_sent'].map((f) => ({
      ...seen,
      flags: ['slave', f],
    }));
    expect(group([{ ...down, failoverState: 'reconf_slaves', replicas }, down], master())).toEqual([
      { of: 'n0', done: 4, now: ['redirect the other replicas: 1 of 2 redirected'] },
    ]);
  });
});

describe('of a cluster', () => {
  const owners = { a: [[0, 5] as const], b: [[6, 9] as const], c: [[10, 16383] as const] };
  const seenBy = (me: string, flag: string | undefined, taken = false) => {
    const own = view(me, taken ? { ...owners, a: [], d: [[0, 5]] } : owners, taken ? {} : { d: 'a' });
    if (!own) throw new Error('no view');
    const peers = own.peers.map((p) =>
      p.id === 'a' && flag ? { ...p, port: 6379, flags: ['master', flag] } : p,
    );
    return { ...own, peers };
  };
  const group = (b: Parameters<typeof seenBy>, c: Parameters<typeof seenBy>) =>
    told(
      [
        observed(0, { kind: 'notRunning', since: 1 }),
        observed(1, master(1, [], seenBy(...b))),
        observed(2, master(1, [], seenBy(...c))),
      ],
      'cluster',
    );

  test('no failover is shown while no node suspects a master, or once all know its successor', () => {
    expect(group(['b', undefined], ['c', undefined])).toEqual([]);
    expect(group(['b', 'fail', true], ['c', 'fail', true])).toEqual([]);
  });
  test('while one master suspects the failure, the current step counts the masters that agree', () => {
    expect(group(['b', 'fail?'], ['c', undefined])).toEqual([
      { of: 'n0', done: 0, now: ['agree that it failed: 1 of 2 responding masters agree'] },
    ]);
  });
  test('once the masters agree on the failure, the current step is the election of a replica', () => {
    expect(group(['b', 'fail'], ['c', 'fail'])).toEqual([
      { of: 'n0', done: 1, now: ['elect one of its replicas: epoch 1'] },
    ]);
  });
  test('while only some nodes know the successor, the current step counts the informed nodes', () => {
    expect(group(['b', 'fail', true], ['c', 'fail'])).toEqual([
      { of: 'n0', done: 2, now: ['inform all nodes: 1 of 2 informed'] },
    ]);
  });
});
