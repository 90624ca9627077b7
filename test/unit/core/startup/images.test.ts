import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { effectiveSetting } from '../../../../src/compose/read/service-start';
import { findKnownImageByName, isExportedComposeStartScript } from '../../../../src/core/startup/images';
import { bitnami, linesOf, REDIS, serverOf, startOf, VALKEY } from './service';

test('the entry point of Valkey’s image appends its variable to the arguments', () => {
  const start = serverOf(
    { command: '--port 7000', environment: { VALKEY_EXTRA_FLAGS: '--requirepass x' } },
    VALKEY,
  );
  expect([linesOf(start), start.extraFlagsVariable]).toEqual([
    ['port 7000', 'requirepass x'],
    'VALKEY_EXTRA_FLAGS',
  ]);
});

test.each([
  ['valkey-server', false],
  ['sh -c "sleep 1; exec valkey-server"', false],
  ['sh -c "valkey-server; echo done"', true],
  ['sh -c "sleep 1; valkey-server"', undefined],
])('whether a shell keeps the stop signal from %s, also under tini: %s', (command, expected) => {
  expect(serverOf({ command }, VALKEY).isBehindShell).toBe(expected);
});

test('Bitnami’s replicas wait for their master, and those of the official images do not', () => {
  expect([serverOf({}, bitnami('redis')).waitsForMaster, serverOf({}).waitsForMaster]).toEqual([true, false]);
});

test.each([
  ['redis', 'redis'],
  ['docker.io/library/redis:8@sha256:abc', 'redis'],
  ['public.ecr.aws/docker/library/redis:7-alpine', 'redis'],
  ['localhost:5000/valkey/valkey:9', 'valkey/valkey'],
  ['bitnamilegacy/redis-sentinel:7.2', 'bitnami/redis-sentinel'],
  ['redis/redis-stack-server:latest', 'redis/redis-stack'],
  ['example/redis', undefined],
  ['registry.example.com/redis', undefined],
  ['eqalpha/keydb', undefined],
])('the image %s is %s', (reference, name) => {
  expect(findKnownImageByName(reference)?.names[0]).toBe(name);
});

test('an entry point that the user has replaced is read as a script', () => {
  const definition = { volumes: ['./own.sh:/usr/local/bin/docker-entrypoint.sh'] };
  expect(linesOf(serverOf(definition, REDIS, { 'own.sh': 'exec "$@" --port 1' }))).toEqual(['port 1']);
});

test('the script of an exported project is recognized', () => {
  const source = readFileSync('src/topologies/export/compose.ts', 'utf8');
  expect(isExportedComposeStartScript(source.slice(source.indexOf('#!/bin/sh')))).toBe(true);
});

test('Redis Stack reads its file, then its own options, then REDIS_ARGS, behind a shell', () => {
  const image = { entrypoint: [], cmd: ['/entrypoint.sh'], env: ['REDISBLOOM_ARGS='], workingDir: '' };
  const definition = {
    environment: { REDIS_ARGS: '--requirepass "x"' },
    volumes: ['./r.conf:/redis-stack.conf'],
  };
  const start = serverOf(definition, image, { 'r.conf': 'dir /own' });
  expect(linesOf(start)).toEqual([
    'dir /own',
    'dir /data',
    'protected-mode no',
    'daemonize no',
    'requirepass "x"',
  ]);
  expect([start.extraFlagsVariable, start.isBehindShell]).toEqual(['REDIS_ARGS', true]);
});

describe('Bitnami', () => {
  const MOUNTED = '/opt/bitnami/redis/mounted-etc';
  const FILES = { 'whole.conf': 'port 1', 'more.conf': 'appendonly no', pw: 'filed\n' };

  test.each<[string, Record<string, string>, string[], string, string | undefined]>([
    ['redis', {}, [], 'save', ''],
    ['redis', { REDIS_RDB_POLICY: '900#1 60#5' }, [], 'save', '60 5'],
    ['redis-cluster', {}, [], 'save', undefined],
    ['redis', {}, [`./more.conf:${MOUNTED}/overrides.conf`], 'appendonly', 'no'],
    [
      'redis',
      {},
      [`./more.conf:${MOUNTED}/overrides.conf`, `./whole.conf:${MOUNTED}/redis.conf`],
      'appendonly',
      undefined,
    ],
    ['redis', { REDIS_PASSWORD: 'x', REDIS_PASSWORD_FILE: '/pw' }, ['./pw:/pw'], 'requirepass', 'filed'],
    [
      'redis',
      { REDIS_REPLICATION_MODE: 'master', REDIS_PORT_NUMBER: '7000' },
      [],
      'replica-announce-port',
      '6379',
    ],
    ['redis-cluster', { REDIS_CLUSTER_ANNOUNCE_IP: '10.0.0.1' }, [], 'cluster-announce-ip', '?'],
    [
      'redis-cluster',
      { REDIS_CLUSTER_ANNOUNCE_IP: '10.0.0.1', REDIS_CLUSTER_DYNAMIC_IPS: 'no' },
      [],
      'cluster-announce-ip',
      '10.0.0.1',
    ],
    ['valkey-sentinel', {}, [], 'sentinel monitor myprimary', 'valkey 6379 2'],
    [
      'redis-sentinel',
      {},
      ['./whole.conf:/opt/bitnami/redis-sentinel/mounted-etc/sentinel.conf'],
      'port',
      undefined,
    ],
  ])('%s with %j and %j has %s %j', (app, environment, volumes, name, value) => {
    expect(effectiveSetting(serverOf({ environment, volumes }, bitnami(app), FILES), name)?.text).toBe(value);
  });

  test.each<[string, object]>([
    ['valkey', { environment: { VALKEY_REPLICATION_MODE: 'replica', VALKEY_MASTER_HOST: 'm' } }],
    ['redis', { environment: { REDIS_REPLICATION_MODE: 'slave', REDIS_SENTINEL_HOST: 's' } }],
    ['redis', { volumes: ['./whole.conf:/opt/bitnami/redis/etc/redis.conf'] }],
    ['redis', { entrypoint: '/opt/bitnami/scripts/redis/run.sh' }],
  ])('%s with %j is unknown', (app, definition) => {
    expect(startOf(definition, bitnami(app), FILES).kind).toBe('script');
  });
});

test('Bitnami’s scripts are known in any of its folders', () => {
  const image = {
    ...bitnami('redis'),
    entrypoint: ['/opt/bitnami/scripts/entrypoint.sh'],
    cmd: ['/opt/bitnami/scripts/run.sh'],
  };
  expect(linesOf(serverOf({ environment: { REDIS_PASSWORD: 'x' } }, image))).toContain('requirepass x');
});

test('only the builds of Bitnami that were tried are taken to ignore the address to announce', () => {
  const environment = { ALLOW_EMPTY_PASSWORD: 'yes', REDIS_CLUSTER_ANNOUNCE_IP: '10.0.0.9' };
  const usual = bitnami('redis-cluster');
  const other = {
    ...usual,
    entrypoint: ['/opt/bitnami/scripts/entrypoint.sh'],
    cmd: ['/opt/bitnami/scripts/run.sh'],
  };
  expect(linesOf(serverOf({ environment }, other))).toContain('cluster-announce-ip 10.0.0.9');
  expect(linesOf(serverOf({ environment }, usual))).not.toContain('cluster-announce-ip 10.0.0.9');
});
