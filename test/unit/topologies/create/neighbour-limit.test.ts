import { expect, test } from 'vitest';
import { Failure } from '../../../../src/core/model/failure';
import { render, text } from '../../../../src/core/model/text';
import { ServerExitedFailure } from '../../../../src/topologies/create/configure-replication';
import { withArpCacheAdvice } from '../../../../src/topologies/create/form-cluster';

const failed = new Failure(text('It failed'), { why: 'no reply', remedies: ['showLog'] });

test('the failure of a cluster that is too large for the kernel’s neighbor table advises raising gc_thresh3', () => {
  const told = withArpCacheAdvice(failed, 33);
  if (!(told instanceof Failure) || !told.next) throw new Error('no advice');
  expect(render(told.next)).toContain('gc_thresh3=4224');
  expect(told).toMatchObject({ what: failed.what, why: 'no reply', remedies: ['showLog'] });
});

test('the failure of a smaller cluster, and an error that is no Failure, get no such advice', () => {
  expect(withArpCacheAdvice(failed, 32)).toBe(failed);
  const defect = new TypeError('x');
  expect(withArpCacheAdvice(defect, 100)).toBe(defect);
});

test('a server that exited is not blamed on the neighbor limit', () => {
  const exited = new ServerExitedFailure(text('It failed'), { why: 'Address already in use' });
  expect(withArpCacheAdvice(exited, 100)).toBe(exited);
});
