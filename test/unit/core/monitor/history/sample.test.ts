import { describe, expect, test } from 'vitest';
import type { MasterFacts, PollResult, ReplicaFacts } from '../../../../../src/core/model/snapshot';
import {
  backlogCoverageSeconds,
  bytesBehindMaster,
  historySampleOf,
  predictResync,
  replicationBytesPerSecond,
  secondsSinceMasterContact,
} from '../../../../../src/core/monitor/history/replication-history';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';

type Data = Extract<PollResult, { kind: 'data' }>;
const facts = <T>(answer: PollResult, change: Partial<T> = {}): T =>
  ({ ...(answer as Data).replication, ...change }) as T;
const withFacts = (answer: PollResult, change: Partial<ReplicaFacts>): PollResult =>
  ({ ...answer, replication: { ...(answer as Data).replication, ...change } }) as PollResult;

describe('the rate of a master', () => {
  const mark = (replicationId: string, offset: number, at: number) => ({ replicationId, offset, at });
  test('is the growth of the offset per second between two polls', () => {
    expect(replicationBytesPerSecond(mark('a', 1000, 0), mark('a', 3000, 500))).toBe(4000);
    expect(replicationBytesPerSecond(mark('a', 1000, 0), mark('a', 1000, 500))).toBe(0);
  });
  test('is unknown at the first poll, after a new replication id, and if the offset fell', () => {
    expect(replicationBytesPerSecond(undefined, mark('a', 3000, 500))).toBeNaN();
    expect(replicationBytesPerSecond(mark('a', 9000, 0), mark('b', 10_000, 1000))).toBeNaN();
    expect(replicationBytesPerSecond(mark('a', 9000, 0), mark('b', 10, 1000))).toBeNaN();
    expect(replicationBytesPerSecond(mark('a', 9000, 0), mark('a', 10, 1000))).toBeNaN();
    expect(replicationBytesPerSecond(mark('a', 9000, 1000), mark('a', 9100, 1000))).toBeNaN();
  });
});

describe('how far a replica is behind', () => {
  test('is taken from the master’s report while the link is up', () => {
    const nodes = [observed(0, master(1000, [[1, 900]])), observed(1, replica(0))];
    const t = topology('replication', nodes);
    expect(bytesBehindMaster(nodes[1] as never, t)).toBe(100);
    expect(secondsSinceMasterContact(nodes[1] as never, t)).toBe(0);
    expect(historySampleOf(nodes[1] as never, t, undefined)).toEqual({
      lagBytes: 100,
      lagSeconds: 0,
      bytesPerSecond: Number.NaN,
      opsPerSecond: 0,
      historyBegan: Number.NaN,
    });
  });
  test('is taken from its own offset while the link is down, if both have the same replication id', () => {
    const down = observed(1, replica(0, 'down', undefined, 100));
    const other = observed(1, withFacts(replica(0, 'down'), { replicationId: 'y' }));
    const m = observed(0, master(1000));
    expect(bytesBehindMaster(down, topology('replication', [m, down]))).toBe(900);
    expect(secondsSinceMasterContact(down, topology('replication', [m, down]))).toBe(12);
    expect(bytesBehindMaster(other, topology('replication', [m, other]))).toBeNaN();
  });
  test('is unknown if the master does not respond, or the link was never up', () => {
    const r = observed(1, withFacts(replica(0, 'down'), { linkDownSeconds: -1 }));
    const t = topology('replication', [observed(0, { kind: 'notRunning', since: 1 }), r]);
    expect(bytesBehindMaster(r, t)).toBeNaN();
    expect(secondsSinceMasterContact(r, t)).toBeNaN();
  });
});

describe('the backlog', () => {
  const m = facts<MasterFacts>(master(10_000), { backlogSize: 1000, backlogUsedBytes: 800 });
  test('covers as many seconds as the current rate needs to fill it', () => {
    expect(backlogCoverageSeconds(m, 100)).toBe(10);
    expect(backlogCoverageSeconds(m, 100, 400)).toBe(6);
    expect(backlogCoverageSeconds(m, 100, 4000)).toBe(0);
    expect(backlogCoverageSeconds(m, 0)).toBe(Number.POSITIVE_INFINITY);
    expect(backlogCoverageSeconds(m, Number.NaN)).toBeUndefined();
    expect(backlogCoverageSeconds({ ...m, backlogSize: 0 }, 100)).toBeUndefined();
  });
  test('allows a partial resynchronization only if it holds the replica’s next byte', () => {
    const r = (offset: number, replicationId = 'x') =>
      facts<ReplicaFacts>(replica(0, 'down'), { offset, replicationId });
    expect(predictResync(r(9500), m)).toBe('partial');
    expect(predictResync(r(9200), m)).toBe('partial');
    expect(predictResync(r(9199), m)).toBe('full');
    expect(predictResync(r(10_001), m)).toBe('full');
    expect(predictResync(r(9500, 'old'), m)).toBe('full');
    const after = { ...m, formerHistory: { id: 'old', endOffset: 9600 } };
    expect(predictResync(r(9599, 'old'), after)).toBe('partial');
    expect(predictResync(r(9600, 'old'), after)).toBe('full');
    expect(predictResync(r(9500, 'older'), after)).toBe('full');
  });
});
