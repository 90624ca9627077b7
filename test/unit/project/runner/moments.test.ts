import { expect, test } from 'vitest';
import bundle from '../../../../l10n/bundle.l10n.zh-cn.json';
import { STEPS } from '../../../engine/topologies/data-safety/moments';

test('the steps at which the tests of data safety cause faults are texts of the product', () => {
  const reworded = Object.values(STEPS).filter((key) => !(key in bundle));
  expect(reworded, 'change them in test/engine/topologies/data-safety/moments.ts too').toEqual([]);
});
