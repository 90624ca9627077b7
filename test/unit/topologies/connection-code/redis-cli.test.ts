import { expect, test } from 'vitest';
import type { ConnectionInfo } from '../../../../src/core/model/connection-info';
import { connectionUrls, redisCliPowerShellCode } from '../../../../src/topologies/connection-code/redis-cli';

const local = (port: number) => ({ host: '127.0.0.1', port });

const sentinel: ConnectionInfo = {
  shape: 'sentinel',
  masterName: 'mymaster',
  nodes: [local(6379)],
  sentinels: [local(26379), local(26380)],
  natMap: [{ announced: { host: '172.18.0.2', port: 6379 }, reachable: local(6379) }],
  sentinelNatMap: [],
  user: undefined,
  isUserReadOnly: false,
  requiresPassword: true,
  tls: false,
  onlyOnMachine: undefined,
  containerNatMap: [],
  lacksAclSupport: false,
};

test('a Sentinel URL has the master name as its fragment, because the path is a database number', () => {
  expect(connectionUrls(sentinel)).toBe('redis-sentinel://127.0.0.1:26379,127.0.0.1:26380#mymaster\n');
});

test('a user in a URL cannot be mistaken for a password', () => {
  expect(connectionUrls({ ...sentinel, shape: 'replication', user: 'app', tls: true })).toBe(
    'rediss://app:@127.0.0.1:6379\n',
  );
});

test('PowerShell code asks a sentinel without the password, and maps its reply', () => {
  expect(redisCliPowerShellCode(sentinel).trimEnd().split('\n')).toEqual([
    '$env:REDISCLI_AUTH = $null',
    "$address, $port = redis-cli -h '127.0.0.1' -p 26379 SENTINEL GET-MASTER-ADDR-BY-NAME 'mymaster'",
    "switch ($address + ':' + $port) {",
    "  '172.18.0.2:6379' { $address, $port = '127.0.0.1', 6379 }",
    '}',
    '$env:REDISCLI_AUTH = $env:REDIS_PASSWORD',
    'redis-cli -h $address -p $port',
  ]);
});

test('no kind of quote in a name ends a PowerShell string', () => {
  expect(redisCliPowerShellCode({ ...sentinel, masterName: "a'b’$c" })).toContain(" 'a''b’’$c'\n");
});
