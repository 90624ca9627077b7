import { HOST_NAME, publishedAt } from './addresses/addresses';
import { selfPeer } from './cluster-facts';
import { monitoredName } from './health/node-health';
import type { NodeSnapshot, TopologySnapshot } from './snapshot';
import { sharesNetwork, type UserName } from './spec';
import { hostOf, membersOf, observedRole, topologyStructure, usesTls } from './topology';

export interface Address {
  /** Name or address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** The address servers use for a node, and the address that works for the client. */
interface AddressMapping {
  readonly inside: Address;
  readonly outside: Address;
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
   * The same for the addresses sentinels give for each other, for clients that discover sentinels through one another.
   */
  readonly sentinelMap: readonly AddressMapping[];
  /** Maps the containers' addresses, for cluster clients that use them whatever the nodes announce. */
  readonly containerMap: readonly AddressMapping[];
  /** Whether a server is older than Redis 6, and so rejects a login with a user name. */
  readonly lacksUsers: boolean;
  /** The user applications log in as, on data nodes and sentinels; undefined: the data nodes' default user. */
  readonly user: string | undefined;
  /** Whether that user may only read. Generated code then writes nothing. */
  readonly readOnly: boolean;
  /**
   * Whether a password is required. Generated code reads it from the environment variable {@link PASSWORD_VARIABLE}.
   */
  readonly password: boolean;
  /**
   * Whether servers use TLS. Generated code reads the authority's certificate from the file named by
   * {@link CA_VARIABLE}.
   */
  readonly tls: boolean;
  /** The only machine on which these addresses work; undefined: they work here, or in any container on the network. */
  readonly onlyOn: string | undefined;
  /** Set if its only node is an address that follows the master. */
  readonly isEndpoint?: boolean;
}

const APP: UserName = 'app';

/**
 * The addresses that servers announce, and where to reach them instead. In the form that ioredis takes as `natMap` and
 * node-redis as `nodeAddressMap`.
 */
export const natMapOf = (info: ConnectionInfo): Record<string, Address> =>
  Object.fromEntries(allMapped(info).map(({ inside, outside }) => [hostPort(inside), outside]));

/** Every address that servers announce but the client cannot reach. */
export const allMapped = ({ natMap, sentinelMap }: ConnectionInfo): readonly AddressMapping[] => [
  ...natMap,
  ...sentinelMap,
];

/**
 * How clients at the given location connect to a topology in its current state.
 * @param password whether the servers require one
 */
export function connectionInfo(
  snapshot: TopologySnapshot,
  location: ClientLocation,
  password: boolean,
): ConnectionInfo {
  const { shards, sentinels } = topologyStructure(snapshot);
  const data = shards.flatMap(membersOf);
  const mastersFirst = [
    ...data.filter((n) => observedRole(n) === 'master'),
    ...data.filter((n) => observedRole(n) !== 'master'),
  ];
  const outside = outsideOf(snapshot);
  const at = location === 'host' ? outside : inside;
  const announced = announcedFor(snapshot) === 'host' ? atHostName : inside;
  const mapped = (nodes: readonly NodeSnapshot[], called: Place = announced): AddressMapping[] =>
    location === 'host' && snapshot.shape !== 'replication' ? natMap(nodes, called, outside) : [];
  return {
    shape: snapshot.shape,
    masterName: monitoredName(snapshot),
    nodes: mastersFirst.flatMap((node) => at(node) ?? []),
    sentinels: sentinels.flatMap((node) => at(node) ?? []),
    natMap: mapped(data),
    sentinelMap: mapped(sentinels),
    containerMap: snapshot.shape === 'cluster' ? mapped(data, inside) : [],
    lacksUsers: data.some(
      ({ answer }) => 'server' in answer && Number.parseInt(answer.server.version, 10) < 6,
    ),
    user: snapshot.spec?.auth === 'users' ? APP : undefined,
    readOnly: snapshot.spec?.appRights === 'readOnly',
    password,
    tls: usesTls(snapshot),
    onlyOn: location === 'host' ? onlyOn(snapshot) : undefined,
  };
}

/** How clients connect through an endpoint: as to a single server. */
export const throughEndpoint = (info: ConnectionInfo, address: Address): ConnectionInfo => ({
  ...info,
  shape: 'replication',
  nodes: [address],
  sentinels: [],
  natMap: [],
  sentinelMap: [],
  containerMap: [],
  onlyOn: undefined,
  isEndpoint: true,
});

type Place = (node: NodeSnapshot) => Address | undefined;

const inside: Place = (node) => {
  const host = hostOf(node);
  return host === undefined ? undefined : { host, port: node.port };
};

const atHostName: Place = ({ port }) => ({ host: HOST_NAME, port });

/** Published ports as seen from this machine. On a remote engine, they are at that machine's host name. */
const outsideOf =
  ({ engine }: TopologySnapshot): Place =>
  ({ container }) => {
    const found = publishedAt(engine, container);
    return found && { host: found.host, port: found.port };
  };

/** Any node will do: all ports of a topology are published on the same host address. */
const onlyOn = ({ engine, nodes }: TopologySnapshot): string | undefined =>
  nodes.map(({ container }) => publishedAt(engine, container)?.onlyOn).find((on) => on !== undefined);

/** Maps the addresses servers announce to those this machine can reach, leaving out those that are identical. */
function natMap(nodes: readonly NodeSnapshot[], called: Place, outside: Place): AddressMapping[] {
  return nodes.flatMap((node) => {
    const from = called(node);
    const to = outside(node);
    if (!from || !to || (from.host === to.host && from.port === to.port)) return [];
    return [{ inside: from, outside: to }];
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
export function announcedFor(snapshot: TopologySnapshot): ClientLocation | undefined {
  if (snapshot.shape !== 'cluster') return sharesNetwork(snapshot.spec) ? 'host' : 'containers';
  const names = new Set(
    snapshot.nodes.flatMap((node) => selfPeer(node) ?? []).map((peer) => peer.hostname ?? ''),
  );
  const [name] = names;
  if (names.size !== 1) return undefined;
  return name === HOST_NAME ? 'host' : name === '' ? 'containers' : undefined;
}

/** `host:port`, with brackets around an IPv6 address. */
export const hostPort = ({ host, port }: Address): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;
