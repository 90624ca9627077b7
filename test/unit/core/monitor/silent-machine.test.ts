// @module-tag posix

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import type { EngineMonitor } from '../../../../src/core/monitor/engine-monitor';
import { ConnectionPool, type NodeConnection } from '../../../../src/core/redis/connection';
import { DnsStallDetector } from '../../../../src/core/redis/dns-stall-detector';
import { NoReplyError } from '../../../../src/core/redis/reply';
import { createEngineMonitor } from '../../../../src/features';
import { FakeSwarm } from '../docker/fake-swarm';

const INFO = 'redis_version:8.0.2\r\nrole:master\r\n';

let swarm: FakeSwarm;
let monitor: EngineMonitor;
/** The names of nodes that do not answer. */
const mute = new Set<string>();

beforeEach(async () => {
  mute.clear();
  // The servers cannot be had here, and their containers have the names of their machines.
  vi.spyOn(ConnectionPool.prototype, 'connectionTo').mockImplementation((key) => {
    const batch = async () => {
      if (mute.has(key.split(':')[0] ?? '')) throw new NoReplyError('no reply within 1500 ms');
      return [INFO];
    };
    return {
      runAllSettled: batch,
      dnsStallDetector: new DnsStallDetector({ routesKey: '', name: '' }),
    } as unknown as NodeConnection;
  });
  swarm = new FakeSwarm('one', 'two');
  await swarm.start('one');
  await swarm.start('two');
  const endpoint = async () => swarm.endpoint('one', 'two');
  monitor = createEngineMonitor({ endpoint, log: silentLog, intervalMs: () => 50 });
  await monitor.connect();
  monitor.setViewing('test', 'all');
  await expect.poll(() => seen()).toEqual(['one: data', 'two: data']);
});

afterEach(async () => {
  monitor.dispose();
  vi.restoreAllMocks();
  await swarm.dispose();
});

const seen = () =>
  monitor.store.topologies
    .flatMap(({ nodes }) => nodes)
    .map(
      ({ name, pollResult, container }) =>
        `${name}: ${container?.isMachineUnreachable ? 'away' : pollResult.kind}`,
    );

test('a machine is away as soon as neither its nodes nor its engine respond', {
  timeout: 20_000,
}, async () => {
  swarm.silent.add('two');
  mute.add('two');
  await expect.poll(seen, { timeout: 10_000 }).toEqual(['one: data', 'two: away']);
});

test('a machine whose engine responds is not away, although its nodes are silent', async () => {
  const listed = vi.fn();
  monitor.store.subscribe(({ kind }) => kind === 'list' && !seen().includes('two: data') && listed());
  mute.add('two');
  await expect.poll(() => listed.mock.calls.length, { timeout: 10_000 }).toBeGreaterThan(0);
  expect(seen()).toEqual(['one: data', 'two: unreachable']);
});
