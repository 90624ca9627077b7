import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { LABEL } from '../../../src/core/stored/labels';
import { COMMAND, cli } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';
import { copyImage } from '../../lab/engines/docker-at';
import { SecondDockerd } from '../../lab/engines/second-dockerd';
import { projectDir } from '../../lab/paths';
import { run, tryRun } from '../../lab/run';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const IMAGE = 'redis:8.0';
const LIMITS = { timeoutMs: 60_000, cwd: projectDir };

test('a user who may not use the engine learns how to get permission', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'forbidden-'));
  const socket = join(folder, 'docker.sock');
  const server = createServer();
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await once(server.listen(socket), 'listening');
  chmodSync(socket, 0);
  const unprivileged = process.getuid?.() === 0 ? 'setpriv --bounding-set=-dac_override --inh-caps=-all' : '';
  const line = `${unprivileged} ${COMMAND} --engine unix://${socket} run -- true`;
  const { code, stderr } = await tryRun('sh', ['-c', line], LIMITS);
  expect(stderr).toContain(
    `You do not have permission to use ${socket}. Add your user to the group "docker"`,
  );
  expect(code).toBe(1);
});

test('a port that is taken is named, and nothing is created', async () => {
  const { name, firstPort } = await fixture.spec('replication', IMAGE);
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  await once(server.listen(firstPort, '127.0.0.1'), 'listening');
  const options = ['--image', IMAGE, '--port', String(firstPort)];
  for (const command of [
    ['up', name, ...options],
    ['run', ...options, '--', 'true'],
  ]) {
    const { code, stderr } = await cli(...command);
    expect(stderr).toContain(`The required ports, starting at port ${firstPort}, are not all free`);
    expect(stderr).toContain('Choose another first port with --port.');
    expect(code).toBe(1);
  }
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('an engine with a full disk says so, and nothing is left on it', { tags: ['docker'] }, async () => {
  const engine = await SecondDockerd.make();
  onTestFinished(() => engine.dispose());
  const docker = async (...args: string[]) =>
    (await run('docker', ['-H', engine.host, ...args], LIMITS)).trim();
  await copyImage(IMAGE, engine.host);
  const containers = join(await docker('info', '--format', '{{.DockerRootDir}}'), 'containers');
  await run('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'none', containers], LIMITS);
  onTestFinished(async () => void (await run('umount', ['-l', containers], LIMITS)));
  writeFileSync(join(containers, 'ballast'), Buffer.alloc(64 * 1024));

  for (const command of [
    ['up', 'full', '--image', IMAGE],
    ['run', '--image', IMAGE, '--', 'true'],
  ]) {
    const { code, stderr } = await cli('--engine', engine.host, ...command);
    expect(stderr).toContain('The engine has run out of disk space');
    expect(code).toBe(1);
    expect(await docker('ps', '-aq')).toBe('');
    for (const kind of ['volume', 'network'])
      expect(await docker(kind, 'ls', '-q', '--filter', `label=${LABEL.topology}`)).toBe('');
  }
});
