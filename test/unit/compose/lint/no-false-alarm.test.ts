import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { WORKING_PROJECTS } from '../../../engine/compose/working-projects';
import { compose, found, gaps, linterOf, MASTER_AT, SUBNET, server } from './project';

// test/engine/compose starts these, and sees them work.
test.each(Object.entries(WORKING_PROJECTS))('a working project has no error: %s', (_, { files }) => {
  const own = Object.entries(files).map(([name, content]) => [name, content.replaceAll('NET.', '10.215.0.')]);
  const { problems, redisServiceNames: services } = linterOf(Object.fromEntries(own)).result;
  expect(services.length).toBeGreaterThan(1);
  expect(
    problems.filter(({ severity }) => severity === 'error').map(({ message: what }) => render(what)),
  ).toEqual([]);
});

describe('nothing is said about', () => {
  test.each(
    Object.entries({
      'a project without Redis': compose({ db: 'image: postgres', app: 'image: node' }),
      'one plain server, whatever its settings': compose({
        cache: server('--bind 127.0.0.1 --daemonize yes'),
        app: 'image: node',
      }),
      'one server and its dashboard': compose({
        redis: server('/no.conf'),
        'redis-commander': 'image: rediscommander/redis-commander',
      }),
      'two independent servers': compose({ cache: server('--requirepass a-password'), queue: '' }),
      'two pairs with different passwords': compose({
        a: server('--requirepass first-word'),
        b: server('--replicaof a 6379 --masterauth first-word'),
        c: server('--requirepass second-word'),
        d: server('--replicaof c 6379 --masterauth second-word'),
      }),
      'a chain of replicas': compose({
        a: '',
        b: server('--replicaof a 6379'),
        c: server('--replicaof b 6379'),
      }),
      'an alias from “links”': compose({ a: '', b: ['links: [a:boss]', server('--replicaof boss 6379')] }),
      'the name of a container': compose({ a: '', b: server('--replicaof p-a-1 6379') }),
      'a published port at this machine’s address': compose({
        a: 'ports: ["7001:6379"]',
        b: server('--replicaof 192.168.1.5 7001'),
      }),
      'a published port at the default bridge': compose({
        a: 'ports: ["7001:6379"]',
        b: server('--replicaof 172.17.0.1 7001'),
      }),
      'servers on the network of the host': compose({
        a: 'network_mode: host',
        b: ['network_mode: host', server('--port 6380 --replicaof 127.0.0.1 6379')],
      }),
    }),
  )('%s', (_, files) => {
    expect([found(files), gaps(files)]).toEqual([[], []]);
  });
});

test('the second start of a sentinel that saves its file is listed as not checked', () => {
  const sentinel = ['volumes: [.:/data]', 'command: redis-sentinel s.conf'];
  const files = {
    'compose.yaml': compose({ master: MASTER_AT, sentinel }, SUBNET),
    's.conf': 'sentinel monitor main 10.5.0.10 6379 1\n',
  };
  expect(gaps(files)).toEqual([expect.stringMatching(/^a second start of sentinel/)]);
});

test.each([
  ['a master elsewhere', { copy: server('--replicaof db.example.com 6379') }, /outside the project/],
  ['a proxy', { lb: 'image: haproxy', a: '', b: server('--replicaof lb 9000') }, /not known what lb starts/],
  ['a script', { a: '', b: 'command: sh -c "eval redis-server"' }, /the settings of b/],
  ['a whole cluster in one container', { all: 'image: someone/redis-cluster' }, /the settings of all/],
  [
    'servers that a script connects',
    { master: '', replica: '', init: 'command: redis-cli -h replica replicaof master 6379' },
    /init/,
  ],
  ['an image of somebody else', { a: '', 'redis-2': 'image: someone/redis-node' }, /the settings of redis-2/],
])('%s is listed as not checked', (_, services, gap) => {
  expect(found(compose(services))).toEqual([]);
  expect(gaps(compose(services)).join()).toMatch(gap);
});
