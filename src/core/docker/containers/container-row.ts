import { isIP } from 'node:net';
import type Dockerode from 'dockerode';
import { ANNOUNCED_LOOPBACK, type ContainerNetworking } from '../../model/addresses/addresses';
import { composeServiceOf } from '../../model/compose-labels';
import { shortContainerId } from '../../model/format';
import type { ContainerFacts, ContainerState } from '../../model/snapshot';
import { networkHolderName, sharesNetworkNamespace } from '../../model/spec';
import { imageProblem } from '../../model/validate-spec';
import { LABEL, type NodeLabels, readNodeLabels } from '../../stored/labels';

/** An entry of the engine's list. */
export interface ContainerListEntry extends Dockerode.ContainerInfo {
  /** Where the container is, if the engine is a Swarm (swarm-router.ts). */
  readonly Machine?: {
    readonly Name: string;
    /** If not, the entry is as it was when the machine last responded. */
    readonly Responds: boolean;
  };
}

/** A container from the engine's list. */
export interface ContainerSummary extends ContainerNetworking {
  readonly imageId?: string | undefined;
  /** Undefined if it is not a node of ours, or if its labels are invalid. */
  readonly nodeLabels: NodeLabels | undefined;
  /** The names of its volumes, and the paths on the engine's host that it mounts. */
  readonly mountSources?: readonly string[];
  /** Its command as one line. May contain secrets: inspect it, but never show or store it. */
  readonly command: string;
  /** ms since 1970. */
  readonly createdAt: number;
}

const CONTAINER_STATES: readonly ContainerState[] = [
  'created',
  'running',
  'paused',
  'restarting',
  'exited',
  'dead',
  'removing',
];

/**
 * Podman's own states and their Docker equivalents. A container is `stopped` from its `die` event until Podman has
 * cleaned up after it, so a list that follows the event may see that state (containers/podman#28359).
 */
const PODMAN_STATES: ReadonlyMap<string, ContainerState> = new Map([
  ['configured', 'created'],
  ['initialized', 'created'],
  ['stopping', 'running'],
  ['stopped', 'exited'],
]);

/**
 * Reads an entry from the engine's container list. Missing fields (engines differ) become undefined. Names, images, and
 * addresses end up in paths and commands, so values that no real engine would return are discarded.
 */
export function parseContainerSummary(info: ContainerListEntry): ContainerSummary {
  const rawLabels = info.Labels ?? {};
  const labels = readNodeLabels(rawLabels);
  const [networkName, network] = chooseNetwork(info);
  const volumes = (info.Mounts ?? []).filter((mount) => mount.Type === 'volume' && mount.Name);
  const publishedPort = findPublishedPort(info, labels?.port);
  const lostNetwork = lostNetworkOf(info);
  const volume = volumes.find((mount) => mount.Destination === '/data') ?? volumes[0];
  // Our own nodes can have that label only from an image that Compose has built.
  const service = labels ? undefined : composeServiceOf({ rawLabels });
  return {
    facts: {
      id: info.Id,
      name: primaryNameOf(info) ?? shortContainerId(info.Id),
      ...(service && { composeService: service }),
      image: imageProblem(info.Image ?? '') === undefined ? info.Image : (info.ImageID ?? ''),
      state:
        CONTAINER_STATES.find((state) => state === info.State) ?? PODMAN_STATES.get(info.State) ?? 'dead',
      status: info.Status,
      ip: [network?.IPAddress, network?.IPAMConfig?.IPv4Address].find(isIp),
      publishedPort: publishedPort?.PublicPort,
      publishedHostIp: [publishedPort?.IP].find(isIp),
      networkName,
      networkId: network?.NetworkID || undefined,
      gateways: addressesOf(info).flatMap(({ gateway }) => gateway ?? []),
      subnets: Object.values(info.NetworkSettings?.Networks ?? {}).flatMap(({ IPAddress, IPPrefixLen }) =>
        IPAddress && IPPrefixLen ? `${IPAddress}/${IPPrefixLen}` : [],
      ),
      disconnectedFromNetwork: lostNetwork,
      volumeName: volume?.Name,
      ...(info.Machine && { machine: info.Machine.Name, isMachineUnreachable: !info.Machine.Responds }),
    },
    imageId: info.ImageID,
    nodeLabels: labels,
    rawLabels,
    addresses: addressesOf(info),
    // A server that is cut off still belongs with those that it will meet again.
    networks: lostNetwork ? [lostNetwork] : Object.keys(info.NetworkSettings?.Networks ?? {}),
    ports: portsOf(info),
    // Podman lists no network mode.
    usesHostNetwork:
      info.HostConfig?.NetworkMode === 'host' || info.NetworkSettings?.Networks?.host !== undefined,
    networkContainerId: /^container:([0-9a-f]{64})$/.exec(info.HostConfig?.NetworkMode ?? '')?.[1],
    mountSources: (info.Mounts ?? []).flatMap(({ Name, Source }) => Name || Source || []),
    command: info.Command ?? '',
    createdAt: info.Created * 1000,
  };
}

export const isContainerRunningOrPaused = ({ facts }: ContainerSummary): boolean =>
  facts.state === 'running' || facts.state === 'paused';

/** The container whose network the nodes of a topology share (shared-network.ts). */
export const findSharedNetworkContainer = (
  rows: readonly ContainerSummary[],
  topologyId: string,
): ContainerSummary | undefined =>
  rows.find(
    ({ nodeLabels: labels, rawLabels }) =>
      !labels && rawLabels[LABEL.topology] === topologyId && LABEL.dataPorts in rawLabels,
  );

/**
 * Whether a container was connected to an earlier network of this name: it keeps that one's id, and does not start.
 * Podman lists the name in place of the id.
 */
export const isAttachedToReplacedNetwork = (
  { networkName, networkId }: ContainerFacts,
  { id, name }: { readonly id: string; readonly name: string },
): boolean => networkName === name && ![undefined, id, name].includes(networkId);

/** Gives a node that shares a network the ports and the network that the engine lists only for the holder. */
export function withNetworkOfNamespaceOwner(
  row: ContainerSummary,
  rows: readonly ContainerSummary[],
): ContainerSummary {
  const { nodeLabels: labels, facts } = row;
  if (!labels || !sharesNetworkNamespace(labels.spec)) return row;
  const holder = findSharedNetworkContainer(rows, labels.topology);
  const publishedPort = isContainerRunningOrPaused(row)
    ? holder?.ports.find(({ containerPort }) => containerPort === labels.port)
    : undefined;
  return {
    ...row,
    facts: {
      ...facts,
      ip: ANNOUNCED_LOOPBACK,
      publishedPort: publishedPort?.hostPort,
      publishedHostIp: publishedPort && holder?.facts.publishedHostIp,
      networkName: holder?.facts.networkName,
      networkId: holder?.facts.networkId,
      gateways: holder?.facts.gateways ?? [],
      sharedNetwork: {
        holderName: holder?.facts.name ?? networkHolderName(labels.name),
        ip: holder?.facts.ip,
      },
    },
  };
}

const isIp = (value: string | undefined): value is string => isIP(value ?? '') !== 0;

/** The list also contains the names by which linked containers know this one, such as `/other/alias`. */
const primaryNameOf = ({ Names }: Dockerode.ContainerInfo): string | undefined =>
  Names?.map((name) => name.replace(/^\//, '')).find((name) => /^[a-z0-9][\w.-]*$/i.test(name));

/** The network it was created in. A fault may have disconnected it from that one or connected it to another. */
function chooseNetwork(info: Dockerode.ContainerInfo): [name?: string, network?: Dockerode.NetworkInfo] {
  const networks = info.NetworkSettings?.Networks ?? {};
  const mode = info.HostConfig?.NetworkMode ?? '';
  const initialNetwork = networks[mode];
  return initialNetwork ? [mode, initialNetwork] : (Object.entries(networks)[0] ?? []);
}

/** Containers that have no network of their own, and so cannot be disconnected from it. */
const MODE_WITHOUT_OWN_NETWORK = /^(host|none|container:.*)?$/;

function lostNetworkOf({ State, HostConfig, NetworkSettings }: Dockerode.ContainerInfo): string | undefined {
  const mode = HostConfig?.NetworkMode ?? '';
  const isCutOff =
    State === 'running' && Object.keys(NetworkSettings?.Networks ?? { unknown: {} }).length === 0;
  if (!isCutOff || MODE_WITHOUT_OWN_NETWORK.test(mode)) return undefined;
  return mode === 'default' ? 'bridge' : mode;
}

function addressesOf(info: Dockerode.ContainerInfo): ContainerSummary['addresses'] {
  return Object.entries(info.NetworkSettings?.Networks ?? {}).flatMap(([network, { IPAddress, Gateway }]) =>
    IPAddress ? [{ network, ip: IPAddress, gateway: Gateway || undefined }] : [],
  );
}

function portsOf(info: Dockerode.ContainerInfo): ContainerSummary['ports'] {
  return (info.Ports ?? [])
    .filter((port) => port.Type === 'tcp')
    .map((port) => ({ containerPort: port.PrivatePort, hostPort: port.PublicPort || undefined }));
}

/** Without labels, the published port with the lowest container port, which is usually the server's. */
function findPublishedPort(
  info: Dockerode.ContainerInfo,
  port: number | undefined,
): Dockerode.Port | undefined {
  const published = (info.Ports ?? []).filter((p) => p.PublicPort && p.Type === 'tcp');
  if (port !== undefined) return published.find((p) => p.PrivatePort === port);
  return published.sort((a, b) => a.PrivatePort - b.PrivatePort)[0];
}

/** The name a container is kept under while another takes its place. */
export const replacedContainerName = (name: string, id: string): string =>
  `${name}-before-${shortContainerId(id)}`;

/** A container's name before it was set aside, or undefined if it was not. */
export function originalNameOfReplacedContainer(name: string, id: string): string | undefined {
  const suffix = replacedContainerName('', id);
  return name.endsWith(suffix) ? name.slice(0, -suffix.length) : undefined;
}

/**
 * The name of a new container until it has the data of the one that it replaces. Under that one's name, it could be
 * started empty, and its replicas would copy that.
 */
export const replacementContainerName = (name: string, oldId: string): string =>
  `${name}-new-${shortContainerId(oldId)}`;

/** Whether a container was created to replace another one, but has not got that one's name yet. */
export const isPendingReplacementFor = ({ name, state }: ContainerFacts, oldId: string): boolean =>
  state === 'created' && name.endsWith(replacementContainerName('', oldId));

/**
 * Whether to ignore a container because another one represents it: while a container is being recreated, two exist. The
 * one that was set aside counts until the new one has started.
 */
export function isDuplicateDuringReplacement(
  { facts }: ContainerSummary,
  rows: readonly ContainerSummary[],
): boolean {
  const name = originalNameOfReplacedContainer(facts.name, facts.id);
  if (name !== undefined) return rows.some((r) => r.facts.name === name && r.facts.state !== 'created');
  return (
    facts.state === 'created' &&
    rows.some(
      (r) =>
        originalNameOfReplacedContainer(r.facts.name, r.facts.id) === facts.name ||
        isPendingReplacementFor(facts, r.facts.id),
    )
  );
}
