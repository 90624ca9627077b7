// @module-tag docker

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text as readAll } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { listRecordVolumes } from '../../../../src/core/docker/records/record-volumes';
import { Failure } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';
import { withOutdatedSentinelsPaused } from '../../../../src/topologies/start-stop/outdated-sentinels';
import { cli, succeed } from '../../../fixtures/command-line';
import { work } from '../../../fixtures/fixture';
import { SERVER, UserProject } from '../../../fixtures/user-project';
import { forRelease, testRows } from '../../../fixtures/variants';

vi.setConfig({ testTimeout: 180_000 });

const PROGRAM = fileURLToPath(new URL('./die-while-paused.ts', import.meta.url));

/** The master `a` has died without its data, and `b` was promoted. The sentinel `s` has missed that. */
async function withMisledSentinel(): Promise<UserProject> {
  const project = await UserProject.create();
  const network = project.name('net');
  // The sentinel finds `a` again only at a fixed address.
  const ip = await project.fixedAddress();
  const labels = ['-l', `com.docker.compose.project=${project.prefix}`, '-l', 'com.docker.compose.service=a'];
  await project.run('a', '--net', network, '--ip', ip, ...labels, 'redis:8.0', ...SERVER.split(' '));
  await project.service('b', `${SERVER} --replicaof ${ip} 6379`);
  await project.says('b', 'INFO replication', /link_status:up/);
  const { mount } = await project.config(
    `port 6379\nsentinel monitor main ${ip} 6379 1\nsentinel down-after-milliseconds main 600000\n`,
  );
  await project.service('s', 'redis-server /conf/server.conf --sentinel', { mount });
  await project.says('s', 'SENTINEL REPLICAS main', /master-link-status\nok/);
  await project.cli('a', 'SET', 'k', 'kept');
  await project.says('b', 'GET k', /kept/);
  await project.look('a');
  await project.docker('kill', project.name('a'));
  await project.cli('b', 'REPLICAOF', 'NO', 'ONE');
  return project;
}

async function dieWhilePaused(project: UserProject, ...started: string[]): Promise<void> {
  const child = spawn(process.execPath, [
    '--import',
    'tsx',
    PROGRAM,
    project.prefix,
    project.name('b'),
    ...started,
  ]);
  const [[, signal], said] = await Promise.all([once(child, 'close'), readAll(child.stderr)]);
  expect(signal, said).toBe('SIGKILL');
  expect(await stateOf(project, 's')).toBe('paused');
}

const stateOf = (project: UserProject, name: string): Promise<string> =>
  project.docker('inspect', '-f', '{{.State.Status}}', project.name(name));

async function expectSettled(project: UserProject): Promise<void> {
  expect(await stateOf(project, 's')).toBe('running');
  expect(await project.cli('s', 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main')).toContain(
    await project.ip('b'),
  );
  expect(await project.cli('b', 'ROLE')).toMatch(/^master/);
  await project.says('a', 'GET k', /kept/);
  const volumes = await listRecordVolumes(await project.monitor.connect());
  expect(JSON.stringify(volumes)).not.toContain(project.node('s').container?.id);
}

testRows<[string, string[]]>([['start', []], forRelease(['unpause', []]), forRelease(['repair', ['--yes']])])(
  'sentinels that a killed process has paused are reported, and %s unpauses them once the old master is a replica',
  async (command, options) => {
    const project = await withMisledSentinel();
    await dieWhilePaused(project, project.name('a'));
    await project.says('a', 'SET since restart', /OK/);
    expect((await cli('status', project.prefix)).stdout).toContain(
      `Topology Lab has paused ${project.node('s').name}`,
    );
    await succeed(command, project.prefix, ...options);
    await expectSettled(project);
    expect(await project.backups()).toMatchObject([{ shards: [{ node: project.node('a').name, keys: 1 }] }]);
  },
);

test('if the process was killed before the old master started, the next start goes on from there', {
  tags: ['release'],
}, async () => {
  const project = await withMisledSentinel();
  await dieWhilePaused(project);
  await succeed('start', project.prefix);
  await expectSettled(project);
  expect(await project.backups()).toEqual([]);
});

test('the sentinels stay paused while only the old master runs', { tags: ['release'] }, async () => {
  const project = await withMisledSentinel();
  await dieWhilePaused(project, project.name('a'));
  await project.docker('stop', project.name('b'));
  const { code, stderr } = await cli('unpause', project.name('s'));
  expect([code, await stateOf(project, 's')]).toEqual([1, 'paused']);
  expect(stderr).toContain('--accept-loss');
  await succeed('unpause', project.name('s'), '--accept-loss');
  expect(await stateOf(project, 's')).toBe('running');
});

test('a start that fails while the old master is master leaves the sentinels paused, for the next start', {
  tags: ['release'],
}, async () => {
  const project = await withMisledSentinel();
  await project.monitor.relistTopologies();
  const failing = withOutdatedSentinelsPaused(
    { monitor: project.monitor, operation: work() },
    project.of('b').id,
    project.node('b'),
    async () => {
      await project.docker('start', project.name('a'));
      throw new Failure(text('Its role could not be set'));
    },
  );
  await expect(failing).rejects.toThrow('Its role could not be set');
  expect(await stateOf(project, 's')).toBe('paused');
  await succeed('start', project.prefix);
  await expectSettled(project);
});
