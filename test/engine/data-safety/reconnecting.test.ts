// @module-tag docker
import { expect, test } from 'vitest';
import { UserProject } from '../../fixtures/user-project';

test('a repair does not reconnect a master that has restarted empty without keeping its replica’s keys', async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.cli('a', 'SET', 'k', 'kept');
  await project.says('b', 'GET k', /kept/);
  await project.docker('network', 'disconnect', project.name('net'), project.name('a'));
  await project.docker('kill', project.name('a'));
  await project.docker('start', project.name('a'));
  await project.cli('b', 'CLIENT', 'KILL', 'TYPE', 'master');
  await project.says('a', 'DBSIZE', /^0/);
  await project.repair('a');
  await project.says('a', 'GET k', /kept/);
  expect(await project.cli('b', 'GET', 'k')).toBe('kept');
});
