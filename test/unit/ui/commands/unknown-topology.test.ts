import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { unknownTopologyFailure } from '../../../../src/topologies/find-topologies';

test('the name that several topologies share is answered with their whole names and ids', () => {
  const topologies = ['shop (cache)', 'shop (queue)', 'shopping'].map((name, i) => ({
    topology: { name, id: `found-${i}`, nodes: [] },
  }));
  const { why, next } = unknownTopologyFailure({ topologies, all: [] } as never, 'shop');
  expect(why).toBe('known: "shop (cache)" with the id found-0, "shop (queue)" with the id found-1');
  expect(next && render(next)).toContain('in quotes');
});
