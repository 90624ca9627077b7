// @module-tag posix
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import type { Engine } from '../../../../src/core/docker/engine';
import type { DrillRecord } from '../../../../src/core/model/observed/interrupted-drill';
import {
  LockLostFailure,
  NEVER_ABORTED,
  type OperationContext,
} from '../../../../src/core/model/operation-context';
import { text } from '../../../../src/core/model/text';
import type { NodeProvisioner } from '../../../../src/core/monitor/monitor-interfaces';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { ConnectionLostError, ServerError } from '../../../../src/core/redis/reply';
import { beginFault, continueFault } from '../../../../src/drills/drill/inject-fault';
import type { DrillPlan } from '../../../../src/drills/drill/plan-drill';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';

/** An engine that keeps a container's process limit, and a server that cannot fork at a limit of one. */
let server: Server;
let folder: string;
let engine: Engine;
let told: string[];
let monitor: NodeProvisioner;
let processLimit: number;
let lastSnapshot: 'ok' | 'err';
let losesConnection: boolean;

beforeEach(async () => {
  told = [];
  processLimit = 256;
  lastSnapshot = 'ok';
  losesConnection = false;
  folder = mkdtempSync(join(tmpdir(), 'faults-'));
  server = createServer(async (request, response) => {
    let body = '';
    for await (const chunk of request) body += chunk;
    const { PidsLimit } = JSON.parse(body);
    if (PidsLimit === undefined) told.push(request.url?.split('/').at(-1) ?? '');
    else processLimit = PidsLimit;
    response.writeHead(200, { 'Content-Type': 'application/json' }).end('{}');
  });
  await new Promise<void>((done) => server.listen(join(folder, 's'), done));
  engine = createEngineClient({
    id: 'fake',
    name: 'fake',
    host: `unix://${join(folder, 's')}`,
    source: 'setting',
  });
  const run = async ([command]: readonly string[]) => {
    if (command === 'INFO') return `rdb_last_bgsave_status:${lastSnapshot}`;
    if (command !== 'BGSAVE') return 'OK';
    if (losesConnection) throw new ConnectionLostError('x');
    lastSnapshot = processLimit > 1 ? 'ok' : 'err';
    if (lastSnapshot === 'err') throw new ServerError('ERR');
    return 'Background saving started';
  };
  const connection = Object.assign(
    new NodeConnection({ routesKey: 'a', name: 'a', readLogin: async () => undefined }),
    { run },
  );
  monitor = offlineMonitor({ connect: async () => engine, connectionTo: async () => connection });
});

afterEach(async () => {
  engine.dispose();
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
  rmSync(folder, { recursive: true });
});

const record: DrillRecord = {
  node: 't/a',
  container: 'c',
  fault: 'kill',
  networks: [{ name: 't' }],
  keys: [],
};
const victim = { id: 't/a', name: 'a', ip: '10.0.0.2', port: 6379 };
const operation: OperationContext = { signal: NEVER_ABORTED, reportStep: () => {} };

test('a node with a bad connection is away for one second in every four, until another process takes over', async () => {
  const flaky: DrillRecord = { ...record, fault: 'flaky' };
  let beforeMs = 0;
  for (const lastedMs of [300, 1050, 3900, 4020, 5100]) {
    await continueFault({ monitor, operation }, flaky, { beforeMs, lastedMs });
    beforeMs = lastedMs;
  }
  expect(told).toEqual(['connect', 'disconnect', 'connect']);
  const assertLockHeld = async () => {
    throw new LockLostFailure(text('x'));
  };
  const next = continueFault({ monitor, operation: { ...operation, assertLockHeld } }, flaky, {
    beforeMs,
    lastedMs: 8100,
  });
  await expect(next).rejects.toThrow(LockLostFailure);
  expect(told).toHaveLength(3);
});

const cannotSave: DrillRecord = { ...record, fault: 'cannotSave', processLimit: 256 };
const plan = { victim } as unknown as DrillPlan;

test('once a snapshot has failed, the container may have as many processes as before', async () => {
  await beginFault({ monitor, operation }, cannotSave, plan);
  expect({ lastSnapshot, processLimit }).toEqual({ lastSnapshot: 'err', processLimit: 256 });
});

test('if the connection is lost instead, the container also gets its process limit back', async () => {
  losesConnection = true;
  await expect(beginFault({ monitor, operation }, cannotSave, plan)).rejects.toThrow(ConnectionLostError);
  expect(processLimit).toBe(256);
});
