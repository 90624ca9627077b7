import { expect, test } from 'vitest';
import { render } from '../../../../../src/core/model/text';
import { describeShardLoss } from '../../../../../src/topologies/newest-copy/describe-loss';

test('the advice to start both nodes together says that the later master may stay, and where the data is then', () => {
  const { next } = describeShardLoss({ kind: 'overwritten', node: 'old', other: 'promoted' }, (id) => id);
  expect(render(next)).toMatch(
    /^Stop promoted first.* promoted has been master.* may stay.* data of old .*backup/,
  );
});
