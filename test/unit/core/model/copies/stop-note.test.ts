import { expect, test } from 'vitest';
import { endOfStream } from '../../../../../src/core/model/copies/copy';
import {
  boundsFromStopPositionRecord,
  buildStopPositionRecord,
  isSameStop,
  type StopObservation,
  stopFingerprintOf,
} from '../../../../../src/core/model/copies/stop-record';

const INFO = {
  role: 'master',
  master_replid: 'x',
  master_repl_offset: '500',
  aof_enabled: '1',
  aof_current_size: '300',
  aof_buffer_length: '0',
  aof_rewrite_in_progress: '0',
  aof_rewrite_scheduled: '0',
  aof_last_write_status: 'ok',
  aof_last_bgrewrite_status: 'ok',
  db0: 'keys=1',
};
const POSITION = { replicationId: 'x', offset: 500 };

const file = (bytes: number, changedAt = 2, rewrittenAt = 1) => [
  { path: 'base', bytes: 100, changedAt: rewrittenAt },
  { path: 'incr', bytes, changedAt },
];

const noted = (more: Partial<StopObservation> = {}, info: Record<string, string> = {}) => ({
  ...{ node: 'n', container: 'c', startedAt: '' },
  ...buildStopPositionRecord({
    info: new Map(Object.entries({ ...INFO, ...info })),
    aofParts: file(200),
    isKilled: false,
    previousRecord: undefined,
    ...more,
  }),
});

test.each([
  ['is unchanged', file(200), [POSITION], [POSITION]],
  ['has grown', file(250, 3), [POSITION], []],
  ['was cut', file(150, 3), [], []],
  ['was rewritten, or replaced by a synchronization', file(250, 3, 3), [], []],
])(
  'for a file that %s, a note proves the position only if the file is unchanged or was appended to',
  (_, parts, reaches, endsAt) => {
    expect(boundsFromStopPositionRecord(noted(), parts)).toMatchObject({ reaches, endsAt });
  },
);

test.each([
  ['has more than the server had reported', { aofParts: file(210) }, {}, [POSITION]],
  ['lacks what was in its buffer', { isKilled: true }, { aof_buffer_length: '30' }, []],
  ['is being rewritten', {}, { aof_rewrite_in_progress: '1' }, []],
])('the end of a file that %s is not noted', (_, more, info, reaches) => {
  expect(noted(more, info)).toMatchObject({ reaches, endsAt: [], links: [] });
});

test('only a clean stop of a master ends its stream where its file ends', () => {
  expect(noted()).toMatchObject({ links: [{ from: POSITION, to: endOfStream('x') }], killedAt: undefined });
  expect(noted({ isKilled: true })).toMatchObject({ links: [], killedAt: POSITION });
});

test('a master that has only appended since its last stop still has what it had then', () => {
  const again = { master_replid: 'y', master_repl_offset: '0', aof_current_size: '350' };
  expect(noted({ aofParts: file(250, 3), previousRecord: noted() }, again).reaches).toContainEqual(POSITION);
  expect(noted({ aofParts: file(250, 3, 3), previousRecord: noted() }, again).reaches).not.toContainEqual(
    POSITION,
  );
});

test('the base part that a new server does not count is no further write', () => {
  expect(noted({}, { aof_base_size: '0', aof_current_size: '200' }).endsAt).toEqual([POSITION]);
});

test.each([
  ['is as it was', 'then', file(200), false, true],
  ['has run again', 'later', file(200), false, false],
  ['has other files', 'then', file(100, 1), false, false],
  ['has a new container with the same files', 'never', file(200), true, true],
  ['has a new container, and files that have grown', 'never', file(250, 3), true, false],
  ['has a new container, whose files cannot be read', 'never', undefined, true, false],
])(
  'a note applies to a node that %s only if it has not run since and has the same files',
  (_, startedAt, files, isNew, isAbout) => {
    expect(
      isSameStop(stopFingerprintOf({ ...noted(), startedAt: 'then' }), { startedAt, files }, isNew),
    ).toBe(isAbout);
  },
);

test('what a file has gained since the last reply proves no further offset, as a script may have written only to the file', () => {
  const note = noted({ isKilled: true, aofParts: file(221) }, { repl_backlog_active: '1' });
  expect(note).toMatchObject({ reaches: [POSITION], endsAt: [], killedAt: POSITION });
});
