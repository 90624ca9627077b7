// @module-tag linux
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https, { createServer, type Server } from 'node:https';
import { syncBuiltinESMExports } from 'node:module';
import net, { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import {
  createHttpPatch,
  createNetPatch,
  createProxyResolver,
  createTlsPatch,
  LogLevel,
  type ProxyAgentParams,
} from '@vscode/proxy-agent';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEngineClient, pingEngine } from '../../../../src/core/docker/connect-engine';
import type { TlsFiles } from '../../../../src/core/docker/contexts';
import type { Engine } from '../../../../src/core/docker/engine';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { type Certificates, makeCertificates } from '../../../lab/engines/certificates';

/** Leads to this machine too, and VS Code's proxy support does not know that: it leaves requests to itself alone. */
const ADDRESS = '0.0.0.0';

let folder: string;
let certificates: Certificates;
let server: Server;
const seen: string[] = [];

/** As a Docker engine 29 behind mutual TLS: it refuses versions of its API below 1.44. */
function answer(request: IncomingMessage, response: http.ServerResponse): void {
  seen.push(`${request.headers.host} ${request.method} ${request.url}`);
  const [, version] = /^\/v1\.(\d+)\//.exec(request.url ?? '') ?? [];
  if (version && Number(version) < 44) {
    response.writeHead(400).end(JSON.stringify({ message: `client version 1.${version} is too old` }));
  } else if (request.url?.endsWith('/version')) {
    response.end(JSON.stringify({ Version: '29.1.0', ApiVersion: '1.52', Os: 'linux' }));
  } else if (request.url?.endsWith('/exec')) {
    response.writeHead(201).end(JSON.stringify({ Id: 'e' }));
  } else if (request.url?.endsWith('/exec/e/json')) {
    response.end(JSON.stringify({ Running: false, ExitCode: 0 }));
  } else response.end('OK');
}

/** What an extension host does to the modules of extensions, with the settings that VS Code comes with. */
function patchAsVsCode(proxy?: string): () => void {
  const log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };
  const params: ProxyAgentParams = {
    resolveProxy: async () => proxy && `PROXY ${proxy}`,
    getProxyURL: () => undefined,
    getProxySupport: () => 'override',
    isAdditionalFetchSupportEnabled: () => true,
    isWebSocketPatchEnabled: () => true,
    addCertificatesV1: () => true,
    addCertificatesV2: () => false,
    loadSystemCertificatesFromNode: () => false,
    loadAdditionalCertificates: async () => [],
    log,
    getLogLevel: () => LogLevel.Off,
    proxyResolveTelemetry() {},
    isUseHostProxyEnabled: () => true,
    env: {},
  };
  const { resolveProxyWithRequest } = createProxyResolver(params);
  const patches = [
    [http, createHttpPatch(params, { ...http }, resolveProxyWithRequest)],
    [https, createHttpPatch(params, { ...https } as never, resolveProxyWithRequest)],
    [net, createNetPatch(params, { ...net })],
    [tls, createTlsPatch(params, { ...tls })],
  ] as const;
  const originals = patches.map(([module]) => ({ ...module }));
  for (const [module, patch] of patches) Object.assign(module, patch);
  syncBuiltinESMExports();
  return () => {
    patches.forEach(([module, patch], i) => {
      for (const name of Object.keys(patch)) Object.assign(module, { [name]: originals[i]?.[name as never] });
    });
    syncBuiltinESMExports();
  };
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'mutual-tls-'));
  certificates = await makeCertificates(folder, ADDRESS);
  const { serverCert, serverKey } = certificates;
  server = createServer(
    {
      ca: readFileSync(join(folder, 'ca.pem')),
      cert: readFileSync(serverCert),
      key: readFileSync(serverKey),
      requestCert: true,
      rejectUnauthorized: true,
    },
    answer,
  );
  server.on('upgrade', (_request, socket) => {
    socket.end('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n\x01\0\0\0\0\0\0\x02hi');
  });
  await new Promise<void>((done) => server.listen(0, ADDRESS, done));
});

afterAll(async () => {
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
  rmSync(folder, { recursive: true });
});

const files = (): TlsFiles => ({
  ca: readFileSync(join(folder, 'ca.pem')),
  cert: readFileSync(join(folder, 'cert.pem')),
  key: readFileSync(join(folder, 'key.pem')),
});

/** Does something with the engine as an extension of VS Code would. */
async function inVsCode<T>(given: TlsFiles, act: (engine: Engine) => Promise<T>, proxy?: string): Promise<T> {
  const restore = patchAsVsCode(proxy);
  const host = `tcp://${ADDRESS}:${(server.address() as AddressInfo).port}`;
  const engine = createEngineClient({ id: host, name: 'guarded', host, source: 'setting', tls: given });
  try {
    return await act(engine);
  } finally {
    engine.dispose();
    restore();
  }
}

test('an engine that demands a certificate gets it inside VS Code, whatever the proxy', async () => {
  const version = { version: '29.1.0', apiVersion: '1.52', os: 'linux' };
  expect(await inVsCode(files(), pingEngine)).toEqual(version);
  expect(await inVsCode(files(), pingEngine, 'proxy.invalid:8080')).toEqual(version);
  const { port } = server.address() as AddressInfo;
  expect(seen).toContain(`${ADDRESS}:${port} GET /version`);
});

test('the streams of an exec also work inside VS Code with an engine that demands a certificate', async () => {
  const { stdout } = await inVsCode(files(), (engine) => execInContainer(engine, 'c', ['echo', 'hi']));
  expect(stdout).toBe('hi');
});

test('a server that is not trusted is refused, unless the context says otherwise', async () => {
  const { ca: _, ...own } = files();
  await expect(inVsCode(own, pingEngine)).rejects.toMatchObject({
    why: expect.stringMatching(/certificate/),
  });
  expect((await inVsCode({ ...own, skipVerify: true }, pingEngine)).version).toBe('29.1.0');
});

test('a certificate that is missing or cannot be read is said to be what is wrong', async () => {
  const { ca = Buffer.alloc(0), key = ca } = files();
  const next = { key: expect.stringMatching(/^Check the certificates/) };
  await expect(inVsCode({ ca }, pingEngine)).rejects.toMatchObject({
    why: expect.stringMatching(/certificate required$/i),
    next,
  });
  const broken = { ca, key, cert: Buffer.from('none') };
  await expect(inVsCode(broken, pingEngine)).rejects.toMatchObject({ why: 'no start line', next });
});
