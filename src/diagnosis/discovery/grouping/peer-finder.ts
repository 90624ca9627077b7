import { isIpAddress } from '../../../core/model/addresses/addresses';
import { getOrCreate, onlyItem } from '../../../core/model/util/collections';
import type { AddressResolver } from './address-resolver';
import { areDeployedTogether } from './container-proximity';
import { type PeerReference, peerReferencesIn } from './peer-references';
import {
  type ContainerObservation,
  isInContainer,
  listensOnPort,
  replicationStateOf,
  type ServerObservation,
} from './server-observation';

export const formatPeerAddress = ({ ip, port }: Pick<PeerReference, 'ip' | 'port'>): string =>
  `${ip}:${port}`;

/** Whether this is an announced address that we have tried, and that has never answered. */
const hasNeverAnswered = (observation: ServerObservation): boolean =>
  !observation.container &&
  !observation.isSeed &&
  observation.pollResult.kind !== 'pending' &&
  !observation.lastReply;

/** Finds the server that another one means by an id or an address, and remembers which servers were mentioned. */
export class PeerFinder {
  /** For each server, every `ip:port` that others use for it. */
  readonly addressesByServer = new Map<ServerObservation, Set<string>>();
  /** The servers that others mention, or that a command or file ties to another. */
  readonly referencedServers = new Set<ServerObservation>();
  /** A copied file gives several servers the same cluster node id or sentinel id. */
  readonly #serversById = new Map<string, ServerObservation[]>();
  readonly #containerServers: readonly ContainerObservation[];

  constructor(
    private readonly servers: readonly ServerObservation[],
    private readonly duplicates: ReadonlyMap<ServerObservation, ServerObservation>,
    private readonly resolver: AddressResolver,
  ) {
    this.#containerServers = servers.filter(isInContainer);
    for (const s of servers) for (const id of s.ids) getOrCreate(this.#serversById, id, () => []).push(s);
  }

  findById(id: string): ServerObservation | undefined {
    return this.#serversById.get(id)?.[0];
  }

  addReference(server: ServerObservation, reference: PeerReference): void {
    this.referencedServers.add(server);
    this.addressesByServer.set(
      server,
      (this.addressesByServer.get(server) ?? new Set()).add(formatPeerAddress(reference)),
    );
  }

  find(reference: PeerReference, reporter: ServerObservation): ServerObservation | undefined {
    const { kind, id, ip, port, replicationId, gone } = reference;
    const serverWithId = this.#serversById.get(id)?.find((s) => s !== reporter);
    if (serverWithId) return serverWithId;
    const serverAtAddress = this.findByAddress(reference, reporter);
    // Nothing says what kind of server is at an address that has never answered.
    const isKindUnknown = serverAtAddress && !serverAtAddress.container && !serverAtAddress.lastReply;
    const hasMatchingRole =
      serverAtAddress && (isKindUnknown || (serverAtAddress.kind === 'sentinel') === (kind === 'sentinel'));
    // A different id means a different node, unless it changed in a restart. Servers that are still connected to the
    // node would know its new id.
    const hasKnownId = serverAtAddress?.currentReply
      ? serverAtAddress.currentReply.refusedCommand !== 'CLUSTER'
      : serverAtAddress?.container && serverAtAddress.notRunSinceDiscovery && serverAtAddress.ids.length > 0;
    const isDifferentNode =
      hasKnownId && id !== '' && (kind === 'peer' || kind === 'sentinel' || (gone && isIpAddress(ip)));
    const match = hasMatchingRole && !isDifferentNode ? serverAtAddress : undefined;
    if (kind === 'master' && reference.connected && match && hasNeverAnswered(match)) {
      const monitoredMaster = this.#monitoredMasterOf(reporter);
      if (monitoredMaster && hasNeverAnswered(monitoredMaster)) return monitoredMaster;
    }
    if (replicationId !== undefined && replicationStateOf(match)?.replicationId !== replicationId) {
      const masterWithReplicationId = this.servers.find((s) => {
        const replication = replicationStateOf(s);
        return (
          s !== reporter && replication?.role === 'master' && replication.replicationId === replicationId
        );
      });
      // If C follows B and B follows A, all have A's replication id. A lists B as a replica, so C's master is B, not A.
      const isInChain = replicationStateOf(masterWithReplicationId)?.replicas?.some(
        (one) => formatPeerAddress(one) === formatPeerAddress(reference),
      );
      return masterWithReplicationId && !isInChain ? masterWithReplicationId : match;
    }
    if (kind !== 'replica') return match;
    if (!reporter.container)
      return match && !match.currentReply ? (this.#findForwardedReplica(reporter, match) ?? match) : match;
    if (match && match !== reporter) return match;
    if (reporter.kind !== 'sentinel') return this.#findReplicaByMaster(reporter, port);
    // A sentinel repeats the address that a replica announces to its master, even if nothing is there.
    const announcesAddress = (s: ContainerObservation) =>
      replicationStateOf(s)?.role === 'replica' &&
      areDeployedTogether(s.container, reporter.container) &&
      this.addressesByServer.get(s)?.has(formatPeerAddress(reference));
    return id === '' ? this.#containerServers.find(announcesAddress) : undefined;
  }

  findByAddress(
    { ip, port }: Pick<PeerReference, 'ip' | 'port'>,
    reporter: ServerObservation,
  ): ServerObservation | undefined {
    const serverAtAddress = this.resolver.resolve(ip, port, reporter);
    return serverAtAddress && (this.duplicates.get(serverAtAddress) ?? serverAtAddress);
  }

  /**
   * A replica that we reach through a port forward is the one that its master lists at an address which does not
   * answer, if neither could be another.
   */
  #findForwardedReplica(
    master: ServerObservation,
    unreachedReplica: ServerObservation,
  ): ServerObservation | undefined {
    const listedReplicas = (replicationStateOf(master)?.replicas ?? []).map((one) =>
      this.findByAddress(one, master),
    );
    if (
      !hasNeverAnswered(unreachedReplica) ||
      onlyItem(listedReplicas.filter((one) => !one?.currentReply)) !== unreachedReplica
    )
      return undefined;
    return onlyItem(
      this.servers.filter((s) => !listedReplicas.includes(s) && this.#isReplicaOf(s, master, true)),
    );
  }

  /** Replicas may know a master that we do not reach by its name, and their sentinels by its IP address. */
  #monitoredMasterOf(replica: ServerObservation): ServerObservation | undefined {
    for (const sentinel of this.servers) {
      const views = sentinel.currentReply?.kind === 'sentinel' ? sentinel.currentReply.masterViews : [];
      const view = views.find(
        ({ flags, replicas }) =>
          flags.join() === 'master' &&
          replicas.some(({ runId, isMasterLinkUp: linkOk }) => linkOk && replica.ids.includes(runId)),
      );
      if (view) return this.findByAddress({ ip: view.masterIp, port: view.masterPort }, sentinel);
    }
    return undefined;
  }

  #isReplicaOf(server: ServerObservation, master: ServerObservation, mustBeConnected = false): boolean {
    return (server.currentReply ? peerReferencesIn(server.currentReply) : []).some(
      (m) => m.kind === 'master' && (m.connected || !mustBeConnected) && this.find(m, server) === master,
    );
  }

  /** Finds a replica whose connection comes from an address that is not its own, by the master it reports. */
  #findReplicaByMaster(master: ContainerObservation, port: number): ContainerObservation | undefined {
    const replicas = this.#containerServers.filter(
      (s) => !this.referencedServers.has(s) && this.#isReplicaOf(s, master),
    );
    // The replica may announce its published port.
    return replicas.find(
      (s) => listensOnPort(s, port) || s.container.ports.some(({ hostPort }) => hostPort === port),
    );
  }
}
