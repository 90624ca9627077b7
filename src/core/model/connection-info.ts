import { ANNOUNCED_LOOPBACK, findPublishedAddress } from './addresses/addresses';
import { myselfEntryOf } from './cluster-facts';
import { monitoredMasterName } from './health/node-health';
import { serverLacks } from './images/server-capabilities';
import type { NodeSnapshot, TopologySnapshot } from './snapshot';
import { sharesNetworkNamespace, type UserName } from './spec';
import { hostOf, observedRole, shardNodesOf, topologyStructure, usesTls } from './topology';

export interface Address {
  /** Name or address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** The address servers use for a node, and the address that works for the client. */
interface AddressMapping {
  readonly announced: Address;
  readonly reachable: Address;
}

/** Everything a client needs to connect to a topology, except secrets. */
export interface ConnectionInfo {
  readonly shape: TopologySnapshot['shape'];
  /** The name under which sentinels monitor the master. */
  readonly masterName: string;
  /** Data nodes, masters first. */
  readonly nodes: readonly Address[];
  readonly sentinels: readonly Address[];
  /** For when servers announce addresses that the client cannot reach; empty if none need translating. */
  readonly natMap: readonly AddressMapping[];
  /**
   * Like `natMap`, for the addresses that sentinels give for each other. Some clients discover sentinels through one
   * another.
   */
  readonly sentinelNatMap: readonly AddressMapping[];
  /** Maps the containers' addresses, for cluster clients that use them whatever the nodes announce. */
  readonly containerNatMap: readonly AddressMapping[];
  /** Whether a server is older than Redis 6, and so rejects a login with a user name. */
  readonly lacksAclSupport: boolean;
  /** The user applications log in as, on data nodes and sentinels; undefined: the data nodes' default user. */
  readonly user: string | undefined;
  /** Whether that user may only read. Generated code then writes nothing. */
  readonly isUserReadOnly: boolean;
  /**
   * Whether a password is required. Generated code reads it from the environment variable {@link PASSWORD_VARIABLE}.
   */
  readonly requiresPassword: boolean;
  /**
   * Whether servers use TLS. Generated code reads the authority's certificate from the file named by
   * {@link CA_FILE_VARIABLE}.
   */
  readonly tls: boolean;
  /** The only machine on which these addresses work; undefined: they work here, or in any container on the network. */
  readonly onlyOnMachine: string | undefined;
  /** Set if its only node is an address that follows the master. */
  readonly isMasterEndpoint?: boolean;
}

const APP_USER: UserName = 'app';

/**
 * The addresses that servers announce, and where to reach them instead. In the form that ioredis takes as `natMap` and
 * node-redis as `nodeAddressMap`.
 */
export const natMapOf = (info: ConnectionInfo): Record<string, Address> =>
  Object.fromEntries(
    allAddressMappings(info).map(({ announced: inside, reachable: outside }) => [
      formatHostPort(inside),
      outside,
    ]),
  );

/** Every address that servers announce but the client cannot reach. */
export const allAddressMappings = ({ natMap, sentinelNatMap }: ConnectionInfo): readonly AddressMapping[] => [
  ...natMap,
  ...sentinelNatMap,
];

/** How clients at the given location connect to a topology in its current state. */
export function buildConnectionInfo(
  snapshot: TopologySnapshot,
  location: ClientLocation,
  requiresPassword: boolean,
): ConnectionInfo {
  const { shards, sentinels } = topologyStructure(snapshot);
  const dataNodes = shards.flatMap(shardNodesOf);
  const mastersFirst = [
    ...dataNodes.filter((n) => observedRole(n) === 'master'),
    ...dataNodes.filter((n) => observedRole(n) !== 'master'),
  ];
  const publishedAddressOf = createPublishedAddressGetter(snapshot);
  const clientAddressOf = location === 'host' ? publishedAddressOf : containerAddressOf;
  const announcedAddressOf =
    announcedClientLocation(snapshot) === 'host' ? announcedLoopbackAddressOf : containerAddressOf;
  const mappingsOf = (
    nodes: readonly NodeSnapshot[],
    sourceAddressOf: NodeAddressGetter = announcedAddressOf,
  ): AddressMapping[] =>
    location === 'host' && snapshot.shape !== 'replication'
      ? buildNatMap(nodes, sourceAddressOf, publishedAddressOf)
      : [];
  return {
    shape: snapshot.shape,
    masterName: monitoredMasterName(snapshot),
    nodes: mastersFirst.flatMap((node) => clientAddressOf(node) ?? []),
    sentinels: sentinels.flatMap((node) => clientAddressOf(node) ?? []),
    natMap: mappingsOf(dataNodes),
    sentinelNatMap: mappingsOf(sentinels),
    containerNatMap: snapshot.shape === 'cluster' ? mappingsOf(dataNodes, containerAddressOf) : [],
    lacksAclSupport: dataNodes.some(
      ({ pollResult }) => 'server' in pollResult && serverLacks(pollResult.server, 'acl'),
    ),
    user: snapshot.spec?.auth === 'users' ? APP_USER : undefined,
    isUserReadOnly: snapshot.spec?.appRights === 'readOnly',
    requiresPassword,
    tls: usesTls(snapshot),
    onlyOnMachine: location === 'host' ? onlyReachableFrom(snapshot) : undefined,
  };
}

/** How clients connect through an endpoint: as to a single server. */
export const connectionThroughEndpoint = (info: ConnectionInfo, address: Address): ConnectionInfo => ({
  ...info,
  shape: 'replication',
  nodes: [address],
  sentinels: [],
  natMap: [],
  sentinelNatMap: [],
  containerNatMap: [],
  onlyOnMachine: undefined,
  isMasterEndpoint: true,
});

type NodeAddressGetter = (node: NodeSnapshot) => Address | undefined;

const containerAddressOf: NodeAddressGetter = (node) => {
  const host = hostOf(node);
  return host === undefined ? undefined : { host, port: node.port };
};

const announcedLoopbackAddressOf: NodeAddressGetter = ({ port }) => ({ host: ANNOUNCED_LOOPBACK, port });

/** Published ports as seen from this machine. On a remote engine, they are at that machine's host name. */
const createPublishedAddressGetter =
  ({ engineId: engine }: TopologySnapshot): NodeAddressGetter =>
  ({ container }) => {
    const published = findPublishedAddress(engine, container);
    return published && { host: published.host, port: published.port };
  };

/** Any node will do: all ports of a topology are published on the same host address. */
const onlyReachableFrom = ({ engineId: engine, nodes }: TopologySnapshot): string | undefined =>
  nodes
    .map(({ container }) => findPublishedAddress(engine, container)?.onlyOnMachine)
    .find((on) => on !== undefined);

/** Maps the addresses servers announce to those this machine can reach, leaving out those that are identical. */
function buildNatMap(
  nodes: readonly NodeSnapshot[],
  announcedAddressOf: NodeAddressGetter,
  publishedAddressOf: NodeAddressGetter,
): AddressMapping[] {
  return nodes.flatMap((node) => {
    const announcedAddress = announcedAddressOf(node);
    const publishedAddress = publishedAddressOf(node);
    if (
      !announcedAddress ||
      !publishedAddress ||
      (announcedAddress.host === publishedAddress.host && announcedAddress.port === publishedAddress.port)
    )
      return [];
    return [{ announced: announcedAddress, reachable: publishedAddress }];
  });
}

/** Where the connecting client runs. */
export type ClientLocation =
  /** On the engine's machine, through published ports. */
  | 'host'
  /** In a container on the topology's network. */
  | 'containers';

/**
 * The clients for which a cluster's nodes announce their addresses, as the nodes report it; undefined if they differ or
 * announce other names. For Sentinel, that is decided when the topology is created.
 */
export function announcedClientLocation(snapshot: TopologySnapshot): ClientLocation | undefined {
  if (snapshot.shape !== 'cluster') return sharesNetworkNamespace(snapshot.spec) ? 'host' : 'containers';
  const names = new Set(
    snapshot.nodes.flatMap((node) => myselfEntryOf(node) ?? []).map((peer) => peer.hostname ?? ''),
  );
  const [name] = names;
  if (names.size !== 1) return undefined;
  return name === ANNOUNCED_LOOPBACK ? 'host' : name === '' ? 'containers' : undefined;
}

/** `host:port`, with brackets around an IPv6 address. */
export const formatHostPort = ({ host, port }: Address): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;
