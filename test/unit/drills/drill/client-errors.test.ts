import { expect, test } from 'vitest';
import { NoRouteError, toFailedRoute } from '../../../../src/core/redis/dial';
import { ConnectionLostError, NoReplyError, ServerError } from '../../../../src/core/redis/reply';
import { describeClientError } from '../../../../src/drills/drill/drill-client';

const tunnel = toFailedRoute('tunnel', new Error(`"sh" could not be run in container ${'f'.repeat(64)}`));
const refused = toFailedRoute('published', new Error('connect ECONNREFUSED 127.0.0.1:6379'));

test.each([
  ['kill', 'ECONNREFUSED', new NoRouteError('a', [tunnel])],
  ['freeze', 'ETIMEDOUT', new NoRouteError('a', [tunnel])],
  ['cutOff', 'ECONNREFUSED', new NoRouteError('a', [refused, tunnel])],
  ['kill', 'ECONNRESET', new ConnectionLostError('connection lost')],
  ['busy', 'ETIMEDOUT', new AggregateError([new Error('not the master'), new NoReplyError('no reply')])],
  ['full', 'OOM', new ServerError('OOM command not allowed')],
] as const)('during "%s", a report lists %s as a program would get it', (fault, code, error) => {
  expect(describeClientError(error, fault)).toMatch(new RegExp(`^${code} [a-z ]+$`));
});
