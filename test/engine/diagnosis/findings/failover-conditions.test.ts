// @module-tag docker
import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { type Diagnosis, diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { verifyAndDiagnose } from '../../../../src/diagnosis/findings/verify';
import { work } from '../../../fixtures/fixture';
import { SERVER, UserProject } from '../../../fixtures/user-project';
import { ensureImages } from '../../../lab/images';

const sentinel = (...lines: string[]): string[] => [
  'sh',
  '-c',
  `printf '%s\\n' '${lines.join("' '")}' >/data/s.conf; exec redis-sentinel /data/s.conf`,
];

const diagnose = async (project: UserProject, name: string): Promise<Diagnosis> =>
  diagnoseTopology(project.app, (await project.look(name)).id);

const doubtsOf = ({ failoverConditions: conditions = [] }: Pick<Diagnosis, 'failoverConditions'>): string[] =>
  conditions.flatMap(({ id, outcome }) => (outcome === 'confirmed' ? [] : `${id} ${outcome}`));

test('sentinels of Redis 6.2 that may not ask for votes fail the check, until they may', {
  tags: ['release'],
}, async () => {
  const image = 'redis:6.2';
  await ensureImages([image], () => {});
  const project = await UserProject.create();
  await project.service('a', SERVER, { image });
  await project.service('b', `${SERVER} --replicaof ${await project.ip('a')} 6379`, { image });
  await project.says('b', 'INFO replication', /link_status:up/);
  const command = sentinel(
    `sentinel monitor main ${await project.ip('a')} 6379 2`,
    'sentinel sentinel-user peer',
    'sentinel sentinel-pass secret',
    'user peer on >secret -@all +ping +client +sentinel|myid',
  );
  const names = ['s1', 's2'];
  for (const name of names) await project.service(name, command, { image });
  for (const name of names) await project.says(name, '-p 26379 ACL LOG', /publish/);

  const broken = await diagnose(project, 'a');
  expect(broken.findings[0]).toMatchObject({ rule: 'blocked-commands', severity: 'error' });
  expect(broken.topology.nodes.find(({ name }) => name.endsWith('s1'))?.evidence).toMatchObject({
    sentinelUsers: ['peer'],
    aclLog: [{ reason: 'command', object: 'publish', user: 'peer', host: await project.ip('s2') }],
  });
  const verified = await verifyAndDiagnose(project.app, broken.topology, false, work());
  expect(doubtsOf(verified)).toEqual(['votes violated']);
  expect(verified.checks.flatMap(({ what, outcome }) => (outcome === 'failed' ? render(what) : []))).toEqual([
    expect.stringContaining('IS-MASTER-DOWN-BY-ADDR'),
  ]);

  for (const name of names) await project.cli(name, '-p', '26379', 'ACL', 'SETUSER', 'peer', '+sentinel');
  const corrected = await diagnose(project, 'a');
  expect([corrected.health.level, doubtsOf(corrected)]).toEqual(['ok', []]);
});

test('a stopped replica is named as what cuts its own replica off, and logins that fail are counted', {
  tags: ['release'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.service('c', `${SERVER} --replicaof ${await project.ip('b')} 6379`);
  await project.says('c', 'INFO replication', /link_status:up/);
  await diagnose(project, 'a');
  await project.docker('kill', project.name('b'));
  await project.cli('a', 'AUTH', 'nobody', 'wrong');
  const { findings, topology } = await diagnose(project, 'a');
  expect(findings[0]?.rule).toBe('upstream-away');
  expect(topology.nodes.map(({ evidence }) => evidence?.errorCounts?.errorstat_WRONGPASS)).toContain(1);
});

test('a sentinel in the network of the master’s container could not replace it', async () => {
  const project = await UserProject.create();
  await project.pair();
  const command = sentinel(`sentinel monitor main ${await project.ip('a')} 6379 1`);
  await project.run('s', '--network', `container:${project.name('a')}`, 'redis:8.0', ...command);
  await project.says('s', '-p 26379 INFO sentinel', /slaves=1/);
  const { findings } = await diagnose(project, 'a');
  expect(findings.map(({ rule }) => rule)).toContain('sentinels-with-master');
});

test('the sentinels of two projects that claim one replica are mixed', { tags: ['release'] }, async () => {
  const project = await UserProject.create();
  const other = { project: project.name('blog') };
  await project.pair();
  await project.service('s1', sentinel(`sentinel monitor shop ${await project.ip('a')} 6379 1`));
  await project.says('s1', '-p 26379 INFO sentinel', /slaves=1/);
  await project.service('c', SERVER, other);
  await project.says('b', `REPLICAOF ${await project.ip('c')} 6379`, /OK/);
  await project.says('c', 'INFO replication', /state=online/);
  await project.service('s2', sentinel(`sentinel monitor blog ${await project.ip('c')} 6379 1`), other);
  await project.says('s2', '-p 26379 SENTINEL REPLICAS blog', /runid\n\w{40}/);
  expect((await diagnose(project, 's1')).findings[0]?.rule).toBe('mixed-groups');
});
