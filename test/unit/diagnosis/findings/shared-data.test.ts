import { expect, test } from 'vitest';
import type { ContainerMount } from '../../../../src/core/model/observed/evidence/container';
import type { ObservedSettings } from '../../../../src/core/model/observed/evidence/settings';
import { render } from '../../../../src/core/model/text';
import {
  changed,
  config,
  container,
  findingsOf,
  replication,
  withEvidence,
} from '../../../fixtures/offline/broken';

interface Server {
  readonly settings?: ObservedSettings;
  readonly mount?: Partial<ContainerMount>;
  readonly dir?: string;
}

const DEFAULTS: ObservedSettings = {
  save: '3600 1',
  dbfilename: 'dump.rdb',
  appendonly: 'no',
  appenddirname: 'aof',
  appendfilename: 'a.aof',
  'cluster-config-file': 'nodes.conf',
};

const server = ({ settings, mount, dir = '/data' }: Server) =>
  withEvidence({
    config: { ...config, dir },
    settings: { ...DEFAULTS, ...settings },
    container: {
      ...container,
      mounts: [{ type: 'bind', destination: '/data', source: '/srv', writable: true, ...mount }],
    },
  });

const remarksOn = (master: Server, replica: Server) =>
  findingsOf(changed(replication(), { n0: server(master), n1: server(replica) })).filter(
    ({ rule }) => rule === 'shared-data',
  );

const AOF: ObservedSettings = { appendonly: 'yes', save: '' };

test.each<[string, Server, Server, string]>([
  ['the defaults', {}, {}, '/srv/dump.rdb'],
  ['other ways to one folder', { dir: '/data/a' }, { mount: { source: '/srv/a/' } }, '/srv/a/dump.rdb'],
  ['append-only files', { settings: AOF }, { settings: AOF }, '/srv/aof/a.aof'],
  ['a snapshot that the master only loads', { settings: { save: '' } }, {}, '/srv/dump.rdb'],
  [
    'one cluster file',
    { settings: { 'cluster-enabled': 'yes' } },
    { settings: { 'cluster-enabled': 'yes', dbfilename: 'b.rdb' } },
    '/srv/nodes.conf',
  ],
])('servers with %s get a remark', (_, master, replica, place) => {
  expect(remarksOn(master, replica).map(({ severity, what }) => [severity, render(what)])).toEqual([
    ['info', `n0, n1 store their data in the same place: ${place}`],
  ]);
});

const part = (subpath: string): Server => ({ mount: { type: 'volume', source: 'v', subpath } });

const IN_MEMORY: Server = { mount: { type: 'tmpfs', source: '' } };

test.each<[string, Server, Server]>([
  ['different file names', {}, { settings: { dbfilename: 'b.rdb' } }],
  [
    'different append-only files and no snapshots',
    { settings: AOF },
    { settings: { ...AOF, appenddirname: 'b' } },
  ],
  ['different folders of one mount', { dir: '/data/a' }, { dir: '/data/b' }],
  ['different parts of one volume', part('a'), part('b')],
  ['a tmpfs each', IN_MEMORY, IN_MEMORY],
  ['a snapshot that nobody can write', { mount: { writable: false } }, { mount: { writable: false } }],
])('servers with %s get none', (_, master, replica) => {
  expect(remarksOn(master, replica)).toEqual([]);
});
