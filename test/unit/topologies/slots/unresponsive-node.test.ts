import { expect, test } from 'vitest';
import { formatFailure, isFailure } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';
import { NoRouteError } from '../../../../src/core/redis/dial';
import { ConnectionLostError, ServerError } from '../../../../src/core/redis/reply';
import { retryableFailure } from '../../../../src/topologies/nodes/server-errors';
import { countNodeKeysInSlots } from '../../../../src/topologies/slots/count-keys';
import type { MigrationNode } from '../../../../src/topologies/slots/migration-node';
import {
  describeInterruption,
  withUnresponsiveNode,
} from '../../../../src/topologies/slots/unresponsive-node';

const REFUSED = { route: 'published', why: 'connect ECONNREFUSED', failureKind: 'refused' } as const;

const messageOf = (error: unknown): string | undefined =>
  isFailure(error) ? formatFailure(error) : undefined;

test.each([
  [new NoRouteError('new', [REFUSED]), 'new stopped responding while slots were being moved'],
  [
    new NoRouteError('new', [REFUSED], new Error('the container is not running')),
    'new stopped responding while slots were being moved',
  ],
  [
    Object.assign(new ConnectionLostError('connection lost: read ECONNRESET'), { node: 'old' }),
    'old stopped responding while slots were being moved',
  ],
  [new ServerError('OOM not allowed'), 'The slots could not be moved: OOM not allowed'],
  [new TypeError('a defect'), 'The slots could not be moved: a defect'],
])('a move that ends with %s blames only a node whose connection has failed', (error, expected) => {
  expect(messageOf(withUnresponsiveNode(retryableFailure(describeInterruption(error), error)))).toBe(
    expected,
  );
});

test('a message that names both nodes says which one does not respond, once', () => {
  const failure = retryableFailure(
    text('{0} could not send keys of slot {1} to {2}', 'old', 1, 'new'),
    new NoRouteError('new', [REFUSED]),
  );
  expect(messageOf(withUnresponsiveNode(withUnresponsiveNode(failure)))).toBe(
    'old could not send keys of slot 1 to new: new is not responding',
  );
});

test('counting the keys of a dead node quotes no socket error', async () => {
  const refuse = () => Promise.reject(new NoRouteError('old', [REFUSED]));
  const controlConnection = { run: refuse, runAllOrThrow: refuse, runAllSettled: refuse };
  const node = { name: 'old', controlConnection } as unknown as MigrationNode;
  expect(await countNodeKeysInSlots(node, [1]).catch(messageOf)).toBe(
    'old did not return key counts: old is not responding',
  );
});
