import { isAddress } from '../../../core/model/addresses/addresses';
import { getOrCreate, only } from '../../../core/model/util/collections';
import type { AddressResolver } from './address-resolver';
import { areNeighbors } from './compose';
import { type PeerReference, peerReferences } from './peer-references';
import { historyOf, inContainer, listensOn, type ServerRecord, type Sighting } from './sighting';

export const addressOf = ({ ip, port }: Pick<PeerReference, 'ip' | 'port'>): string => `${ip}:${port}`;

/** An announced address that we have tried, and that has never answered. */
const hasFailed = (one: Sighting): boolean =>
  !one.row && !one.isSeed && one.answer.kind !== 'pending' && !one.lastAnswer;

/** Finds the server that another one means by an id or an address, and remembers which servers were mentioned. */
export class PeerFinder {
  /** For each server, every `ip:port` that others use for it. */
  readonly addresses = new Map<Sighting, Set<string>>();
  /** The servers that others mention, or that a command or file ties to another. */
  readonly spokenOf = new Set<Sighting>();
  /** A copied file gives several servers the same cluster node id or sentinel id. */
  readonly #byId = new Map<string, Sighting[]>();
  readonly #contained: readonly ServerRecord[];

  constructor(
    private readonly servers: readonly Sighting[],
    private readonly duplicates: ReadonlyMap<Sighting, Sighting>,
    private readonly resolver: AddressResolver,
  ) {
    this.#contained = servers.filter(inContainer);
    for (const s of servers) for (const id of s.ids) getOrCreate(this.#byId, id, () => []).push(s);
  }

  withId(id: string): Sighting | undefined {
    return this.#byId.get(id)?.[0];
  }

  note(server: Sighting, reference: PeerReference): void {
    this.spokenOf.add(server);
    this.addresses.set(server, (this.addresses.get(server) ?? new Set()).add(addressOf(reference)));
  }

  find(reference: PeerReference, from: Sighting): Sighting | undefined {
    const { kind, id, ip, port, replicationId, gone } = reference;
    const byId = this.#byId.get(id)?.find((s) => s !== from);
    if (byId) return byId;
    const there = this.at(reference, from);
    // Nothing says what kind of server is at an address that has never answered.
    const isUnknown = there && !there.row && !there.lastAnswer;
    const sameRole = there && (isUnknown || (there.kind === 'sentinel') === (kind === 'sentinel'));
    // A different id means a different node, unless it changed in a restart. Servers that are still connected to the
    // node would know its new id.
    const saysWho = there?.told
      ? there.told.refused !== 'CLUSTER'
      : there?.row && there.asleep && there.ids.length > 0;
    const another =
      saysWho && id !== '' && (kind === 'peer' || kind === 'sentinel' || (gone && isAddress(ip)));
    const found = sameRole && !another ? there : undefined;
    if (kind === 'master' && reference.connected && found && hasFailed(found)) {
      const monitored = this.#monitoredMasterOf(from);
      if (monitored && hasFailed(monitored)) return monitored;
    }
    if (replicationId !== undefined && historyOf(found)?.replicationId !== replicationId) {
      const source = this.servers.find((s) => {
        const history = historyOf(s);
        return s !== from && history?.role === 'master' && history.replicationId === replicationId;
      });
      // If C follows B and B follows A, all have A's replication id. A lists B as a replica, so C's master is B, not A.
      const isInChain = historyOf(source)?.replicas?.some((one) => addressOf(one) === addressOf(reference));
      return source && !isInChain ? source : found;
    }
    if (kind !== 'replica') return found;
    if (!from.row) return found && !found.told ? (this.#forwardedReplica(from, found) ?? found) : found;
    if (found && found !== from) return found;
    if (from.kind !== 'sentinel') return this.#followerOf(from, port);
    // A sentinel repeats the address that a replica announces to its master, even if nothing is there.
    const announces = (s: ServerRecord) =>
      historyOf(s)?.role === 'replica' &&
      areNeighbors(s.row, from.row) &&
      this.addresses.get(s)?.has(addressOf(reference));
    return id === '' ? this.#contained.find(announces) : undefined;
  }

  at({ ip, port }: Pick<PeerReference, 'ip' | 'port'>, from: Sighting): Sighting | undefined {
    const there = this.resolver.at(ip, port, from);
    return there && (this.duplicates.get(there) ?? there);
  }

  /**
   * A replica that we reach through a port forward is the one that its master lists at an address which does not
   * answer, if neither could be another.
   */
  #forwardedReplica(master: Sighting, unreached: Sighting): Sighting | undefined {
    const listed = (historyOf(master)?.replicas ?? []).map((one) => this.at(one, master));
    if (!hasFailed(unreached) || only(listed.filter((one) => !one?.told)) !== unreached) return undefined;
    return only(this.servers.filter((s) => !listed.includes(s) && this.#follows(s, master, true)));
  }

  /** Replicas may know a master that we do not reach by its name, and their sentinels by its IP address. */
  #monitoredMasterOf(replica: Sighting): Sighting | undefined {
    for (const sentinel of this.servers) {
      const views = sentinel.told?.kind === 'sentinel' ? sentinel.told.views : [];
      const view = views.find(
        ({ flags, replicas }) =>
          flags.join() === 'master' &&
          replicas.some(({ runId, linkOk }) => linkOk && replica.ids.includes(runId)),
      );
      if (view) return this.at({ ip: view.masterIp, port: view.masterPort }, sentinel);
    }
    return undefined;
  }

  #follows(server: Sighting, master: Sighting, isConnected = false): boolean {
    return (server.told ? peerReferences(server.told) : []).some(
      (m) => m.kind === 'master' && (m.connected || !isConnected) && this.find(m, server) === master,
    );
  }

  /** Finds a replica whose connection comes from an address that is not its own, by the master it reports. */
  #followerOf(master: ServerRecord, port: number): ServerRecord | undefined {
    const followers = this.#contained.filter((s) => !this.spokenOf.has(s) && this.#follows(s, master));
    // It may announce its published port.
    return followers.find((s) => listensOn(s, port) || s.row.ports.some(({ outside }) => outside === port));
  }
}
