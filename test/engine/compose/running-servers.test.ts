// @module-tag docker
// What the running servers tell about their files.
import { expect, test } from 'vitest';
import { ComposeProject } from '../../fixtures/compose-project';

const nextStartOf = async (project: ComposeProject, service: string) =>
  JSON.parse((await project.lab('status', service, '--json')).stdout).nextStart;

test('a choice is patched after our repair has changed it, and not after somebody else has', {
  tags: ['release'],
}, async () => {
  const compose = `services:
  master:
    image: redis:8.0
    command: redis-server --repl-diskless-sync-delay 0
  replica:
    image: redis:8.0
    command: redis-server --replicaof master 6379 --replica-read-only no
`;
  const project = await ComposeProject.start({ 'compose.yaml': compose });
  await project.says('replica', 'INFO replication', /link_status:up/);
  await project.cli('replica', 'CONFIG', 'SET', 'replica-read-only', 'yes');
  const byHand = await project.lab('repair', 'master', '--write');
  expect([byHand.code, byHand.stdout]).toEqual([
    0,
    expect.stringContaining('runs with “replica-read-only yes”'),
  ]);
  expect(await project.read('compose.yaml')).toBe(compose);

  await project.cli('replica', 'CONFIG', 'SET', 'replica-read-only', 'no');
  const [name = ''] = /writable-replica-\w+/.exec((await project.lab('repair', 'master')).stdout) ?? [];
  expect((await project.lab('repair', 'master', name, '--yes')).code).toBe(0);
  expect((await project.lab('repair', 'master', '--write')).code).toBe(0);
  expect(await project.read('compose.yaml')).toBe(compose.replace('only no', 'only yes'));
});

test('a server whose program adds arguments of its own is not patched', async () => {
  const project = await ComposeProject.start({
    Dockerfile: [
      'FROM redis:7.0',
      'RUN mkdir -p /opt/own && printf \'#!/bin/sh\\nexec /usr/local/bin/redis-server "$@" --replicaof master 6379\\n\' > /opt/own/redis-server',
      'RUN chmod +x /opt/own/redis-server',
      'ENV PATH=/opt/own:$PATH',
      'ENTRYPOINT []',
    ].join('\n'),
    'compose.yaml': `services:
  master:
    image: redis:7.0
    command: redis-server --repl-diskless-sync-delay 0
  replica:
    build: .
    command: redis-server --replicaof localhost 6379
`,
  });
  await project.says('replica', 'INFO replication', /link_status:up/);
  expect(await nextStartOf(project, 'replica')).toMatchObject({
    problems: [],
    notChecked: [expect.stringContaining('the running server has another “replicaof”')],
  });
});

test('a shell under an init process is seen to keep the server from saving', {
  tags: ['release'],
}, async () => {
  const project = await ComposeProject.start({
    'compose.yaml': `services:
  cache:
    image: redis:8.0
    init: true
    volumes: [data:/data]
    command: sh -c "echo starting; redis-server"
volumes: {data: {}}
`,
  });
  await project.says('cache', 'SET key value', /OK/);
  expect((await nextStartOf(project, 'cache')).problems).toMatchObject([
    { losesData: true, what: expect.stringContaining('a shell keeps the stop signal') },
  ]);
  await project.downAndUp();
  await project.says('cache', 'DBSIZE', /^0$/);
});
