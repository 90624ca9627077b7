// @module-tag core
// @module-tag prefer-docker

import type Dockerode from 'dockerode';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { pingEngine } from '../../../../src/core/docker/connect-engine';
import {
  createContainer,
  inspectContainer,
  killContainer,
  pauseContainer,
  removeContainer,
  renameContainer,
  startContainer,
  stopContainer,
  unpauseContainer,
} from '../../../../src/core/docker/containers/containers';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import { followLogs } from '../../../../src/core/docker/containers/logs';
import { isConflictError, isNotFoundError } from '../../../../src/core/docker/engine-errors';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { readContainerFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { hasImage, inspectImage, listLocalImages } from '../../../../src/core/docker/images/images';
import { pullImage } from '../../../../src/core/docker/images/pull-image';
import { isHostPortFree, listTakenPorts } from '../../../../src/core/docker/networks/ports';
import { startServerContainer } from '../../../../src/core/docker/servers/start-server';
import { stopServerContainer } from '../../../../src/core/docker/servers/stop-server';
import { createVolume, listTopologyVolumes, removeVolume } from '../../../../src/core/docker/volumes/volumes';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { LABEL } from '../../../../src/core/stored/labels';
import { isBuiltIn } from '../../../lab/built-in-engine';
import { IMAGE, type Lab, openLab } from './lab';

let lab: Lab;

beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.cleanUp());

const rowOf = async (id: string) => {
  const row = (await listTopologyContainers(lab.engine)).find(({ facts }) => facts.id === id);
  if (!row) throw new Error('the container is not in the list');
  return row;
};

/** Podman lists images with their registry. */
const listedImage = (): string => (lab.onPodman ? `docker.io/library/${IMAGE}` : IMAGE);

test('a ping returns the engine’s version and operating system', async () => {
  const { version, os } = await pingEngine(lab.engine);
  expect(version).toMatch(/^\d+\.\d+/);
  expect(os).toBe('linux');
});

test('a container from a committed image of a node is not listed as a node, despite its labels', {
  tags: ['docker'],
}, async () => {
  const { docker } = lab.engine;
  const node = await lab.container('node');
  const image = lab.name('image');
  await docker.getContainer(node).commit({ repo: image });
  const copy = await lab.container('copy', undefined, { image, labels: {} });
  try {
    expect((await inspectContainer(lab.engine, copy)).Config.Labels).toMatchObject(lab.labels);
    const ids = (await listTopologyContainers(lab.engine)).map(({ facts }) => facts.id);
    expect(ids).toContain(node);
    expect(ids).not.toContain(copy);
  } finally {
    await removeContainer(lab.engine, copy);
    await docker.getImage(image).remove();
  }
});

test('a container with a process limit can be created and run', async () => {
  const id = await lab.container('few', ['exit 0'], { limits: { PidsLimit: 256 } });
  await startContainer(lab.engine, id);
  await expect.poll(async () => (await rowOf(id)).facts.state).toBe('exited');
  await removeContainer(lab.engine, id);
});

test('a container goes through its states, and repeating a step is fine', async () => {
  const { engine } = lab;
  const id = await lab.container('states', ['trap "exit 3" TERM; while :; do sleep 0.1; done']);
  expect((await rowOf(id)).facts).toMatchObject({
    state: 'created',
    name: lab.name('states'),
    image: listedImage(),
  });
  await startContainer(engine, id);
  await startContainer(engine, id);
  await pauseContainer(engine, id);
  expect((await rowOf(id)).facts.state).toBe('paused');
  expect(isConflictError(await pauseContainer(engine, id).catch((e: unknown) => e))).toBe(true);
  await unpauseContainer(engine, id);
  await engine.docker.getContainer(id).restart({ t: 5 });
  await renameContainer(engine, id, lab.name('renamed'));
  expect((await rowOf(id)).facts).toMatchObject({ state: 'running', name: lab.name('renamed') });
  await stopContainer(engine, id, { timeoutSeconds: 5 });
  await stopContainer(engine, id);
  const info = await inspectContainer(engine, id);
  expect(info.State.ExitCode).toBe(3);
  // Podman omits the field unless it is true.
  expect(info.HostConfig.Init).toBe(lab.onPodman ? undefined : false);
  expect(info.HostConfig.SecurityOpt).toContain('no-new-privileges');
  await startContainer(engine, id);
  await killContainer(engine, id, 'SIGKILL');
  await removeContainer(engine, id);
  await removeContainer(engine, id);
  expect(isNotFoundError(await inspectContainer(engine, id).catch((e: unknown) => e))).toBe(true);
});

test('a container that is removed is killed, not asked to stop and waited for', {
  tags: ['docker'],
}, async () => {
  const { engine } = lab;
  const volume = { name: lab.name('signals'), target: '/data', labels: lab.labels };
  const script = 'trap "touch /data/asked; exit" TERM; touch /data/ready; while :; do sleep 0.1; done';
  const id = await lab.container('removed', [script], { volume, capabilities: ['DAC_OVERRIDE'] });
  await startContainer(engine, id);
  await expect.poll(() => readContainerFile(engine, id, '/data/ready')).toBeDefined();
  await removeContainer(engine, id);
  const reader = await lab.container('reader', undefined, { volume: { name: volume.name, target: '/data' } });
  expect(await readContainerFile(engine, reader, '/data/ready')).toBeDefined();
  expect(await readContainerFile(engine, reader, '/data/asked')).toBeUndefined();
});

test('a paused container can be stopped, and is given the time to exit', { tags: ['docker'] }, async () => {
  const { engine } = lab;
  const script = 'trap "exit 3" TERM; echo >/tmp/ready; while :; do sleep 0.1; done';
  const id = await lab.container('paused', [script]);
  await startContainer(engine, id);
  await expect.poll(() => readContainerFile(engine, id, '/tmp/ready')).toBeDefined();
  await pauseContainer(engine, id);
  await stopContainer(engine, id, { timeoutSeconds: 30 });
  expect((await inspectContainer(engine, id)).State.ExitCode).toBe(3);
});

test('the list is read whatever the labels say', async () => {
  const sound = await lab.container('sound');
  const garbage = await lab.container('garbage', ['true'], {
    labels: { [LABEL.topology]: lab.topology, [LABEL.port]: '99999999', [LABEL.spec]: '{"' },
  });
  expect((await rowOf(sound)).nodeLabels).toMatchObject({
    topology: lab.topology,
    role: 'master',
    port: 6379,
  });
  expect((await rowOf(garbage)).nodeLabels).toBeUndefined();
  expect((await rowOf(garbage)).rawLabels[LABEL.topology]).toBe(lab.topology);
  expect(Math.abs((await rowOf(sound)).createdAt - Date.now())).toBeLessThan(60_000);
});

test('creating a container fails if its name is taken, and leaves nothing if it is aborted', async () => {
  await lab.container('twin');
  const failure: unknown = await lab.container('twin').catch((e: unknown) => e);
  expect(failure).toBeInstanceOf(Failure);
  expect(isConflictError(failure)).toBe(true);
  const controller = new AbortController();
  const { engine, labels } = lab;
  const making = createContainer(
    engine,
    { name: lab.name('aborted'), image: IMAGE, command: [], labels },
    controller.signal,
  );
  controller.abort();
  await expect(making).rejects.toBeInstanceOf(Cancelled);
  expect((await listTopologyContainers(engine)).map(({ facts }) => facts.name)).not.toContain(
    lab.name('aborted'),
  );
});

test('files go into a container that never ran, also into its volume, and come back', async () => {
  const { engine } = lab;
  await createVolume(engine, { name: lab.name('volume'), labels: lab.labels });
  const id = await lab.container('files', ['stat -c "%n %a %u %g" /data/* /etc/lab/*; sleep 600'], {
    volume: { name: lab.name('volume'), target: '/data' },
    user: '999:999',
  });
  // Without root, the built-in engine shows every file as the servers' own.
  const gid = isBuiltIn() && process.getuid?.() !== 0 ? 999 : 1000;
  const secret = { path: 'redis.conf', content: 'requirepass x\n', mode: 0o600, uid: 999, gid };
  const folders = [{ path: 'lab', mode: 0o700, uid: 999, gid: 999 }];
  await writeContainerFiles(engine, id, '/data', [secret]);
  await writeContainerFiles(
    engine,
    id,
    '/etc',
    [{ ...secret, path: 'lab/nodes.conf', content: Buffer.alloc(300_000, 65) }],
    { folders },
  );
  expect((await readContainerFile(engine, id, '/data/redis.conf'))?.toString()).toBe('requirepass x\n');
  expect((await readContainerFile(engine, id, '/etc/lab/nodes.conf'))?.length).toBe(300_000);
  expect(await readContainerFile(engine, id, '/data/missing')).toBeUndefined();
  await expect(readContainerFile(engine, id, '/data')).rejects.toThrow();
  expect((await rowOf(id)).facts.volumeName).toBe(lab.name('volume'));

  await startContainer(engine, id);
  const said = await execInContainer(engine, id, [
    'sh',
    '-c',
    'stat -c "%n %a %u %g" /data/redis.conf /etc/lab /etc/lab/nodes.conf',
  ]);
  expect(said.stdout.trim().split('\n')).toEqual([
    `/data/redis.conf 600 999 ${gid}`,
    '/etc/lab 700 999 999',
    `/etc/lab/nodes.conf 600 999 ${gid}`,
  ]);
  await removeContainer(engine, id);
  expect((await listTopologyVolumes(engine)).map(({ name }) => name)).toContain(lab.name('volume'));
  await removeVolume(engine, lab.name('volume'));
  await removeVolume(engine, lab.name('volume'));
});

test('a log is followed to the end of the container', async () => {
  const id = await lab.container('log', ['echo eins; echo zwei >&2; sleep 0.5; echo drei']);
  await startContainer(lab.engine, id);
  let said = '';
  let ended = 0;
  await followLogs(lab.engine, id, {
    tail: 100,
    onData: (piece) => {
      said += piece;
    },
    onEnd: () => {
      ended++;
    },
  });
  expect(said.split('\n').sort()).toEqual(['', 'drei', 'eins', 'zwei']);
  expect(ended).toBe(1);
});

test('following a log ends when its signal is aborted', async () => {
  const id = await lab.container('endless', ['while :; do echo x; sleep 0.1; done']);
  await startContainer(lab.engine, id);
  const controller = new AbortController();
  let ended = 0;
  await followLogs(lab.engine, id, {
    tail: 1,
    signal: controller.signal,
    onData: () => controller.abort(),
    onEnd: () => {
      ended++;
    },
  });
  expect(ended).toBe(1);
});

test('a server is stopped cleanly although its entry point missed the first SIGTERM', async () => {
  const script = 'sleep 1; trap "exit 3" TERM; while :; do sleep 0.1; done';
  const id = await lab.container('deaf', [script]);
  await startContainer(lab.engine, id);
  await stopServerContainer(lab.engine, id);
  expect((await inspectContainer(lab.engine, id)).State.ExitCode).toBe(3);
});

test('stopping a container sends SIGTERM through its init process to the program', async () => {
  const id = await lab.container('init', ['trap "exit 3" TERM; while :; do sleep 0.1; done'], {
    image: 'valkey/valkey:9.1',
    entrypoint: ['tini', '--', 'sh', '-c'],
  });
  await startContainer(lab.engine, id);
  await new Promise((r) => setTimeout(r, 500));
  await stopContainer(lab.engine, id, { timeoutSeconds: 10 });
  expect((await inspectContainer(lab.engine, id)).State.ExitCode).toBe(3);
});

test('reading a stopped container does not take its volume from another one that starts', async () => {
  const { engine } = lab;
  const volume = { name: lab.name('handed-over'), target: '/data' };
  await createVolume(engine, { name: volume.name, labels: lab.labels });
  const old = await lab.container('old', ['sleep 600'], { volume });
  const next = await lab.container('next', ['sleep 600'], { volume });
  await writeContainerFiles(engine, old, '/data', [
    { path: 'file', content: 'kept', mode: 0o644, uid: 0, gid: 0 },
  ]);
  await Promise.allSettled([startContainer(engine, next), readContainerFile(engine, old, '/etc/passwd')]);
  expect((await execInContainer(engine, next, ['cat', '/data/file'])).stdout).toBe('kept');
  expect(String(await readContainerFile(engine, old, '/data/file'))).toBe('kept');
});

test('an abort while the engine makes a container leaves no volume either', async () => {
  const { engine, labels } = lab;
  const controller = new AbortController();
  const create = engine.docker.createContainer.bind(engine.docker) as (
    options: Dockerode.ContainerCreateOptions,
  ) => Promise<Dockerode.Container>;
  vi.spyOn(engine.docker, 'createContainer').mockImplementationOnce(async (wish) => {
    const made = await create(wish);
    controller.abort();
    return made;
  });
  const volume = { name: lab.name('of-an-abort'), target: '/data', labels };
  const options = { name: lab.name('aborted-late'), image: IMAGE, command: [], labels, volume };
  const making = createContainer(engine, options, controller.signal);
  await expect(making).rejects.toThrow(Cancelled);
  expect((await listTopologyVolumes(engine)).map(({ name }) => name)).not.toContain(volume.name);
});

test('a published port counts as taken, even if its container is stopped', async () => {
  const port = 23_971;
  expect(await isHostPortFree(port)).toBe(true);
  const id = await lab.container('port', ['sleep 600'], { publishedPorts: [{ port, hostIp: '127.0.0.1' }] });
  expect(await listTakenPorts(lab.engine)).toContain(port);
  await startContainer(lab.engine, id);
  expect(await listTakenPorts(lab.engine)).toContain(port);
  expect(await isHostPortFree(port)).toBe(false);
  const inUse = expect.stringMatching(`[Pp]ort ${port} is in use$`);
  const second = await lab.container('port2', ['sleep 600'], {
    publishedPorts: [{ port, hostIp: '127.0.0.1' }],
  });
  await expect(startContainer(lab.engine, second)).rejects.toMatchObject({
    name: 'Failure',
    message: inUse,
    remedies: expect.arrayContaining(['choosePorts']),
  });
  // The ports of a server that exists cannot be changed.
  const server = await lab.container('port3', ['sleep 600'], {
    publishedPorts: [{ port, hostIp: '127.0.0.1' }],
  });
  for (const attempt of ['first', 'second'])
    await expect(startServerContainer(lab.engine, server), attempt).rejects.toMatchObject({
      message: inUse,
      remedies: ['retry'],
    });
  await removeContainer(lab.engine, id);
  await startServerContainer(lab.engine, server);
  expect(await isHostPortFree(port)).toBe(false);
});

test('local images are listed and inspected, and a failed pull gives the reason', async () => {
  const { engine } = lab;
  expect(await listLocalImages(engine)).toContain(listedImage());
  expect(await hasImage(engine, IMAGE)).toBe(true);
  expect(await hasImage(engine, 'no-such/image:1')).toBe(false);
  expect((await inspectImage(engine, IMAGE)).cmd).toContain('redis-server');
  const started = Date.now();
  const failure: unknown = await pullImage(engine, 'localhost:9/no-such/image:1').catch((e: unknown) => e);
  expect(failure).toBeInstanceOf(Failure);
  expect(failure).toMatchObject({ why: expect.stringMatching(/refused|lookup|registry/i) });
  expect((failure as Failure).remedies).toContain('chooseImage');
  expect(Date.now() - started).toBeLessThan(30_000);
});
