// @module-tag release
// @module-tag docker
import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { SERVER, UserProject } from '../../../fixtures/user-project';

test('a replica that is blocked in looking up its dead master is found and promoted', async () => {
  const project = await UserProject.create();
  await project.service('a', SERVER);
  await project.offlineService('b', `exec ${SERVER} --replicaof a 6379`);
  await project.says('a', 'SET k 1', /OK/);
  await project.says('b', 'GET k', /1/);
  await project.docker('kill', project.name('a'));
  const failedLookups = async (): Promise<number> =>
    (await project.docker('logs', project.name('b'))).split('Unable to connect to MASTER').length - 1;
  // It answers for a second between two lookups, so one query could be lucky.
  do {
    const { nodes } = await project.look('b');
    expect(nodes.find(({ name }) => name.endsWith('b'))?.pollResult).toMatchObject({ kind: 'data' });
  } while ((await failedLookups()) < 2);
  expect(await project.failOver('b')).toMatch(/-b is now master/);
  expect(await project.cli('b', 'GET', 'k')).toBe('1');
});

test('a sentinel that would be blocked in looking up its master is reported while the master still runs', async () => {
  const project = await UserProject.create();
  await project.pair();
  const lines = `'resolve-hostnames yes' 'monitor main a 6379 1'`;
  await project.offlineService(
    's',
    `printf 'sentinel %s\\n' ${lines} >/data/s.conf; exec redis-sentinel /data/s.conf`,
  );
  await project.says('s', '-p 26379 INFO sentinel', /slaves=1/);
  const { findings, health } = await diagnoseTopology(project.app, (await project.look('a')).id);
  expect([health.level, findings[0]?.rule]).toEqual(['warning', 'slow-lookups']);
});

test('a sentinel that is blocked in looking up its stopped master is shown as waiting for DNS', async () => {
  const project = await UserProject.create();
  await project.service('a', SERVER);
  const lines = `'resolve-hostnames yes' 'monitor main a 6379 2'`;
  await project.offlineService(
    's',
    `printf 'sentinel %s\\n' ${lines} >/data/s.conf; exec redis-sentinel /data/s.conf`,
  );
  await project.says('s', '-p 26379 INFO sentinel', /status=ok/);
  await project.look('a');
  await project.docker('stop', project.name('a'));
  await project.until('the lookup is noticed', async () => {
    const { pollResult } =
      (await project.look('s')).nodes.find(({ intendedRole: intended }) => intended === 'sentinel') ?? {};
    return (
      (pollResult?.kind === 'unreachable' && pollResult.cause.includes('DNS server')) ||
      JSON.stringify(pollResult)
    );
  });
});

test('a host name that a sentinel has only from a copied file is found, and a changed file confirms nothing', async () => {
  const project = await UserProject.create();
  await project.service('a', SERVER);
  const ip = await project.ip('a');
  await project.service('b', `${SERVER} --replicaof ${ip} 6379`);
  const lines = (host: string): string =>
    `sentinel resolve-hostnames yes\nsentinel monitor main ${host} 6379 1\n`;
  const start = async (name: string, host: string): Promise<string> => {
    const file = await project.file(`${name}.conf`, lines(host));
    const script = 'cp /given.conf /data/s.conf; exec redis-sentinel /data/s.conf';
    await project.offlineService(name, script, '-v', `${file}:/given.conf`);
    await project.says(name, '-p 26379 INFO sentinel', /slaves=1/);
    return file;
  };
  const outcome = async (): Promise<string | undefined> => {
    const { failoverConditions: conditions } = await diagnoseTopology(
      project.app,
      (await project.look('a')).id,
    );
    return conditions?.find(({ id }) => id === 'names')?.outcome;
  };
  await start('s', ip);
  expect(await outcome()).toBe('confirmed');
  const file = await start('t', 'a');
  expect(await outcome()).toBe('violated');
  await writeFile(file, lines(ip));
  expect(await outcome()).toBe('notChecked');
});
