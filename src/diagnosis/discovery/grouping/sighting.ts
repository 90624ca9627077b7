import type { ContainerPlace, OwnAddress } from '../../../core/model/addresses/addresses';
import type { Place } from '../../../core/model/addresses/server-url';
import type { PeerReport } from '../../../core/model/answers/peer-reports';
import type { PodFacts } from '../../../core/model/observed/pod-facts';
import type { Answer } from '../../../core/model/snapshot';
import type { ContainerAlias, Monitored } from '../../../core/startup/container';

/** The answer of a node that is able to report on itself and others. */
export type LiveAnswer = Extract<Answer, { kind: 'data' | 'sentinel' }>;

/** A way to reach a server, and what answered there. Several may lead to the same server. */
export type Sighting = ServerRecord | AddressRecord;

interface SightingFacts {
  /** Unique among all sightings, and the same in every window. */
  readonly id: string;
  readonly name: string;
  /** The port it listens on in its container's network, or the one that was dialed. */
  readonly port: number;
  readonly kind: 'data' | 'cluster' | 'sentinel';
  /** Its current answer; undefined if it is not running or does not respond. */
  readonly told: LiveAnswer | undefined;
  /** Its latest known cluster node id, sentinel id, and run id. */
  readonly ids: readonly string[];
  /** The topology it was last part of. */
  readonly before: string | undefined;
  /** The same for all servers that the user said belong together. */
  readonly together?: string | undefined;
  /** Created by this extension. Others may refer to it, but it already belongs to its own topology. */
  readonly ours?: boolean;
  /** It has never let us in, so its kind is only a guess. */
  readonly locked?: boolean;
}

export interface ServerRecord extends SightingFacts {
  readonly row: ContainerPlace;
  /** Its second port if it accepts connections both with and without TLS. Peers may refer to it by either. */
  readonly otherPort?: number | undefined;
  /** Set if it uses TLS: whether it requires client certificates. */
  readonly tls?: 'server' | 'mutual' | undefined;
  /** Its names in its networks. */
  readonly aliases: readonly string[];
  readonly links?: readonly ContainerAlias[] | undefined;
  /**
   * It has not run since it was first seen. Other servers, its files, or its command must show whether it belongs to a
   * group.
   */
  readonly asleep?: boolean;
  /** Whether its container's command starts a server. A proxy's does not, although a server answers on its port. */
  readonly startsServer?: boolean;
  /** Whether its container's command starts no other server. */
  readonly isOnlyServer?: boolean;
  /** For a container that has stopped: the addresses that it had. The engine no longer lists them. */
  readonly hadAddresses?: readonly string[];
  /** For a sentinel that is not running: the masters in its file. */
  readonly wouldMonitor?: readonly Monitored[];
  /** For a data node: the master in its command or file. */
  readonly wouldFollow?: { readonly ip: string; readonly port: number } | undefined;
}

/** An address that the user named or that a server announced. */
export interface AddressRecord extends SightingFacts {
  readonly row?: undefined;
  readonly place: Place;
  readonly answer: Answer;
  /** Its last answer, for its role and its shard while it is silent. */
  readonly lastAnswer?: LiveAnswer | undefined;
  /** Every `host:port` that is known to stand for the server that answered. */
  readonly addresses: readonly string[];
  /** Whether the user named it. */
  readonly isSeed: boolean;
  /** Whether it leads to several servers, as that of a load balancer does. */
  readonly isShared?: boolean;
  /** The sentinels that greet each other through this server. */
  readonly greetings?: readonly PeerReport[];
  /** Whether there are passwords that it may not be sent. */
  readonly lacksConsent?: boolean;
  readonly own?: OwnAddress | undefined;
  readonly pod?: PodFacts;
  /** Set if it uses TLS, unless all servers of its topology do. */
  readonly tls?: 'server';
}

export const inContainer = (sighting: Sighting): sighting is ServerRecord => sighting.row !== undefined;

/** Whether a port of the container belongs to this server. */
export const listensOn = ({ port, otherPort }: ServerRecord, at: number): boolean =>
  port === at || otherPort === at;

/** The ids by which others refer to the server that gave this answer. */
export function idsIn(answer: LiveAnswer): string[] {
  const own = answer.kind === 'sentinel' ? answer.myId : (answer.cluster?.myId ?? '');
  return [own, answer.server.runId].filter((id) => id !== '');
}

export function kindOfAnswer(answer: LiveAnswer): Sighting['kind'] {
  if (answer.kind === 'sentinel') return 'sentinel';
  return answer.cluster ? 'cluster' : 'data';
}

/** A data node's replication state. */
export const historyOf = (server: Sighting | undefined) =>
  server?.told?.kind === 'data' ? server.told.replication : undefined;

/** The port on the engine's host that leads to a container's port. In the host's network, both are the same. */
export function publishedPort({ hostNetwork, ports }: ContainerPlace, port: number): number | undefined {
  return hostNetwork ? port : ports.find((p) => p.inside === port && p.outside)?.outside;
}

/** Equal for containers in which a loopback address means the same. */
export const namespaceOf = ({ hostNetwork, joins, facts }: ContainerPlace): string =>
  hostNetwork ? 'host' : (joins ?? facts.id);
