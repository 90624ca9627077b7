import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { builtInEngineSocket, removeBuiltInEngine } from '../../src/core/docker/built-in-engine';
import { inspectContainer, startContainer, stopContainer } from '../../src/core/docker/containers/containers';
import { execInContainer } from '../../src/core/docker/exec/exec';
import { readContainerFile } from '../../src/core/docker/files/files';
import { type Lab, openLab } from '../engine/core/docker/lab';
import { describeRows, forRelease } from '../fixtures/variants';
import { BUILT_IN_COMMAND, useBuiltInEngine } from '../lab/built-in-engine';
import { findProgram, installPackages } from '../lab/debian';
import { freePort } from '../lab/free-port';
import { ensureImages, ensureNotRedis } from '../lab/images';
import { projectDir } from '../lab/paths';

const NOBODY = 65_534;
const temporary = (name: string) => mkdtempSync(join(tmpdir(), `built-in-${name}-`));

/**
 * Starts the engine without any rights. Node and the program are copied, since others may not be allowed into the
 * folders where these are. So are the libraries that come with Node, if it is conda's.
 */
function commandOfNobody(): readonly string[] {
  const folder = temporary('program');
  const files = [process.execPath, join(projectDir, 'dist', 'built-in-engine.js')];
  const linked = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).split(/\s+/);
  const libraries = linked.filter((path) => path.startsWith(dirname(process.execPath)));
  const copyOf = (file: string) => join(folder, basename(file));
  for (const file of [...files, ...libraries]) copyFileSync(file, copyOf(file));
  chmodSync(folder, 0o755);
  const asNobody = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];
  return [...asNobody, 'env', `LD_LIBRARY_PATH=${folder}`, 'OPENSSL_CONF=/dev/null', ...files.map(copyOf)];
}

describeRows([forRelease(['root']), ['an ordinary user']])('run by %s', (user) => {
  const folder = temporary('life');
  let command = BUILT_IN_COMMAND as readonly string[];
  let engine: Awaited<ReturnType<typeof useBuiltInEngine>>;
  let lab: Lab;

  beforeAll(async () => {
    // As in a home folder that is shared with a group.
    chmodSync(folder, 0o2700);
    if (user !== 'root') {
      if (!findProgram('proot')) await installPackages(['proot'], () => {});
      chownSync(folder, NOBODY, NOBODY);
      command = commandOfNobody();
    }
    engine = await useBuiltInEngine(folder, command);
    await ensureNotRedis(() => {});
    lab = await openLab();
  });
  afterAll(async () => {
    await engine.stop(true);
    if (user !== 'root') rmSync(dirname(command.at(-1) ?? ''), { recursive: true });
  });

  const sleeper = (what: string, script: string): Promise<string> =>
    lab.container(what, [script], {
      image: 'notredis:lab',
      volume: { name: lab.name(what), target: '/kept', labels: lab.labels },
    });

  /** The engine's processes: no other has its folder, which is new, as its last word. */
  function enginesPids(): number[] {
    const isEngine = (pid: string): boolean => {
      const words = existsSync(`/proc/${pid}/cmdline`) ? readFileSync(`/proc/${pid}/cmdline`, 'utf8') : '';
      return words.endsWith(`\0${folder}\0`);
    };
    return readdirSync('/proc')
      .filter((entry) => /^\d+$/.test(entry) && isEngine(entry))
      .map(Number);
  }

  function killEngine(): void {
    for (const pid of enginesPids()) process.kill(pid, 'SIGKILL');
  }

  test('a second engine for the same folder exits, even without a socket, and simultaneous starts give one engine', async () => {
    rmSync(builtInEngineSocket(folder));
    const [program = '', ...args] = command;
    const second = spawn(program, [...args, folder]);
    try {
      expect(await once(second, 'exit')).toEqual([2, null]);
    } finally {
      second.kill('SIGKILL');
    }
    killEngine();
    // So windows that open together and all start one get the same.
    await Promise.all([1, 2, 3].map(() => useBuiltInEngine(folder, command)));
    await expect.poll(enginesPids).toHaveLength(1);
  });

  test('a program without access to its folder cannot keep an engine from starting', async () => {
    killEngine();
    // Such as the engine of another container on the same network, whose folder has the same path.
    const stranger = createServer().listen(`\0${folder}`);
    await once(stranger, 'listening');
    try {
      engine = await useBuiltInEngine(folder, command);
    } finally {
      stranger.close();
    }
  });

  test('no folder inherits the setgid bit', () => {
    expect(statSync(join(folder, 'containers')).mode & 0o2000).toBe(0);
  });

  test('a server of an image runs, and is reached at its published port', async () => {
    // Unlike the other tests' image, it has bash.
    const image = 'redis:8.0';
    await ensureImages([image], () => {});
    const port = await freePort();
    const command = [`exec redis-server --port ${port} --save ''`];
    const id = await lab.container('server', command, {
      image,
      publishedPorts: [{ port, hostIp: '127.0.0.1' }],
    });
    await startContainer(lab.engine, id);
    const ping = ['redis-cli', '-p', String(port), 'PING'];
    await expect.poll(async () => (await execInContainer(lab.engine, id, ping)).stdout).toBe('PONG\n');
    // As the entry point of redis:8 does for each module.
    const check = ['bash', '-c', '[[ -x /usr/local/bin/docker-entrypoint.sh ]] && echo found'];
    expect((await execInContainer(lab.engine, id, check)).stdout).toBe('found\n');
    const client = connect(port, '127.0.0.1', () => client.end('PING\r\n'));
    expect(String(await once(client, 'data'))).toBe('+PONG\r\n');
    await stopContainer(lab.engine, id);
    expect((await inspectContainer(lab.engine, id)).State).toMatchObject({ ExitCode: 0 });
  });

  test('containers keep running when the engine dies, and the next engine knows their states and exit codes', async () => {
    const runs = await sleeper(
      'runs',
      'echo here > /kept/file; trap "exit 5" TERM; while :; do sleep 0.1; done',
    );
    const ends = await sleeper('ends', 'sleep 1; exit 7');
    for (const id of [runs, ends]) await startContainer(lab.engine, id);
    killEngine();
    await new Promise((resolve) => setTimeout(resolve, 1500));
    engine = await useBuiltInEngine(folder, command);

    expect((await inspectContainer(lab.engine, runs)).State).toMatchObject({ Status: 'running' });
    expect((await execInContainer(lab.engine, runs, ['cat', '/kept/file'])).stdout).toBe('here\n');
    await stopContainer(lab.engine, runs);
    expect((await inspectContainer(lab.engine, runs)).State).toMatchObject({ Status: 'exited', ExitCode: 5 });
    await expect
      .poll(async () => (await inspectContainer(lab.engine, ends)).State)
      .toMatchObject({ Status: 'exited', ExitCode: 7 });
  });

  test('an engine that is ended stops its containers and keeps them; ended for good, it leaves nothing', async () => {
    const id = await sleeper(
      'kept',
      'trap "exit 0" TERM; echo mine > /kept/file; while :; do sleep 0.1; done',
    );
    await startContainer(lab.engine, id);
    // Before it has said what is to happen then, it would not end when it is told to.
    await expect
      .poll(async () => (await readContainerFile(lab.engine, id, '/kept/file'))?.toString())
      .toBe('mine\n');
    await engine.stop();
    engine = await useBuiltInEngine(folder, command);
    expect((await inspectContainer(lab.engine, id)).State).toMatchObject({ Status: 'exited', ExitCode: 0 });
    expect((await readContainerFile(lab.engine, id, '/kept/file'))?.toString()).toBe('mine\n');

    // Also when it has died: its containers go on without it.
    await startContainer(lab.engine, id);
    const { Pid } = (await inspectContainer(lab.engine, id)).State;
    killEngine();
    await removeBuiltInEngine(command, folder);
    expect(existsSync(folder)).toBe(false);
    expect(existsSync(`/proc/${Pid}`)).toBe(false);
    await engine.stop(true);
  });
});
