/** The settings with which clients outside the container network reach every node, and the way without any. */

import {
  HOST_NAME,
  isAddress,
  isLocalhost,
  isLoopback,
  machineOf,
  publishedAt,
} from '../../core/model/addresses/addresses';
import { connectionInfo, hostPort, natMapOf } from '../../core/model/connection-info';
import type { AccessCure, ClientPlace, NodeCure, Verdict } from '../../core/model/observed/client-access';
import type { SettingName } from '../../core/model/observed/evidence';
import { configWord } from '../../core/model/quoting';
import { HOST } from '../../core/model/rules/networks';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, rightfulMaster } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { BUS_OFFSET, setting } from '../links/ends';
import { type ClientWalk, foundAt } from './client-route';
import { DEFAULT_BRIDGE, HostPorts, PORT } from './host-ports';

/** Stands for the machine's address where the user gave none. It has several, and we do not guess. */
const HOST_IP = 'HOST_IP';

const BUS_PORT = 'BUS_PORT';

const MASTER_PORT = 'MASTER_PORT';

type AddressMap = AccessCure['addressMap'];

type Change = Pick<NodeCure, 'publish' | 'settings'>;

interface Recipe {
  readonly changeOf: (node: NodeSnapshot) => Change;
  readonly notes: readonly Text[];
}

/** @param inContainer how a client beside the servers fares now */
export function accessCure(
  walk: ClientWalk,
  topology: TopologySnapshot,
  place: ClientPlace,
  inContainer: Pick<Verdict, 'answer'>,
): AccessCure {
  const addressMap = place === 'host' ? addressMapOf(walk, topology) : {};
  const alternative = alternativeOf(addressMap, inNetworkOf(place, inContainer.answer, topology), topology);
  // In a Swarm, no one host leads to all nodes.
  if (topology.nodes.some(({ container }) => container?.machine))
    return { nodes: [], notes: [], alternative, addressMap };
  // Our own operations rely on the addresses that we gave to the nodes.
  if (topology.origin === 'created' && place !== 'host') {
    const anew =
      place === 'container'
        ? text(
            'Or create it for clients in containers (--clients containers). With Docker Desktop, clients on this machine then need an address map.',
          )
        : text(
            'For other machines, create it with {0} set to 0.0.0.0, and with a login. Clients of sentinels or a cluster also need an address map there.',
            userAction('publishOn'),
          );
    return { nodes: [], notes: [anew], alternative, addressMap };
  }
  if (topology.origin === 'created' && topology.shape !== 'cluster') {
    const isHelped = topology.shape === 'sentinel' && !machineOf(topology.engine);
    const anew = text(
      'A topology that is created for clients on this machine (--clients host) needs no map.',
    );
    return { nodes: [], notes: isHelped ? [anew] : [], alternative, addressMap };
  }
  const host = place === 'host' ? givenHost(walk, topology) : HOST_IP;
  const closed = walk.redirections.filter(({ outcome }) => outcome === 'silent').map((one) => one.place);
  if (topology.origin === 'address' && closed.length > 0 && closed.every((one) => one.host === host)) {
    const ports = [...new Set(closed.map(({ port }) => port))].join(', ');
    const note = text(
      'Or publish or forward these ports on {0}, and open them in its firewall: {1}',
      host,
      ports,
    );
    return { nodes: [], notes: [...commonNotes([], addressMap, topology), note], alternative, addressMap };
  }
  const { changeOf, notes } =
    (place === 'container' && byContainerName(topology)) || recipeFor(host, walk, topology);
  const nodes = topology.nodes
    .map((node): NodeCure => ({ nodeId: node.id, name: node.name, ...changeOf(node) }))
    .filter(({ publish, settings }) => publish.length + settings.length > 0);
  return { nodes, notes: [...notes, ...commonNotes(nodes, addressMap, topology)], alternative, addressMap };
}

/** For a server that is bound to its loopback address, or is in protected mode. */
export const ADMIT_OTHERS: AccessCure = {
  nodes: [],
  notes: [],
  alternative: text(
    'Set a password and “bind 0.0.0.0” on the servers, and give that password to their replicas, sentinels and clients. Then check again.',
  ),
  addressMap: {},
};

/** Empty if a master has no port that could be mapped: a client needs all of them. */
function addressMapOf(walk: ClientWalk, topology: TopologySnapshot): AddressMap {
  const unseen = topology.origin === 'address' ? `${givenHost(walk, topology)}:${PORT}` : undefined;
  const pairs = walk.redirections
    .filter(({ outcome }) => outcome !== 'reached')
    .map(({ place, node, role }) => {
      const found = node && foundAt(walk, node);
      return { role, from: hostPort(place), to: found ? hostPort(found) : unseen };
    });
  if (pairs.some(({ role, to }) => role === 'master' && !to)) return {};
  return Object.fromEntries(pairs.flatMap(({ from, to }) => (to ? [[from, to]] : [])));
}

function inNetworkOf(place: ClientPlace, answer: Verdict['answer'], { nodes }: TopologySnapshot): Text {
  const [holder, ...more] = new Set(
    nodes.map(({ container }) => container?.sharedNetwork?.holder ?? container?.name),
  );
  if (answer === 'no' && holder && more.length === 0 && nodes.length > 1)
    return text(
      'A client in a container works without any change if it has {0}.',
      `--network container:${holder}`,
    );
  if (answer === 'no' && nodes.every(({ container }) => container?.networkName === HOST))
    return text('A client in a container works without any change if it has {0}.', '--network host');
  if (place === 'container') return text('The servers have to tell clients other addresses.');
  if (answer === 'no') return text('A client in another container fails too.');
  if (answer === 'unknown')
    return text('A client in the same network as the servers may work without any change.');
  const network = nodes.find(({ container }) => container?.networkName)?.container?.networkName;
  return text('A client in a container on the network {0} works without any change.', network ?? '');
}

function alternativeOf(addressMap: AddressMap, inNetwork: Text, topology: TopologySnapshot): Text {
  const announced = Object.keys(addressMap);
  if (announced.length === 0) return inNetwork;
  const generated = natMapOf(connectionInfo(topology, 'host', false));
  return announced.every((address) => address in generated)
    ? text(
        '{0} The code from {1} works here too, if its library can translate addresses, because it has this map:',
        inNetwork,
        userAction('connectionCode'),
      )
    : text('{0} A client here works if it has this address map, such as natMap in ioredis:', inNetwork);
}

/** The host at which the user, or their choice of an engine, says that the ports are published. */
function givenHost({ entries }: ClientWalk, { origin, engine, nodes }: TopologySnapshot): string {
  if (origin === 'address') return entries[0]?.place.host ?? HOST_IP;
  const [published] = nodes.flatMap(({ container }) => publishedAt(engine, container) ?? []);
  return published?.onlyOn ?? published?.host ?? machineOf(engine) ?? HOST_NAME;
}

function recipeFor(host: string, walk: ClientWalk, topology: TopologySnapshot): Recipe {
  const isForClientsOnly =
    topology.shape === 'replication' || (topology.shape === 'cluster' && mayTellClientsOnly(walk, topology));
  // The servers have to reach each other there too, and these settings take no name.
  const usable = isForClientsOnly || (isAddress(host) && !isLocalhost(host)) ? host : HOST_IP;
  const ports = new HostPorts(usable, walk, topology);
  if (topology.shape === 'sentinel') return forSentinels(usable, ports, topology);
  if (topology.shape === 'cluster')
    return isForClientsOnly ? forClientsOnly(host, ports, topology) : byAddress(usable, ports);
  const master = rightfulMaster(topology);
  return {
    changeOf: (node) => ({ publish: node === master ? ports.of(node, node.port).publish : [], settings: [] }),
    notes: [],
  };
}

/** Whether all servers that say what they are, are Valkey of this major version or later. */
const isValkey = ({ nodes }: TopologySnapshot, since: number): boolean =>
  nodes.every(
    ({ answer }) =>
      !('server' in answer) ||
      (answer.server.product === 'valkey' && Number.parseInt(answer.server.version, 10) >= since),
  );

const knowsHostnames = ({ answer }: NodeSnapshot): boolean =>
  !('server' in answer && Number.parseInt(answer.server.version, 10) < 7);

const announcesOwnPort = (node: NodeSnapshot): boolean =>
  Number(setting(node, 'cluster-announce-port') ?? node.port) === node.port;

/** Whether the cluster bus can stay as it is. Replicas use the announced port too, except for that of Valkey 9. */
function mayTellClientsOnly(walk: ClientWalk, topology: TopologySnapshot): boolean {
  const { nodes, origin } = topology;
  if (isValkey(topology, 9)) return true;
  const outside = (node: NodeSnapshot): number | undefined =>
    origin === 'address' ? foundAt(walk, node)?.port : node.container?.publishedPort;
  const isUsable = (node: NodeSnapshot): boolean =>
    (outside(node) ?? node.port) === node.port && announcesOwnPort(node) && knowsHostnames(node);
  return new Set(nodes.map(({ port }) => port)).size === nodes.length && nodes.every(isUsable);
}

const CLIENT_IP = 'cluster-announce-client-ipv4';

const clientPortOf = ({ tls }: NodeSnapshot): SettingName =>
  tls ? 'cluster-announce-client-tls-port' : 'cluster-announce-client-port';

/** Valkey's settings for clients override the other announcements, so those that are set have to change too. */
const corrected = (node: NodeSnapshot, name: SettingName, value: string | number): string[] =>
  setting(node, name) === undefined ? [] : [`${name} ${value}`];

const preferIp = (node: NodeSnapshot): string[] =>
  (setting(node, 'cluster-preferred-endpoint-type') ?? 'ip') === 'ip'
    ? []
    : ['cluster-preferred-endpoint-type ip'];

const byHostname = (host: string): string[] => [
  `cluster-announce-hostname ${host}`,
  'cluster-preferred-endpoint-type hostname',
];

const AT_ONCE = text('CONFIG SET applies these settings at once. Add them to your files or commands too.');

function forClientsOnly(host: string, ports: HostPorts, topology: TopologySnapshot): Recipe {
  // Our own operations tell by the host name where a cluster's clients are.
  const takesAddress =
    isValkey(topology, 8) && topology.origin !== 'created' && (host === HOST_IP || /^[\d.]+$/.test(host));
  const takesPort = isValkey(topology, 9);
  return {
    changeOf: (node) => {
      const { port, publish } = ports.of(node, node.port, takesPort ? undefined : node.port);
      return {
        publish,
        settings: [
          ...(takesAddress ? [`${CLIENT_IP} ${host}`, ...preferIp(node)] : byHostname(host)),
          ...(takesPort ? [`${clientPortOf(node)} ${port}`] : []),
        ],
      };
    },
    notes: [
      AT_ONCE,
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
  if (!container || [DEFAULT_BRIDGE, HOST].includes(container.networkName ?? '')) return undefined;
  const { id, service, name, sharedNetwork } = container;
  const isScaled = nodes.some((one) => one.container?.service === service && one.container?.id !== id);
  const names = sharedNetwork ? [sharedNetwork.holder] : [isScaled ? undefined : service, name];
  return names.find((one) => one && /^[a-z\d.-]+$/i.test(one));
}

/** Undefined if the nodes cannot name their containers to clients without a change to their own links. */
function byContainerName(topology: TopologySnapshot): Recipe | undefined {
  const isUsable = (node: NodeSnapshot): boolean =>
    knowsHostnames(node) && announcesOwnPort(node) && containerNameOf(node, topology) !== undefined;
  if (topology.shape !== 'cluster' || !topology.nodes.every(isUsable)) return undefined;
  return {
    changeOf: (node) => ({
      publish: [],
      settings: [
        ...byHostname(containerNameOf(node, topology) ?? ''),
        ...corrected(node, clientPortOf(node), node.port),
      ],
    }),
    notes: [
      AT_ONCE,
      text(
        'Clients on this machine and on others are then sent to these names too, and fail. The cure for another machine serves all three places.',
      ),
    ],
  };
}

const byAddress = (host: string, ports: HostPorts): Recipe => ({
  changeOf: (node) => {
    const client = ports.of(node, node.port);
    const ownBus = Number(setting(node, 'cluster-port') ?? node.port + BUS_OFFSET);
    const bus =
      typeof client.port === 'number'
        ? ports.of(node, ownBus, client.port + BUS_OFFSET)
        : { port: BUS_PORT, publish: [`${BUS_PORT}:${ownBus}`] };
    const directive =
      setting(node, 'tls-cluster') === 'yes' ? 'cluster-announce-tls-port' : 'cluster-announce-port';
    return {
      publish: [...client.publish, ...bus.publish],
      settings: [
        `cluster-announce-ip ${host}`,
        `${directive} ${client.port}`,
        `cluster-announce-bus-port ${bus.port}`,
        ...corrected(node, CLIENT_IP, host),
        ...corrected(node, clientPortOf(node), client.port),
        ...preferIp(node),
      ],
    };
  },
  notes: [
    text('The nodes then reach each other through the published ports too, so they need those of the bus.'),
  ],
});

function forSentinels(host: string, ports: HostPorts, topology: TopologySnapshot): Recipe {
  const master = rightfulMaster(topology) ?? topology.nodes.find(({ intended }) => intended === 'master');
  const masterPort = master && ports.of(master, master.port).port;
  const masterAt = `${host} ${typeof masterPort === 'number' ? masterPort : MASTER_PORT}`;
  const viewsOf = ({ answer }: NodeSnapshot) => (answer.kind === 'sentinel' ? answer.views : undefined);
  // A sentinel that cannot be asked from here needs the new address as much as the others.
  const usual = topology.nodes.map(viewsOf).find(Boolean) ?? [];
  return {
    changeOf: (node) => {
      const { port, publish } = ports.of(node, node.port);
      const views = viewsOf(node) ?? usual;
      const settings =
        node.intended === 'sentinel'
          ? [
              ...views.map(
                (view) => `sentinel monitor ${configWord(view.masterName)} ${masterAt} ${view.quorum}`,
              ),
              `sentinel announce-ip ${host}`,
              `sentinel announce-port ${port}`,
            ]
          : [
              ...(node === master ? [] : [`replicaof ${masterAt}`]),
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

function commonNotes(nodes: readonly NodeCure[], addressMap: AddressMap, topology: TopologySnapshot): Text[] {
  const lines = [
    ...nodes.flatMap(({ publish, settings }) => [...publish, ...settings]),
    ...Object.values(addressMap),
  ].join('\n');
  const ports = nodes.flatMap(({ publish }) => publish);
  const recreatesData = topology.nodes.some(
    (node) =>
      observedRole(node) !== 'sentinel' && nodes.some((one) => one.nodeId === node.id && one.publish[0]),
  );
  const backUp = topology.origin === 'address' ? '“redis-cli --rdb”' : userAction('backUp');
  return [
    lines.includes(HOST_IP) &&
      text(
        'Replace {0} with an IP address of the Docker host that both the containers and your clients can reach. 127.0.0.1 does not work for that.',
        HOST_IP,
      ),
    lines.includes(PORT) &&
      text('Replace {0} with the port on the host that leads to that node, as “docker ps” shows it.', PORT),
    lines.includes(MASTER_PORT) &&
      text('Replace {0} with the port on the host that leads to the master.', MASTER_PORT),
    topology.nodes.some(({ evidence }) => evidence?.container?.ports?.some(({ isRandom }) => isRandom)) &&
      text(
        'Docker chooses some of the ports anew at each start. Publish them under the fixed numbers that are shown, or the settings go stale.',
      ),
    ports.some((one) => !one.startsWith(HOST_NAME)) &&
      topology.nodes.some(({ container }) => isLoopback(container?.publishedOn ?? '')) &&
      text('These ports replace those that are published on a loopback address.'),
    lines.includes(BUS_PORT) &&
      text('Replace {0} with a free port for each node, such as that port plus 10000.', BUS_PORT),
    recreatesData &&
      text(
        'Only a new container can publish another port, and it starts empty unless its data folder is on a named volume or mounted. Save the data first with {0}, and replace one container at a time.',
        backUp,
      ),
    lines.includes('cluster-announce-bus-port')
      ? text(
          'Other machines can reach these ports too. A password protects only the client ports: whoever reaches a bus port can join the cluster. Only a firewall or TLS (“tls-cluster yes”) protects the bus.',
        )
      : ports.some((one) => !one.startsWith(HOST_NAME)) &&
        text('Other machines can reach these ports too, so set a password or use a firewall.'),
  ].filter((note) => note !== false);
}
