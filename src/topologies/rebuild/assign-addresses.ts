import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { readNetworkAddresses } from '../../core/docker/networks/networks';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { createSubnetAddressLookup, isInSubnet } from '../../core/model/addresses/subnets';
import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import { NODES_CONF_PATH, nodeConfigFilePath } from './orphaned-nodes';

/** A node, with or without a container of its own. */
export interface NodeNeedingAddress {
  readonly port: number;
  readonly isSentinel: boolean;
  /** The id of a container that mounts the node's volume. */
  readonly volumeContainerId: string;
  /** The address that its container was given. */
  readonly address: string | undefined;
  /** Whether its server runs. It then keeps its address, and its files must not be changed. */
  readonly isRunning: boolean;
}

/**
 * Gives each node an address in a network, and puts the addresses into the files of those that do not run. A node keeps
 * the one that the others know, unless the network has another subnet now. The addresses of servers outside the
 * topology stay as they are. May be repeated.
 * @param reservedAddresses addresses of other stopped containers
 * @returns the addresses by port
 * @throws Failure, Cancelled
 */
export async function assignNodeAddresses(
  engine: Engine,
  network: string,
  nodes: readonly NodeNeedingAddress[],
  reservedAddresses: readonly (string | undefined)[],
  signal: AbortSignal,
): Promise<Map<number, string>> {
  const { subnet, gateway, addressesInUse } = await readNetworkAddresses(engine, network, signal);
  const files: { node: NodeNeedingAddress; path: string; content: string }[] = [];
  for (const node of nodes)
    for (const path of [nodeConfigFilePath(node.isSentinel), ...(node.isSentinel ? [] : [NODES_CONF_PATH])]) {
      const content =
        (await readContainerFile(engine, node.volumeContainerId, path, signal))?.toString() ?? '';
      files.push({ node, path, content });
    }
  const recordedNodeAddresses = [
    ...nodes.map(({ address }) => address),
    ...reservedAddresses,
    ...files.map(({ content }) => myselfAddressIn(content)),
  ].flatMap((address) => address || []);
  const refersToNode = ({ node, path }: (typeof files)[number], { address, port }: AddressMention): boolean =>
    // Each node has its own port. So if the node on 7001 has `replicaof 10.0.0.5 7001`, that server is not one of ours.
    (port !== node.port || path === NODES_CONF_PATH) &&
    couldBeNodeAddress(address, subnet, recordedNodeAddresses);
  const mentions = files.flatMap((file) =>
    findAddressMentions(file.content).filter((one) => refersToNode(file, one)),
  );

  const addressesByPort = new Map<number, string>();
  const usedAddresses = new Set([gateway, ...addressesInUse, ...reservedAddresses]);
  const tryAssign = (port: number, address: string | undefined): void => {
    if (!address || addressesByPort.has(port) || usedAddresses.has(address) || !isInSubnet(address, subnet))
      return;
    addressesByPort.set(port, address);
    usedAddresses.add(address);
  };
  for (const { port, address, isRunning } of nodes) {
    if (isRunning && address) addressesByPort.set(port, address);
    else tryAssign(port, address);
  }
  for (const { port, address } of mentions)
    if (nodes.some((node) => node.port === port)) tryAssign(port, address);
  const addressAt = createSubnetAddressLookup(subnet, gateway);
  for (const { port } of nodes)
    for (let i = 0; !addressesByPort.has(port); i++) tryAssign(port, addressAt(i));

  for (const file of files.filter(({ node }) => !node.isRunning)) {
    const edit = (content: string) =>
      replaceAddressesInConfig(content, (mention) =>
        refersToNode(file, mention) ? addressesByPort.get(mention.port) : undefined,
      );
    await editContainerFile(engine, file.node.volumeContainerId, file.path, edit, signal);
  }
  return addressesByPort;
}

/** Docker's default address pools, with the prefix length of the networks that it makes from each. */
const DEFAULT_POOLS = [
  ['172.16.0.0/12', 16],
  ['192.168.0.0/16', 20],
] as const;

/**
 * Whether an address in a node's file can be one that a node of the topology has or had. An outside server may use the
 * same port as a node, and a replica that is redirected from it to that node loses its data.
 * @param subnet that of the topology's network now
 * @param nodeAddresses addresses that nodes are known to have or have had
 */
export function couldBeNodeAddress(
  address: string,
  subnet: string,
  nodeAddresses: readonly string[],
): boolean {
  if (nodeAddresses.includes(address)) return true;
  const prefix = Number(subnet.split('/')[1]);
  if (isInSubnet(address, subnet)) return isAmongFirstAddresses(address, prefix);
  if (nodeAddresses.length > 0)
    return !address.endsWith('.1') && nodeAddresses.some((one) => isInSubnet(address, `${one}/25`));
  // Nothing records the former subnet, but the same engine chose it.
  const pools = [[subnet.replace(/\d+$/, '8'), prefix] as const, ...DEFAULT_POOLS];
  return pools.some(([pool, length]) => isInSubnet(address, pool) && isAmongFirstAddresses(address, length));
}

/** Nodes, of which there are at most 100, get the first addresses of their subnet after the gateway's. */
function isAmongFirstAddresses(address: string, prefix: number): boolean {
  const gateway = createSubnetAddressLookup(`${address}/${prefix}`, '')(0);
  return address !== gateway && isInSubnet(address, `${gateway}/${Math.max(prefix, 25)}`);
}

// Where the files of a topology's nodes name each other. Each node has its own port, which outlasts any address.

/** Not all of the loopback range: the networks of the built-in engine lie in it. */
const LOCALHOST = '127.0.0.1';

/** `replicaof`, and what sentinels write about the master, its replicas and each other. */
const CONFIG_ADDRESS_PATTERN =
  /^([ \t]*(?:replicaof|slaveof|sentinel (?:monitor|known-\S+) \S+) "?)(\d+\.\d+\.\d+\.\d+)(?="? (\d+))/gim;

/** A line of nodes.conf. With TLS, only the bus port is in the same place in every version. */
const NODES_CONF_ADDRESS_PATTERN = /^([0-9a-f]{40} )(\d+\.\d+\.\d+\.\d+)(?=:\d+@(\d+))/gm;

interface AddressMention {
  readonly address: string;
  readonly port: number;
}

/** The addresses of nodes in a redis.conf, a sentinel.conf or a nodes.conf. */
function findAddressMentions(content: string): AddressMention[] {
  const mentions: AddressMention[] = [];
  replaceAddressesInConfig(content, (mention) => {
    mentions.push(mention);
    return undefined;
  });
  return mentions;
}

/** The address that a cluster node has recorded for itself in its nodes.conf; undefined if there is none. */
const myselfAddressIn = (content: string): string | undefined =>
  /^[0-9a-f]{40} (\d+\.\d+\.\d+\.\d+):\S+ myself\b/m.exec(content)?.[1];

/**
 * Replaces the addresses in a redis.conf, a sentinel.conf or a nodes.conf.
 * @param addressFor returns undefined to leave an address as it is
 */
export function replaceAddressesInConfig(
  content: string,
  addressFor: (mention: AddressMention) => string | undefined,
): string {
  const replacer = (portOffset: number) => (match: string, prefix: string, address: string, port: string) =>
    address === LOCALHOST
      ? match
      : prefix + (addressFor({ address, port: Number(port) - portOffset }) ?? address);
  return content
    .replace(CONFIG_ADDRESS_PATTERN, replacer(0))
    .replace(NODES_CONF_ADDRESS_PATTERN, replacer(CLUSTER_BUS_PORT_OFFSET));
}
