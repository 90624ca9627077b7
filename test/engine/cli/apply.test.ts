import { afterAll, beforeAll, expect, test } from 'vitest';
import { deleteBackup } from '../../../src/topologies/backup/create-backup';
import { savedVolumes } from '../../fixtures/backup-remains';
import { backupsOf } from '../../fixtures/checked-data';
import { cli, start, succeed } from '../../fixtures/command-line';
import { dataSet } from '../../fixtures/generated-data/data-set';
import { dataPorts } from '../../fixtures/generated-data/round-trip';
import { writeData } from '../../fixtures/generated-data/servers';
import { type ProjectFile, ProjectFolder } from './project-folder';

const project = new ProjectFolder();
const { fixture } = project;
let file: ProjectFile;

beforeAll(async () => {
  file = await project.file('replication', { replicas: 0 });
  await succeed('up', file.path);
  await writeData(dataPorts(await project.look(file.name)), (features) =>
    dataSet(2, { ...features, databases: false }),
  );
});
afterAll(() => project.dispose());

const apply = async (...args: string[]): Promise<unknown> =>
  JSON.parse(await succeed('--json', 'apply', ...args));

async function refusal(...args: string[]): Promise<string> {
  const { code, stderr } = await cli('apply', ...args);
  expect(code).toBe(1);
  return stderr;
}

/** The memory limit of each node, in MB. */
async function limits(): Promise<number[]> {
  const { nodes } = await project.look(file.name);
  const replies = await Promise.all(nodes.map((node) => fixture.run(node, 'CONFIG', 'GET', 'maxmemory')));
  return replies.map((reply) => Number((reply as string[])[1]) / 2 ** 20);
}

test('“up” and a dry run only report an edit; “apply” makes it, once', async () => {
  file.edit({ replicas: 1, maxmemoryMb: 64 });
  expect(await cli('up', file.path)).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(
      /differs from its topology file .*replicas: 0 → 1.*\n.*redis-topology-lab apply '.*my project/,
    ),
  });
  const differences = expect.arrayContaining([
    { field: 'replicas', from: '0', to: '1' },
    { field: 'maxmemoryMb', from: '', to: '64' },
  ]);
  expect(await apply(file.path, '--dry-run')).toMatchObject({ dryRun: true, differences });
  expect(await limits()).toEqual([0]);
  expect(await apply(file.path)).toMatchObject({ changed: true, differences });
  expect(await limits()).toEqual([64, 64]);
  expect(await apply(file.path)).toMatchObject({ changed: false, differences: [] });
  expect(await cli('up', file.path)).toMatchObject({ code: 0, stderr: '' });

  await succeed('cli', file.name, 'CONFIG', 'SET', 'maxmemory', '70mb');
  expect((await cli('up', file.path)).stderr, 'changed by hand').toMatch(/maxmemoryMb: .*70.* → 64/);
  await apply(file.name, '--set', 'maxmemoryMb=null');
  expect(await limits()).toEqual([0, 0]);
});

test('a file is not applied to a missing topology, nor to that of another file unless it is named', {
  tags: ['release'],
}, async () => {
  const other = await project.file('replication', { replicas: 5 });
  expect(await refusal(other.path)).toContain('To create it: redis-topology-lab up');
  other.edit({ name: file.name });
  expect(await refusal(other.path)).toContain(`add --to ${file.name}`);
  expect(await succeed('apply', other.path, '--to', file.name, '--dry-run')).toContain('→ 5');
});

test('apply refuses a change of shape, and --copy-to creates a copy in the new shape with all data', {
  tags: ['release'],
}, async () => {
  const wanted = await project.contents(file.name);
  const copy = (await fixture.spec('cluster', 'redis:8.0')).name;
  file.edit({ shape: 'cluster', masters: 2 });
  expect(await refusal(file.path)).toMatch(/shape: replication → cluster.*--copy-to NAME/);
  expect(await refusal(file.path, '--copy-to', file.name)).toContain('There is already a topology');
  expect(await apply(file.path, '--copy-to', copy)).toMatchObject({
    copy: { shape: 'cluster' },
    keys: wanted.size - 1,
  });
  expect(await project.contents(copy)).toEqual(wanted);
  expect(await project.contents(file.name)).toEqual(wanted);
  expect(await savedVolumes(await fixture.engine(), file.name)).toEqual([]);

  file.edit({ shape: 'cluster', masters: 2, name: copy });
  expect(await apply(file.path)).toMatchObject({ changed: false });
  await succeed('down', file.path);
});

test('a copy that is canceled while its data is loaded leaves nothing', { tags: ['release'] }, async () => {
  const copy = (await fixture.spec('replication', 'redis:8.0')).name;
  const copying = start('--verbose', 'apply', file.name, '--replicas', '0', '--copy-to', copy);
  for await (const line of copying.lines) if (line.startsWith(`Loading ${file.name}`)) break;
  copying.child.kill('SIGINT');
  expect(await copying.ended).toMatchObject({ code: 130 });
  expect(await fixture.leftovers(copy)).toEqual([]);
  expect(await savedVolumes(await fixture.engine(), file.name)).toEqual([]);
});

test('a copy keeps the password and the master name that programs use', { tags: ['release'] }, async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.0', {
    auth: 'password',
    replicas: 1,
    sentinels: 1,
    quorum: 1,
  });
  await fixture.create(spec, { password: 'known-to-programs' });
  const copy = (await fixture.spec('sentinel', 'redis:8.0')).name;
  await apply(spec.name, '--set', 'tls=true', '--copy-to', copy);
  await project.look(copy);
  expect(JSON.parse(await succeed('--json', 'env', copy))).toMatchObject({
    REDIS_URL: expect.stringMatching(/^rediss:/),
    REDIS_PASSWORD: 'known-to-programs',
    REDIS_SENTINEL_MASTER: spec.name,
  });
});

test('a copy gets the ports that are asked for, and other ACL rules of our users are not called manual', {
  tags: ['release'],
}, async () => {
  const spec = await fixture.spec('replication', 'redis:7.0', { auth: 'users', replicas: 0 });
  await fixture.create(spec);
  await apply(spec.name, '--image', 'redis:8.0');
  for (const id of await backupsOf(fixture, await project.look(spec.name)))
    await deleteBackup(await fixture.engine(), id);
  const { name, firstPort } = await fixture.spec('replication', 'redis:8.0');
  const ports = ['--set', `firstPort=${firstPort}`];
  expect(await refusal(spec.name, ...ports)).toContain('can only be set when a topology is created');
  const said = await succeed('apply', spec.name, ...ports, '--copy-to', name);
  expect((await project.look(name)).nodes.map(({ port }) => port)).toEqual([firstPort]);
  expect(said).toContain(`the standard ACL rules and not those that they have on ${spec.name}: app`);
  expect(said).not.toContain('manual');
});
