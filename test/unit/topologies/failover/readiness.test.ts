import { expect, test } from 'vitest';
import { parseAclList } from '../../../../src/core/model/config/server-settings';
import { render } from '../../../../src/core/model/text';
import {
  describeClientsLosingAccess,
  type FailoverNodeSettings,
  findReplicationProblem,
} from '../../../../src/topologies/failover/readiness';

const server = (
  config: Record<string, string>,
  rules = 'on nopass ~* +@all',
  version = '8.0.2',
): FailoverNodeSettings => ({
  name: 'a',
  info: new Map([['redis_version', version]]),
  config: new Map(Object.entries({ port: '6379', bind: '* -::*', ...config })),
  users: parseAclList([`user default ${rules}`]),
  masterauthHash: config.masterauth,
});

test.each([
  ['listens only on 127.0.0.1', {}, { bind: '127.0.0.1 -::1' }],
  ['protected mode', {}, { 'protected-mode': 'yes' }],
  ['tls-replication to yes', {}, { port: '0', 'tls-port': '6379' }],
  ['tls-replication to no', { 'tls-replication': 'yes' }, {}],
  ['sends a password', { masterauth: 'hash' }, {}],
])('the reason why a node could not follow is named: %s', (cause, follower, to) => {
  const problem = findReplicationProblem(server(follower), server(to), { ip: 'cache', port: 6379 });
  expect(problem && render(problem)).toContain(cause);
});

test('nodes that share a network namespace can follow each other on the loopback address', () => {
  const local = server({ bind: '127.0.0.1', 'protected-mode': 'yes' });
  expect(findReplicationProblem(local, local, { ip: '127.0.0.1', port: 6379 })).toBeUndefined();
});

test.each([
  ['on #1 ~a:* -@all +set +get', '8.0.2', 0],
  ['on #1 #2 ~* +@all', '8.0.2', 0],
  ['on #1 ~a:* -@all +get', '8.0.2', 1],
  ['on #1 ~b:* +@all', '8.0.2', 1],
  ['on #1 ~a:* -@all +@string', '7.0.15', 0],
  ['on #2 ~* +@all', '7.0.15', 1],
  ['off #1 ~* +@all', '8.0.2', 1],
])('with "%s" on a new master of version %s, %i users lose access', (rules, version, count) => {
  expect(
    describeClientsLosingAccess(server({}, 'on #1 ~a:* -@all +get +set'), server({}, rules, version)),
  ).toHaveLength(count);
});
