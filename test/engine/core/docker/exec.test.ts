// @module-tag core
// @module-tag prefer-docker
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { startContainer } from '../../../../src/core/docker/containers/containers';
import { execInContainer, openExecStream, openExecTunnel } from '../../../../src/core/docker/exec/exec';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { dialServer } from '../../../../src/core/redis/dial';
import { type Lab, openLab } from './lab';

let lab: Lab;
let id: string;

beforeAll(async () => {
  lab = await openLab();
  id = await lab.container('exec', [
    'nc -ll -p 7777 -e cat & redis-server --port 6379 --save "" & sleep 600',
  ]);
  await startContainer(lab.engine, id);
  const ping = async () => (await execInContainer(lab.engine, id, ['redis-cli', 'PING'])).stdout;
  await vi.waitFor(async () => expect(await ping()).toBe('PONG\n'), { timeout: 30_000 });
});
afterAll(() => lab.cleanUp());

async function read(stream: Duplex, bytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
    chunks.push(chunk);
    size += chunk.length;
    if (size >= bytes) break;
  }
  return Buffer.concat(chunks);
}

test('exit code and both outputs come back', async () => {
  const said = await execInContainer(lab.engine, id, ['sh', '-c', 'echo out; echo err >&2; exit 7']);
  expect(said).toEqual({ exitCode: 7, stdout: 'out\n', stderr: 'err\n' });
  const user = await execInContainer(lab.engine, id, ['id', '-u'], { user: '999' });
  expect(user.stdout.trim()).toBe('999');
  const much = await execInContainer(lab.engine, id, ['sh', '-c', 'head -c 5000000 /dev/zero | tr "\\0" x']);
  expect(much.stdout.length).toBe(5_000_000);
});

test('an exec of a missing program returns an exit code and the engine’s error message', async () => {
  const said = await execInContainer(lab.engine, id, ['no-such-program']);
  expect([126, 127]).toContain(said.exitCode);
  expect(said.stderr).toContain('executable file not found');
});

test('an exec fails when it times out, and rejects with Cancelled when it is aborted', async () => {
  const failure: unknown = await execInContainer(lab.engine, id, ['sleep', '5'], { timeoutMs: 300 }).catch(
    (e: unknown) => e,
  );
  expect(failure).toBeInstanceOf(Failure);
  expect((failure as Failure).why).toContain('no reply within 0.3 s');
  const signal = AbortSignal.timeout(100);
  await expect(execInContainer(lab.engine, id, ['sleep', '5'], { signal })).rejects.toBeInstanceOf(Cancelled);
});

test('a tunnel carries a megabyte of any bytes there and back', async () => {
  const started = performance.now();
  const tunnel = await openExecTunnel(lab.engine, id, 7777);
  const opened = performance.now();
  const bytes = randomBytes(1024 * 1024);
  tunnel.write(bytes);
  expect((await read(tunnel, bytes.length)).equals(bytes)).toBe(true);
  const carried = performance.now();
  process.stdout.write(
    `tunnel: open ${(opened - started).toFixed(0)} ms, 1 MB echo ${(carried - opened).toFixed(0)} ms\n`,
  );
  tunnel.destroy();
  expect(tunnel.destroyed).toBe(true);
});

test('a tunnel reaches the server, whose end of the connection is noticed', async () => {
  const tunnel = await openExecTunnel(lab.engine, id, 6379);
  tunnel.write('PING\r\n');
  expect((await read(tunnel, 7)).toString()).toBe('+PONG\r\n');
  const started = performance.now();
  for (let i = 0; i < 100; i++) {
    tunnel.write('PING\r\n');
    await read(tunnel, 7);
  }
  process.stdout.write(`tunnel: PING ${((performance.now() - started) / 100).toFixed(2)} ms\n`);
  tunnel.write('QUIT\r\n');
  tunnel.resume();
  await once(tunnel, 'close', { signal: AbortSignal.timeout(5000) });
});

test('a tunnel to a port where nothing is listening ends with the reason', async () => {
  const tunnel = await openExecTunnel(lab.engine, id, 9);
  tunnel.resume();
  const [error]: unknown[] = await once(tunnel, 'error', { signal: AbortSignal.timeout(5000) });
  expect(String(error)).toMatch(/refused/i);
});

test('a tunnel by bash, where there is no nc, notices the end of either side', async () => {
  // On the built-in engine, all containers share the ports of 127.0.0.1.
  const bash = await lab.container('bash', ['redis-server --port 7778 --save "" & sleep 600'], {
    image: 'redis:8.8',
  });
  await startContainer(lab.engine, bash);
  await sleep(500);
  const hasNc = await execInContainer(lab.engine, bash, ['sh', '-c', 'command -v nc']);
  expect(hasNc.stdout).toBe('');
  const tunnel = await openExecTunnel(lab.engine, bash, 7778);
  const value = randomBytes(1024 * 1024);
  tunnel.write(
    Buffer.concat([Buffer.from(`*2\r\n$4\r\nECHO\r\n$${value.length}\r\n`), value, Buffer.from('\r\n')]),
  );
  const head = `$${value.length}\r\n`;
  const answer = await read(tunnel, head.length + value.length + 2);
  expect(answer.subarray(head.length, -2).equals(value)).toBe(true);
  tunnel.write('QUIT\r\n');
  tunnel.resume();
  await once(tunnel, 'end', { signal: AbortSignal.timeout(5000) });

  const left = await openExecTunnel(lab.engine, bash, 7778);
  left.destroy();
  const refused = await openExecTunnel(lab.engine, bash, 9);
  refused.resume();
  const [error]: unknown[] = await once(refused, 'error', { signal: AbortSignal.timeout(5000) });
  expect(String(error)).toMatch(/refused/i);
  // The monitors of other tests discover this server, and their connections have a name.
  const clients = async () =>
    (await execInContainer(lab.engine, bash, ['redis-cli', '-p', '7778', 'CLIENT', 'LIST'])).stdout.match(
      / name= /g,
    )?.length;
  await expect.poll(clients, { timeout: 10_000 }).toBe(1);
});

test('a stream to a missing program fails with the engine’s error message', async () => {
  const stream = await openExecStream(lab.engine, id, ['no-such-program']);
  stream.resume();
  const error = await new Promise<Error>((resolve) => stream.once('error', resolve));
  expect(error).toMatchObject({
    name: 'ExecError',
    message: expect.stringContaining('executable file not found'),
  });
});

test('after its input is closed, the program’s whole output still arrives', async () => {
  const stream = await openExecStream(lab.engine, id, ['sh', '-c', 'wc -c; echo words >&2']);
  stream.end(Buffer.alloc(300_000));
  let said = '';
  for await (const chunk of stream) said += chunk;
  expect(said.trim()).toBe('300000');
});

test('a tunnel into a container that does not run is a failure', async () => {
  const stopped = await lab.container('stopped');
  await expect(openExecTunnel(lab.engine, stopped, 6379)).rejects.toMatchObject({
    name: 'Failure',
    why: expect.stringContaining('is not running'),
  });
});

test('a server in a stopped container is reported as that, without the details of the tunnel', async () => {
  const stopped = await lab.container('unreachable');
  const tunnel = () => openExecTunnel(lab.engine, stopped, 6379);
  await expect(dialServer({ routesKey: stopped, name: 'a', openTunnel: tunnel })).rejects.toMatchObject({
    message: `container ${stopped.slice(0, 12)} is not running`,
  });
});
