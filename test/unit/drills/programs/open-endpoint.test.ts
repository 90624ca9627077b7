import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import { silentLog } from '../../../../src/core/model/log';
import { TopologyStore } from '../../../../src/core/monitor/store';
import type { NodeConnection } from '../../../../src/core/redis/connection';
import * as access from '../../../../src/topologies/connection-code/program-access';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { openEndpointCommand } from '../../../../src/ui/drills/endpoint';
import { copyConnectionCodeCommand } from '../../../../src/ui/topologies/access';
import { choices, env, notices } from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';

const before = topology('replication', [observed(0, master()), observed(1, replica(0))]);

/** A server that says its name. @returns its port */
async function serve(name: string): Promise<number> {
  const server = createServer((socket) => {
    // The endpoint may close before it has read the name.
    socket.on('error', (error) => expect(error).toMatchObject({ code: 'ECONNRESET' })).end(name);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

test('Open Endpoint offers a URL and code for an address that follows the master until the topology is removed', async () => {
  // It would ask the engine.
  const asking = vi
    .spyOn(access, 'prepareProgramConnectionSettings')
    .mockResolvedValue({ info: buildConnectionInfo(before, 'host', false), variables: {} } as never);
  onTestFinished(() => asking.mockRestore());
  const store = new TopologyStore();
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  store.setTopologies([before]);
  const ports = new Map<string, number>();
  for (const { id, name } of before.nodes) ports.set(id, await serve(name));
  const monitor = offlineMonitor({
    store,
    setViewing() {},
    credentials: { loginOf: async () => undefined } as never,
    connect: async () => ({}) as Engine,
    queryNodesOrThrow: async () => before,
    queryNodes: async () => before,
    connectionTo: async () => ({ run: async () => [] }) as unknown as NodeConnection,
    targetTo: (id) => ({
      routesKey: id,
      name: id,
      publishedAddress: { host: '127.0.0.1', port: ports.get(id) ?? 0 },
    }),
  });
  const context: CommandContext = {
    monitor,
    log: silentLog,
    engineSessions: { watchedAddressSessionOf: () => undefined },
    contextForEngineOf: () => context,
  } as unknown as CommandContext;
  await openEndpointCommand(context, ['t']);
  notices.at(-1)?.press('Copy URL');
  await vi.waitFor(async () => expect(await env.clipboard.readText()).toMatch(/^redis:\/\/127.0.0.1:\d+$/));
  const { port } = new URL(await env.clipboard.readText());
  choices.push('ioredis', 'On this machine');
  await copyConnectionCodeCommand(context, ['t']);
  expect(await env.clipboard.readText()).toMatch(new RegExp(`port: ${port},.*socketTimeout`, 's'));
  const ask = (): Promise<string> => textOf(connect(Number(port), '127.0.0.1'));
  expect(await ask()).toBe('n0');
  store.setTopologies([topology('replication', [observed(0, replica(1)), observed(1, master())])]);
  expect(await ask()).toBe('n1');
  store.setTopologies([]);
  await vi.waitFor(() => expect(ask()).rejects.toThrow('ECONNREFUSED'), 5000);
});
