// @module-tag posix
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import {
  listAllContainers,
  listTopologyContainers,
} from '../../../../src/core/docker/containers/list-containers';
import type { Engine } from '../../../../src/core/docker/engine';
import { readRunMarkerContainers } from '../../../../src/core/docker/records/run-pins';
import {
  buildNodeLabels,
  LABEL,
  type NodeLabels,
  withoutInheritedLabels,
} from '../../../../src/core/stored/labels';

const node: NodeLabels = {
  topology: 'd3b07384-d9a0-4c9b-8f3e-000000000001',
  name: 'orders',
  shape: 'replication',
  node: 'orders-6379',
  role: 'master',
  index: 0,
  shard: 0,
  port: 6379,
  nodes: 3,
  spec: undefined,
};

const ofNode = buildNodeLabels(node);

/** Labels of images, by id. One was made of a node with `docker commit`, or by somebody who knows how these labels look. */
const images: Record<string, Record<string, string>> = {
  plain: {},
  committed: { ...ofNode, mine: 'yes' },
  posing: { [LABEL.held]: 'yes', [LABEL.pinnedTopology]: node.topology, [LABEL.drill]: '{}' },
};

const container = (Id: string, ImageID: string, Labels: Record<string, string>) => ({
  ...{ Id, ImageID, Names: [`/${Id}`], Image: 'redis:8', State: 'running', Status: 'Up', Created: 1 },
  Labels: { ...images[ImageID], ...Labels },
});

/** The engine's clock is an hour behind ours. */
const BEHIND_MS = 3_600_000;

/** What represents a process that uses a temporary topology. */
const guard = (id: string, ageMs: number, State: string, Status: string) => ({
  ...container(id, 'posing', { [LABEL.held]: id, [LABEL.pinnedTopology]: `of ${id}` }),
  ...{ State, Status, Created: (Date.now() - BEHIND_MS - ageMs) / 1000 },
});

const containers = [
  container('node', 'plain', ofNode),
  container('stray', 'committed', {}),
  container('remade', 'committed', buildNodeLabels({ ...node, topology: 'other' })),
  container('orphan', 'removed', ofNode),
];

const helpers = [
  { ...container('posing', 'posing', {}), State: 'exited', Status: 'Exited (0) 1 second ago' },
  guard('ended', 0, 'exited', 'Exited (0) 1 second ago'),
  guard('killed', 0, 'exited', 'Exited (137) 1 second ago'),
  guard('at work', 120_000, 'running', 'Up 2 minutes'),
  guard('about to start', 1000, 'created', 'Created'),
  guard('never started', 120_000, 'created', 'Created'),
];

let server: Server;
let folder: string;
let engine: Engine;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'image-labels-'));
  server = createServer(({ url = '' }, response) => {
    const [, id = ''] = /images\/([^/]+)\/json/.exec(url) ?? [];
    const Labels = images[id];
    const listed = url.includes(LABEL.held) ? helpers : containers;
    const body = id === '' ? listed : { Id: id, Config: { Labels } };
    const status = id === '' || Labels ? 200 : 404;
    response.setHeader('Date', new Date(Date.now() - BEHIND_MS).toUTCString());
    response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
  });
  await new Promise<void>((done) => server.listen(join(folder, 's'), done));
  const host = `unix://${join(folder, 's')}`;
  engine = createEngineClient({ id: 'fake', name: 'fake', host, source: 'setting' });
});

afterAll(async () => {
  engine.dispose();
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
  rmSync(folder, { recursive: true });
});

test('a container that has a topology’s labels from its image alone belongs to no topology', async () => {
  const rows = await listAllContainers(engine);
  expect(rows.map(({ facts, nodeLabels: labels }) => [facts.id, labels?.topology])).toEqual([
    ['node', node.topology],
    ['stray', undefined],
    ['remade', 'other'],
    ['orphan', node.topology],
  ]);
  expect(rows[1]?.rawLabels).toEqual({ mine: 'yes' });
});

test('a node has no label of helpers from its image, and a container is no helper because of its image', async () => {
  const made = { ...images.posing, ...ofNode };
  expect(withoutInheritedLabels(made, images.posing ?? {})).toEqual(ofNode);
  await engine.ping(new AbortController().signal);
  expect(
    [...(await readRunMarkerContainers(engine))].map(([topology, { state }]) => `${topology}: ${state}`),
  ).toEqual([
    'of ended: disconnected',
    'of killed: disconnected',
    'of at work: connected',
    'of about to start: starting',
    'of never started: disconnected',
  ]);
});

test('a container with labels from its image alone is not listed for removal with the topology', async () => {
  const ids = (await listTopologyContainers(engine)).map(({ facts }) => facts.id);
  expect(ids).toEqual(['node', 'remade', 'orphan']);
});
