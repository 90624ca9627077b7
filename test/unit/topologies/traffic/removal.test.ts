import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { describeSampleRemoval } from '../../../../src/topologies/traffic/traffic';

test.each([
  [1000, true, 'Sample traffic stopped, and its 1,000 keys were removed'],
  [0, true, 'Sample traffic stopped'],
  [1000, false, 'Sample data removed: 1,000 keys'],
  [0, false, 'There is no sample data'],
])('the removal of %i sample keys says whether traffic was stopped (%s)', (count, hadTraffic, sentence) => {
  expect(render(describeSampleRemoval(count, hadTraffic))).toBe(sentence);
});
