// @module-tag posix

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import { buildNodeLabels } from '../../../../src/core/stored/labels';
import { createEngineMonitor } from '../../../../src/features';

const MINUTE_MS = 60_000;

/** What a creation left, as an engine tells of it whose clock goes otherwise; no real one can be had here. */
async function statesOn(aheadMs: number, ageMs: number): Promise<Record<string, string>> {
  const folder = mkdtempSync(join(tmpdir(), 'clock-'));
  const now = () => Date.now() + aheadMs;
  const labels = (topology: string) =>
    buildNodeLabels({
      ...{ topology, name: topology, shape: 'replication', node: 'n', role: 'master', index: 0 },
      ...{ shard: 0, port: 6379, nodes: 3, spec: undefined },
    });
  const replies: Record<string, () => unknown> = {
    '/version': () => ({ Version: '1', ApiVersion: '1.44', Os: 'linux' }),
    '/containers/json': () => [
      { Id: 'c', Names: ['/c'], State: 'running', Created: (now() - ageMs) / 1000, Labels: labels('made') },
    ],
    '/networks': () => [
      { Id: 'n', Name: 'n', Created: new Date(now() - ageMs).toISOString(), Labels: labels('bare') },
    ],
    '/volumes': () => ({ Volumes: [] }),
  };
  const server = createServer((request, response) => {
    response.setHeader('Date', new Date(now()).toUTCString());
    const [path = ''] = (request.url ?? '').split('?');
    if (path === '/events') response.flushHeaders();
    else if (path === '/_ping') response.end('OK');
    else if (replies[path]) response.end(JSON.stringify(replies[path]()));
    else response.writeHead(404).end('{}');
  });
  await new Promise<void>((done) => server.listen(join(folder, 's'), done));
  const host = `unix://${join(folder, 's')}`;
  const monitor = createEngineMonitor({
    endpoint: async () => ({ id: host, name: 'off', host, source: 'setting' }),
    log: silentLog,
  });
  try {
    await monitor.connect();
    // What has no containers is shown after a while.
    const all = ageMs > MINUTE_MS ? 2 : 1;
    for (let i = 0; i < 600 && monitor.store.topologies.length < all; i++) await sleep(50);
    return Object.fromEntries(monitor.store.topologies.map(({ id, state }) => [id, state]));
  } finally {
    monitor.dispose();
    server.closeAllConnections();
    server.close();
    rmSync(folder, { recursive: true });
  }
}

test.concurrent.for([60, -60])(
  'an engine’s clock that is %i minutes ahead makes no network younger or older',
  async (minutes, { expect }) => {
    const aheadMs = minutes * MINUTE_MS;
    expect(await statesOn(aheadMs, 10 * MINUTE_MS)).toEqual({ made: 'partial', bare: 'partial' });
    // A young network may still get its containers. A container without a lease has nobody at work on it.
    expect(await statesOn(aheadMs, 5000)).toEqual({ made: 'partial' });
  },
);
