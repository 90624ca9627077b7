import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../core/application';
import { describePortOwner } from '../../core/docker/containers/port-holders';
import { assertPortFreeOnLocalhost } from '../../core/docker/networks/ports';
import { clientEnvironmentOf } from '../../core/model/client-environment';
import { errorMessage, Failure, requireTopologyExists } from '../../core/model/failure';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { dataNodes, requireContainer } from '../../core/model/topology';
import { publishesOnLoopback } from '../../core/monitor/reachability';
import { dialTcp } from '../../core/redis/dial';
import { startTls } from '../../core/redis/tls';
import type { ProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import { loadCertificateIssuer } from '../../topologies/tls/topology-certificates';
import { Forwarder } from '../forwarder/forwarder';
import type { ForwardedTraffic } from './forwarded-traffic';

const LOOPBACK = '127.0.0.1';

/** A test suite may keep the machine busy. */
const CONNECT_TIMEOUT_MS = 15_000;

/** How long to wait for the last commands of a program that has exited. A process that it started may stay connected. */
const DRAIN_TIMEOUT_MS = 2000;

export interface CheckForwarderRequest {
  readonly connectionSettings: ProgramConnectionSettings;
  /** Whether the program may have the server's port built in, so that no other will do. */
  readonly needsServerPort?: boolean | undefined;
}

/** Stands between a program and the server that it would have used. */
export interface ClusterCheckForwarder {
  /** Environment variables that lead a program to the forwarder. */
  readonly variables: Readonly<Record<string, string>>;
  /** Lets the commands that are on their way reach the server, and closes. */
  drain(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Whether ports are published on loopback only. Otherwise, programs on other machines or in containers may use the
 * server's port, and would not reach the forwarder.
 */
async function publishesOnlyOnLoopback({ monitor }: Application): Promise<boolean> {
  return (
    publishesOnLoopback(monitor, await monitor.connect()) &&
    monitor.containerSettings().publishOn === LOOPBACK
  );
}

/**
 * Whether the forwarder can take the master's port on this machine. Sentinels would go on announcing that port for the
 * master itself.
 */
export const canForwarderTakeMasterPort = async (app: Application, { shape }: Spec): Promise<boolean> =>
  shape === 'replication' && (await publishesOnlyOnLoopback(app));

/** @returns undefined if programs must be given the server's own address @throws Failure, Cancelled */
export async function openCheckForwarder(
  app: Application,
  id: string,
  { connectionSettings: { info, password, variables }, needsServerPort: needsPort }: CheckForwarderRequest,
  traffic: ForwardedTraffic,
  signal: AbortSignal,
): Promise<ClusterCheckForwarder | undefined> {
  if (!(await publishesOnlyOnLoopback(app))) return undefined;
  const { monitor, log } = app;
  const topology = await monitor.queryNodesOrThrow(id);
  const server = requireTopologyExists(info.nodes[0]);
  const node = requireTopologyExists(
    dataNodes(topology).find(({ container }) => container?.publishedPort === server.port),
  );
  const tlsIdentity = await monitor.targetTo(node.id)?.readTlsIdentity?.();
  const issuer = info.tls ? await loadCertificateIssuer(monitor, topology, signal) : undefined;
  /** Connections to the server that are open or being opened. */
  let openConnectionCount = 0;
  const forwarder = new Forwarder({
    tls: issuer?.issue({ container: 'forwarder', name: 'forwarder', address: LOOPBACK, index: -1 }),
    async connect() {
      openConnectionCount++;
      try {
        const tcpSocket = await dialTcp(server.host, server.port, CONNECT_TIMEOUT_MS);
        const stream = tlsIdentity ? await startTls(tcpSocket, tlsIdentity, CONNECT_TIMEOUT_MS) : tcpSocket;
        return { node: node.name, stream: stream.once('close', () => openConnectionCount--) };
      } catch (error) {
        openConnectionCount--;
        throw error;
      }
    },
    onConnection: () => traffic.createListener(),
    onError: (error) => log.warn(`forwarding to ${node.name}: ${errorMessage(error)}`),
  });
  const listen = (port: number): Promise<number> =>
    assertPortFreeOnLocalhost(LOOPBACK, port).then(() => forwarder.listen(LOOPBACK, port));
  // On the node's own port, REDIS_PORT is also right for a program in the topology's network.
  const isNodePortFree = requireContainer(node).publishedPort !== node.port;
  const port = isNodePortFree ? node.port : 0;
  const listeningPort = await listen(port).catch(async (error: unknown) => {
    // Another run may have chosen the same port, because it looked free.
    if (port !== 0 && !needsPort) return listen(0);
    throw new Failure(text('The required ports, starting at port {0}, are not all free', String(port)), {
      why: errorMessage(error),
      next: await describePortOwner(await monitor.connect(), [port]),
    });
  });
  return {
    variables: {
      ...variables,
      ...clientEnvironmentOf({ ...info, nodes: [{ host: LOOPBACK, port: listeningPort }] }, password),
    },
    async drain() {
      const deadline = performance.now() + DRAIN_TIMEOUT_MS;
      // The first wait lets a connection be accepted that the program opened last.
      do await sleep(10);
      while (openConnectionCount > 0 && performance.now() < deadline);
      await forwarder.close();
    },
    close: () => forwarder.close(),
  };
}
