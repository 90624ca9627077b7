// @module-tag docker

import { createHash } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { type Failure, formatFailure } from '../../../../../src/core/model/failure';
import { render } from '../../../../../src/core/model/text';
import { planRepairs } from '../../../../../src/diagnosis/repair/preview-repairs';
import { repairTopology } from '../../../../../src/diagnosis/repair/repair';
import { work } from '../../../../fixtures/fixture';
import { Repairer } from '../../../../fixtures/repairer';
import { SERVER, UserProject } from '../../../../fixtures/user-project';
import { runPrinted } from '../run-printed';

vi.setConfig({ testTimeout: 180_000 });

const WITH_FILE = 'redis-server /conf/server.conf --repl-diskless-sync-delay 0';

const hashed = (password: string): string => `#${createHash('sha256').update(password).digest('hex')}`;

const USERS = `user default off
user admin on ${hashed('admin-pw')} ~* &* +@all
user sync on ${hashed('sync-pw')} +psync +replconf +ping
`;

const ADMIN = { user: 'admin', password: 'admin-pw' };

/** @returns a function that reads the replica's file */
async function start(
  project: UserProject,
  master: string,
  replica: string,
  options = '',
): Promise<() => Promise<string>> {
  await project.service('a', WITH_FILE, await project.config(master));
  const file = await project.config(replica);
  await project.service('b', WITH_FILE + options, file);
  return file.read;
}

test('a replica that lacks only masteruser gets that one line, and connects after a restart too', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  const before = '# mine\r\nreplicaof a 6379\r\nmasterauth sync-pw\r\n';
  const read = await start(project, USERS, before);
  await project.logIn('b', ADMIN);
  expect(await project.repair('b')).not.toMatch(/restart/);
  expect(await read()).toBe(`${before}masteruser sync\r\n`);
  await project.docker('restart', project.name('b'));
  await project.says('b', 'INFO replication', /link_status:up/);
});

test('the administrator is not put in place of a user whose password is unknown', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  const before = 'replicaof a 6379\nmasteruser sync\nmasterauth typo\n';
  const read = await start(project, USERS, before);
  await project.logIn('b', ADMIN);
  const refusal = await project.repair('b').catch((error: Failure) => formatFailure(error));
  expect(refusal).toMatch(/No configuration file has credentials/);
  expect(await read()).toBe(before);
  expect(await project.cli('b', 'CONFIG', 'GET', 'masterauth')).toMatch(/typo$/);

  await runPrinted(refusal, 'sync-pw\n');
  await project.says('b', 'INFO replication', /link_status:up/);
  expect(await project.cli('b', 'CONFIG', 'GET', 'masteruser')).toMatch(/sync$/);
});

test('a password that we were given connects the replica, but reaches no file, even at a failover', async () => {
  const project = await UserProject.create();
  const read = await start(project, `user default on ${hashed('given')} ~* &* +@all`, 'replicaof a 6379\n');
  await project.logIn('b', { password: 'given' });
  expect(await project.repair('b')).toMatch(/lasts only until the next restart, because the password/);
  await project.says('b', 'INFO replication', /link_status:up/);
  expect(await read()).toBe('replicaof a 6379\n');
  await project.failOver('b', { acceptLoss: true });
  expect(await read()).toBe('');
  await project.docker('restart', project.name('a'));
  await project.says('a', '-a given INFO replication', /link_status:up/);
});

test.each([
  ['there is no configuration file', `${SERVER} --replicaof a 6379`, ''],
  ['the container’s command sets another value', `${WITH_FILE} --masterauth typo`, ''],
  ['the configuration file cannot be written', WITH_FILE, ':ro'],
  ['a start script', ['sh', '-c', 'cp /conf/server.conf my.conf; exec redis-server my.conf'], ''],
])(
  'plan and result say that a restart undoes a repair: %s',
  { tags: ['release'] },
  async (reason, command, mode) => {
    const project = await UserProject.create();
    await project.service('a', WITH_FILE, await project.config('requirepass secret'));
    const { mount } = await project.config('replicaof a 6379\n');
    await project.service('b', command, { mount: mount + mode });
    const { plans } = await planRepairs(project.app, (await project.look('b')).id, {});
    const shown = plans.flatMap(({ plan }) => [...plan.sideEffects, ...plan.steps.map(({ what }) => what)]);
    expect(shown.map((line) => render(line)).join()).toContain(reason);
    expect(shown.map((line) => render(line)).join()).not.toContain('saved');
    expect(await project.repair('b')).toContain(reason);
    await project.says('b', 'INFO replication', /link_status:up/);
    await project.docker('restart', project.name('b'));
    await project.says('b', 'CONFIG GET masterauth', /^masterauth(\ntypo)?$/);
  },
);

test('a failover leaves a file alone that several nodes start with', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  const file = await project.config('maxmemory 50mb\n');
  await project.service('a', WITH_FILE, file);
  await project.service('b', `${WITH_FILE} --replicaof a 6379`, file);
  await project.says('b', 'INFO replication', /link_status:up/);
  expect(await project.failOver('a')).toMatch(/could not be saved on .*-b, .*-a/);
  expect(await file.read()).toBe('maxmemory 50mb\n');
});

test('a sentinel that has to monitor anew keeps its own login', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  const users = `${USERS}user watch on ${hashed('watch-pw')} &* +@all -@write\n`;
  await project.service('master', WITH_FILE, await project.config(users));
  const file = await project.config(
    'sentinel monitor main 127.0.0.1 6379 1\nsentinel auth-user main watch\nsentinel auth-pass main watch-pw\n',
  );
  await project.service('s', 'redis-sentinel /conf/server.conf', file);
  await project.logIn('master', ADMIN);
  await project.repair('master');
  await project.says('master', '--user admin -a admin-pw CLIENT LIST', /name=sentinel-.* user=watch/);
  expect(await file.read()).not.toContain('admin');
});

test('a sentinel gets a password that we were given if no other will do, and plan and result say that it stores it', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.service(
    'master',
    WITH_FILE,
    await project.config(`user default on ${hashed('given')} ~* &* +@all`),
  );
  const file = await project.config(
    'sentinel resolve-hostnames yes\nsentinel monitor main master 6379 1\nsentinel down-after-milliseconds main 1000\n',
  );
  await project.service('s', 'redis-sentinel /conf/server.conf', file);
  await project.says('s', '-p 26379 INFO sentinel', /status=.down/);
  await project.logIn('master', { password: 'given' });
  const warning = `These sentinels store the password as plain text in their configuration files: ${project.name('s')}.`;
  const { plans } = await planRepairs(project.app, (await project.look('master')).id, {});
  expect(plans.flatMap(({ plan }) => plan.sideEffects.map((line) => render(line))).join()).toContain(warning);
  expect(await project.repair('master')).toContain(warning);
  await project.says('s', '-p 26379 INFO sentinel', /status=ok/);
  expect(await file.read()).toMatch(/auth-pass main "?given/);
});

test('for mere advice, a container is recreated only if the finding is named', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --dir /tmp --appendonly yes`);
  await project.says('a', 'SET k v', /OK/);
  const containerId = () => project.docker('inspect', '-f', '{{.Id}}', project.name('a'));
  const before = await containerId();
  const [, finding] = /only if you specify it by name: (.*)/.exec(await project.repair('a')) ?? [];
  expect(await containerId()).toBe(before);
  await repairTopology(project.app, project.of('a').id, { findingNameOrId: finding }, work());
  expect(await containerId()).not.toBe(before);
});

test('a repair that times out says what is in its way', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  await project.service('master', `${SERVER} --protected-mode yes`);
  await project.service('b', `${SERVER} --replicaof master 6380`);
  const { id } = await project.look('b');
  const repairer = new Repairer(project.monitor);
  const repair = {
    kind: 'repoint',
    replicas: [project.node('b').id],
    master: project.node('master').id,
  } as const;
  await expect(repairer.repair(id, repair).finally(() => repairer.dispose())).rejects.toThrow(
    /Timed out.*protected.mode/,
  );
});

test('a password that was in no file goes into none', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --requirepass secret`);
  const file = await project.config('replicaof a 6379\n');
  await project.service('b', WITH_FILE, file);
  expect(await project.repair('b')).toContain('the password is not written to a file');
  await project.says('b', 'INFO replication', /link_status:up/);
  expect(await file.read()).toBe('replicaof a 6379\n');
});

test('a wrong port is corrected without replacing the host name', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  const read = await start(project, 'port 6380', 'replicaof a 6379\n');
  expect(await project.repair('b')).toContain('Saved in the configuration file');
  expect(await read()).toBe('replicaof a 6380\n');
  expect(
    Number(await project.docker('exec', project.name('b'), 'stat', '-c', '%Y', '/conf/server.conf')),
  ).toBeGreaterThan(0);
});

test('what a sentinel has saved in a mounted folder is not left for the user to edit', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.service('a', WITH_FILE, await project.config('requirepass current'));
  const file = await project.config(
    `sentinel monitor main ${await project.ip('a')} 6379 1\nsentinel auth-pass main old`,
  );
  await project.service('s', 'redis-sentinel /conf/server.conf', file);
  const { manualEdits: edits } = await repairTopology(project.app, (await project.look('a')).id, {}, work());
  expect(await file.read()).toContain('auth-pass main current');
  expect(edits).toEqual([]);
});
