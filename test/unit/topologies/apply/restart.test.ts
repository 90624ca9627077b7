import { expect, test } from 'vitest';
import { applyConfigChange } from '../../../../src/core/model/config/edit';
import { defaultSpec } from '../../../../src/core/model/spec';
import { adaptConfigToImage, type ImageTraits } from '../../../../src/topologies/servers/node-config';
import {
  isolateConfForTrial,
  isolateNodesConfForTrial,
} from '../../../../src/topologies/servers/trial-server';

const redis = (major: number, minor: number, module: string): ImageTraits => ({
  serverVersion: { product: 'redis', major, minor, full: '' },
  modulePaths: [module],
  moduleConf: `loadmodule ${module}\n`,
});

test('a change removes a setting under each of its names, and adds its lines once', () => {
  const change = { directivesToRemove: ['slave-priority'], linesToAdd: ['rename-command KEYS ""'] };
  const once = applyConfigChange('port 1\nreplica-priority 5\nSLAVE-PRIORITY 6\n', change);
  expect(once).toBe('port 1\nrename-command KEYS ""\n');
  expect(applyConfigChange(once, change)).toBe(once);
});

test("another image gets its own modules and permissions, and the user's additions stay", () => {
  const spec = { ...defaultSpec('cluster', 'c', 'redis'), auth: 'users' } as const;
  const [old, next] = [redis(7, 0, '/old.so'), redis(8, 4, '/new.so')];
  const conf = 'loadmodule /own.so\nuser replication on -@all +psync +get\nloadmodule /old.so\n';
  const changed = adaptConfigToImage(conf, 'data', spec, old, next);
  expect(changed).toBe(
    'loadmodule /own.so\nuser replication on -@all +psync +get +cluster|syncslots\nloadmodule /new.so\n',
  );
  expect(adaptConfigToImage(changed, 'data', spec, next, old)).toBe(conf);
});

test('a node that comes from Redis 6.2 allows DEBUG from its own machine, like a new one', () => {
  const upgraded = (conf: string) =>
    adaptConfigToImage(conf, 'data', undefined, redis(6, 2, ''), redis(7, 0, ''));
  expect(upgraded('port 1\n')).toMatch(/^enable-debug-command local$/m);
  expect(upgraded('enable-debug-command no\n')).not.toContain('local');
});

test('the guests of a sentinel with a password get the rights that another version knows', () => {
  const spec = { ...defaultSpec('sentinel', 's', 'redis'), auth: 'password' } as const;
  const [old, next] = [redis(7, 0, '/old.so'), redis(8, 4, '/new.so')];
  const conf = 'user default on nopass &* -@all +ping\n';
  const changed = adaptConfigToImage(conf, 'sentinel', spec, old, next);
  expect(changed).toBe('user default on nopass &* -@all +ping +client|setinfo\n');
  expect(adaptConfigToImage(changed, 'sentinel', spec, next, old)).toBe(conf);
});

test('a temporary server gets the address of no other node', () => {
  const conf = [
    'replicaof',
    'slaveof',
    'sentinel monitor m',
    'sentinel known-replica m',
    'sentinel known-sentinel m',
  ]
    .map((directive) => `${directive} 10.0.0.2 7001\n`)
    .join('');
  expect(isolateConfForTrial(conf, 12_000)).not.toMatch(/10\.0\.0\.2|7001/);
  const own = `${'a'.repeat(40)} 10.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-9\n`;
  const other = (place: string): string => `${'b'.repeat(40)} ${place} - 0 0 2 connected 10\n`;
  expect(isolateNodesConfForTrial(own + other('10.0.0.2:7001@17001,,tls-port=0 master'))).toBe(
    own + other(':0@0,,tls-port=0 master,noaddr'),
  );
});
