import { describe, expect, test } from 'vitest';
import { parseProgramCallCounts } from '../../../../src/core/model/health/command-rate';
import {
  isInternalClient,
  parseClientList,
  parseCommandCounts,
  parseRefusalCounts,
} from '../../../../src/core/model/parse/client-list';
import { parseInfo } from '../../../../src/core/model/parse/info';

/** From Redis 8.6, Valkey 9.1 and Redis 7.0, shortened. */
const REPLY = [
  'id=4 addr=127.0.0.1:53524 laddr=127.0.0.1:17101 fd=13 name=api age=12 idle=3 flags=N db=0 argv-mem=10 events=r cmd=client|list user=default redir=-1 resp=3 lib-name=ioredis lib-ver=6.0.0 io-thread=0 tot-net-in=244 tot-net-out=6459 tot-cmds=6',
  'id=5 addr=[::1]:48532 laddr=127.0.0.1:17102 fd=13 name= age=0 idle=0 flags=P capa= sub=1 events=r cmd=subscribe user=app redir=-1 resp=3 lib-name=redis-py lib-ver= tot-cmds=5',
  'id=6 addr=127.0.0.1:49858 laddr=127.0.0.1:17105 fd=12 name=jobs age=0 idle=0 flags=b db=0 events=r cmd=blpop user=default redir=-1 resp=3',
  'id=7 addr=10.0.0.2:6379 laddr=10.0.0.3:41000 fd=8 name= age=9 idle=0 flags=M cmd=ping user=(superuser)',
  '',
].join('\n');

test('CLIENT LIST is parsed into each client’s name, library, kind and last command', () => {
  const [api, subscriber, jobs, master, ...more] = parseClientList(REPLY);
  expect(more).toEqual([]);
  expect(api).toEqual({
    id: '4 127.0.0.1:53524',
    name: 'api',
    library: 'ioredis 6.0.0',
    user: 'default',
    host: '127.0.0.1',
    kind: 'normal',
    isBlocked: false,
    isClosing: false,
    command: 'client|list',
    ageSeconds: 12,
    idleSeconds: 3,
    commandCount: 6,
  });
  expect(subscriber).toMatchObject({ kind: 'subscriber', host: '[::1]', library: 'redis-py', user: 'app' });
  expect(jobs).toMatchObject({ isBlocked: true, library: '', commandCount: undefined });
  expect(master?.kind).toBe('master');
});

test('connections over which ioredis follows a cluster belong to the program', () => {
  const line = (name: string) => `id=1 addr=1.2.3.4:5 name=${name} flags=N cmd=cluster|slots`;
  const names = ['ioredis-cluster(refresher):api', 'ioredis-cluster(subscriber)', 'api'];
  expect(parseClientList(names.map(line).join('\n')).map(({ name }) => name)).toEqual(['api', '', 'api']);
});

test('connections between modules are no programs, and their commands are not counted', () => {
  const line = (user: string) => `id=1 addr=1.2.3.4:5 name= age=9 flags=I cmd=_FT.SEARCH user=${user}`;
  expect(parseClientList(['(superuser)', 'importer'].map(line).join('\n')).map(isInternalClient)).toEqual([
    true,
    false,
  ]);
  const stats = ['FT.SEARCH', '_FT.SEARCH', 'timeseries.HELLO'].map((name) => `cmdstat_${name}:calls=7`);
  expect([...parseProgramCallCounts(stats.join('\r\n'))]).toEqual([['FT.SEARCH', 7]]);
});

describe('INFO', () => {
  test('commandstats: rejected and failed calls both count as refused, and failed ones not as done', () => {
    const info = parseInfo(
      '# Commandstats\r\ncmdstat_set:calls=5,usec=53,usec_per_call=53.00,rejected_calls=10,failed_calls=0\r\ncmdstat_client|list:calls=3,usec=9,usec_per_call=3.00,rejected_calls=0,failed_calls=1\r\n',
    );
    expect([...parseCommandCounts(info)]).toEqual([
      ['set', { executed: 5, refusedOrFailed: 10 }],
      ['client|list', { executed: 2, refusedOrFailed: 1 }],
    ]);
  });
  test('errorstats: only the servers’ own error codes are kept, since scripts can use any', () => {
    const info = parseInfo('errorstat_READONLY:count=10\r\nerrorstat_secret-of-a-script:count=2\r\n');
    expect([...parseRefusalCounts(info)]).toEqual([['READONLY', 10]]);
  });
});
