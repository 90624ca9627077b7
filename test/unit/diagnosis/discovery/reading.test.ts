import { describe, expect, it } from 'vitest';
import { parseListeningPorts } from '../../../../src/core/docker/networks/ports';
import { parseServerConfiguration } from '../../../../src/core/startup/configuration';
import { isContainerIgnored, mayRunServer } from '../../../../src/diagnosis/discovery/discovery';
import { row } from './servers';

describe('a configuration', () => {
  it('uses the last of repeated lines, and understands quotes and comments', () => {
    const read = parseServerConfiguration('PORT 1\n# port 2\nport "6400"\nreplicaof "a b" 6379\nport\n');
    expect(read).toMatchObject({ port: undefined, replicaOf: { ip: 'a b', port: 6379 } });
    expect(parseServerConfiguration('port 1\nport 6400').port).toBe(6400);
    expect(parseServerConfiguration('port 0').port).toBeUndefined();
    expect(parseServerConfiguration('cluster-enabled yes\ndir /d').clusterConfigFile).toBe('nodes.conf');
    expect(parseServerConfiguration('cluster-config-file x').clusterConfigFile).toBeUndefined();
    expect(parseServerConfiguration('sentinel monitor m  6379 2').monitoredMasters).toEqual([]);
    expect(parseServerConfiguration('sentinel monitor m h 6379 2').monitoredMasters).toEqual([
      { name: 'm', ip: 'h', port: 6379 },
    ]);
  });

  it.each([
    ['requirepass "a \\"b"', { password: 'a "b' }],
    ['requirepass ""', undefined],
    ['user default on >p ~* +@all', { password: 'p' }],
    ['user default off\nrequirepass x\nuser adm on >p ~* +@all', { user: 'adm', password: 'p' }],
    ['user adm off >p +@all', undefined],
    ['user adm on #0123 +@all', undefined],
    ['user reader on >p +@read\nmasteruser repl\nmasterauth q', { user: 'repl', password: 'q' }],
    ['masterauth q', undefined],
    ['masteruser repl\nmasterauth q', undefined],
    ['sentinel sentinel-user s\nsentinel sentinel-pass q', { user: 's', password: 'q' }],
  ])('%s lets in %j', (content, login) => {
    expect(parseServerConfiguration(content).login).toEqual(login);
  });
});

describe('listening ports', () => {
  const listing = [
    '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode',
    '   0: 00000000:18EB 00000000:0000 0A 00000000:00000000 00:00000000 00000000   999        0 101 1 0 100 0 0 10 0',
    '   1: 0B00007F:9C40 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 102 1 0 100 0 0 10 0',
    '   2: 0100007F:18EB 0100007F:8888 01 00000000:00000000 00:00000000 00000000   999        0 103 1 0 100 0 0 10 0',
    '   0: 00000000000000000000000000000000:1B58 00000000000000000000000000000000:0000 0A 0:0 00:0 0 999 0 104 1 0',
  ].join('\n');

  it('are those of both protocols, without the engine’s name server', () => {
    expect(parseListeningPorts(listing, undefined)).toEqual([6379, 7000]);
  });

  it('are limited to the process’s own sockets if those of others are listed too', () => {
    expect(parseListeningPorts(listing, new Set(['104']))).toEqual([7000]);
  });
});

describe('a candidate', () => {
  const like = (change: { image?: string; command?: string; port?: number }) => {
    const one = row('c', '172.17.0.2', {
      command: change.command ?? 'app',
      ports: change.port ? [{ containerPort: change.port, hostPort: undefined }] : [],
    });
    return mayRunServer({ ...one, facts: { ...one.facts, image: change.image ?? 'app' } });
  };

  it('is recognized by its image, command or port', () => {
    expect(like({})).toBe(false);
    expect(like({ port: 5432 })).toBe(false);
    expect(like({ image: 'bitnami/valkey:8' })).toBe(true);
    expect(like({ command: 'sh -c redis-server' })).toBe(true);
    expect(like({ port: 6379 })).toBe(true);
  });

  it('is ignored by its whole name, or by a pattern', () => {
    expect(isContainerIgnored('redis-1', ['redis'])).toBe(false);
    expect(isContainerIgnored('redis-1', ['redis-*'])).toBe(true);
    expect(isContainerIgnored('redis.1', ['redis.1'])).toBe(true);
    expect(isContainerIgnored('redisx1', ['redis.1', ''])).toBe(false);
  });
});
