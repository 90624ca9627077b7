// @module-tag posix
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { createEngineClient, pingEngine } from '../../../../src/core/docker/connect-engine';
import { removeContainer, startContainer } from '../../../../src/core/docker/containers/containers';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import { listPortsInUse } from '../../../../src/core/docker/containers/port-holders';
import type { Engine } from '../../../../src/core/docker/engine';
import {
  engineConnectionProblemOf,
  isConflictError,
  isNotFoundError,
  toEngineFailure,
} from '../../../../src/core/docker/engine-errors';
import { watchEngineEvents } from '../../../../src/core/docker/events';
import { pullImage } from '../../../../src/core/docker/images/pull-image';
import { removeVolume } from '../../../../src/core/docker/volumes/volumes';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { render, text } from '../../../../src/core/model/text';

const what = text('It failed');

/** A stand-in for what a real engine cannot be brought to say here. */
let server: Server;
let folder: string;
let engine: Engine;
let answer: { status: number; body: string; hang?: boolean; open?: boolean };
let asked: IncomingMessage;
let statuses: number[];

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'engine-'));
  vi.stubEnv('DOCKER_CONFIG', folder);
  statuses = [];
  server = createServer((message, response) => {
    asked = message;
    statuses.push(answer.status);
    if (answer.hang) return;
    response.writeHead(answer.status, { 'Content-Type': 'application/json' }).write(answer.body);
    if (!answer.open) response.end();
  });
  await new Promise<void>((done) => server.listen(join(folder, 's'), done));
  engine = createEngineClient({
    id: 'fake',
    name: 'fake',
    host: `unix://${join(folder, 's')}`,
    source: 'setting',
  });
});

afterEach(async () => {
  engine.dispose();
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
  rmSync(folder, { recursive: true });
  vi.unstubAllEnvs();
});

const failureOf = async (promise: Promise<unknown>): Promise<Failure> => {
  const error: unknown = await promise.then(
    () => undefined,
    (e: unknown) => e,
  );
  if (error instanceof Failure) return error;
  throw new Error(`not a Failure: ${String(error)}`);
};

test.each([
  ['ENOENT', 'notRunning'],
  ['ECONNREFUSED', 'notRunning'],
  ['EACCES', 'noPermission'],
  ['EPERM', 'noPermission'],
  ['ETIMEDOUT', 'unreachable'],
  ['ENOTFOUND', 'unreachable'],
  ['CERT_HAS_EXPIRED', 'unreachable'],
])('%s is %s', (code, trouble) => {
  const error = Object.assign(new Error(`connect ${code} /run/d.sock`), { code, address: '/run/d.sock' });
  expect(engineConnectionProblemOf(error)).toBe(trouble);
  const failure = toEngineFailure({ name: 'here' }, what, error);
  expect(engineConnectionProblemOf(failure)).toBe(trouble);
  expect(failure.remedies).toContain('chooseContext');
  expect(failure.next && render(failure.next)).toContain(
    trouble === 'noPermission' ? '/run/d.sock' : '"here"',
  );
});

test('a list is asked for again if Podman fails it because a container was removed meanwhile', async () => {
  answer = {
    status: 500,
    body: '{"message":"no container with ID 72316f found in database: no such container"}',
  };
  const lasting = await failureOf(listTopologyContainers(engine));
  expect(lasting.message).toContain('found in database');
  server.once('request', () => {
    answer = { status: 200, body: '[]' };
  });
  expect(await listPortsInUse(engine)).toEqual([]);
});

test('a failure quotes the engine’s message without its wrapping, and keeps the HTTP status', async () => {
  answer = { status: 404, body: '{"message":"No such container: abc"}' };
  const failure = await failureOf(startContainer(engine, 'abc'));
  expect(failure.message).toBe('Container abc could not be started: No such container: abc');
  expect(isNotFoundError(failure)).toBe(true);
  expect(engineConnectionProblemOf(failure)).toBeUndefined();
  await removeContainer(engine, 'abc');

  answer = {
    status: 409,
    body: '{"message":"Conflict. The container name \\"/a\\" is already in use by container \\"x\\""}',
  };
  const conflict = await failureOf(startContainer(engine, 'abc'));
  expect(isConflictError(conflict)).toBe(true);
  expect(conflict.next && render(conflict.next)).toContain('Choose another name');

  answer = { status: 304, body: '' };
  await startContainer(engine, 'abc');
});

test('a volume counts as removed if Podman says that another request has just removed it', async () => {
  answer = { status: 500, body: '{"message":"no such volume"}' };
  await expect(removeVolume(engine, 'a')).resolves.toBeUndefined();
  answer = { status: 500, body: '{"message":"device or resource busy"}' };
  expect((await failureOf(removeVolume(engine, 'a'))).why).toBe('device or resource busy');
});

test.each([
  ['driver failed: Bind for 127.0.0.1:6379 failed: port is already allocated', 'choosePorts'],
  ['write /x: no space left on device', 'retry'],
  ['attaching to network failed, make sure your network options are correct and check manager logs', 'retry'],
  [
    'Get "https://registry-1.docker.io/v2/": dial tcp: lookup registry-1.docker.io: no such host',
    'chooseImage',
  ],
  ['manifest for redis:nope not found: manifest unknown: manifest unknown', 'chooseImage'],
  ['could not find an available, non-overlapping IPv4 address pool among the defaults', 'retry'],
])('%s has advice of its own', (message, remedy) => {
  const failure = toEngineFailure(
    { name: 'here' },
    what,
    new Error(`(HTTP code 500) server error - ${message} `),
  );
  expect(failure.why).toBe(message);
  expect(failure.remedies).toContain(remedy);
  expect(failure.next && render(failure.next)).not.toContain('for details');
});

test('a socket that does not exist is an engine that does not run', async () => {
  const nobody = createEngineClient({
    id: 'n',
    name: 'n',
    host: 'unix:///nowhere/docker.sock',
    source: 'setting',
  });
  const failure = await failureOf(pingEngine(nobody));
  expect(engineConnectionProblemOf(failure)).toBe('notRunning');
  nobody.dispose();
});

test('an engine that runs Windows containers is refused, with the way to switch', async () => {
  answer = { status: 200, body: '{"Version":"29.1.0","ApiVersion":"1.52","Os":"windows"}' };
  const { what, next, remedies } = await failureOf(pingEngine(engine));
  expect(render(what)).toContain('runs Windows containers');
  expect(next && render(next)).toContain('Switch to Linux containers');
  expect(remedies).toEqual(['retry', 'chooseContext']);
});

test('DOCKER_HOST and its companions do not leak into an engine', async () => {
  vi.stubEnv('DOCKER_HOST', 'tcp://127.0.0.1:9');
  vi.stubEnv('DOCKER_CERT_PATH', '/nowhere');
  vi.stubEnv('DOCKER_TLS_VERIFY', '1');
  try {
    answer = { status: 200, body: '{"Version":"1","ApiVersion":"2","Os":"linux"}' };
    const again = createEngineClient(engine.endpoint);
    expect(await pingEngine(again)).toEqual({ version: '1', apiVersion: '2', os: 'linux' });
    expect(process.env.DOCKER_HOST).toBe('tcp://127.0.0.1:9');
    again.dispose();
  } finally {
    vi.unstubAllEnvs();
  }
});

test('an abort is thrown as Cancelled, also when it came before', async () => {
  answer = { status: 200, body: '', hang: true };
  const controller = new AbortController();
  const listing = listTopologyContainers(engine, controller.signal);
  setTimeout(() => controller.abort(), 20);
  await expect(listing).rejects.toBeInstanceOf(Cancelled);
  await expect(listTopologyContainers(engine, controller.signal)).rejects.toBeInstanceOf(Cancelled);
});

test('a container that is busy is removed a moment later', async () => {
  answer = { status: 500, body: '{"message":"driver \\"overlay2\\" failed to remove root filesystem: x"}' };
  setTimeout(() => {
    answer = { status: 204, body: '' };
  }, 100);
  await removeContainer(engine, 'abc');
  expect(statuses.at(0)).toBe(500);
  expect(statuses.at(-1)).toBe(204);
});

test('a pull fails by its error line, a line that is not JSON, a broken transfer', async () => {
  answer = {
    status: 200,
    body: '{"status":"Pulling"}\n{"errorDetail":{"message":"manifest unknown"},"error":"x"}',
  };
  expect((await failureOf(pullImage(engine, 'a:b'))).why).toBe('manifest unknown');
  answer = { status: 200, body: '{"status":"Pulling"}\nnonsense\n' };
  expect((await failureOf(pullImage(engine, 'a:b'))).why).toContain('nonsense');
  answer = {
    status: 200,
    body: '{"status":"Downloading","id":"l","progressDetail":{"current":1,"total":4}}\n',
  };
  const told: (number | undefined)[] = [];
  await pullImage(engine, 'a:b', { onProgress: (fraction) => told.push(fraction) });
  expect(told).toEqual([0.25]);
});

test('a pull is logged in as the docker CLI is, or says why it could not be', async () => {
  const config = (content: object) => writeFileSync(join(folder, 'config.json'), JSON.stringify(content));
  config({ auths: { 'private.test': { auth: Buffer.from('ann:s3cret').toString('base64') } } });
  answer = { status: 200, body: '{"status":"Pulling"}\n' };
  await pullImage(engine, 'private.test/redis:8');
  const login = Buffer.from(String(asked.headers['x-registry-auth']), 'base64url').toString();
  expect(JSON.parse(login)).toEqual({ serveraddress: 'private.test', username: 'ann', password: 's3cret' });
  expect(asked.url).toMatch(/\?fromImage=private.test%2Fredis&tag=8$/);
  await pullImage(engine, 'redis:8');
  expect(asked.headers).not.toHaveProperty('x-registry-auth');

  config({ credsStore: 'missing' });
  await pullImage(engine, 'redis:8');
  answer = { status: 500, body: '{"message":"pull access denied for private.test/redis"}' };
  const failure = await failureOf(pullImage(engine, 'private.test/redis'));
  expect(render(failure.what)).toContain('docker-credential-missing');
  expect(render(failure.next ?? text(''))).toContain('docker login');
});

test('a pull that is cancelled is no success, wherever it was', async () => {
  answer = { status: 200, body: '', hang: true };
  await expect(pullImage(engine, 'a:b', { signal: AbortSignal.timeout(30) })).rejects.toBeInstanceOf(
    Cancelled,
  );
  answer = { status: 200, body: '{"status":"Pulling"}\n', open: true };
  const controller = new AbortController();
  const pulling = pullImage(engine, 'a:b', {
    signal: controller.signal,
    onProgress: () => controller.abort(),
  });
  await expect(pulling).rejects.toBeInstanceOf(Cancelled);
});

test.each([
  ['failed to resolve reference "r.test/redis:88": r.test/redis:88: not found', 'name and tag'],
  ['no match for platform in manifest: not found', 'for this platform'],
  [
    'failed to resolve reference "r.test/redis:8": unexpected status from HEAD request to https://r.test/v2/redis/manifests/8: 429 Too Many Requests',
    'rate limit',
  ],
  [
    'failed to resolve reference "r.test/redis:8": failed to do request: no such host',
    'cannot reach the registry',
  ],
  ['subnet 10.89.0.0/24 is already used on the host or by another config', 'same subnet'],
  [
    'Ports are not available: listen tcp 127.0.0.1:7000: bind: An attempt was made to access a socket in a way forbidden by its access permissions.',
    'Windows has reserved',
  ],
])('the advice for "%s" is about %s', (message, advice) => {
  const failure = toEngineFailure(
    { name: 'here' },
    what,
    new Error(`(HTTP code 500) server error - ${message} `),
  );
  expect(failure.next?.key).toContain(advice);
});

test.each([
  ['linux', 'sudo usermod'],
  ['win32', '"docker-users"'],
  ['darwin', 'from your own account'],
])('on %s, the advice for a forbidden engine says %s', (platform, advice) => {
  const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform as NodeJS.Platform);
  const { next } = toEngineFailure(engine, what, Object.assign(new Error('denied'), { code: 'EACCES' }));
  spy.mockRestore();
  expect(next && render(next)).toContain(advice);
});

test('an engine that ends its event stream at once is asked less and less often, and is not reported as gone', async () => {
  answer = { status: 200, body: '' };
  const times: number[] = [];
  const troubles: unknown[] = [];
  await new Promise<void>((resolve) => {
    const watch = watchEngineEvents(engine, {
      onEvent: () => {},
      onConnected: () => times.push(performance.now()) === 4 && resolve(),
      onError: (error) => troubles.push(error),
    });
    onTestFinished(watch.dispose);
  });
  // The pauses are 250, 500 and 1000 ms.
  expect(Number(times[3]) - Number(times[2])).toBeGreaterThan(900);
  expect(troubles).toEqual([]);
});

test.each([
  ['pause failed: cannot toggle freezer: cgroups not configured for container', 'cgroups v2', false],
  ["create failed: sysbox containers can't share a network namespace with the host", 'host’s network', false],
  ['create failed: error setting rlimit type 7: operation not permitted', 'for details', false],
  ['create failed: exec: "sh": executable file not found in $PATH', 'another image', true],
  ['create failed: exec: "/bin/sh": stat /bin/sh: no such file or directory', 'another image', true],
])('the advice for "OCI runtime %s" says %s', (said, advice, blamesImage) => {
  const { next, remedies } = toEngineFailure(engine, what, new Error(`OCI runtime ${said}`));
  expect(next && render(next)).toContain(advice);
  expect(remedies.includes('chooseImage')).toBe(blamesImage);
});
