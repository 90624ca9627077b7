import { expect, test } from 'vitest';
import { isComposeFileName } from '../../../../src/compose/lint/project-of-file';
import { BROKEN, Folder, THE_REST, WORKING } from './folder';
import { compose, type Files, server } from './project';

const MASTER = compose({ master: '' });
const REPLICA = compose({ replica: server('--replicaof master 6379') });
const OVERLAY = 'services:\n  replica:\n    command: redis-server --replicaof master 6379 --appendonly yes\n';
const extending = (file: string): string =>
  `${MASTER}  replica:\n    extends: {file: ${file}, service: replica}\n`;

test('the usual names of Compose files are known, and no others', () => {
  const usual = ['compose.yaml', 'docker-compose.prod.yml', 'redis-compose.yml', 'redis.compose.yaml'];
  const others = ['decompose.yml', 'compose.json', 'values.yaml', 'compose.yaml.bak', 'composer.yml'];
  expect([...usual, ...others].filter(isComposeFileName)).toEqual(usual);
});

test.each<[string, Files, string[], string[]]>([
  [
    'a search goes into folders, but not into those of other people',
    { 'a/compose.yaml': WORKING, 'b/c/redis-compose.yml': WORKING, 'node_modules/d/compose.yaml': BROKEN },
    [],
    ['a/compose.yaml', 'b/c/redis-compose.yml'],
  ],
  ...[[], ['compose.yaml'], ['compose.override.yaml'], ['.', 'compose.yaml']].map(
    (args): [string, Files, string[], string[]] => [
      `the default file and its override are one project, for [${args}]`,
      { 'compose.yaml': BROKEN, 'compose.override.yaml': OVERLAY },
      args,
      ['compose.yaml compose.override.yaml'],
    ],
  ),
  [
    '-f takes no override',
    { 'compose.yaml': WORKING, 'compose.override.yaml': BROKEN },
    ['-f', 'compose.yaml'],
    ['compose.yaml'],
  ],
  [
    '-f can be repeated',
    { 'a.yml': BROKEN, 'b.yml': OVERLAY },
    ['-f', 'a.yml', '-f', 'b.yml'],
    ['a.yml b.yml'],
  ],
  ['a named file may have any name', { 'stack.yml': WORKING }, ['stack.yml'], ['stack.yml']],
  [
    'an overlay lies on the default file, without the override for development',
    { 'compose.yaml': WORKING, 'compose.override.yaml': BROKEN, 'compose.prod.yaml': OVERLAY },
    ['compose.prod.yaml'],
    ['compose.yaml compose.prod.yaml'],
  ],
  [
    'an overlay prefers the file that it is named after',
    { 'compose.yaml': BROKEN, 'compose.ha.yaml': WORKING, 'compose.ha.prod.yaml': OVERLAY },
    ['compose.ha.prod.yaml'],
    ['compose.ha.yaml compose.ha.prod.yaml'],
  ],
  [
    'a file whose replica names a service of the default file is an overlay',
    { 'compose.yaml': MASTER, 'compose.replica.yaml': REPLICA },
    [],
    ['compose.yaml compose.replica.yaml', 'compose.yaml'],
  ],
  [
    'so is one that names it in a mounted file',
    {
      'compose.yaml': MASTER,
      'compose.replica.yaml': compose({ replica: [server('/r.conf'), 'volumes: [./r.conf:/r.conf]'] }),
      'r.conf': 'replicaof master 6379\nprotected-mode no\n',
    },
    ['compose.replica.yaml'],
    ['compose.yaml compose.replica.yaml'],
  ],
  [
    'so is one that depends on it',
    { 'compose.yaml': WORKING, 'compose.app.yaml': compose({ app: ['image: app', 'depends_on: [master]'] }) },
    ['compose.app.yaml'],
    ['compose.yaml compose.app.yaml'],
  ],
  [
    'a complete file beside the default one is a project of its own',
    { 'compose.yaml': BROKEN, 'compose.ha.yaml': WORKING },
    ['compose.ha.yaml'],
    ['compose.ha.yaml'],
  ],
  ...[[], ['replica/compose.yaml']].map((args): [string, Files, string[], string[]] => [
    `an included file is judged with the file that includes it, for [${args}]`,
    { 'compose.yaml': `include: [replica/compose.yaml]\n${MASTER}`, 'replica/compose.yaml': REPLICA },
    args,
    ['compose.yaml'],
  ]),
  ...[[], ['compose.common.yaml']].map((args): [string, Files, string[], string[]] => [
    `an extended file is judged with the file that extends it, for [${args}]`,
    { 'compose.ha.yaml': extending('compose.common.yaml'), 'compose.common.yaml': REPLICA },
    args,
    ['compose.ha.yaml'],
  ]),
  [
    'a default file stays a project when another extends one of its services',
    { 'compose.yaml': extending('a/compose.yaml'), 'a/compose.yaml': WORKING },
    [],
    ['a/compose.yaml', 'compose.yaml'],
  ],
  [
    'COMPOSE_FILE may name any files, in another folder',
    {
      '.env': 'COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=d/a.yml,d/b.yml\nHOST=master\n',
      'd/.env': 'HOST=127.0.0.1\n',
      'd/a.yml': compose({ master: [server('/m.conf'), 'volumes: [./m.conf:/m.conf]'] }),
      'd/m.conf': 'protected-mode no\n',
      'd/b.yml': compose({ replica: server('--replicaof $HOST 6379') }),
    },
    [],
    ['d/a.yml d/b.yml'],
  ],
])('%s', async (_, files, args, expected) => {
  const { projects, ...rest } = await new Folder(files).json(...args);
  expect(projects.map((project) => project.files.join(' '))).toEqual(expected);
  expect(rest).toMatchObject({ errors: 0, unreadable: [], notChecked: [] });
});

test('an overlay without its base is not judged, and the result says so', async () => {
  const { code, stdout } = await new Folder({ 'compose.prod.yaml': OVERLAY }).lint();
  expect(stdout).toContain('Not checked: compose.prod.yaml, which is no project by itself');
  expect(stdout).not.toContain('No problems');
  expect(code).toBe(0);
});

test('a problem of a file that two projects share is printed and counted once', async () => {
  const { stdout } = await new Folder({
    'compose.yaml': BROKEN,
    'compose.prod.yaml': 'services: {replica: {restart: always}}',
  }).lint();
  expect(stdout.match(/\[master-address\]/g)).toHaveLength(1);
  expect(stdout).toContain('1 error found in 2 projects.');
});

test('a file of the first format cannot be read, and the message says what to change', async () => {
  const { code, stdout } = await new Folder({ 'compose.yaml': 'master:\n  image: redis\n' }).lint();
  expect(code).toBe(2);
  expect(stdout).toMatch(/compose.yaml:1:1.*first Compose format.*“services:”/s);
});

test.each([
  ['nothing is indented', 'services:\nreplica:\nimage: redis\n', 3],
  ['a service is not indented', 'services:\nreplica:\n  image: redis\n', 2],
  ['its settings are not indented', 'services:\n  replica:\n  image: redis\n', 3],
  ['the services are a list', 'services:\n  - replica:\n      image: redis\n', 2],
])('a file cannot be read if %s', async (_, content, line) => {
  const { code, stdout } = await new Folder({ 'compose.yaml': content }).lint();
  expect(code).toBe(2);
  expect(stdout).toMatch(new RegExp(`compose.yaml:${line}:.*indent`, 's'));
});

test('a service outside of “services:”, beside correct ones, is named as not checked', async () => {
  const { code, stdout } = await new Folder({
    'compose.yaml': 'x-base: {image: redis}\nservices:\n  master: {image: redis}\nreplica: {image: redis}\n',
  }).lint();
  expect(code).toBe(0);
  expect(stdout).toMatch(/not checked.*replica, which is not indented under “services:”/is);
  expect(stdout).not.toContain('x-base');
});

test('a service inside another one is named as not checked, but its settings are not', async () => {
  const { code, stdout } = await new Folder({
    'compose.yaml': [
      'x-base: &base {image: redis}',
      'services:',
      '  master:',
      '    <<: *base',
      '    environment: {image: logo.png}',
      '    replica: {image: redis, command: --replicaof master 6379}',
    ].join('\n'),
  }).lint();
  expect(code).toBe(0);
  expect(stdout).toMatch(/not checked.*replica, which is indented as a setting of master/is);
  expect(stdout).not.toMatch(/<<|environment|No replication/);
});

test('a service or volume may be named image or build', async () => {
  const { code, stdout } = await new Folder({
    'compose.yaml': 'services: {image: {image: redis}, build: {image: redis}}',
    'compose.override.yaml': 'services:\nvolumes: {build: {}}',
  }).lint();
  expect([code, stdout.trim()]).toEqual([0, `No problems found in 1 project. ${THE_REST}`]);
});

test('an empty file is named as such', async () => {
  const { notChecked } = await new Folder({ 'compose.yaml': '' }).json();
  expect(notChecked).toEqual(['compose.yaml, which defines no services']);
});

test('the folders of CI are searched', async () => {
  expect((await new Folder({ '.github/docker-compose.yml': BROKEN }).json()).errors).toBe(1);
});
