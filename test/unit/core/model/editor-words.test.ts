import { expect, test } from 'vitest';
import { render, type Text, text } from '../../../../src/core/model/text';
import { describeDifference } from '../../../../src/topologies/apply/apply-plan';
import { localize } from '../../../../src/ui/core/localize';

const difference = (field: string, from: string, to: string): Text =>
  describeDifference({ field, from, to, canChangeInPlace: true });

test('the editor names a setting as its wizard does, also when stored, and others as a file does', () => {
  const changed = text('Changed {0} ({1})', 'shop', difference('maxmemoryMb', '', '64'));
  expect(localize(JSON.parse(JSON.stringify(changed)))).toBe(
    'Changed shop (Memory limit in MB: not set → 64)',
  );
  expect(render(changed)).toBe('Changed shop (maxmemoryMb: not set → 64)');
  expect(localize(difference('downAfterMs', '5', '5'))).toBe(
    'Down after, in ms: the last change was not finished',
  );
});

test('a field that only a later version knows keeps its name', () => {
  expect(localize(difference('future', '1', '2'))).toBe('future: 1 → 2');
});

test.each([
  ['Slots {0} have no owner. Assign them to {1}.', '10923', 'Slot 10923 has no owner. Assign it to n1.'],
  ['Slots {0} have no owner. Assign them to {1}.', '1–5', 'Slots 1–5 have no owner. Assign them to n1.'],
  ['Slots {0} return to their owners', '7', 'Slot 7 returns to its owner'],
  [
    'Keys are missing in slots {0}. {1} has some of them',
    '7',
    'Keys are missing in slot 7. n1 has some of them',
  ],
  ['Only the two slots {0} and {1}', '7', 'Only the two slots 7 and n1'],
])('one slot is in the singular: %s, %s', (template, slots, sentence) => {
  expect(render(text(template, slots, 'n1'))).toBe(sentence);
});
