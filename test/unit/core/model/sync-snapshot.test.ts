import { expect, test } from 'vitest';
import { isRdbLeftBySync } from '../../../../src/topologies/data-files/sync-snapshot';

function snapshot(time: string): Buffer {
  const seconds = Buffer.alloc(4);
  seconds.writeInt32LE(Date.parse(`2026-12-28T${time}Z`) / 1000);
  return Buffer.concat([Buffer.from('REDIS0012\xfa\x05ctime\xc2', 'latin1'), seconds]);
}

const SENT = 'Starting BGSAVE for SYNC with target: disk';
const RECEIVED = 'Full resync from primary: 5f2c:14';
const SAVED = 'DB saved on disk';

test.each([
  [[SENT, SAVED], '07:00:00', true],
  [[SAVED, RECEIVED], '07:00:01', true],
  [[SENT, SAVED, SAVED], '07:00:00', false],
  [[RECEIVED, SAVED], '07:00:00', false],
  [[SENT, SAVED], '06:00:00', false],
  [[], '07:00:00', false],
])(
  'after %j at 07:00:00, a snapshot from %s is left by a synchronization: %s',
  (messages, time, expected) => {
    const log = messages.map((message) => `1:M 28 Dec 2026 07:00:00.123 * ${message}\n`).join('');
    expect(isRdbLeftBySync(snapshot(time), log)).toBe(expected);
  },
);
