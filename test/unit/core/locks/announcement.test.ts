import { expect, test } from 'vitest';
import { parseOperationAnnouncement } from '../../../../src/core/locks/announcement';
import { text } from '../../../../src/core/model/text';

const doing = text('Restarting {0}', 'n0');
const announcement = { topology: 't', origin: 'o', doing, effects: { stops: ['t/n0'], slots: [[0, 9]] } };
const read = (change: object) =>
  parseOperationAnnouncement(JSON.stringify({ announcement: { ...announcement, ...change } }));

test('the leases of earlier versions announce nothing', () => {
  expect(parseOperationAnnouncement('work')).toBeUndefined();
  expect(parseOperationAnnouncement(JSON.stringify({ doing, since: 1, place: 'there' }))).toBeUndefined();
});

test('an announcement is read without the effects that are unknown or malformed', () => {
  expect(read({})).toEqual(announcement);
  const effects = { stops: ['t/n0'], starts: 7, slots: [[9, 0]], later: ['t/n0'] };
  expect(read({ effects })?.effects).toEqual({ stops: ['t/n0'] });
  expect(read({ doing: 'words' })).toBeUndefined();
});
