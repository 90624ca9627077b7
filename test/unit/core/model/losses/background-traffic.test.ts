import { expect, test } from 'vitest';
import { likelihoodOfWritesInRange } from '../../../../../src/core/model/losses/background-traffic';
import { parseInfo } from '../../../../../src/core/model/parse/info';
import type { SentinelPeer } from '../../../../../src/core/model/snapshot';
import { master, observed, replica, sentinel, topology } from '../../../../fixtures/offline/observed';

const peers = [4, 5, 6].map((n) => ({ ip: `10.0.0.${n}`, port: 26379 }) as SentinelPeer);

const dataNodes = [observed(0, master()), observed(1, replica(0))];

const sentinels = [2, 3, 4].map((n) =>
  observed(n, sentinel({ otherSentinels: peers, configEpoch: 1 }), { intendedRole: 'sentinel' }),
);

const message = `10.0.0.4,26379,${'a'.repeat(40)},1,t,10.0.0.2,6379,0`;

const HELLO = `*3\r\n$7\r\nPUBLISH\r\n$18\r\n__sentinel__:hello\r\n$${message.length}\r\n${message}\r\n`
  .length;

const PING = '*1\r\n$4\r\nping\r\n'.length;

const PAUSED = 'cmdstat_client|pause:calls=3,usec=1';

const facts = (bytes: number, info = '', wasLinkAlive = true) => ({
  bytes,
  wasLinkAlive,
  durationSeconds: 11,
  pingPeriodSeconds: 10,
  info: parseInfo(`uptime_in_seconds:100\n${info}`),
});

test.each([
  ['hello messages and a ping', 17 * HELLO + PING, '', 'none'],
  ['one write between them, which a miscounted message could explain too', 17 * HELLO + 31, '', 'possible'],
  ['200 writes between them', 17 * HELLO + 200 * 31, '', 'certain'],
  ['as much as expired keys can explain', 17 * HELLO + 200 * 31, 'expired_keys:200', 'possible'],
  ['more than expired keys can explain', 17 * HELLO + 200 * 31, 'expired_keys:2', 'certain'],
  [
    'what may be the messages of a program',
    17 * HELLO + 200 * 31,
    'cmdstat_publish:calls=900,usec=1',
    'possible',
  ],
  [
    'hello messages that piled up in a write pause',
    250 * HELLO + 31,
    `${PAUSED}\ncmdstat_publish:calls=500,usec=1`,
    'possible',
  ],
  ['300 KB of writes before such a pause', 300_000, `${PAUSED}\ncmdstat_publish:calls=500,usec=1`, 'certain'],
  [
    'more messages than such a pause explains',
    300_000,
    `${PAUSED}\ncmdstat_publish:calls=900,usec=1`,
    'possible',
  ],
])('under Sentinel, a discarded range with %s is judged for client writes', (_, bytes, info, verdict) => {
  expect(
    likelihoodOfWritesInRange(topology('sentinel', [...dataNodes, ...sentinels]), facts(bytes, info)),
  ).toBe(verdict);
});

test.each([
  ['two pings', 2 * PING, 'none'],
  ['one write', 31, 'certain'],
  ['writes that add up to more pings than there was time for', 200 * 2 * PING, 'certain'],
])('without sentinels, a discarded range with %s is judged for client writes', (_, bytes, verdict) => {
  expect(likelihoodOfWritesInRange(topology('replication', dataNodes), facts(bytes))).toBe(verdict);
});

test('a link that was silent before it ended may have missed a minute of messages and pings', () => {
  const underSentinel = topology('sentinel', [...dataNodes, ...sentinels]);
  expect(likelihoodOfWritesInRange(underSentinel, facts(60 * HELLO, '', false))).toBe('possible');
  expect(likelihoodOfWritesInRange(topology('replication', dataNodes), facts(7 * PING, '', false))).toBe(
    'possible',
  );
});

test('nothing is certain of a master that has restarted since', () => {
  expect(
    likelihoodOfWritesInRange(topology('replication', dataNodes), { ...facts(6000), info: undefined }),
  ).toBe('possible');
});
