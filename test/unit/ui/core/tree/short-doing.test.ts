import { expect, test } from 'vitest';
import { describeTopologyInRow } from '../../../../../src/core/model/health/describe';
import { render, text } from '../../../../../src/core/model/text';
import { master, observed, topology } from '../../../../fixtures/offline/observed';

const shop = { ...topology('replication', [observed(0, master())]), name: 'shop' };

test.each([
  [text('Moving slots in {0}', 'shop'), 'Moving slots'],
  [text('Removing {0}', 'shop'), 'Removing'],
  [text('Removing {0}', 'shop-6380'), 'Removing shop-6380'],
])('the row of a topology does not repeat its name in what is being done', (doing, words) => {
  expect(render(describeTopologyInRow(shop, 'pending', [], doing))).toBe(words);
});
