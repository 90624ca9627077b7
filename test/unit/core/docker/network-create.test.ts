// @module-tag posix
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import type { Engine } from '../../../../src/core/docker/engine';
import { createTopologyNetwork } from '../../../../src/core/docker/networks/networks';

/**
 * An engine that knows networks only. Like Docker, it chooses the lowest free subnet. It can be told how often another
 * network takes the subnet in between.
 */
let server: Server;
let folder: string;
let engine: Engine;
let overlaps: number;
let refusal: string | undefined;
const networks = new Map<string, string>();
let made: number;

const SUBNETS = Array.from({ length: 99 }, (_, i) => `172.${i + 1}.0.0/16`);

beforeEach(async () => {
  networks.clear();
  made = 0;
  overlaps = 0;
  refusal = undefined;
  folder = mkdtempSync(join(tmpdir(), 'networks-'));
  server = createServer(async (request, response) => {
    const answer = (status: number, body: object): void => {
      response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
    };
    let body = '';
    for await (const chunk of request) body += chunk;
    const id = /networks\/(n\d+)/.exec(request.url ?? '')?.[1] ?? '';
    if (request.method === 'DELETE') return answer(networks.delete(id) ? 204 : 404, {});
    if (request.method === 'GET') return answer(200, { IPAM: { Config: [{ Subnet: networks.get(id) }] } });
    const stated: string | undefined = JSON.parse(body).IPAM?.Config[0].Subnet;
    if (refusal) return answer(500, { message: refusal });
    const taken = new Set(networks.values());
    if (stated && (taken.has(stated) || overlaps-- > 0))
      return answer(403, { message: 'Pool overlaps with other one on this address space' });
    const next = `n${++made}`;
    networks.set(next, stated ?? SUBNETS.find((subnet) => !taken.has(subnet)) ?? '');
    return answer(201, { Id: next });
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
});

const create = () => createTopologyNetwork(engine, { name: 'x', labels: {} });

test('the subnet that the engine chose is stated, with the first address as gateway if it names none', async () => {
  expect(await create()).toEqual({ id: 'n2', name: 'x', subnet: '172.1.0.0/16', gateway: '172.1.0.1' });
  expect([...networks.keys()]).toEqual(['n2']);
});

test('a subnet that was taken meanwhile is chosen anew', async () => {
  overlaps = 4;
  expect((await create()).id).toBe('n6');
  expect(networks.size).toBe(1);
});

test('many creations that keep taking each other’s subnets all succeed', async () => {
  const creations = Array.from({ length: 24 }, (_, i) => sleep(i).then(create));
  const subnets = (await Promise.all(creations)).map(({ subnet }) => subnet);
  expect(new Set(subnets).size).toBe(24);
  expect(networks.size).toBe(24);
});

test('creating a network fails after ten overlapping subnets, and leaves no network behind', async () => {
  overlaps = 10;
  await expect(create()).rejects.toMatchObject({
    name: 'Failure',
    why: expect.stringContaining('Pool overlaps'),
  });
  expect(networks.size).toBe(0);
});

test('an engine without free address pools gives a failure that advises docker network prune', async () => {
  refusal =
    'could not find an available, non-overlapping IPv4 address pool among the defaults to assign to the network';
  await expect(create()).rejects.toMatchObject({
    name: 'Failure',
    why: refusal,
    next: { key: expect.stringContaining('docker network prune') },
  });
});
