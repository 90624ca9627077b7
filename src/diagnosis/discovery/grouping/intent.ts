import { isAddress, isHostAlias, isLocalhost, isPublic } from '../../../core/model/addresses/addresses';
import { projectOf, serviceOf } from '../../../core/model/compose-labels';
import { shareHistory } from '../../../core/model/copies/compare-replies';
import { countSlots, SLOT_COUNT, uniteSlots } from '../../../core/model/slot-ranges';
import { only } from '../../../core/model/util/collections';
import { hasAddress, hostnamesOf } from './address-resolver';
import { areNeighbors, inOneProject, isGuestOf, ownNetworksOf, shareNetwork } from './compose';
import { type PeerReference, peerReferences } from './peer-references';
import { listensOn, type ServerRecord, type Sighting } from './sighting';

/** The server that an address was meant to lead to. */
interface IntendedMaster {
  readonly master: ServerRecord;
  /** The address is, or was, the master's own: it is stopped or on another network. Otherwise the address is wrong. */
  readonly ownsAddress: boolean;
}

/**
 * Finds the master that a replica or sentinel means by an address at which there is none. Undefined unless exactly one
 * of its neighbors fits, because a repair may connect the two.
 * @param isAbandoned whether none of the data nodes that it knows is left, as when all of them were recreated
 */
export function intendedMaster(
  { ip, port, id }: PeerReference,
  from: ServerRecord,
  servers: readonly ServerRecord[],
  isAbandoned: boolean,
): IntendedMaster | undefined {
  const neighbors = neighborsOf(from, servers).filter(
    ({ kind, row }) => kind === 'data' && row.facts.id !== from.row.facts.id,
  );
  // A sentinel that knows its master's run id has been connected, so its address was right at the time.
  const wasRight = id !== '';
  const named = only(neighbors.filter((s) => hasAddress(s, ip) || hostnamesOf(s, from).includes(ip)));
  if (named && !wasRight) return { master: named, ownsAddress: listensOn(named, port) };

  const masters = neighbors.filter(isMaster);
  const onHost = stoppedOnHost({ ip, port }, from, masters);
  if (onHost) return { master: onHost, ownsAddress: true };
  if (isInOwnNetwork(ip, from) && !masters.some(hasReplicas)) {
    const mayHaveHadIt = (s: ServerRecord): boolean =>
      s.row.facts.cutOffFrom !== undefined || (hasLostAddress(s) && inOneProject(s.row, from.row));
    const stopped = only(masters.filter((s) => mayHaveHadIt(s) && listensOn(s, port)));
    if (stopped) return { master: stopped, ownsAddress: true };
  }
  const mayHaveMoved = isAbandoned && isInOwnNetwork(ip, from);
  if ((wasRight && !mayHaveMoved) || mayBeElsewhere(ip)) return undefined;

  const isLocal = isLocalhost(ip) || isHostAlias(ip);
  const fitting = masters.filter((s) => {
    if (s.asleep && !hasCrashed(s)) return false;
    if (isNamedMaster(s) || sharesHistory(s, from)) return true;
    if (isInOwnNetwork(ip, from) && listensOn(s, port) && hasReplacedMaster(s, from)) return true;
    // Keys that this server did not supply came from another master.
    if (from.told?.kind === 'data' && from.told.server.keys > 0) return false;
    return isLocal || hasReplicas(s) || (inOneProject(s.row, from.row) && familyOf(s) === familyOf(from));
  });
  const master = best(fitting, [
    (s) => s.row.ports.some(({ outside }) => outside === port) || listensOn(s, port),
    hasReplicas,
    isNamedMaster,
  ]);
  return master && { master, ownsAddress: false };
}

/**
 * The master in another Compose project that a sentinel was meant to monitor: tutorials often keep servers and sentinels
 * in two files. Undefined unless its own project has no data nodes, and exactly one master beside it has replicas but no
 * sentinels of its own.
 */
export function hostProjectMaster(
  { ip, port, id }: PeerReference,
  from: ServerRecord,
  servers: readonly ServerRecord[],
): ServerRecord | undefined {
  const hasOwnData = servers.some((s) => s.kind !== 'sentinel' && inOneProject(s.row, from.row));
  // One that has been connected had the right address, unless the servers were recreated since.
  if (
    from.kind !== 'sentinel' ||
    hasOwnData ||
    mayBeElsewhere(ip) ||
    (id !== '' && !isInOwnNetwork(ip, from))
  )
    return undefined;
  const isWatched = ({ told: master, row }: ServerRecord): boolean =>
    servers.some(
      (s) =>
        s.kind === 'sentinel' &&
        !inOneProject(s.row, from.row) &&
        (inOneProject(s.row, row) ||
          (s.told?.kind === 'sentinel' && s.told.views.some((v) => v.masterRunId === master?.server.runId))),
    );
  const master = only(
    servers.filter((s) => s.kind === 'data' && !s.ours && hasReplicas(s) && isGuestOf(from.row, s.row)),
  );
  const hasPort = master && (listensOn(master, port) || master.row.ports.some((p) => p.outside === port));
  return hasPort && !isWatched(master) ? master : undefined;
}

type Address = Pick<PeerReference, 'ip' | 'port'>;

/** On the host's network, the port tells the services of a project apart, by whichever address they know the host. */
function stoppedOnHost(
  { ip, port }: Address,
  from: ServerRecord,
  servers: readonly ServerRecord[],
): ServerRecord | undefined {
  if (!from.row.hostNetwork || mayBeElsewhere(ip)) return undefined;
  const server = only(
    servers.filter((s) => s.row.hostNetwork && listensOn(s, port) && inOneProject(s.row, from.row)),
  );
  return server && server.row.facts.state !== 'running' ? server : undefined;
}

/** The stopped data node of its Compose project that a server means by an address which the engine does not list. */
export function stoppedService(
  at: Address,
  from: ServerRecord,
  servers: readonly ServerRecord[],
): ServerRecord | undefined {
  const project = neighborsOf(from, servers).filter(
    (s) => s.kind === 'data' && inOneProject(s.row, from.row),
  );
  if (!isInOwnNetwork(at.ip, from)) return stoppedOnHost(at, from, project);
  // The project may also have a cache that is switched off.
  const isAlike = (s: ServerRecord) => isNamedMaster(s) || familyOf(s) === familyOf(from);
  const stopped = project.filter((s) => hasLostAddress(s) && listensOn(s, at.port));
  return only(stopped.filter((s) => isMaster(s) && isAlike(s)));
}

/** The master of its Compose project for a sentinel or replica that names none, say because its file is missing. */
export function projectMaster(
  from: ServerRecord,
  servers: readonly ServerRecord[],
): ServerRecord | undefined {
  const masters = neighborsOf(from, servers).filter(
    (s) => s.kind === 'data' && !s.asleep && isMaster(s) && inOneProject(s.row, from.row),
  );
  return best(masters, [hasReplicas, isNamedMaster]);
}

/**
 * The master of its Compose project for a sentinel or replica that has never reached the one it names, if others of
 * its kind there have: sentinels with the same master name, or replicas with a similar name.
 */
export function siblingsMaster(
  from: ServerRecord,
  servers: readonly ServerRecord[],
  masterName?: string,
): ServerRecord | undefined {
  const project = neighborsOf(from, servers).filter((s) => inOneProject(s.row, from.row));
  const isFresh = from.told?.kind === 'data' ? from.told.server.keys === 0 : hasCrashed(from);
  const leads = ({ told: master }: ServerRecord, sibling: ServerRecord): boolean => {
    const { told } = sibling;
    if (master?.kind !== 'data' || !told) return false;
    if (told.kind === 'sentinel')
      return told.views.some(
        (view) => view.masterName === masterName && view.masterRunId === master.server.runId,
      );
    const follows = told.replication.role === 'replica' && shareHistory({ answer: told }, { answer: master });
    return follows && from.kind === 'data' && isFresh && familyOf(sibling) === familyOf(from);
  };
  return only(
    project.filter((s) => s.kind === 'data' && isMaster(s) && project.some((sibling) => leads(s, sibling))),
  );
}

/**
 * The nodes with which a cluster node that has not joined a cluster was meant to form one: the only cluster among its
 * neighbors, or else the other nodes like itself.
 * @param clusterOf identifies the cluster that a node is part of
 */
export function intendedPeers(
  node: ServerRecord,
  servers: readonly ServerRecord[],
  clusterOf: (server: ServerRecord) => string,
): readonly ServerRecord[] {
  if (!isUnjoined(node)) return [];
  const neighbors = neighborsOf(node, servers).filter(
    (s) => s.kind === 'cluster' && (!s.asleep || hasCrashed(s)),
  );
  if (neighbors.length === 0) return interruptedCreation(node, servers);
  // A project may hold several clusters, which are told apart by their networks or names.
  const near = narrow(neighbors, (s) => shareNetwork(s.row, node.row));
  const family = near.filter((s) => familyOf(s) === familyOf(node));
  const peers = family.length >= 2 ? family : near;
  const joined = peers.filter((s) => s.told && !isUnjoined(s) && peerReferences(s.told).length > 0);
  return new Set(joined.map(clusterOf)).size === 1 ? joined : peers.filter(isUnjoined);
}

/**
 * The other nodes to which one “redis-cli --cluster create” gave their slots and epochs before it failed to join them.
 * That shows even on the default bridge: their slots make up exactly one cluster, and no two have the same epoch.
 */
function interruptedCreation(node: ServerRecord, servers: readonly ServerRecord[]): readonly ServerRecord[] {
  const ownLine = (s: ServerRecord) =>
    s.told?.kind === 'data' && isLoneClusterNode(s)
      ? s.told.cluster?.peers.find(({ id }) => s.ids.includes(id))
      : undefined;
  const prepared = servers.filter(
    (s) => ownLine(s)?.configEpoch && projectOf(s.row) === undefined && shareNetwork(s.row, node.row),
  );
  const isOneCreation = (nodes: readonly ServerRecord[]): boolean => {
    const slots = nodes.flatMap((s) => ownLine(s)?.slots ?? []);
    return (
      nodes.includes(node) &&
      countSlots(slots) === SLOT_COUNT &&
      countSlots(uniteSlots(slots, [])) === SLOT_COUNT &&
      new Set(nodes.map((s) => ownLine(s)?.configEpoch)).size === nodes.length
    );
  };
  const family = prepared.filter((s) => familyOf(s) === familyOf(node));
  return [family, prepared].find(isOneCreation)?.filter((s) => s !== node) ?? [];
}

/** Whether a cluster node knows no other, and does not serve all slots by itself. */
export const isLoneClusterNode = (server: ServerRecord): boolean =>
  server.told !== undefined && isUnjoined(server) && peerReferences(server.told).length === 0;

/** A node that serves all slots by itself is a complete cluster. One with some of them is left from a failed creation. */
function isUnjoined(server: ServerRecord): boolean {
  const { kind, told, ours } = server;
  if (kind !== 'cluster' || ours) return false;
  if (told?.kind !== 'data')
    return hasCrashed(server) || (server.locked === true && projectOf(server.row) !== undefined);
  const slots = told.cluster?.slotsAssigned ?? 0;
  return slots === 0 || (slots < SLOT_COUNT && peerReferences(told).length === 0);
}

/**
 * Whether a server gave up by itself. Exit codes 130, 137 and 143 stand for signals that somebody sent. Outside Compose,
 * an engine collects many forgotten containers, so only those count that failed in the last hour. Cluster nodes count for
 * two days: since Redis 8.12, the `docker run` lines of most cluster tutorials end that way.
 */
export function hasCrashed({ row, asleep, kind }: ServerRecord): boolean {
  const { state, status } = row.facts;
  if (projectOf(row) === undefined) {
    const [, unit] = /^(?:Exited|Restarting) \(1\) .*(second|minute|hour)/.exec(status) ?? [];
    return unit !== undefined && (unit !== 'hour' || kind === 'cluster');
  }
  if (state === 'running') return asleep === true;
  return state === 'restarting' || /^Exited \((?!(0|130|137|143)\))/.test(status);
}

/** The engine does not remember which address it had assigned to a container that has stopped. */
export const hasLostAddress = ({ asleep, row, hadAddresses = [] }: ServerRecord): boolean =>
  asleep === true && !row.facts.ip && !row.hostNetwork && hadAddresses.length === 0;

export const isNamedReplica = (server: ServerRecord): boolean => /replica|slave/i.test(nameOf(server));

const isNamedMaster = (server: ServerRecord): boolean => /master|primary|leader/i.test(nameOf(server));

const nameOf = ({ row }: ServerRecord): string => serviceOf(row) ?? row.facts.name;

/** A name without numbers and roles: `orders-redis-1` and `orders-replica-2` are of one family. */
export const familyOf = (server: ServerRecord): string =>
  nameOf(server)
    .toLowerCase()
    .replace(/redis|valkey|master|primary|replica|slave|sentinel|node|[^a-z]/g, '')
    .replace(/^[mrs]$/, '');

const neighborsOf = (server: ServerRecord, servers: readonly ServerRecord[]): ServerRecord[] =>
  servers.filter((s) => s !== server && !s.ours && areNeighbors(s.row, server.row));

const isMaster = (server: ServerRecord): boolean =>
  server.told?.kind === 'data'
    ? server.told.replication.role === 'master'
    : !server.wouldFollow && !isNamedReplica(server);

const hasReplicas = ({ told }: ServerRecord): boolean =>
  told?.kind === 'data' && told.replication.role === 'master' && told.replication.replicas.length > 0;

function sharesHistory({ told: master }: ServerRecord, { told: replica }: ServerRecord): boolean {
  if (master?.kind !== 'data' || replica?.kind !== 'data') return false;
  const { replicationId, former } = master.replication;
  return [replicationId, former?.id].includes(replica.replication.replicationId);
}

/** Whether a master with a similar name started, with data, only after a replica had lost its own. */
function hasReplacedMaster(master: ServerRecord, replica: ServerRecord): boolean {
  if (master.told?.kind !== 'data' || replica.told?.kind !== 'data') return false;
  const { keys, uptimeSeconds } = master.told.server;
  const link = replica.told.replication;
  const lostSeconds = (link.role === 'replica' && link.linkDownSeconds) || 0;
  // Both count whole seconds, and were not asked at the same moment.
  const isYounger = lostSeconds > 0 && uptimeSeconds !== undefined && uptimeSeconds <= lostSeconds + 2;
  return isYounger && keys > 0 && familyOf(master) === familyOf(replica);
}

/** Whether a sentinel only remembers the port on which a replica used to listen. */
export const isFormerPort = (
  { kind, gone, ip, port }: PeerReference,
  servers: readonly ServerRecord[],
): boolean =>
  kind === 'replica' &&
  gone === true &&
  servers.some((s) => s.isOnlyServer && s.told?.kind === 'data' && hasAddress(s, ip) && !listensOn(s, port));

/** Whether two masters have neither their Compose project nor any replication history in common. */
export function areStrangers(a: ServerRecord, b: ServerRecord): boolean {
  if (!a.told || !b.told || ![a, b].every(({ row, ours }) => ours || projectOf(row))) return false;
  return projectOf(a.row) !== projectOf(b.row) && !shareHistory({ answer: a.told }, { answer: b.told });
}

/** An address at which no server was found, and who uses it. */
export interface Mention {
  readonly reference: PeerReference;
  readonly from: Sighting;
}

/** Whether two servers that miss a peer at the same address miss the same one. Each network has its own `redis-master`. */
export function missSamePeer(one: Mention, other: Mention): boolean {
  const a = one.from;
  const b = other.from;
  const { ip, id, connected } = one.reference;
  if (!a.row || !b.row || inOneProject(a.row, b.row)) return true;
  if (mayBeElsewhere(ip) || isHostAlias(ip) || connected || other.reference.connected) return true;
  if (id !== '' && id === other.reference.id) return true;
  if (a.told && b.told && shareHistory({ answer: a.told }, { answer: b.told })) return true;
  const rows = [a.row, b.row];
  if (isAddress(ip) && rows.some((row) => projectOf(row) === undefined)) return true;
  return shareNetwork(a.row, b.row) && rows.some((row) => ownNetworksOf(row).length === 0);
}

/** Whether a host looks like a server outside this engine, which is merely unreachable now. */
function mayBeElsewhere(host: string): boolean {
  if (isLocalhost(host) || isHostAlias(host)) return false;
  return isAddress(host) ? isPublic(host) : host.includes('.');
}

/** Container lists do not include subnets; the engine's default ones have 16 bits. */
const isInOwnNetwork = (ip: string, { row }: ServerRecord): boolean =>
  isAddress(ip) &&
  row.addresses.some((own) => own.gateway !== ip && own.ip.split('.', 2).join() === ip.split('.', 2).join());

type Preference = (server: ServerRecord) => boolean;

/** The servers that meet a preference, or all if none does. */
const narrow = (servers: readonly ServerRecord[], prefers: Preference): readonly ServerRecord[] =>
  servers.some(prefers) ? servers.filter(prefers) : servers;

const best = (
  servers: readonly ServerRecord[],
  preferences: readonly Preference[],
): ServerRecord | undefined => only(preferences.reduce(narrow, servers));
