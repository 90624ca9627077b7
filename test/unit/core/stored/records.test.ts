import { deflateRawSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { text } from '../../../../src/core/model/text';
import { isRecord } from '../../../../src/core/model/util/json';
import { activityEventText, isTextOfAnyEvent } from '../../../../src/core/stored/event-texts';
import {
  packRecordsForLabel,
  parseVersionedRecords,
  serializeVersionedRecords,
  unpackRecordsFromLabel,
} from '../../../../src/core/stored/records';
import { isShutdownRecord } from '../../../../src/core/stored/shutdown-record';

const read = (...records: object[]) => parseVersionedRecords(JSON.stringify(records));

test('an event is stored under its id, also within another text, and comes back as it was', () => {
  const record = { what: text('{0}: {1}', 'sentinel-1', activityEventText('chosen', 'a')) };
  expect(JSON.parse(serializeVersionedRecords([record]))).toMatchObject([
    { format: 2, what: { args: ['sentinel-1', { id: 'chosen', args: ['a'] }] } },
  ]);
  expect(unpackRecordsFromLabel(packRecordsForLabel([record]) ?? '', isRecord)).toEqual([record]);
});

test('an event that has been reworded since shows the words of today', () => {
  const what = { id: 'chosen', key: '{0} got picked', args: ['a'] };
  expect(read({ format: 2, what })).toEqual([{ what: activityEventText('chosen', 'a') }]);
});

test.each([
  { key: 'agreed: {0} is down', args: ['a'] },
  { id: 'unheardOf', key: '{0} did something new', args: ['a'] },
  { id: 'constructor', key: '{0} did something new', args: ['a'] },
])('a text without a known id stays as it was stored: %j', (what) => {
  expect(parseVersionedRecords(serializeVersionedRecords([{ what }]))).toEqual([{ what }]);
  expect(read({ what })).toEqual([{ what }]);
});

test('events that were stored without an id are still told apart', () => {
  expect(isTextOfAnyEvent(text('agreed: {0} is down', 'a'), ['sentinelsAgree'])).toBe(true);
  expect(isTextOfAnyEvent(text('{0} follows', 'a'), ['sentinelsAgree'])).toBe(false);
});

test('a label of a later format is not read, so that it is not replaced either', () => {
  const packed = deflateRawSync(JSON.stringify([{ format: 3 }])).toString('base64');
  expect(unpackRecordsFromLabel(packed, isRecord)).toBeUndefined();
});

test('a hold is read with any word that the user gave the setting, but not with further lines', () => {
  const hold = { kind: 'hold', topology: 't', node: 'n', setting: 'cluster-replica-no-failover' };
  const values = ['no', 'NO', 'if-empty', 'no\nrequirepass x', ''];
  expect(values.filter((value) => isShutdownRecord({ ...hold, value }))).toEqual(['no', 'NO', 'if-empty']);
});
