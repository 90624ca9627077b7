// @module-tag docker
import { expect, onTestFinished } from 'vitest';
import { succeed } from '../../../fixtures/command-line';
import { docker } from '../../../fixtures/docker-command';
import { UserProject } from '../../../fixtures/user-project';
import { forRelease, testRows } from '../../../fixtures/variants';
import { BUNDLE, imageLike, type Layout, STACK } from './other-images';

const OPTIONS = '--appendonly yes --appendfsync always --repl-diskless-sync-delay 0 --protected-mode no';

/** What follows `docker run` for a server of this image with these options. */
type Arguments = (image: string, options: string) => string[];

testRows<[string, Layout, Arguments]>([
  ['Redis Stack', STACK, (image, options) => ['-e', `REDIS_ARGS=${options}`, image]],
  forRelease(['valkey-bundle', BUNDLE, (image, options) => [image, 'redis-server', ...options.split(' ')]]),
])(
  'a crashed master of an image like %s starts, and the module data that its successor lacks is backed up',
  async (_, layout, argumentsOf) => {
    let image: string | undefined;
    // Runs after the project's containers are gone.
    onTestFinished(async () => void (image && (await docker('rmi', image))));
    const project = await UserProject.create();
    image = await imageLike(project, layout);
    const service = (name: string, words: readonly string[]) =>
      project.run(
        name,
        ...['--net', project.name('net'), '-l', `com.docker.compose.project=${project.prefix}`],
        ...['-l', `com.docker.compose.service=${name}`, ...words],
      );
    // A stopped container keeps only a fixed address, and nothing else links it to the others.
    const ip = await project.fixedAddress();
    await service('a', ['--ip', ip, ...argumentsOf(image, OPTIONS)]);
    await service('b', argumentsOf(image, `${OPTIONS} --replicaof ${ip} 6379`));
    await project.says('b', 'INFO replication', /link_status:up/);
    const { mount } = await project.config(
      `port 6379\nsentinel monitor main ${ip} 6379 1\nsentinel down-after-milliseconds main 2000\n`,
    );
    await project.service('s', 'redis-server /conf/server.conf --sentinel', { mount });
    await project.says('s', 'SENTINEL REPLICAS main', /master-link-status\nok/);
    await project.cli('a', 'SET', 'k', 'kept');
    await project.says('b', 'GET k', /kept/);

    await project.cli('b', 'CONFIG', 'SET', 'masterauth', 'wrong');
    await project.cli('a', 'CLIENT', 'KILL', 'TYPE', 'replica');
    expect(await project.cli('a', 'FT.CREATE', 'index', 'SCHEMA', 'title', 'TEXT')).toBe('OK');
    await project.cli('a', 'SET', 'missed', 'write');
    const keys = Number(await project.cli('a', 'DBSIZE'));
    await project.docker('kill', project.name('a'));
    await project.says('s', 'SENTINEL MASTER main', new RegExp(`^ip\n${await project.ip('b')}$`, 'm'));

    expect(await succeed('start', project.prefix)).toContain('is in the backup');
    expect(await project.backups()).toMatchObject([{ shards: [{ node: project.name('a'), keys }] }]);
    await project.says('a', 'ROLE', /^slave/);
  },
  180_000,
);
