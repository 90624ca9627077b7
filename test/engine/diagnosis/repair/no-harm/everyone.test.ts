// @module-tag docker
import { createHash } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { SERVER, UserProject } from '../../../../fixtures/user-project';

vi.setConfig({ testTimeout: 180_000 });

/** A password that no file reveals. */
const HASHED = `user default on #${createHash('sha256').update('hidden').digest('hex')} ~* &* +@all`;

const MASTER = 'SENTINEL GET-MASTER-ADDR-BY-NAME main';

async function sentinel(project: UserProject, name: string, ...lines: string[]): Promise<void> {
  const file = [`sentinel monitor main ${await project.ip('a')} 6379 1`, ...lines].join('\n');
  await project.service(name, 'redis-sentinel /conf/server.conf', await project.config(file));
}

test('a failover stops for a locked sentinel that cannot be placed, and works once its password is given', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  const file = await project.config(
    `port 5000\nsentinel monitor main ${await project.ip('a')} 6379 1\n${HASHED}`,
  );
  await project.service('s', ['sh', '-c', 'eval p=sentinel; exec "redis"-$p /conf/server.conf'], file);
  await project.says('s', '-p 5000 -a hidden INFO', /slaves=1/);
  expect((await project.look('a')).nodes).toHaveLength(2);
  await expect(project.failOver('a')).rejects.toThrow(/-s, which cannot be queried without a password/);
  expect(await project.cli('a', 'ROLE')).toMatch(/^master/);

  expect((await project.logIn('a', { password: 'hidden' })).nodes).toHaveLength(3);
  await project.failOver('a');
  await project.says('s', `-p 5000 -a hidden ${MASTER}`, new RegExp(await project.ip('b')));
});

test('a failover names a sentinel that is out of sight, and goes ahead once that has stopped', async () => {
  const project = await UserProject.create();
  await project.pair();
  project.ignore.push(project.name('s'));
  await sentinel(project, 's');
  await project.says('s', '-p 26379 INFO', /slaves=1/);
  await expect(project.failOver('a')).rejects.toThrow(
    `cannot notify of a new master: ${await project.ip('s')}`,
  );
  await project.docker('kill', project.name('s'));
  expect(await project.failOver('a')).toMatch(/-b is now master/);
});

test('a failover succeeds despite a hidden minority sentinel and replicas that are locked or stopped', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.service(
    'locked',
    'redis-server /conf/server.conf',
    await project.config(`replicaof a 6379\n${HASHED}`),
  );
  await project.service('stopped', `${SERVER} --replicaof a 6379`);
  await project.says('a', 'INFO replication', /(state=online.*){3}/s);
  project.ignore.push(project.name('s3'));
  for (const name of ['s1', 's2', 's3']) await sentinel(project, name);
  for (const name of ['s1', 's2']) await project.says(name, '-p 26379 INFO', /slaves=3,sentinels=3/);
  await project.docker('stop', project.name('stopped'));
  expect(await project.failOver('a')).toMatch(
    /-b is now master.*-locked could not be reconfigured, so it still replicates/,
  );
  await project.says('s3', `-p 26379 ${MASTER}`, new RegExp(await project.ip('b')));
  await project.cli('b', 'SET', 'after', 'copied');
  await project.says('locked', '-a hidden GET after', /copied/);
});

test('a master that only lacks our password is not replaced as if it were lost', async () => {
  const project = await UserProject.create();
  await project.service('a', 'redis-server /conf/server.conf', await project.config(HASHED));
  await project.service('b', `${SERVER} --replicaof a 6379 --masterauth hidden`);
  await project.says('b', 'INFO replication', /link_status:up/);
  await expect(project.failOver('b')).rejects.toThrow(/-a cannot be queried without a password/);
  expect(await project.cli('a', '-a', 'hidden', 'ROLE')).toMatch(/^master/);
});

test('the password of a sentinel is found in the file that a script for several roles has made', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  const folder = await project.folder({
    watch: `port 5000\nrequirepass found\nsentinel monitor main ${await project.ip('a')} 6379 1`,
    'run.sh':
      'cp /in/$1 my.conf\ncase $1 in\n  data) redis-server my.conf ;;\n  *) redis-sentinel my.conf ;;\nesac',
  });
  await project.service('s', 'sh /in/run.sh watch', { mount: `${folder}:/in` });
  await project.says('s', '-p 5000 -a found INFO', /slaves=1/);
  expect(project.inShort(await project.look('a'))).toEqual(['a master', 'b replica', 's sentinel']);
});

test('a sentinel that obeys but cannot save does not make a failover fail', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  const file = await project.file('s.conf', `sentinel monitor main ${await project.ip('a')} 6379 1`);
  await project.service('s', 'redis-sentinel /etc/s.conf', {
    mount: `${file}:/etc/s.conf`,
    image: 'redis:8',
  });
  await project.says('s', '-p 26379 INFO', /slaves=1/);
  expect(await project.failOver('a')).toMatch(
    /-b is now master.*-s, this change lasts only until the next restart/,
  );
  await project.says('s', `-p 26379 ${MASTER}`, new RegExp(await project.ip('b')));
});

test('the master of another project at the address of a former replica stays a topology of its own', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.service('other', `${SERVER} --requirepass its-own`, { project: project.name('two') });
  await sentinel(project, 's', `sentinel known-replica main ${await project.ip('other')} 6379`);
  await project.says('s', '-p 26379 INFO', /slaves=2/);
  expect(project.inShort(await project.look('a'))).toEqual(['a master', 'b replica', 's sentinel']);
  expect(project.inShort(await project.look('other'))).toEqual(['other master']);
});

test('services with a mistyped master stay with their siblings', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  await project.service('master', SERVER);
  await project.service('replica-1', `${SERVER} --replicaof master 6379`);
  await project.service('replica-2', `${SERVER} --replicaof master.invalid 6379 --no-such-option 1`);
  for (const [name, host] of Object.entries({ s1: await project.ip('master'), s2: 'master.invalid' }))
    await project.service(
      name,
      'redis-sentinel /conf/server.conf',
      await project.config(`sentinel monitor main ${host} 6379 2`),
    );
  await project.says('s1', '-p 26379 INFO', /slaves=1/);
  await project.docker('wait', project.name('s2'), project.name('replica-2'));
  expect(project.inShort(await project.look('master'))).toEqual([
    'master master',
    'replica-1 replica',
    'replica-2 exited',
    's1 sentinel',
    's2 exited',
  ]);
});
