import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findPublishedAddress } from '../../core/model/addresses/addresses';
import {
  CA_FILE_VARIABLE,
  clientEnvironmentOf,
  natMapEnvironment,
} from '../../core/model/client-environment';
import { buildConnectionInfo, type ConnectionInfo } from '../../core/model/connection-info';
import { errorMessage, Failure, requireTopologyExists } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { hasLocalBridgeInterface } from '../../core/redis/dial';
import { scaleTimeout } from '../../core/time-limits';
import { whyAddressIsUnverified } from '../create/published-port';
import { FIRST_PORT_TIMEOUT_MS } from '../create/published-ports';

/** Programs on this machine cannot connect to a topology, although it may work. */
export class NotConnectableFailure extends Failure {}

/**
 * Refuses ports that are published only on another machine. Programs here would connect to their own loopback address,
 * where another Redis may listen.
 * @param machine the only machine on which programs reach the ports, if it is not this one
 * @throws NotConnectableFailure
 */
function assertPublishedLocally(machine: string | undefined): void {
  if (machine === undefined) return;
  throw new NotConnectableFailure(
    text('Programs on this machine cannot connect: ports are published only for programs on {0}', machine),
    {
      next: text(
        'Create the topology again with {0} set to 0.0.0.0. Everyone who can reach that machine can then connect, so protect the topology with a password.',
        userActionTitle('publishOn'),
      ),
    },
  );
}

/** Makes sure that programs on this machine would reach new topologies. @throws NotConnectableFailure, Failure */
export async function assertNewTopologiesReachable(monitor: EngineMonitor): Promise<void> {
  const { id, respondingMachineNames: machines } = await monitor.connect();
  const { publishOn } = monitor.containerSettings();
  assertPublishedLocally(
    findPublishedAddress(id, { publishedPort: 0, publishedHostIp: publishOn, machine: machines[0] })
      ?.onlyOnMachine,
  );
}

/**
 * Makes sure that programs on this machine reach a topology. An engine that seems to be local may be remote: its socket
 * can be forwarded, or mounted into the container that this process runs in. Published ports then lead nowhere from
 * here, or to another server.
 * @throws NotConnectableFailure, Failure
 */
export async function assertReachableFromThisMachine(
  monitor: EngineMonitor,
  { name, engineId: engine, nodes }: TopologySnapshot,
  info: ConnectionInfo,
): Promise<void> {
  if (info.nodes.length === 0)
    throw new NotConnectableFailure(text('{0} has no node that clients can reach', name), {
      next: text(
        'None of its ports is published, so only clients in a container on its network can connect.',
      ),
    });
  assertPublishedLocally(info.onlyOnMachine);
  // Docker publishes ports on the machine that has its bridges.
  if (nodes.some(({ container }) => hasLocalBridgeInterface(container?.networkId))) return;
  // All ports are published on the same machine, so checking one port is enough. `waitForPublishedPorts` waits for the others.
  const publishedNodes = nodes.filter(({ container }) => container?.publishedPort !== undefined);
  const node = requireTopologyExists(publishedNodes.find(observedRole) ?? publishedNodes[0]);
  const publishedAddress = requireTopologyExists(findPublishedAddress(engine, node.container));
  const target = requireTopologyExists(monitor.targetTo(node.id));
  for (const deadline = performance.now() + scaleTimeout(FIRST_PORT_TIMEOUT_MS); ; await sleep(100)) {
    const isLastAttempt = performance.now() >= deadline;
    const why = await whyAddressIsUnverified(target, publishedAddress);
    if (why === undefined) return;
    if (isLastAttempt)
      throw new NotConnectableFailure(
        text(
          'It could not be verified that the address {0} reaches node {1}',
          publishedAddress.address,
          node.name,
        ),
        {
          why,
          next: text(
            'If Topology Lab runs in a container, the ports are published outside that container. Let the container use the host’s network, or choose the built-in engine.',
          ),
          remedies: ['chooseContext'],
        },
      );
  }
}

/** How programs on this machine connect to a topology. */
export interface ProgramConnectionSettings {
  readonly info: ConnectionInfo;
  readonly password: string | undefined;
  /** Environment variables for programs, the password included. */
  readonly variables: Readonly<Record<string, string>>;
}

/**
 * Finds out how programs on this machine connect to a topology.
 * @param folder where to write the topology's CA certificate, if it uses TLS
 * @throws NotConnectableFailure, Failure
 */
export async function prepareProgramConnectionSettings(
  monitor: EngineMonitor,
  topologyId: string,
  folder: string,
): Promise<ProgramConnectionSettings> {
  const topology = await monitor.queryNodesOrThrow(topologyId);
  const password = (await monitor.credentials.loginOf(topology.id, 'app'))?.password;
  const info = buildConnectionInfo(topology, 'host', password !== undefined);
  await assertReachableFromThisMachine(monitor, topology, info);
  const caFile = await writeCaFile(monitor, topology.id, folder);
  const variables = {
    // With the topology's name, programs can request a failover, or have a node killed.
    REDIS_TOPOLOGY: topology.name,
    ...clientEnvironmentOf(info, password),
    ...natMapEnvironment(info),
    ...(caFile !== undefined && { [CA_FILE_VARIABLE]: caFile }),
  };
  return { info, password, variables };
}

/**
 * Writes the certificate of a topology's authority to a file, for programs that take a path. It contains no secrets.
 * @returns undefined if the topology does not use TLS
 * @throws Failure
 */
export async function writeCaFile(
  monitor: EngineMonitor,
  topologyId: string,
  folder: string,
): Promise<string | undefined> {
  const certificate = await monitor.credentials.caCertificateOf(topologyId);
  if (certificate === undefined) return undefined;
  const file = join(folder, `${topologyId}.crt`);
  try {
    await mkdir(folder, { recursive: true });
    await writeFile(file, certificate, { mode: 0o600 });
  } catch (error) {
    throw new Failure(text('{0} could not be written', file), {
      why: errorMessage(error),
      remedies: ['retry'],
    });
  }
  return file;
}
