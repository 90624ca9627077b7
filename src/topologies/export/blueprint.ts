import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { type AclUserOptions, dataNodeAclLines, sentinelAclLines } from '../../core/model/config/acl';
import { allSentinelViews, monitoredMasterName } from '../../core/model/health/node-health';
import type { ServerVersion } from '../../core/model/images/server-version';
import type { BundledModules } from '../../core/model/observed/evidence/engine';
import { quoteConfigArg } from '../../core/model/quoting';
import type { SlotRange } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  type AppRights,
  DEFAULT_APP_RIGHTS,
  networkHolderName,
  type SentinelSpec,
  type Spec,
  sharesNetworkNamespace,
} from '../../core/model/spec';
import { dataNodes, requireContainer, topologyStructure } from '../../core/model/topology';
import { findFreeName } from '../../core/model/validate-spec';
import { type NodesConfLine, nodesConfText, splitSlotsEvenly } from '../server-config/cluster-config';
import { dataNodeConf, SENTINEL_OPTIONS_BY_SPEC_FIELD } from '../server-config/server-config';
import { portConfigLines } from '../server-config/tls';
import { currentSpecOf, isFullySetUp } from './current-spec';

/** A node to create elsewhere. */
export interface ExportBlueprintNode {
  readonly name: string;
  readonly image: string;
  readonly role: 'master' | 'replica' | 'sentinel';
  readonly address: string;
  readonly port: number;
  /** Port published on the engine's machine; undefined: reachable only on its network. */
  readonly publishedPort: number | undefined;
  /** Name of the node it replicates. */
  readonly master: string | undefined;
  readonly slots: readonly SlotRange[];
  /** Initial configuration file, without passwords; undefined for a sentinel. */
  readonly conf: string | undefined;
}

/**
 * A topology as plain data from which files and scripts are generated. Holds no secrets. All names are valid Docker
 * names, so they need no quoting in shells and paths.
 */
export interface ExportBlueprint {
  readonly name: string;
  readonly shape: TopologySnapshot['shape'];
  /** Subnet of its network, such as 10.93.17.0/24. */
  readonly subnet: string;
  readonly nodes: readonly ExportBlueprintNode[];
  /** The container that publishes all ports, if the nodes share its network. */
  readonly networkHolder?: { readonly name: string; readonly image: string };
  readonly requiresPassword: boolean;
  /** Modules that its data nodes would load twice after a CONFIG REWRITE. */
  readonly bundledModules: BundledModules | undefined;
  /** Replaces the image's entry point on data nodes; undefined: they use the image's own. */
  readonly entryPoint: readonly string[] | undefined;
  /** What the user `app` may do; undefined in topologies without users. */
  readonly appRights: AppRights | undefined;
  /** Whether servers accept only TLS. */
  readonly tls: boolean;
  readonly serverVersion: ServerVersion;
  readonly sentinel: ExportedSentinelSettings;
}

export type ExportedSentinelSettings = Required<
  Pick<SentinelSpec, 'masterName' | 'quorum' | 'downAfterMs' | 'failoverTimeoutMs' | 'parallelSyncs'>
>;

/** The facts about a topology that its snapshot does not contain. */
interface BlueprintOptions
  extends Pick<ExportBlueprint, 'serverVersion' | 'requiresPassword'>,
    Partial<Pick<ExportBlueprint, 'name' | 'bundledModules' | 'entryPoint'>> {
  /** Replaces {@link blueprintSpec}. */
  readonly spec?: Spec;
  /** New published ports by old ones; ports not listed stay the same. */
  readonly publishedPortMap?: ReadonlyMap<number, number>;
  /** Added to the configuration of data nodes. */
  readonly moduleConf?: string;
}

export const blueprintSpec = (snapshot: TopologySnapshot): Spec =>
  (!isFullySetUp(snapshot) && snapshot.spec) || currentSpecOf(snapshot);

/**
 * The blueprint of a topology in its current state: who is master, who replicates whom, who serves which slots, and
 * which addresses clients are given. Nodes that have yet to be connected get the roles that they were created for.
 */
export function buildExportBlueprint(snapshot: TopologySnapshot, options: BlueprintOptions): ExportBlueprint {
  const {
    publishedPortMap: ports,
    serverVersion: server,
    requiresPassword: password,
    bundledModules: modules,
    entryPoint,
  } = options;
  const { name = toDockerName(snapshot.name), moduleConf = '', spec = blueprintSpec(snapshot) } = options;
  const { shards: currentShards, sentinels } = topologyStructure(snapshot);
  const plannedShards = isFullySetUp(snapshot) ? undefined : intendedShards(snapshot);
  const shards = plannedShards ?? currentShards;
  const slotsOf = (master: NodeSnapshot) =>
    (snapshot.shape === 'cluster' && plannedShards?.find((shard) => shard.master === master)?.slots) ||
    claimedSlotsOf(master);
  const nodeTimeoutMs = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
  const { subnet, address } = subnetForName(name);
  const namesAndPorts = chooseNamesAndPorts(snapshot, name, ports);
  const toBlueprintNode = (
    node: NodeSnapshot,
    role: ExportBlueprintNode['role'],
    master?: NodeSnapshot,
  ): ExportBlueprintNode => {
    // `namesAndPorts` has an entry for every node of the snapshot.
    const nameAndPorts = namesAndPorts.get(node) as NodeNameAndPorts;
    return {
      ...nameAndPorts,
      image: requireContainer(node).image,
      role,
      address: sharesNetworkNamespace(spec) ? ANNOUNCED_LOOPBACK : address(snapshot.nodes.indexOf(node)),
      master: master && namesAndPorts.get(master)?.name,
      slots: role === 'master' ? slotsOf(node) : [],
      conf:
        role === 'sentinel'
          ? undefined
          : dataNodeConf(spec, nameAndPorts.port, {}, server, nodeTimeoutMs) + moduleConf,
    };
  };
  return {
    name,
    shape: snapshot.shape,
    subnet,
    ...(sharesNetworkNamespace(spec) && {
      networkHolder: { name: networkHolderName(name), image: spec.image },
    }),
    nodes: [
      ...shards.flatMap(({ master, replicas }) => [
        ...(master ? [toBlueprintNode(master, 'master')] : []),
        ...replicas.map((r) => toBlueprintNode(r, 'replica', master)),
      ]),
      ...sentinels.map((s) => toBlueprintNode(s, 'sentinel')),
    ],
    requiresPassword: password,
    bundledModules: modules,
    entryPoint,
    appRights: spec.auth === 'users' ? (spec.appRights ?? DEFAULT_APP_RIGHTS) : undefined,
    tls: spec.tls === true,
    serverVersion: server,
    sentinel: exportedSentinelSettingsOf(snapshot, spec),
  };
}

/** Whether its nodes need `cluster-bus-port-protected-mode no` if their image turns out to be Redis 8.12 or later. */
export const mayNeedBusProtectionOff = ({ shape, tls, serverVersion: server }: ExportBlueprint): boolean =>
  shape === 'cluster' && !tls && server.product === 'redis';

/** Turns a name into a valid Docker name. Discovered topologies can have names such as `shop (cache)`. */
export const toDockerName = (name: string): string =>
  /^[a-z0-9][\w.-]*$/i.test(name)
    ? name
    : name.replace(/[^\w.-]+/g, '-').replace(/^[^a-z0-9]+|[^a-z0-9]+$/gi, '') || 'topology';

type NodeNameAndPorts = Pick<ExportBlueprintNode, 'name' | 'port' | 'publishedPort'>;

/**
 * Chooses each node's name and ports. Every node gets its own container, even if several shared one before. A server
 * published under its own port stays that way. In a cluster it must, because the nodes send clients to that port.
 */
function chooseNamesAndPorts(
  { name: originalName, shape, nodes }: TopologySnapshot,
  name: string,
  ports: ReadonlyMap<number, number> = new Map(),
): ReadonlyMap<NodeSnapshot, NodeNameAndPorts> {
  const usedNames: string[] = [];
  const oldName = toDockerName(originalName);
  return new Map(
    nodes.map((node) => {
      const containerName = toDockerName(requireContainer(node).name);
      const oldPublishedPort = hostPortOf(node);
      const newPublishedPort =
        oldPublishedPort === undefined ? undefined : (ports.get(oldPublishedPort) ?? oldPublishedPort);
      const port =
        newPublishedPort && (shape === 'cluster' || oldPublishedPort === node.port)
          ? newPublishedPort
          : node.port;
      const stem = containerName.replace(new RegExp(`-${node.port}$`), '');
      const sharesContainer = nodes.some(
        (other) => other !== node && other.container?.id === requireContainer(node).id,
      );
      const baseName = sharesContainer || stem !== containerName ? `${stem}-${port}` : containerName;
      const uniqueName = findFreeName(
        name === oldName ? baseName : replaceNamePrefix(baseName, oldName, name),
        usedNames,
      );
      usedNames.push(uniqueName);
      return [node, { name: uniqueName, port, publishedPort: newPublishedPort }];
    }),
  );
}

/** Replaces the old topology name at the start of a container name with the new one. */
const replaceNamePrefix = (container: string, from: string, to: string): string =>
  `${to}-${container.startsWith(`${from}-`) ? container.slice(from.length + 1) : container}`;

/** A server on the host network is reachable on the host under its own port. */
export const hostPortOf = ({ port, container }: NodeSnapshot): number | undefined =>
  container?.publishedPort ?? (container?.networkName === 'host' ? port : undefined);

export function exportedSentinelSettingsOf(snapshot: TopologySnapshot, spec: Spec): ExportedSentinelSettings {
  const view = allSentinelViews(snapshot)[0]?.view;
  const sentinelSpec = spec.shape === 'sentinel' ? spec : undefined;
  return {
    masterName: monitoredMasterName(snapshot),
    quorum: view?.quorum ?? sentinelSpec?.quorum ?? 2,
    downAfterMs: view?.downAfterMs ?? sentinelSpec?.downAfterMs ?? 5000,
    failoverTimeoutMs: sentinelSpec?.failoverTimeoutMs ?? 60_000,
    parallelSyncs: sentinelSpec?.parallelSyncs ?? 1,
  };
}

/**
 * The configuration files that each node starts with. They contain the complete wiring: replicas know their master,
 * sentinels their master and its settings, cluster nodes each other and their slots.
 * @param randomId returns 40 new random hex digits on each call
 */
export function exportedNodeConfigFiles(blueprint: ExportBlueprint, randomId: () => string): ExportedFile[] {
  const lines = blueprint.shape === 'cluster' ? nodesConfLines(blueprint, randomId) : [];
  return blueprint.nodes.flatMap((node): ExportedFile[] => {
    const file = (name: string, content: string) => ({
      path: `conf/${node.name}/${name}`,
      content,
      mode: 0o644,
    });
    if (node.role === 'sentinel') return [file('sentinel.conf', exportedSentinelConf(blueprint, node))];
    const line = lines.find((l) => l.address === node.address && l.port === node.port);
    return [
      file('redis.conf', `${node.conf}${replicaOfLine(blueprint, node)}`),
      ...(line
        ? [file('nodes.conf', nodesConfText(lines, line.id, blueprint.serverVersion, blueprint.tls))]
        : []),
    ];
  });
}

export const blueprintMaster = ({ nodes }: ExportBlueprint): ExportBlueprintNode | undefined =>
  nodes.find((n) => n.role === 'master');

function replicaOfLine(blueprint: ExportBlueprint, node: ExportBlueprintNode): string {
  const master = blueprint.nodes.find((n) => n.name === node.master);
  return blueprint.shape === 'cluster' || !master ? '' : `replicaof ${master.address} ${master.port}\n`;
}

export function exportedSentinelConf(blueprint: ExportBlueprint, node: ExportBlueprintNode): string {
  const { sentinel } = blueprint;
  const masterName = quoteConfigArg(sentinel.masterName);
  const master = blueprintMaster(blueprint);
  return [
    ...portConfigLines(blueprint, node.port),
    'protected-mode no',
    'dir /data',
    `sentinel monitor ${masterName} ${master?.address} ${master?.port} ${sentinel.quorum}`,
    ...SENTINEL_OPTIONS_BY_SPEC_FIELD.map(
      ([field, option]) => `sentinel ${option} ${masterName} ${sentinel[field]}`,
    ),
    '',
  ].join('\n');
}

/** The configuration lines of a node in a topology with users. @param masterName as it is to be written */
export function aclUserConfigLines(users: AclUserOptions, isSentinel: boolean, masterName: string): string[] {
  if (!isSentinel) return dataNodeAclLines(users);
  return [
    ...sentinelAclLines(users),
    `sentinel auth-user ${masterName} sentinel`,
    `sentinel auth-pass ${masterName} ${users.passwords.sentinel}`,
  ];
}

function nodesConfLines({ nodes }: ExportBlueprint, randomId: () => string): NodesConfLine[] {
  const ids = new Map(nodes.map((n) => [n.name, { id: randomId(), shardId: randomId() }]));
  const masters = nodes.filter((n) => n.role === 'master');
  return nodes.map((node) => {
    const master = node.role === 'master' ? node : nodes.find((m) => m.name === node.master);
    return {
      id: ids.get(node.name)?.id ?? '',
      address: node.address,
      port: node.port,
      shardId: ids.get(master?.name ?? node.name)?.shardId ?? '',
      ...(node.role === 'master' ? {} : { masterId: ids.get(master?.name ?? '')?.id ?? '-' }),
      epoch: Math.max(1, masters.indexOf(master ?? node) + 1),
      slots: node.slots,
    };
  });
}

/** A file of an export; `path` is relative to the chosen folder. */
export interface ExportedFile {
  readonly path: string;
  readonly content: string;
  /** Permission bits; 0600 for files with secrets. */
  readonly mode: number;
}

/**
 * Derives a private network from the topology's name alone, so that repeated exports agree. Networks are in
 * 10.64.0.0/10, away from 172.16.0.0/12 and 192.168.0.0/16, from which Docker allocates its own. It differs from the
 * network of the original, which may still exist.
 * @returns `address` takes the index of a node, from 0. There is room for 240
 */
function subnetForName(name: string): { subnet: string; address(index: number): string } {
  let hash = 0;
  for (const char of name) hash = (hash * 31 + (char.codePointAt(0) ?? 0)) >>> 0;
  const prefix = `10.${64 + (hash % 64)}.${(hash >>> 8) % 256}`;
  return { subnet: `${prefix}.0/24`, address: (index) => `${prefix}.${index + 10}` };
}

export interface IntendedShard {
  readonly master: NodeSnapshot;
  readonly replicas: readonly NodeSnapshot[];
  readonly slots: readonly SlotRange[];
}

/** The roles and slots that the nodes were created for. */
export function intendedShards(topology: TopologySnapshot): IntendedShard[] {
  const nodes = dataNodes(topology);
  const shardNumbers = [...new Set(nodes.map(({ shard }) => shard))];
  return splitSlotsEvenly(shardNumbers.length).flatMap((slots, i) => {
    const shardNodes = nodes.filter(({ shard }) => shard === shardNumbers[i]);
    const master = shardNodes.find(({ intendedRole: intended }) => intended === 'master') ?? shardNodes[0];
    return master ? [{ master, replicas: shardNodes.filter((node) => node !== master), slots: [slots] }] : [];
  });
}
