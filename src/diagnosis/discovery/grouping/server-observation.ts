import type { ContainerNetworking, ServerLocalAddress } from '../../../core/model/addresses/addresses';
import type { ServerAddress } from '../../../core/model/addresses/server-url';
import type { PodFacts } from '../../../core/model/observed/pod-facts';
import type { PeerReport } from '../../../core/model/poll-results/peer-reports';
import type { PollResult } from '../../../core/model/snapshot';
import type { ContainerLinkAlias, MonitoredMaster } from '../../../core/startup/container';

/** The poll result of a node that is able to report on itself and others. */
export type NodeReply = Extract<PollResult, { kind: 'data' | 'sentinel' }>;

/** A route to a server, and the poll result from there. Several may lead to the same server. */
export type ServerObservation = ContainerObservation | AddressObservation;

interface ServerObservationBase {
  /** Unique among all observations, and the same in every window. */
  readonly id: string;
  readonly name: string;
  /** The port it listens on in its container's network, or the one that was dialed. */
  readonly port: number;
  readonly kind: 'data' | 'cluster' | 'sentinel';
  /** Its current poll result; undefined if it is not running or does not respond. */
  readonly currentReply: NodeReply | undefined;
  /** Its latest known cluster node id, sentinel id, and run id. */
  readonly ids: readonly string[];
  /** The topology it was last part of. */
  readonly lastTopologyId: string | undefined;
  /** The same for all servers that the user has grouped explicitly. */
  readonly explicitGroupKey?: string | undefined;
  /** Created by this extension. Others may refer to it, but it already belongs to its own topology. */
  readonly isCreatedByUs?: boolean;
  /** The server has never accepted our login, so its kind is only a guess. */
  readonly rejectsOurLogin?: boolean;
}

export interface ContainerObservation extends ServerObservationBase {
  readonly container: ContainerNetworking;
  /** Its second port if it accepts connections both with and without TLS. Peers may refer to it by either. */
  readonly otherPort?: number | undefined;
  /** Set if it uses TLS: whether it requires client certificates. */
  readonly tls?: 'server' | 'mutual' | undefined;
  readonly networkAliases: readonly string[];
  readonly linkAliases?: readonly ContainerLinkAlias[] | undefined;
  /**
   * It has not run since it was first seen. Other servers, its files, or its command must show whether it belongs to a
   * group.
   */
  readonly notRunSinceDiscovery?: boolean;
  /** Whether its container's command starts a server. A proxy's does not, although a server answers on its port. */
  readonly startsServer?: boolean;
  /** Whether its container's command starts no other server. */
  readonly isOnlyServer?: boolean;
  /** For a container that has stopped: the addresses that it had. The engine no longer lists them. */
  readonly formerAddresses?: readonly string[];
  /** For a sentinel that is not running: the masters in its file. */
  readonly configuredMonitoredMasters?: readonly MonitoredMaster[];
  /** For a data node: the master in its command or file. */
  readonly configuredMaster?: { readonly ip: string; readonly port: number } | undefined;
}

/** An address that the user named or that a server announced. */
export interface AddressObservation extends ServerObservationBase {
  readonly container?: undefined;
  readonly address: ServerAddress;
  readonly pollResult: PollResult;
  /** Its last poll result, for its role and its shard while it is silent. */
  readonly lastReply?: NodeReply | undefined;
  /** Every `host:port` that is known to stand for the server that answered. */
  readonly addresses: readonly string[];
  /** Whether the user named it. */
  readonly isSeed: boolean;
  /** Whether it leads to several servers, as that of a load balancer does. */
  readonly isLoadBalanced?: boolean;
  /** The sentinels that publish hello messages through this server. */
  readonly sentinelHellos?: readonly PeerReport[];
  /** Whether there are passwords that the user has not allowed us to send to this address. */
  readonly lacksPasswordConsent?: boolean;
  readonly localAddress?: ServerLocalAddress | undefined;
  readonly pod?: PodFacts;
  /** Set if it uses TLS, unless all servers of its topology do. */
  readonly tls?: 'server';
}

export const isInContainer = (observation: ServerObservation): observation is ContainerObservation =>
  observation.container !== undefined;

/** Whether a port of the container belongs to this server. */
export const listensOnPort = ({ port, otherPort }: ContainerObservation, containerPort: number): boolean =>
  port === containerPort || otherPort === containerPort;

/** The ids by which others refer to the server that gave this poll result. */
export function serverIdsIn(pollResult: NodeReply): string[] {
  const nodeId = pollResult.kind === 'sentinel' ? pollResult.myId : (pollResult.cluster?.myId ?? '');
  return [nodeId, pollResult.server.runId].filter((id) => id !== '');
}

export function serverKindOfReply(pollResult: NodeReply): ServerObservation['kind'] {
  if (pollResult.kind === 'sentinel') return 'sentinel';
  return pollResult.cluster ? 'cluster' : 'data';
}

export const replicationStateOf = (server: ServerObservation | undefined) =>
  server?.currentReply?.kind === 'data' ? server.currentReply.replication : undefined;

/** The port on the engine's host that leads to a container's port. In the host's network, both are the same. */
export function hostPortLeadingTo(
  { usesHostNetwork: hostNetwork, ports }: ContainerNetworking,
  port: number,
): number | undefined {
  return hostNetwork ? port : ports.find((p) => p.containerPort === port && p.hostPort)?.hostPort;
}

/** Equal for containers in which a loopback address means the same. */
export const networkNamespaceOf = ({
  usesHostNetwork: hostNetwork,
  networkContainerId,
  facts,
}: ContainerNetworking): string => (hostNetwork ? 'host' : (networkContainerId ?? facts.id));
