import { expect, test } from 'vitest';
import { quorumRemarks } from '../../../../src/core/model/sizes';
import { render } from '../../../../src/core/model/text';

test.each([
  [1, 1, 'A failover needs the only sentinel to be running'],
  [2, 1, 'With 2 sentinels, a failover needs every one of them'],
  [3, 3, 'With 3 sentinels, a failover needs every one of them'],
  [3, 2, 'With 3 sentinels, a failover needs 2 of them, so you can lose up to 1'],
])('%i sentinels with a quorum of %i: %s', (sentinels, quorum, remark) => {
  expect(quorumRemarks(sentinels, quorum).map((one) => render(one))[0]).toBe(remark);
});
