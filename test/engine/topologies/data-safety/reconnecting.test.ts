// @module-tag docker
import { expect } from 'vitest';
import { succeed } from '../../../fixtures/command-line';
import { SERVER, UserProject } from '../../../fixtures/user-project';
import { forRelease, testRows } from '../../../fixtures/variants';

testRows<[string]>([['name'], forRelease(['address'])])(
  'a master that has restarted empty is reconnected as a replica of the node that knew it by its %s',
  async (by) => {
    const project = await UserProject.create();
    const server = ['--net', project.name('net'), 'redis:8.0', ...SERVER.split(' ')];
    await project.run('a', ...server);
    await project.run(
      'b',
      ...server,
      '--replicaof',
      by === 'name' ? project.name('a') : await project.ip('a'),
      '6379',
    );
    await project.cli('a', 'SET', 'k', 'kept');
    await project.says('b', 'GET k', /kept/);
    await project.docker('network', 'disconnect', project.name('net'), project.name('a'));
    await project.docker('kill', project.name('a'));
    await project.docker('start', project.name('a'));
    await project.cli('b', 'CLIENT', 'KILL', 'TYPE', 'master');
    await project.says('a', 'DBSIZE', /^0/);
    await succeed('repair', project.name('a'), '--yes');
    await project.says('a', 'GET k', /kept/);
    expect(await project.cli('b', 'GET', 'k')).toBe('kept');
  },
);
