/**
 * The settings with which clients outside the container network reach every node, and an alternative that needs no
 * settings.
 */

import {
  ANNOUNCED_LOOPBACK,
  findPublishedAddress,
  isIpAddress,
  isLocalhost,
  isLoopback,
  remoteHostOf,
} from '../../core/model/addresses/addresses';
import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import { buildConnectionInfo, formatHostPort, natMapOf } from '../../core/model/connection-info';
import {
  type ServerCapability,
  serverLacks,
  serverSupports,
} from '../../core/model/images/server-capabilities';
import type {
  ClientAccessFix,
  ClientAccessVerdict,
  ClientOrigin,
  NodeAccessFix,
} from '../../core/model/observed/client-access';
import type { SettingName } from '../../core/model/observed/evidence/settings';
import { quoteConfigArg } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { authoritativeMaster, observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { settingValueOf } from '../links/link-ends';
import { HOST_NETWORK } from '../networks';
import { type ClientProbeResults, findReachableNodeAddress } from './client-route';
import { DEFAULT_BRIDGE_NETWORK, HostPortAllocator, PUBLISHED_PORT_PLACEHOLDER } from './host-ports';

/** Stands for the machine's address where the user gave none. It has several, and we do not guess. */
const HOST_IP_PLACEHOLDER = 'HOST_IP';

const BUS_PORT_PLACEHOLDER = 'BUS_PORT';

const MASTER_PORT_PLACEHOLDER = 'MASTER_PORT';

type AddressMap = ClientAccessFix['addressMap'];

type NodeAccessChange = Pick<NodeAccessFix, 'publish' | 'settings'>;

interface AccessFixRecipe {
  readonly changeForNode: (node: NodeSnapshot) => NodeAccessChange;
  readonly notes: readonly Text[];
}

/** @param containerVerdict whether a client in the servers' network can connect */
export function planClientAccessFix(
  probeResults: ClientProbeResults,
  topology: TopologySnapshot,
  clientLocation: ClientOrigin,
  containerVerdict: Pick<ClientAccessVerdict, 'canConnect'>,
): ClientAccessFix {
  const addressMap = clientLocation === 'host' ? addressMapOf(probeResults, topology) : {};
  const alternative = describeAlternative(
    addressMap,
    describeInNetworkClient(clientLocation, containerVerdict.canConnect, topology),
    topology,
  );
  // In a Swarm, no one host leads to all nodes.
  if (topology.nodes.some(({ container }) => container?.machine))
    return { nodes: [], notes: [], alternative, addressMap };
  // Our own operations rely on the addresses that we gave to the nodes.
  if (topology.origin === 'created' && clientLocation !== 'host') {
    const recreateNote =
      clientLocation === 'container'
        ? text(
            'Or create it for clients in containers (--clients containers). With Docker Desktop, clients on this machine then need an address map.',
          )
        : text(
            'For other machines, create it with {0} set to 0.0.0.0, and with a login. Clients of sentinels or a cluster also need an address map there.',
            userActionTitle('publishOn'),
          );
    return { nodes: [], notes: [recreateNote], alternative, addressMap };
  }
  if (topology.origin === 'created' && topology.shape !== 'cluster') {
    const wouldRecreateHelp = topology.shape === 'sentinel' && !remoteHostOf(topology.engineId);
    const recreateNote = text(
      'A topology that is created for clients on this machine (--clients host) needs no map.',
    );
    return { nodes: [], notes: wouldRecreateHelp ? [recreateNote] : [], alternative, addressMap };
  }
  const host = clientLocation === 'host' ? publishingHostOf(probeResults, topology) : HOST_IP_PLACEHOLDER;
  const unreachableAddresses = probeResults.probedAnnouncedEndpoints
    .filter(({ outcome }) => outcome === 'silent')
    .map((one) => one.address);
  if (
    topology.origin === 'address' &&
    unreachableAddresses.length > 0 &&
    unreachableAddresses.every((one) => one.host === host)
  ) {
    const ports = [...new Set(unreachableAddresses.map(({ port }) => port))].join(', ');
    const note = text(
      'Or publish or forward these ports on {0}, and open them in its firewall: {1}',
      host,
      ports,
    );
    return { nodes: [], notes: [...commonNotes([], addressMap, topology), note], alternative, addressMap };
  }
  const { changeForNode, notes } =
    (clientLocation === 'container' && containerNameRecipe(topology)) ||
    recipeFor(host, probeResults, topology);
  const nodes = topology.nodes
    .map((node): NodeAccessFix => ({ nodeId: node.id, name: node.name, ...changeForNode(node) }))
    .filter(({ publish, settings }) => publish.length + settings.length > 0);
  return { nodes, notes: [...notes, ...commonNotes(nodes, addressMap, topology)], alternative, addressMap };
}

/** The fix for a server that is bound to its loopback address, or is in protected mode. */
export const ALLOW_EXTERNAL_CLIENTS_FIX: ClientAccessFix = {
  nodes: [],
  notes: [],
  alternative: text(
    'Set a password and “bind 0.0.0.0” on the servers, and give that password to their replicas, sentinels and clients. Then check again.',
  ),
  addressMap: {},
};

/** Empty if a master has no port that could be mapped: a client needs all of them. */
function addressMapOf(probeResults: ClientProbeResults, topology: TopologySnapshot): AddressMap {
  const placeholderAddress =
    topology.origin === 'address'
      ? `${publishingHostOf(probeResults, topology)}:${PUBLISHED_PORT_PLACEHOLDER}`
      : undefined;
  const pairs = probeResults.probedAnnouncedEndpoints
    .filter(({ outcome }) => outcome !== 'reached')
    .map(({ address: announcedAddress, node, role }) => {
      const reachableAddress = node && findReachableNodeAddress(probeResults, node);
      return {
        role,
        from: formatHostPort(announcedAddress),
        to: reachableAddress ? formatHostPort(reachableAddress) : placeholderAddress,
      };
    });
  if (pairs.some(({ role, to }) => role === 'master' && !to)) return {};
  return Object.fromEntries(pairs.flatMap(({ from, to }) => (to ? [[from, to]] : [])));
}

function describeInNetworkClient(
  clientLocation: ClientOrigin,
  canConnect: ClientAccessVerdict['canConnect'],
  { nodes }: TopologySnapshot,
): Text {
  const [networkOwner, ...otherOwners] = new Set(
    nodes.map(({ container }) => container?.sharedNetwork?.holderName ?? container?.name),
  );
  if (canConnect === 'no' && networkOwner && otherOwners.length === 0 && nodes.length > 1)
    return text(
      'A client in a container works without any change if it has {0}.',
      `--network container:${networkOwner}`,
    );
  if (canConnect === 'no' && nodes.every(({ container }) => container?.networkName === HOST_NETWORK))
    return text('A client in a container works without any change if it has {0}.', '--network host');
  if (clientLocation === 'container') return text('The servers have to tell clients other addresses.');
  if (canConnect === 'no') return text('A client in another container fails too.');
  if (canConnect === 'unknown')
    return text('A client in the same network as the servers may work without any change.');
  const network = nodes.find(({ container }) => container?.networkName)?.container?.networkName;
  return text('A client in a container on the network {0} works without any change.', network ?? '');
}

function describeAlternative(
  addressMap: AddressMap,
  inNetworkMessage: Text,
  topology: TopologySnapshot,
): Text {
  const announcedAddresses = Object.keys(addressMap);
  if (announcedAddresses.length === 0) return inNetworkMessage;
  const generatedNatMap = natMapOf(buildConnectionInfo(topology, 'host', false));
  return announcedAddresses.every((address) => address in generatedNatMap)
    ? text(
        '{0} The code from {1} works here too, if its library can translate addresses, because it has this map:',
        inNetworkMessage,
        userActionTitle('connectionCode'),
      )
    : text(
        '{0} A client here works if it has this address map, such as natMap in ioredis:',
        inNetworkMessage,
      );
}

/** The host at which the user, or their choice of an engine, says that the ports are published. */
function publishingHostOf(
  { entryPoints: entries }: ClientProbeResults,
  { origin, engineId: engine, nodes }: TopologySnapshot,
): string {
  if (origin === 'address') return entries[0]?.address.host ?? HOST_IP_PLACEHOLDER;
  const [published] = nodes.flatMap(({ container }) => findPublishedAddress(engine, container) ?? []);
  return published?.onlyOnMachine ?? published?.host ?? remoteHostOf(engine) ?? ANNOUNCED_LOOPBACK;
}

function recipeFor(
  host: string,
  probeResults: ClientProbeResults,
  topology: TopologySnapshot,
): AccessFixRecipe {
  const announcesToClientsOnly =
    topology.shape === 'replication' ||
    (topology.shape === 'cluster' && canAnnounceToClientsOnly(probeResults, topology));
  // The servers have to reach each other there too, and these settings take no name.
  const announcedHost =
    announcesToClientsOnly || (isIpAddress(host) && !isLocalhost(host)) ? host : HOST_IP_PLACEHOLDER;
  const ports = new HostPortAllocator(announcedHost, probeResults, topology);
  if (topology.shape === 'sentinel') return sentinelRecipe(announcedHost, ports, topology);
  if (topology.shape === 'cluster')
    return announcesToClientsOnly
      ? clientsOnlyRecipe(host, ports, topology)
      : clusterAddressRecipe(announcedHost, ports);
  const master = authoritativeMaster(topology);
  return {
    changeForNode: (node) => ({
      publish: node === master ? ports.hostPortFor(node, node.port).portMappingsToAdd : [],
      settings: [],
    }),
    notes: [],
  };
}

/** Nodes that do not respond are left out. */
const allServersSupport = ({ nodes }: TopologySnapshot, capability: ServerCapability): boolean =>
  nodes.every(({ pollResult }) => !('server' in pollResult) || serverSupports(pollResult.server, capability));

const supportsHostnames = ({ pollResult }: NodeSnapshot): boolean =>
  !('server' in pollResult && serverLacks(pollResult.server, 'clusterAnnounceHostname'));

const announcesListeningPort = (node: NodeSnapshot): boolean =>
  Number(settingValueOf(node, 'cluster-announce-port') ?? node.port) === node.port;

/**
 * Whether the cluster bus can stay as it is. Replicas use the announced port too, except for Valkey 9's client port.
 */
function canAnnounceToClientsOnly(probeResults: ClientProbeResults, topology: TopologySnapshot): boolean {
  const { nodes, origin } = topology;
  if (allServersSupport(topology, 'clusterAnnounceClientPort')) return true;
  const externalPortOf = (node: NodeSnapshot): number | undefined =>
    origin === 'address' ? findReachableNodeAddress(probeResults, node)?.port : node.container?.publishedPort;
  const canKeepBusAddress = (node: NodeSnapshot): boolean =>
    (externalPortOf(node) ?? node.port) === node.port &&
    announcesListeningPort(node) &&
    supportsHostnames(node);
  return new Set(nodes.map(({ port }) => port)).size === nodes.length && nodes.every(canKeepBusAddress);
}

const CLIENT_IP_SETTING = 'cluster-announce-client-ipv4';

const clientPortSettingOf = ({ tls }: NodeSnapshot): SettingName =>
  tls ? 'cluster-announce-client-tls-port' : 'cluster-announce-client-port';

/** Valkey's settings for clients override the other announcements, so those that are set have to change too. */
const overrideIfSet = (node: NodeSnapshot, name: SettingName, value: string | number): string[] =>
  settingValueOf(node, name) === undefined ? [] : [`${name} ${value}`];

const preferIpSettings = (node: NodeSnapshot): string[] =>
  (settingValueOf(node, 'cluster-preferred-endpoint-type') ?? 'ip') === 'ip'
    ? []
    : ['cluster-preferred-endpoint-type ip'];

const hostnameSettings = (host: string): string[] => [
  `cluster-announce-hostname ${host}`,
  'cluster-preferred-endpoint-type hostname',
];

const APPLIES_AT_ONCE_NOTE = text(
  'CONFIG SET applies these settings at once. Add them to your files or commands too.',
);

function clientsOnlyRecipe(
  host: string,
  ports: HostPortAllocator,
  topology: TopologySnapshot,
): AccessFixRecipe {
  // Our own operations tell by the host name where a cluster's clients are.
  const canAnnounceClientIp =
    allServersSupport(topology, 'clusterAnnounceClientIp') &&
    topology.origin !== 'created' &&
    (host === HOST_IP_PLACEHOLDER || /^[\d.]+$/.test(host));
  const canAnnounceClientPort = allServersSupport(topology, 'clusterAnnounceClientPort');
  return {
    changeForNode: (node) => {
      const { port, portMappingsToAdd: publish } = ports.hostPortFor(
        node,
        node.port,
        canAnnounceClientPort ? undefined : node.port,
      );
      return {
        publish,
        settings: [
          ...(canAnnounceClientIp
            ? [`${CLIENT_IP_SETTING} ${host}`, ...preferIpSettings(node)]
            : hostnameSettings(host)),
          ...(canAnnounceClientPort ? [`${clientPortSettingOf(node)} ${port}`] : []),
        ],
      };
    },
    notes: [
      APPLIES_AT_ONCE_NOTE,
      ...(isLocalhost(host)
        ? [
            text(
              'Clients in containers and on other machines are then sent to {0} too, and fail. The cure for another machine serves all three places.',
              host,
            ),
          ]
        : []),
    ],
  };
}

/** A name that leads to a node's container only, and that a server accepts as a host name. */
function containerNameOf({ container }: NodeSnapshot, { nodes }: TopologySnapshot): string | undefined {
  if (!container || [DEFAULT_BRIDGE_NETWORK, HOST_NETWORK].includes(container.networkName ?? ''))
    return undefined;
  const { id, composeService: service, name, sharedNetwork } = container;
  const isScaled = nodes.some((one) => one.container?.composeService === service && one.container?.id !== id);
  const names = sharedNetwork ? [sharedNetwork.holderName] : [isScaled ? undefined : service, name];
  return names.find((one) => one && /^[a-z\d.-]+$/i.test(one));
}

/** Undefined if the nodes cannot name their containers to clients without a change to their own links. */
function containerNameRecipe(topology: TopologySnapshot): AccessFixRecipe | undefined {
  const canAnnounceContainerName = (node: NodeSnapshot): boolean =>
    supportsHostnames(node) && announcesListeningPort(node) && containerNameOf(node, topology) !== undefined;
  if (topology.shape !== 'cluster' || !topology.nodes.every(canAnnounceContainerName)) return undefined;
  return {
    changeForNode: (node) => ({
      publish: [],
      settings: [
        ...hostnameSettings(containerNameOf(node, topology) ?? ''),
        ...overrideIfSet(node, clientPortSettingOf(node), node.port),
      ],
    }),
    notes: [
      APPLIES_AT_ONCE_NOTE,
      text(
        'Clients on this machine and on others are then sent to these names too, and fail. The cure for another machine serves all three places.',
      ),
    ],
  };
}

const clusterAddressRecipe = (host: string, ports: HostPortAllocator): AccessFixRecipe => ({
  changeForNode: (node) => {
    const clientPortMapping = ports.hostPortFor(node, node.port);
    const containerBusPort = Number(
      settingValueOf(node, 'cluster-port') ?? node.port + CLUSTER_BUS_PORT_OFFSET,
    );
    const busPortMapping =
      typeof clientPortMapping.port === 'number'
        ? ports.hostPortFor(node, containerBusPort, clientPortMapping.port + CLUSTER_BUS_PORT_OFFSET)
        : { port: BUS_PORT_PLACEHOLDER, portMappingsToAdd: [`${BUS_PORT_PLACEHOLDER}:${containerBusPort}`] };
    const directive =
      settingValueOf(node, 'tls-cluster') === 'yes' ? 'cluster-announce-tls-port' : 'cluster-announce-port';
    return {
      publish: [...clientPortMapping.portMappingsToAdd, ...busPortMapping.portMappingsToAdd],
      settings: [
        `cluster-announce-ip ${host}`,
        `${directive} ${clientPortMapping.port}`,
        `cluster-announce-bus-port ${busPortMapping.port}`,
        ...overrideIfSet(node, CLIENT_IP_SETTING, host),
        ...overrideIfSet(node, clientPortSettingOf(node), clientPortMapping.port),
        ...preferIpSettings(node),
      ],
    };
  },
  notes: [
    text('The nodes then reach each other through the published ports too, so they need those of the bus.'),
  ],
});

function sentinelRecipe(host: string, ports: HostPortAllocator, topology: TopologySnapshot): AccessFixRecipe {
  const master =
    authoritativeMaster(topology) ??
    topology.nodes.find(({ intendedRole: intended }) => intended === 'master');
  const masterPort = master && ports.hostPortFor(master, master.port).port;
  const masterAddress = `${host} ${typeof masterPort === 'number' ? masterPort : MASTER_PORT_PLACEHOLDER}`;
  const viewsOf = ({ pollResult }: NodeSnapshot) =>
    pollResult.kind === 'sentinel' ? pollResult.masterViews : undefined;
  // A sentinel that cannot be asked from here needs the new address as much as the others.
  const fallbackViews = topology.nodes.map(viewsOf).find(Boolean) ?? [];
  return {
    changeForNode: (node) => {
      const { port, portMappingsToAdd: publish } = ports.hostPortFor(node, node.port);
      const views = viewsOf(node) ?? fallbackViews;
      const settings =
        node.intendedRole === 'sentinel'
          ? [
              ...views.map(
                (view) =>
                  `sentinel monitor ${quoteConfigArg(view.masterName)} ${masterAddress} ${view.quorum}`,
              ),
              `sentinel announce-ip ${host}`,
              `sentinel announce-port ${port}`,
            ]
          : [
              ...(node === master ? [] : [`replicaof ${masterAddress}`]),
              `replica-announce-ip ${host}`,
              `replica-announce-port ${port}`,
            ];
      return { publish, settings };
    },
    notes: [
      text(
        'Stop all sentinels first, and delete the “known-replica” and “known-sentinel” lines from their files, or they keep the old addresses. CONFIG SET and REPLICAOF change the other nodes without a restart, and a replica announces its address when it next connects.',
      ),
    ],
  };
}

function commonNotes(
  nodes: readonly NodeAccessFix[],
  addressMap: AddressMap,
  topology: TopologySnapshot,
): Text[] {
  const fixText = [
    ...nodes.flatMap(({ publish, settings }) => [...publish, ...settings]),
    ...Object.values(addressMap),
  ].join('\n');
  const ports = nodes.flatMap(({ publish }) => publish);
  const recreatesDataNode = topology.nodes.some(
    (node) =>
      observedRole(node) !== 'sentinel' && nodes.some((one) => one.nodeId === node.id && one.publish[0]),
  );
  const backupCommand = topology.origin === 'address' ? '“redis-cli --rdb”' : userActionTitle('backUp');
  return [
    fixText.includes(HOST_IP_PLACEHOLDER) &&
      text(
        'Replace {0} with an IP address of the Docker host that both the containers and your clients can reach. 127.0.0.1 does not work for that.',
        HOST_IP_PLACEHOLDER,
      ),
    fixText.includes(PUBLISHED_PORT_PLACEHOLDER) &&
      text(
        'Replace {0} with the port on the host that leads to that node, as “docker ps” shows it.',
        PUBLISHED_PORT_PLACEHOLDER,
      ),
    fixText.includes(MASTER_PORT_PLACEHOLDER) &&
      text('Replace {0} with the port on the host that leads to the master.', MASTER_PORT_PLACEHOLDER),
    topology.nodes.some(({ evidence }) => evidence?.container?.ports?.some(({ isRandom }) => isRandom)) &&
      text(
        'Docker chooses some of the ports anew at each start. Publish them under the fixed numbers that are shown, or the settings go stale.',
      ),
    ports.some((one) => !one.startsWith(ANNOUNCED_LOOPBACK)) &&
      topology.nodes.some(({ container }) => isLoopback(container?.publishedHostIp ?? '')) &&
      text('These ports replace those that are published on a loopback address.'),
    fixText.includes(BUS_PORT_PLACEHOLDER) &&
      text('Replace {0} with a free port for each node, such as that port plus 10000.', BUS_PORT_PLACEHOLDER),
    recreatesDataNode &&
      text(
        'Only a new container can publish another port, and it starts empty unless its data folder is on a named volume or mounted. Save the data first with {0}, and replace one container at a time.',
        backupCommand,
      ),
    fixText.includes('cluster-announce-bus-port')
      ? text(
          'Other machines can reach these ports too. A password protects only the client ports: whoever reaches a bus port can join the cluster. Only a firewall or TLS (“tls-cluster yes”) protects the bus.',
        )
      : ports.some((one) => !one.startsWith(ANNOUNCED_LOOPBACK)) &&
        text('Other machines can reach these ports too, so set a password or use a firewall.'),
  ].filter((note) => note !== false);
}
