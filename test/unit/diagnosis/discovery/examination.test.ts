import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ContainerSummary } from '../../../../src/core/docker/containers/container-row';
import type { Engine } from '../../../../src/core/docker/engine';
import type { ServerStartup } from '../../../../src/core/docker/servers/read-startup';
import { silentLog } from '../../../../src/core/model/log';
import { ConnectionPool, NodeConnection } from '../../../../src/core/redis/connection';
import { DiscoveredContainer } from '../../../../src/diagnosis/discovery/discovered-container';
import {
  DiscoveryProbes,
  type PortProbeTools,
  probeContainer,
} from '../../../../src/diagnosis/discovery/discovery-probes';
import { replyLikeRedis } from './servers';

const startup = {
  isServer: true,
  mayStartSeveralServers: false,
  port: 6379,
  expectedPort: 6379,
} as ServerStartup;

test('a server that begins to listen while it is looked at is found at once', async () => {
  let met = 0;
  const sockets = new Set<Socket>();
  // As the engine's proxy: whoever comes before the server listens is hung up on.
  const server = createServer((socket) => {
    sockets.add(socket.on('error', () => {}));
    replyLikeRedis(socket);
    if (met++ === 0) socket.destroy();
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const connections: NodeConnection[] = [];
  const tools: PortProbeTools = {
    engine: {} as Engine,
    log: silentLog,
    container: { id: 'c', name: 'c' },
    connect: () => {
      const made = new NodeConnection({
        routesKey: 'k',
        name: 'it',
        publishedAddress: { host: '127.0.0.1', port },
      });
      connections.push(made);
      return made;
    },
    probeTls: async () => false,
    close: () => connections.at(-1)?.close(),
    nonServerPorts: new Set(),
  };
  expect(await probeContainer(startup, tools)).toEqual({ verdict: 'server', serverPorts: [6379] });
  for (const connection of connections) connection.close();
  for (const socket of sockets) socket.destroy();
  server.close();
});

test('each container is examined again at its own time', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const wokenAt = new Set<number>();
  const probes = new DiscoveryProbes({
    connections: new ConnectionPool(),
    log: silentLog,
    now: Date.now,
    loginOf: async () => undefined,
    tlsIdentityOf: async () => undefined,
    onChange: () => wokenAt.add(Date.now()),
  });
  const failedBefore = (attempts: number) => {
    const running = { facts: { name: 'c', state: 'running' }, addresses: [] } as unknown as ContainerSummary;
    return Object.assign(new DiscoveredContainer(running), { probeAttempts: attempts });
  };
  // Every examination fails on this engine.
  probes.setEngine({} as Engine);
  probes.examineDueContainers([failedBefore(0), failedBefore(5), failedBefore(2)]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([...wokenAt]).toEqual([0, 500, 2000, 16_000]);
});
