import type Dockerode from 'dockerode';
import { Failure, throwIfCancelled } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { text } from '../../model/text';
import { LABEL } from '../../stored/labels';
import { cancelableDelay } from '../../wait';
import { inspectContainer } from '../containers/containers';
import { type Engine, requestEngine } from '../engine';
import { engineErrorMessage, ignoreNotFound, isEngineErrorResponse, isNotFoundError } from '../engine-errors';

/** An IPv4 network and its addresses currently in use. */
interface NetworkAddresses extends SubnetConfig {
  readonly id: string;
  /** Running containers only: a stopped container keeps its fixed address but does not hold it. */
  readonly addressesInUse: readonly string[];
}

/** A network's id and address range. @throws Failure, also if the network has no IPv4 range; Cancelled. */
export async function readNetworkAddresses(
  engine: Engine,
  name: string,
  signal?: AbortSignal,
): Promise<NetworkAddresses> {
  const what = text('The subnet of network {0} could not be read', name);
  const send = (): Promise<Dockerode.NetworkInspectInfo> => engine.docker.getNetwork(name).inspect();
  const info = await requestEngine(engine, what, send, { signal });
  const config = info.IPAM?.Config?.find((entry) => /^[\d.]+\/\d+$/.test(entry.Subnet ?? ''));
  if (!config?.Subnet) throw new Failure(what, { why: 'it has no IPv4 subnet', remedies: ['showLog'] });
  // Some engines omit the gateway until the first container joins. It is then the subnet's first address.
  const gateway = config.Gateway || config.Subnet.replace(/\d+\/\d+$/, '1');
  const addressesInUse = Object.values(info.Containers ?? {}).flatMap(
    (c) => c.IPv4Address?.split('/')[0] ?? [],
  );
  return { id: info.Id, subnet: config.Subnet, gateway, addressesInUse };
}

/** Whether the traffic of a network between machines is encrypted. @throws Failure */
export async function isNetworkEncrypted(engine: Engine, name: string): Promise<boolean> {
  const what = text('Network {0} could not be inspected', name);
  const send = (): Promise<Dockerode.NetworkInspectInfo> => engine.docker.getNetwork(name).inspect();
  return 'encrypted' in ((await requestEngine(engine, what, send)).Options ?? {});
}

/** Engines' error messages for an address that a container cannot have. */
const ADDRESS_UNAVAILABLE_ERROR = /Address already in use|IP address|static ip/i;

/** How a container can be reached in a network. */
interface NetworkEndpoint {
  /** Preferred address. If it is not available, the engine chooses one. */
  readonly address?: string | undefined;
  /** Names in addition to the container's own. */
  readonly aliases?: readonly string[];
}

/**
 * Connects a container to a network while it keeps running. No error if it is already connected.
 * @throws Failure, Cancelled
 */
export async function connectNetwork(
  engine: Engine,
  containerId: string,
  network: string,
  { address, aliases = [] }: NetworkEndpoint = {},
  signal?: AbortSignal,
): Promise<void> {
  const what = text(
    'Container {0} could not be connected to network {1}',
    shortContainerId(containerId),
    network,
  );
  const send = async (abortSignal: AbortSignal): Promise<void> => {
    const endpointConfig = {
      ...(aliases.length > 0 && { Aliases: [...aliases] }),
      ...(address !== undefined && { IPAMConfig: { IPv4Address: address } }),
    };
    const options = { Container: containerId, EndpointConfig: endpointConfig, abortSignal };
    await engine.docker.getNetwork(network).connect(options);
  };
  try {
    await requestEngine(engine, what, send, { signal });
  } catch (error) {
    if (!isEngineErrorResponse(error) || isNotFoundError(error)) throw error;
    if ((await readAttachedNetworks(engine, containerId)).get(network)?.address) return;
    if (address === undefined || !ADDRESS_UNAVAILABLE_ERROR.test(engineErrorMessage(error))) throw error;
    await connectNetwork(engine, containerId, network, { aliases }, signal);
  }
}

/** A bridge network in which containers can have fixed addresses. */
interface TopologyNetwork extends SubnetConfig {
  readonly id: string;
  readonly name: string;
}

interface NetworkOptions {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Whether traffic between the machines of a Swarm goes through IPsec. A single engine has no such traffic. */
  readonly encrypted?: boolean | undefined;
}

interface SubnetConfig {
  /** IPv4, such as 172.18.0.0/16. */
  readonly subnet: string;
  readonly gateway: string;
}

const MAX_ATTEMPTS = 10;

/** The longest pause between two attempts. */
const MAX_RETRY_DELAY_MS = 5000;

/** The first Docker that gives fixed addresses in a subnet that it has chosen itself. */
const MIN_DOCKER_FOR_AUTO_SUBNET = 29.1;

/**
 * Creates a network for fixed addresses. Before Docker 29.1, they require an explicit subnet, but only the engine's
 * allocator knows which one is free. So the engine chooses one first, and the network is then created again with that
 * subnet. If another network takes the subnet in between, this is repeated, up to ten attempts in total. No network is
 * left behind on failure or abort.
 * @throws Failure (name taken, no address range left …), Cancelled.
 */
export async function createTopologyNetwork(
  engine: Engine,
  options: NetworkOptions,
  signal?: AbortSignal,
): Promise<TopologyNetwork> {
  if ((engine.standaloneDockerVersion ?? 0) >= MIN_DOCKER_FOR_AUTO_SUBNET) {
    const id = await createNetwork(engine, options);
    try {
      return { ...(await readNetworkAddresses(engine, id, signal)), name: options.name };
    } catch (error) {
      await removeNetwork(engine, id);
      throw error;
    }
  }
  for (let attempt = 1; ; attempt++) {
    throwIfCancelled(signal);
    const startedAt = performance.now();
    const { subnet, gateway } = await probeFreeSubnet(engine, options, signal);
    throwIfCancelled(signal);
    try {
      const id = await createNetwork(engine, options, { subnet, gateway });
      if (!signal?.aborted) return { id, subnet, gateway, name: options.name };
      await removeNetwork(engine, id);
      throwIfCancelled(signal);
    } catch (error) {
      // The same request has just succeeded without the subnet, so the subnet is what the engine refuses.
      if (attempt === MAX_ATTEMPTS || !isEngineErrorResponse(error)) throw error;
    }
    // The engine hands out the lowest free subnet, which is the one that a concurrent creation has just released. If
    // both tried again at once, they would keep taking each other's subnet.
    const windowMs = Math.min((performance.now() - startedAt) * 2 * attempt, MAX_RETRY_DELAY_MS);
    await cancelableDelay(Math.random() * windowMs, signal);
  }
}

async function probeFreeSubnet(
  engine: Engine,
  options: NetworkOptions,
  signal: AbortSignal | undefined,
): Promise<SubnetConfig> {
  // An internal network has fewer firewall rules, so the engine creates and removes it in half the time.
  const id = await createNetwork(engine, { ...options, internal: true });
  try {
    return await readNetworkAddresses(engine, id, signal);
  } finally {
    await removeNetwork(engine, id);
  }
}

/**
 * Without `addresses`, the engine chooses them, in half the time of {@link createTopologyNetwork}. It takes no signal: an
 * aborted request may still have created the network.
 * @returns its id
 */
export async function createNetwork(
  engine: Engine,
  options: NetworkOptions & { readonly internal?: true },
  addresses?: SubnetConfig,
): Promise<string> {
  const what = text('Network {0} could not be created', options.name);
  const createOptions = {
    Name: options.name,
    // Older engines otherwise allow two networks with the same name.
    CheckDuplicate: true,
    Driver: 'bridge',
    Labels: { ...options.labels },
    ...(options.internal && { Internal: true }),
    ...(options.encrypted && engine.respondingMachineNames.length > 0 && { Options: { encrypted: '' } }),
    ...(addresses && {
      IPAM: { Driver: 'default', Config: [{ Subnet: addresses.subnet, Gateway: addresses.gateway }] },
    }),
  };
  try {
    const network = await requestEngine(engine, what, (abortSignal) =>
      engine.docker.createNetwork({ ...createOptions, abortSignal }),
    );
    return network.id;
  } catch (error) {
    if (error instanceof Failure && /no reply within/.test(error.why ?? ''))
      await removeAfterTimeout(engine, options);
    throw error;
  }
}

/**
 * Cleans up after a timeout, since the engine may have created the network after all. Our network has all our labels.
 */
async function removeAfterTimeout(engine: Engine, { name, labels }: NetworkOptions): Promise<void> {
  const hasOurLabelValues = (row: NetworkSummary): boolean =>
    Object.entries(labels).every(([key, value]) => row.labels[key] === value);
  const leftovers = (await listTopologyNetworks(engine)).filter(
    (row) => row.name === name && hasOurLabelValues(row),
  );
  for (const { id } of leftovers) await removeNetwork(engine, id);
}

/** The networks a container is connected to, by name, with its endpoint in each. @throws Failure, Cancelled */
export async function readAttachedNetworks(
  engine: Engine,
  containerId: string,
): Promise<ReadonlyMap<string, NetworkEndpoint>> {
  const { Id, NetworkSettings } = await inspectContainer(engine, containerId);
  return new Map(
    Object.entries(NetworkSettings.Networks ?? {}).map(([name, { IPAddress, Aliases }]) => [
      name,
      {
        address: IPAddress || undefined,
        // The engine adds the container's short id as an alias by itself.
        aliases: (Aliases ?? []).filter((alias: string) => !Id.startsWith(alias)),
      },
    ]),
  );
}

/** Disconnects a running container from networks, as if its cable had been unplugged. @throws Failure, Cancelled */
export async function disconnectNetworks(
  engine: Engine,
  containerId: string,
  networks: ReadonlyMap<string, NetworkEndpoint>,
): Promise<void> {
  for (const name of networks.keys()) {
    const what = text(
      'Container {0} could not be disconnected from network {1}',
      shortContainerId(containerId),
      name,
    );
    await requestEngine(engine, what, (abortSignal) => {
      const options = { Container: containerId, abortSignal };
      return engine.docker.getNetwork(name).disconnect(options);
    });
  }
}

/**
 * Reconnects a container to networks with its previous endpoints. No error if it is already connected.
 * @throws Failure, Cancelled
 */
export async function reconnectNetworks(
  engine: Engine,
  containerId: string,
  networks: ReadonlyMap<string, NetworkEndpoint>,
): Promise<void> {
  for (const [name, endpoint] of networks) await connectNetwork(engine, containerId, name, endpoint);
}

/**
 * Connects a stopped container to the network that now has this name, in place of the one that had it before.
 * @throws Failure
 */
export async function reconnectToRecreatedNetwork(
  engine: Engine,
  containerId: string,
  network: string,
  endpoint: NetworkEndpoint,
): Promise<void> {
  const formerEndpoint = (await readAttachedNetworks(engine, containerId)).get(network);
  if (formerEndpoint) await disconnectNetworks(engine, containerId, new Map([[network, formerEndpoint]]));
  await connectNetwork(engine, containerId, network, endpoint);
}

export interface NetworkSummary {
  readonly id: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** ms since 1970. */
  readonly createdAt: number;
  /** Set if it was only meant to find a subnet, by a process that was then killed. */
  readonly isInternal?: boolean;
}

/** Removes a network. No error if it does not exist. @throws Failure (also while containers use it), Cancelled. */
export async function removeNetwork(
  engine: Engine,
  nameOrId: string,
  signal?: AbortSignal,
  displayName = nameOrId,
): Promise<void> {
  const what = text('Network {0} could not be removed', displayName.slice(0, 60));
  const send = async (abortSignal: AbortSignal): Promise<void> => {
    const options = { abortSignal };
    await engine.docker.getNetwork(nameOrId).remove(options);
  };
  await requestEngine(engine, what, send, { signal }).catch(ignoreNotFound);
}

/** The networks that carry our topology label. @throws Failure, Cancelled. */
export function listTopologyNetworks(engine: Engine, signal?: AbortSignal): Promise<NetworkSummary[]> {
  const what = text('The networks of "{0}" could not be listed', engine.name);
  const send = async (abortSignal: AbortSignal): Promise<NetworkSummary[]> => {
    const rows = await engine.docker.listNetworks({ filters: { label: [LABEL.topology] }, abortSignal });
    return rows.map((row) => ({
      id: row.Id,
      name: row.Name,
      labels: row.Labels ?? {},
      ...(row.Internal && { isInternal: true }),
      createdAt: engine.toLocalTime(Date.parse(row.Created) || 0),
    }));
  };
  return requestEngine(engine, what, send, { signal });
}

/** The addresses that the engine's host has on its bridge networks. @throws Failure */
export function listBridgeGateways(engine: Engine): Promise<{ address: string; subnet: string }[]> {
  const what = text('The networks of "{0}" could not be listed', engine.name);
  return requestEngine(engine, what, async (abortSignal) => {
    const rows = await engine.docker.listNetworks({ abortSignal });
    return rows
      .filter(({ Driver }) => Driver === 'bridge')
      .flatMap(({ IPAM }) => IPAM?.Config ?? [])
      .flatMap(({ Gateway, Subnet }) => (Gateway && Subnet ? { address: Gateway, subnet: Subnet } : []));
  });
}
